// The stream of one read over a host that plays the cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import type { NodeName } from '../contracts.ts';
import { defaultClusterTiming } from '../timing.ts';
import { HealthTable } from './health.ts';
import { Hedging, type StragglerWatch } from './hedging.ts';
import { ClusterReadStream, type PlannedRead, type ReadHost, type RemoteRead } from './read-stream.ts';
import { Setback } from './request.ts';
import type { Split } from './splits.ts';
import type { ReadAttempts } from './steps.ts';

const segments = [{ fromMs: 0, toMs: 9, partitions: Uint8Array.of(1) }];
const split = (from: NodeName, overlapsOwn = false): Split => ({ from, segments, overlapsOwn });
const frame = (...bytes: number[]): Uint8Array => Uint8Array.from(bytes);

interface Play {
  /** By attempt. */
  readonly splits: readonly (readonly Split[])[];
  /** Frames of a node, or its failure. */
  frames(from: NodeName, attempt: number): readonly (Uint8Array | Error)[];
  /** Whether what was planned holds to the end. */
  isKept?(attempt: number): boolean;
  /** Whether a plan without those is complete; it always says which attempt it was of. */
  isComplete?(excluded: readonly NodeName[]): boolean;
}

class Host implements ReadHost {
  readonly clock = new SimClock(0);
  isShortcut = false;
  maySurveyAgain = true;
  retriesMax = 7;
  readonly #play: Play;
  attempts = 0;
  readonly excluded: string[] = [];
  readonly opened: string[] = [];
  readonly given: string[] = [];
  closedCount = 0;
  staleCount = 0;

  constructor(play: Play) {
    this.#play = play;
  }

