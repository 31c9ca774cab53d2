// Compares functions over all windows with functions of single windows. The results must be equal in every bit, with regular and irregular
// timestamps, resets, NaN, infinities and negative zeros.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { loadTestModules } from '../../../test/fixtures/wasm/modules.ts';
import { Labels, type SampleBuffer } from '../../model/index.ts';
import { engineKernels } from '../../wasm/index.ts';
import { rangeFunctions } from '../functions/index.ts';
import { LimitedQueryControl } from '../query-control.ts';
import { Grid } from '../plan/grid.ts';
import { Row } from './operator.ts';
import { newEvaluation } from './evaluation.ts';
import { RangeFunctionOperator } from './range-function.ts';
import { rowFunction } from './row-functions.ts';

const small = fc.integer({ min: -20, max: 20 });
const value = fc.oneof(
  { weight: 20, arbitrary: small },
  { weight: 5, arbitrary: fc.double({ noNaN: true }) },
  { weight: 1, arbitrary: fc.constantFrom(NaN, Infinity, -Infinity, -0, 2 ** 53, 1e308) },
);
/** Each series has values of one kind, because the fast code refuses most series with mixed values. */
const values = fc.oneof(
  fc.array(fc.constantFrom(0, -0, 1), { maxLength: 150 }),
  // Falling values: the highest values of one window are not in the next one.
  fc
    .array(fc.integer({ min: -2, max: 12 }), { minLength: 50, maxLength: 150 })
    .map((falls) => falls.map((fall, i) => fall - 5 * i)),
  fc.array(small, { maxLength: 150 }),
  fc
    .array(fc.nat(5), { maxLength: 150 })
    .map((steps) => steps.map((_, i) => steps.slice(0, i + 1).reduce((a, b) => a + b, 0))),
  fc.array(fc.double({ noNaN: true, min: -1e6, max: 1e6 }), { maxLength: 150 }),
  fc.array(value, { maxLength: 150 }),
);

const control = new LimitedQueryControl();
const kernels = engineKernels(loadTestModules());

interface Scene {
  readonly values: readonly number[];
  readonly gaps: readonly number[];
  readonly rangeMs: number;
  readonly stepMs: number;
  readonly shared: boolean;
}

const scene: fc.Arbitrary<Scene> = fc.record({
  values,
  gaps: fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 }),
  rangeMs: fc.integer({ min: 1, max: 900 }),
  stepMs: fc.integer({ min: 1, max: 200 }),
  shared: fc.boolean(),
});

function rowOf(
  name: string,
  { values: column, gaps, rangeMs, stepMs, shared }: Scene,
  phi: number,
  isFast: boolean,
): Row {
  const grid = new Grid(-50, 3000, stepMs);
  const parameters = name === 'quantile_over_time' ? [new Float64Array(grid.stepsCount).fill(phi)] : [];
  const compute = rangeFunctions.get(name);
  assert.ok(compute);
  const series: RangeFunctionOperator['series'] = [{ labels: Labels.empty, dropsName: false }];
  const key = {};
  const evaluation = newEvaluation({ lookbackDeltaMs: 1, delayedNameRemoval: false, control, kernels });
  const operator = new RangeFunctionOperator({
    source: {
      series,
      hasEffects: false,
      hasRanges: false,
      read: (_index: number, samples: SampleBuffer): undefined => {
        samples.clear();
        samples.reserve(column.length);
        let timeMs = 0;
        for (const [i, each] of column.entries()) {
          timeMs += gaps[i % gaps.length] ?? 1;
          samples.timestampsMs[i] = timeMs;
          samples.values[i] = each;
        }
        samples.count = column.length;
        samples.timestampsKey = shared ? key : undefined;
      },
    },
    series,
    reference: { offsetMs: 0, atMs: undefined },
    rangeMs,
    grid,
    compute,
    computeMixed: undefined,
    site: evaluation.annotations.siteAt(0),
    evaluation,
    makeRowFunction: isFast ? (ofSteps) => rowFunction(name, ofSteps, evaluation) : undefined,
    parameters,
  });
  const row = new Row(grid.stepsCount);
  // Twice, because the second reading uses the cache of the first.
  operator.read(0, row);
  operator.read(0, row);
  return row;
}

for (const name of [
  'rate',
  'increase',
  'min_over_time',
  'max_over_time',
  'sum_over_time',
  'avg_over_time',
  'quantile_over_time',
]) {
  test(`${name} over all windows equals ${name} of each window`, async () => {
    await fc.assert(
      fc.property(scene, fc.constantFrom(0, 0.01, 0.5, 0.9, 0.95, 0.99, 1, 1.5, -1, NaN), (each, phi) => {
        const fast = rowOf(name, each, phi, true);
        const plain = rowOf(name, each, phi, false);
        assert.deepEqual(fast.presence, plain.presence);
        assert.equal(fast.presentCount, plain.presentCount);
        for (let step = 0; step < fast.stepsCount; step++) {
          if (fast.presence[step] === 0) continue;
          assert.ok(
            Object.is(fast.values[step], plain.values[step]),
            `step ${step}: ${fast.values[step]} instead of ${plain.values[step]}`,
          );
        }
      }),
      { numRuns: 150 },
    );
  });
}
