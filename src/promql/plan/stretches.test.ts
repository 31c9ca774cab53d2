import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs } from '../../base/index.ts';
import { planQuery } from './planner.ts';
import { stretchesOf } from './stretches.ts';

const options = { lookbackDeltaMs: 5 * 60_000, stretchMs: 30 * dayMs };

function stretches(text: string, days: number, stepMs = 6 * hourMs): { stepsCounts: number[]; timesMs: number[] } {
  const { root, grid } = planQuery({ text, startMs: 0, endMs: days * dayMs, stepMs, subqueryStepMs: 60_000 });
  const found = stretchesOf(root, grid, options);
  assert.deepEqual(
    found.flatMap((stretch) => [...stretch.timestampsMs()]),
    [...grid.timestampsMs()],
    'every step, once, in order',
  );
  return { stepsCounts: found.map(({ stepsCount }) => stepsCount), timesMs: found.map(({ startMs }) => startMs) };
}

test('a long range is cut into stretches of about the same length', () => {
  assert.equal(stretches('sum(rate(x[1h]))', 30).stepsCounts.length, 1);
  const { stepsCounts } = stretches('sum(rate(x[1h])) / sum(y) or vector(0)', 360);
  assert.equal(stepsCounts.length, 12);
  assert.ok(Math.max(...stepsCounts) - Math.min(...stepsCounts) <= 1, `${stepsCounts}`);
});

test('no stretch is a single step, which would be an instant query', () => {
  for (const days of [61, 90, 125, 365]) {
    const { stepsCounts } = stretches('x', days, 30 * dayMs);
    assert.ok(
      stepsCounts.every((count) => count >= 2),
      `${days} days: ${stepsCounts}`,
    );
  }
});

test('long windows make stretches longer, so that few samples are read twice', () => {
  assert.equal(stretches('avg_over_time(x[7d])', 360).stepsCounts.length, 12);
  assert.equal(stretches('avg_over_time(x[30d])', 360).stepsCounts.length, 3);
  assert.equal(stretches('avg_over_time(x[360d])', 360).stepsCounts.length, 1);
});

test('a range with `@` is cut, unless each stretch would read a long window again', () => {
  for (const text of ['x / (x @ start())', 'x and topk(1, rate(x[1d] @ end()))']) {
    assert.equal(stretches(text, 360).stepsCounts.length, 12, text);
  }
  assert.equal(stretches('x and topk(1, rate(x[360d] @ end()))', 360).stepsCounts.length, 1);
});

test('a range is not cut if a step depends on other steps', () => {
  for (const text of ['topk(scalar(y), x @ 0)', 'quantile(scalar(y), x)', 'limit_ratio(scalar(y), x)']) {
    assert.equal(stretches(text, 360).stepsCounts.length, 1, text);
  }
});
