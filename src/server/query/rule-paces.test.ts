import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../../base/index.ts';
import { patienceOf, RulePaces } from './rule-paces.ts';

/** The kinds as which an expression runs, if each of its evaluations would take these seconds of CPU time and of the clock. */
function kindsOf(intervalMs: number, ...runs: readonly (readonly [cpuS: number, durationS: number])[]): string[] {
  const paces = new RulePaces();
  const query = { text: 'costly', timeMs: 0, intervalMs };
  return runs.map(([cpuS, durationS]) => {
    const times = { cpuMs: cpuS * secondMs, durationMs: Math.min(2 * minuteMs, durationS * secondMs) };
    const tried: string[] = [];
    for (;;) {
      const { kind } = paces.firstOf('shop', [query]);
      const { patienceMs = Infinity, cpuPatienceMs = Infinity } = patienceOf(kind, query);
      tried.push(kind.replace('-rule', ''));
      if (times.durationMs > patienceMs || times.cpuMs > cpuPatienceMs) paces.noteGivenUp('shop', query, kind);
      else {
        if (kind !== 'quick-rule') paces.noteFinished('shop', query, kind, times);
        return tried.join(' ');
      }
    }
  });
}

test('a rule that times out is long, also in an hourly group, until a run ends in time', () => {
  for (const intervalMs of [30 * secondMs, 60 * minuteMs]) {
    const kinds = kindsOf(intervalMs, [500, 500], [500, 500], [5, 5], [5, 5], [1, 1], [1, 1]);
    assert.deepEqual(kinds, ['quick untried long', 'long', 'long', 'slow', 'slow', 'quick']);
  }
});

test('a slow rule is long once it outlasts its interval', () => {
  assert.deepEqual(kindsOf(15 * secondMs, [4, 4], [14, 14], [16, 16], [14, 14]), [
    'quick untried',
    'slow',
    'slow long',
    'long',
  ]);
  assert.deepEqual(kindsOf(minuteMs, [20, 20], [20, 20]), ['quick untried long', 'slow']);
});

test('a busy machine makes no rule slow or long, and a pause does so only for a run or two', () => {
  assert.deepEqual(kindsOf(10 * secondMs, [1, 8], [4, 20], [4, 20]), ['quick', 'quick untried', 'slow']);
  assert.deepEqual(kindsOf(minuteMs, [1, 12], [1, 1], [1, 1]), ['quick untried', 'slow', 'quick']);
});

test('quick queries go together up to the first that is not, and only for its tenant', () => {
  const paces = new RulePaces();
  const all = ['a', 'b', 'costly', 'c'].map((text) => ({ text, timeMs: 0 }));
  paces.noteGivenUp('shop', { text: 'costly', timeMs: 0 }, 'quick-rule');
  assert.deepEqual(paces.firstOf('shop', all), { kind: 'quick-rule', queries: all.slice(0, 2) });
  assert.deepEqual(paces.firstOf('shop', all.slice(2)), { kind: 'untried-rule', queries: all.slice(2, 3) });
  assert.deepEqual(paces.firstOf('bank', all), { kind: 'quick-rule', queries: all });
});
