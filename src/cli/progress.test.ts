import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../ports/index.ts';
import { Progress } from './progress.ts';

/** The output after each of these times. */
function told(
  isTerminal: boolean,
  states: readonly (readonly [seconds: number, fraction: number | undefined])[],
): string[] {
  let nowMs = 0;
  const clock: Clock = { nowMs: () => nowMs, monotonicMs: () => nowMs, setTimer: () => assert.fail() };
  const texts: string[] = [];
  const progress = new Progress({ clock, isTerminal, tell: (text) => void texts.push(text) });
  for (const [seconds, fraction] of states) {
    nowMs = 1000 * seconds;
    progress.show({ fraction, samplesCount: 1500 * seconds });
  }
  progress.end();
  return texts;
}

test('on a terminal, one line has a bar with the remaining time', () => {
  assert.deepEqual(
    told(true, [
      [0.1, 0.001],
      [10, 0.25],
      [10.1, 0.26],
      [3600, 0.5],
    ]),
    [
      '\r[######------------------] 25 %, 15,000 samples, 1,500 a second, 30 s left\u001b[K',
      '\r[############------------] 50 %, 5,400,000 samples, 1,500 a second, 60 min left\u001b[K',
      '\r\u001b[K',
    ],
  );
});

test('without a terminal, there is a line now and then, and no fraction for input from a pipe', () => {
  assert.deepEqual(
    told(false, [
      [10, undefined],
      [40, undefined],
      [50, undefined],
    ]),
    ['60,000 samples, 1,500 a second\n'],
  );
});
