// Which sums of histograms are refused. test/promql/push-down-histograms.long.test.ts tests the results.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { customBoundsSchema, Labels } from '../../model/index.ts';
import type { FloatHistogram } from '../histograms/index.ts';
import { LimitedQueryControl } from '../query-control.ts';
import { HistogramSums } from './histogram-sums.ts';

const usual: FloatHistogram = {
  schema: 1,
  hint: 'unknown',
  count: 3,
  sum: 5,
  zeroThreshold: 0,
  zeroCount: 0,
  customBounds: [],
  positive: { indexes: [1, 2], counts: [1, 2] },
  negative: { indexes: [], counts: [] },
};

function sumOf(...changes: readonly Partial<FloatHistogram>[]): FloatHistogram | undefined {
  const sums = new HistogramSums(new LimitedQueryControl());
  const labels = Labels.of({});
  for (const change of changes) {
    sums.add({
      labels,
      first: labels,
      partials: new Map([[0, { histogram: { ...usual, ...change }, termsCount: 1, hints: 1 }]]),
    });
  }
  return sums.groups()[0]?.partials.get(0)?.histogram;
}

test('different resolutions give the lower one', () => {
  const expected = { ...usual, schema: 0, count: 6, sum: 10, positive: { indexes: [1, 2], counts: [4, 2] } };
  assert.deepEqual(sumOf({}, { schema: 0 }), expected);
  assert.deepEqual(sumOf({ schema: 0 }, {}), expected);
});

test('sums are refused if their order might show', () => {
  const custom = (...customBounds: number[]) => ({ schema: customBoundsSchema, customBounds });
  for (const changes of [
    [{}, { zeroThreshold: 0.1 }],
    [{}, custom(1, 2)],
    [custom(1, 2), custom(1, 3)],
    [{ zeroThreshold: 1.5 }],
    [{ positive: { indexes: [1], counts: [-1] } }],
    [{ sum: Number.MAX_VALUE }, { sum: Number.MAX_VALUE }],
  ]) {
    assert.throws(() => sumOf(...changes), { code: 'PARTIAL_INEXACT' }, JSON.stringify(changes));
  }
});
