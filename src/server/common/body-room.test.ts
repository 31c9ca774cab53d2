import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { mib } from '../../base/index.ts';
import { BodyRoom, type HeldBody } from './body-room.ts';

const bytesMax = 64 * mib;

function newRoom(shareFactors = [1]): {
  room: BodyRoom;
  clock: SimClock;
  arriving: (bytes: number, ...path: string[]) => { body: HeldBody; end: unknown[] };
} {
  const clock = new SimClock(0);
  const room = new BodyRoom(clock, bytesMax, shareFactors, () => new Error('full'));
  const arriving = (bytes: number, ...path: string[]): { body: HeldBody; end: unknown[] } => {
    const body = room.enter(bytes, path);
    const end: unknown[] = [];
    body.onAbandon((error) => end.push(error.message));
    body.take(bytes);
    return { body, end };
  };
  return { room, clock, arriving };
}

test('a body counts when it has arrived, not when it is announced, until it is released', async () => {
  const { room } = newRoom();
  const promised = Array.from({ length: 100 }, () => room.enter(32 * mib));
  assert.equal(room.heldBytes, 0);
  promised[0]?.take(33 * mib);
  assert.equal(room.isOverHalf, true);
  let isIdle = false;
  const idle = room.idle().then(() => (isIdle = true));
  for (const body of promised) {
    assert.equal(isIdle, false);
    body.release();
  }
  await idle;
  assert.equal(room.heldBytes, 0);
});

test('bodies over the limit are refused, before they are read or while they arrive', () => {
  const { room, arriving } = newRoom();
  const first = arriving(40 * mib);
  const second = arriving(20 * mib);
  assert.throws(() => room.enter(5 * mib), /full/);
  assert.throws(() => second.body.take(5 * mib), /full/);
  second.body.take(4 * mib);
  first.body.release();
  room.enter(5 * mib).take(5 * mib);
  assert.deepEqual([first.end, second.end], [[], []], 'bodies that move stay');
});

test('a body larger than the limit is accepted if it is the only one', () => {
  const { room } = newRoom();
  room.enter(2 * bytesMax).take(2 * bytesMax);
  assert.throws(() => room.enter(1), /full/);
});

test('slow uploads are aborted to free memory, the largest first, but complete bodies are not', async () => {
  const { room, clock, arriving } = newRoom();
  const small = arriving(3 * mib);
  const large = arriving(30 * mib);
  const whole = arriving(30 * mib);
  whole.body.onAbandon(undefined);
  await clock.advance(300);
  large.body.take(1);
  room.enter(32 * mib).release();
  assert.deepEqual([small.end, large.end], [[], []], 'nobody gives way to a promise');
  const next = arriving(10 * mib);
  assert.deepEqual([small.end, large.end, whole.end, next.end], [[], ['full'], [], []]);
  assert.equal(room.heldBytes, 43 * mib);
  // Releasing it again must not free its memory twice.
  large.body.release();
  assert.equal(room.heldBytes, 43 * mib);
});

test('tenants that send all they can end with equal shares, and leave room for one more', () => {
  const { room, arriving } = newRoom();
  const held = new Map<string, HeldBody[]>();
  const fill = (tenant: string): number => {
    const bodies = held.get(tenant) ?? [];
    held.set(tenant, bodies);
    assert.throws(() => {
      for (;;) bodies.push(arriving(mib, tenant).body);
    }, /full/);
    return bodies.length;
  };
  assert.deepEqual(['a', 'b'].map(fill), [32, 16]);
  const turn = (tenant: string): number => (
    held
      .get(tenant)
      ?.splice(0)
      .forEach((body) => body.release()),
    fill(tenant)
  );
  assert.deepEqual([...'ababab'].map(turn).slice(-2), [21, 21]);
  assert.deepEqual([...'cabcabcab'].map(turn).slice(-3), [16, 15, 16]);
  arriving(5 * mib, 'quiet');
  // Bodies that were announced together are measured as they arrive.
  assert.throws(() => room.enter(0, ['a']).take(mib), /full/);
});

test('a tenant over its share gives up its own stalled uploads, and never those of another', async () => {
  const { clock, arriving } = newRoom();
  const other = arriving(25 * mib, 'b');
  const stalled = arriving(20 * mib, 'a');
  await clock.advance(1000);
  arriving(10 * mib, 'a');
  assert.throws(() => arriving(15 * mib, 'a'), /full/);
  assert.deepEqual([stalled.end, other.end], [['full'], []]);
});

test('a dashboard leaves room for its user, and invented dashboards leave room for other users and tenants', () => {
  const { arriving } = newRoom([4, 3, 2]);
  const countOf = (pathOf: (index: number) => string[]): number => {
    let count = 0;
    assert.throws(() => {
      for (; ; count++) arriving(mib, ...pathOf(count));
    }, /full/);
    return count;
  };
  const counts = [
    countOf(() => ['shop', 'grafana', 'wall']),
    countOf((index) => ['shop', 'grafana', `invented ${index}`]),
    countOf(() => ['shop', 'autoscaler', '']),
    countOf(() => ['search', 'grafana', 'wall']),
  ];
  assert.deepEqual(counts, [42, 6, 3, 8]);
});
