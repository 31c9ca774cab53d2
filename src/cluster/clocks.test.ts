import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../base/index.ts';
import type { Clock, Log } from '../ports/index.ts';
import { Clocks } from './clocks.ts';

const startMs = 1_700_000_000_000;

/** Time passes by `passMs`; `wallMs` is what somebody sets the wall clock to be off by. */
class TestClock implements Clock {
  passMs = 0;
  wallMs = 0;
  nowMs = (): number => startMs + this.passMs + this.wallMs;
  monotonicMs = (): number => this.passMs;
  setTimer = (): never => assert.fail('no timers here');
}

/** Node `a`, and what its peers' right clocks show. */
function stage(...peers: string[]) {
  const clock = new TestClock();
  const clocks = new Clocks('a', clock);
  const members = new Set(['a', ...peers]);
  const hear = (offsets: Readonly<Record<string, number>> = {}, delayMs = 0): void => {
    for (const peer of peers) clocks.note(peer, startMs + clock.passMs + (offsets[peer] ?? 0) - delayMs, delayMs);
  };
  const wrong = (): string[] =>
    clocks.offsets(members).flatMap(({ node, offsetMs, isWrong }) => (isWrong ? `${node} ${offsetMs}` : []));
  return { clock, clocks, members, hear, wrong };
}

test('a clock that differs from most is named, be it the own one or that of another node', () => {
  const { clock, clocks, hear, wrong } = stage('b', 'c');
  assert.deepEqual(wrong(), []);
  hear();
  assert.deepEqual([wrong(), clocks.behindMs], [[], 0]);
  // An operator corrects the clock: this needs no further message of a peer.
  clock.wallMs = -11 * minuteMs;
  assert.deepEqual([wrong(), clocks.behindMs], [['a -660000'], 11 * minuteMs]);
  clock.wallMs = 400 * minuteMs;
  assert.deepEqual([wrong(), clocks.behindMs], [['a 24000000'], 0]);
  clock.wallMs = 0;
  hear({ c: -11 * minuteMs });
  assert.deepEqual([wrong(), clocks.behindMs], [['c -660000'], 0]);
});

test('if two clocks differ, both nodes blame the one behind, and neither refuses samples that the other accepts', () => {
  const { clock, clocks, hear, wrong } = stage('b');
  hear({ b: -minuteMs });
  assert.deepEqual([wrong(), clocks.behindMs], [['b -60000'], 0]);
  clock.wallMs = -2 * minuteMs;
  assert.deepEqual([wrong(), clocks.behindMs], [['a -60000'], minuteMs]);
});

test('messages that waited make no clock wrong; a clock that was set back is noticed', () => {
  const { clock, clocks, hear, wrong } = stage('b', 'c');
  hear();
  for (const stallMs of [20 * secondMs, 34 * secondMs, 5 * minuteMs]) {
    clock.passMs += stallMs;
    // The node reads requests and answers that were sent before it stalled.
    for (const peer of ['b', 'c']) clocks.note(peer, clock.nowMs() - stallMs);
    assert.deepEqual([wrong(), clocks.correctionMs], [[], 0]);
    hear({}, stallMs);
    assert.deepEqual([wrong(), clocks.correctionMs], [[], 0]);
  }
  hear({ b: -20 * secondMs });
  assert.deepEqual(wrong(), ['b -20000']);
  clock.passMs += 11 * minuteMs;
  assert.deepEqual(wrong(), [], 'of who is away nothing is said');
});

test('the log tells once that a clock is wrong, and that it is right again', () => {
  const { clock, clocks, members, hear } = stage('b', 'c');
  const lines: string[] = [];
  const note = (event: string, fields?: object): unknown => lines.push(`${event} ${JSON.stringify(fields)}`);
  const log: Log = { debug: note, info: note, warn: note, error: note, child: () => log };
  hear();
  for (const offsetMs of [0, 12, 12, 7, 4, 4]) {
    clock.wallMs = offsetMs * secondMs;
    clocks.watch(members, log);
  }
  assert.equal(lines.length, 2);
  assert.match(lines[0] ?? '', /clock-wrong .*"node":"a","offsetMs":12000,"isSelf":true.*12 s ahead of the others/);
  assert.match(lines[1] ?? '', /clock-right/);
});

test('a difference below a millisecond is 0, without a sign', () => {
  const { clocks, members, hear } = stage('b', 'c');
  hear({ b: -0.25 });
  assert.deepEqual(
    clocks.offsets(members).map(({ offsetMs }) => offsetMs),
    [0, 0, 0],
  );
});

test('messages that have waited through a pause do not set the median back, but one quick answer does', () => {
  const { clock, clocks, members, hear } = stage('b', 'c');
  assert.equal(clocks.aheadOfMedianMs(members), undefined);
  hear();
  clock.passMs += 50_000;
  hear({}, 40_000);
  for (const peer of ['b', 'c']) clocks.note(peer, startMs, 50_000);
  assert.equal(clocks.aheadOfMedianMs(members), 0);
  for (const peer of ['b', 'c']) clocks.note(peer, clock.nowMs() - 700, 2);
  assert.equal(clocks.aheadOfMedianMs(members), 698);
});