  async plan({ excluded }: ReadAttempts): Promise<PlannedRead> {
    const attempt = this.attempts++;
    this.excluded.push([...excluded.keys()].join());
    return {
      selection: { fromMs: 0, toMs: 9, wanted: frame(1) },
      own: segments,
      splits: this.#play.splits[Math.min(attempt, this.#play.splits.length - 1)] ?? [],
      survey: { heard: new Map(), maySpare: false },
      topologyHash: '',
      warnings: this.#play.isComplete?.([...excluded.keys()]) ? [] : [`attempt ${attempt}`],
      isOfMinority: false,
      demandUnchanged: () => {
        if (this.#play.isKept?.(attempt) === false) throw new Setback({ reason: 'cluster_changed' });
      },
    };
  }

  watch(): StragglerWatch {
    return new Hedging(this.clock, defaultClusterTiming, new HealthTable(this.clock, defaultClusterTiming)).watch(
      'slow-samples',
      () => false,
    );
  }

  open(_planned: PlannedRead, { from }: Split, wanted: Uint8Array, _signal?: AbortSignal): RemoteRead {
    this.opened.push(`${from} ${wanted.join()}`);
    const frames = [...this.#play.frames(from, this.attempts - 1)];
    return {
      next: async () => {
        const next = frames.shift();
        if (next instanceof Error) throw next;
        if (next) this.given.push(`${from} ${next.join()}`);
        return next;
      },
      close: () => this.closedCount++,
    };
  }

  async confirm(): Promise<void> {}

  noteSetback(): void {
    this.staleCount++;
  }
}

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Draws to the end; what was seen, as text. */
async function drain(stream: ClusterReadStream): Promise<string[]> {
  const seen: string[] = [];
  for (;;) {
    const event = await stream.next();
    if (event.kind === 'plan') seen.push('plan');
    else if (event.kind === 'frame') seen.push(`${event.from}${event.overlapsOwn ? '*' : ''} ${event.frame.join()}`);
    else if (event.kind === 'declined') return [...seen, `${event.fallback.reason} of ${event.fallback.member}`];
    else return [...seen, ...(event.kind === 'partial' ? event.warnings : [])];
  }
}

test('frames of all splits follow the plan, those of one in order, and the end says what is missing', async () => {
  const host = new Host({
    splits: [[split('a'), split('b'), split('a', true)]],
    frames: (from) => (from === 'a' ? [frame(1), frame(), frame(2)] : []),
  });
  const seen = await drain(new ClusterReadStream(host, 1000));
  assert.equal(seen[0], 'plan');
  assert.equal(seen.at(-1), 'attempt 0');
  const of = (source: string): string[] => seen.filter((text) => text.startsWith(`${source} `));
  assert.deepEqual(of('a'), ['a 1', 'a 2']);
  assert.deepEqual(of('a*'), ['a* 1', 'a* 2']);
  assert.equal(seen.length, 6);
  assert.equal(host.closedCount, 3);
});

test('whoever draws slowly is not sent more than one frame ahead', async () => {
  const host = new Host({ splits: [[split('a')]], frames: () => [frame(1), frame(2), frame(3)] });
  const stream = new ClusterReadStream(host, 1000);
  await stream.next();
  for (const expected of [1, 2, 3]) {
    await settle();
    assert.equal(host.given.length, expected);
    await stream.next();
  }
});

test('an overlapping split is asked for when the reader has said what it has, others at once', async () => {
  const host = new Host({ splits: [[split('a'), split('b', true), split('c', true)]], frames: () => [] });
  const stream = new ClusterReadStream(host, 1000);
  await stream.next();
  await settle();
  assert.deepEqual(host.opened, ['a 1']);
  const end = await stream.next(new Map([['b', frame(7)]]));
  assert.equal(end.kind, 'partial');
  assert.deepEqual(host.opened, ['a 1', 'b 7', 'c 1']);
});

test('what a reader says of an earlier plan is not taken for a later one', async () => {
  const host = new Host({
    splits: [[split('a'), split('b', true)], [split('b', true)]],
    frames: (from) => (from === 'a' ? [new Setback({ reason: 'member_failed', member: 'a', detail: 'broken' })] : []),
  });
  const stream = new ClusterReadStream(host, 1000);
  assert.equal((await stream.next()).kind, 'plan');
  await settle(); // the plan is given up while the reader reads its own split
  assert.equal((await stream.next(new Map([['b', frame(7)]]))).kind, 'plan');
  assert.equal((await stream.next(new Map([['b', frame(8)]]))).kind, 'partial');
  assert.deepEqual(host.opened, ['a 1', 'b 8']);
});

test('a node that fails is done without, and what it gave is forgotten with a new plan', async () => {
  const host = new Host({
    splits: [[split('a'), split('b')], [split('b')]],
    frames: (from, attempt) =>
      from === 'a' ? [new Setback({ reason: 'member_failed', member: 'a', detail: 'broken' })] : [frame(attempt)],
    isComplete: (excluded) => excluded.length < 2,
  });
  const seen = await drain(new ClusterReadStream(host, 1000));
  assert.deepEqual(seen.slice(seen.lastIndexOf('plan')), ['plan', 'b 1']);
  assert.deepEqual(host.excluded, ['', 'a']);
});

test('before an answer does without more than it may, those that failed are asked once more', async () => {
  const splits = [split('a'), split('b'), split('c')];
  const broken = (from: NodeName): Error[] => [
    new Setback({ reason: 'member_failed', member: from, detail: 'the connection has ended' }),
  ];
  const passing = new Host({
    splits: [splits, splits.slice(1), [], splits],
    frames: (from, attempt) => (from === 'c' || attempt > 2 ? [frame(attempt)] : broken(from)),
    isComplete: (excluded) => excluded.length < 2,
  });
  const seen = await drain(new ClusterReadStream(passing, 1000));
  assert.deepEqual(seen.slice(seen.lastIndexOf('plan')), ['plan', 'a 3', 'b 3', 'c 3']);
  assert.deepEqual(passing.excluded, ['', 'a', 'a,b', '']);

  const lasting = new Host({
    splits: [splits, splits.slice(1), [], splits, splits.slice(1), [split('c')]],
    frames: (from) => (from === 'c' ? [frame(9)] : broken(from)),
    isComplete: (excluded) => excluded.length < 2,
  });
  assert.deepEqual((await drain(new ClusterReadStream(lasting, 1000))).slice(-3), ['plan', 'c 9', 'attempt 5']);
});

test('the end vouches for the own segments too: where it may have changed all is read again', async () => {
  const host = new Host({ splits: [[]], frames: () => [], isKept: (attempt) => attempt === 2 });
  assert.deepEqual(await drain(new ClusterReadStream(host, 1000)), ['plan', 'plan', 'plan', 'attempt 2']);
});

test('a cluster that never settles, a deadline and a reader that leaves end a read', async () => {
  const never = new Host({ splits: [[]], frames: () => [], isKept: () => false });
  await assert.rejects(drain(new ClusterReadStream(never, 1000)), { code: 'READ_UNSETTLED' });

  const stuck = new Host({ splits: [[split('a')]], frames: () => [frame(1), frame(2)] });
  const late = new ClusterReadStream(stuck, 1000);
  await late.next();
  void stuck.clock.advance(1001);
  await assert.rejects(late.next(), { code: 'QUERY_TIMEOUT' });
  await settle();
  assert.equal(stuck.closedCount, 1);

  const left = new Host({ splits: [[split('a')]], frames: () => [frame(1)] });
  const stream = new ClusterReadStream(left, 1000);
  await stream.next();
  stream.cancel();
  await assert.rejects(stream.next(), { code: 'QUERY_CANCELLED' });
  await settle();
  assert.equal(left.closedCount, 1);
});

test('a read that was given up is no stale plan', async () => {
  const host = new Host({ splits: [[split('a')]], frames: () => [] });
  host.open = (_planned, _split, _wanted, signal?: AbortSignal): RemoteRead => ({
    next: () =>
      new Promise((_resolve, reject) => {
        signal?.addEventListener('abort', () => reject(new Setback({ reason: 'cluster_changed' })));
      }),
    close: () => undefined,
  });
  const stream = new ClusterReadStream(host, 1000);
  await stream.next();
  await settle();
  stream.cancel();
  await settle();
  assert.deepEqual([host.attempts, host.staleCount], [1, 0]);
});

test('the frames of a shortcut come in the order of the splits, and a source sends no more until it is its turn', async () => {
  const host = new Host({ splits: [[split('a'), split('b')]], frames: () => [frame(), frame(1)] });
  const open = host.open.bind(host);
  const ofA = Promise.withResolvers<void>();
  host.isShortcut = true;
  host.open = (...given) => {
    const source = open(...given);
    return given[1].from === 'a' ? { ...source, next: () => ofA.promise.then(() => source.next()) } : source;
  };
  const seen = drain(new ClusterReadStream(host, 1000));
  await settle();
  assert.deepEqual(host.given, ['b ']);
  ofA.resolve();
  assert.deepEqual(await seen, ['plan', 'a 1', 'b 1', 'attempt 0']);
});

test('a later round of an agreement is declined at its first setback, and names the member', async () => {
  const host = new Host({
    splits: [[split('a')]],
    frames: (member) => [new Setback({ reason: 'member_failed', member })],
  });
  host.isShortcut = true;
  host.maySurveyAgain = false;
  assert.deepEqual(await drain(new ClusterReadStream(host, 1000)), ['plan', 'member_failed of a']);
});
