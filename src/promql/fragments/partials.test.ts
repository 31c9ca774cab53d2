// Compares joined states with one aggregation over all values, for random shares of the values.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { hasCode } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import type { PartialOperator } from '../operators/aggregation.ts';
import { Row } from '../operators/operator.ts';
import { MergedPartials, type PartialSeries, PartialsOperator } from './partials.ts';
import { FoldAccumulator } from '../operators/accumulators.ts';
import { folds } from '../operators/folds.ts';
import { LimitedQueryControl } from '../query-control.ts';

const group = Labels.of({ group: 'a' });
const control = new LimitedQueryControl();
const sharesMax = 4;

interface Shared {
  readonly value: number;
  readonly share: number;
}

const shared = (value: fc.Arbitrary<number>): fc.Arbitrary<Shared[]> =>
  fc.array(fc.record({ value, share: fc.nat(sharesMax - 1) }), { minLength: 1, maxLength: 40 });

function mergePartials(
  operator: PartialOperator,
  fragments: readonly (readonly PartialSeries[])[],
  limits: LimitedQueryControl,
): PartialSeries[] {
  const merged = new MergedPartials(operator, limits);
  for (const fragment of fragments) merged.add(fragment);
  return merged.series();
}

function rowOf(value: number): Row {
  const row = new Row(1);
  row.fill(value);
  return row;
}

function stateOf(operator: PartialOperator, values: readonly number[]): PartialSeries {
  const accumulator = new FoldAccumulator(folds[operator], 1, 1, control);
  for (const value of values) accumulator.add(0, rowOf(value));
  return { labels: group, first: group, ...accumulator.partial(0) };
}

function together(operator: PartialOperator, values: readonly number[]): number {
  const accumulator = new FoldAccumulator(folds[operator], 1, 1, control);
  for (const value of values) accumulator.add(0, rowOf(value));
  const row = new Row(1);
  accumulator.read(0, row);
  return row.values[0] as number;
}

/** Undefined if the shares cannot be joined exactly. */
function inShares(operator: PartialOperator, all: readonly Shared[]): number | undefined {
  const shares = Array.from({ length: sharesMax }, (_, share) => all.filter((each) => each.share === share));
  try {
    const states = shares
      .filter(({ length }) => length > 0)
      .map((of) => [
        stateOf(
          operator,
          of.map(({ value }) => value),
        ),
      ]);
    const row = new Row(1);
    new PartialsOperator(operator, mergePartials(operator, states, control)).read(0, row);
    return row.values[0] as number;
  } catch (error) {
    assert(hasCode(error, 'PARTIAL_INEXACT'));
    return undefined;
  }
}

const valuesOf = (all: readonly Shared[]): number[] => all.map(({ value }) => value);
const special = fc.constantFrom(-0, 0, NaN, Infinity, -Infinity, 1e308, -1e308);

test('count, group, min and max are equal in every bit, or refused', async () => {
  const value = fc.oneof(fc.double(), fc.integer({ min: -3, max: 3 }), special);
  await fc.assert(
    fc.property(shared(value), fc.constantFrom('count', 'group', 'min', 'max'), (all, operator) => {
      const found = inShares(operator, all);
      if (found !== undefined) assert(Object.is(found, together(operator, valuesOf(all))));
      else
        assert(
          valuesOf(all).some((each) => Object.is(each, -0)),
          'refused without need',
        );
    }),
  );
});

test('sums and means of integers are equal in every bit', async () => {
  await fc.assert(
    fc.property(
      shared(fc.integer({ min: -(2 ** 46), max: 2 ** 46 })),
      fc.constantFrom('sum', 'avg'),
      (all, operator) => {
        assert.equal(inShares(operator, all), together(operator, valuesOf(all)));
      },
    ),
  );
});

test('sums and means of any numbers differ at most in their last place, except after cancellation', async () => {
  const epsilon = 2 ** -53;
  const value = fc.oneof(
    fc.double({ noNaN: true, noDefaultInfinity: true, min: -1e300, max: 1e300 }),
    fc.double({ noNaN: true, min: -1, max: 1 }),
  );
  await fc.assert(
    fc.property(shared(value), fc.constantFrom('sum', 'avg'), (all, operator) => {
      const values = valuesOf(all);
      const expected = together(operator, values);
      const found = inShares(operator, all);
      assert(found !== undefined);
      const magnitude =
        values.reduce((sum, each) => sum + Math.abs(each), 0) / (operator === 'avg' ? values.length : 1);
      const bound =
        6 * epsilon * Math.abs(expected) + (2 * values.length * epsilon) ** 2 * magnitude + Number.MIN_VALUE;
      assert(Math.abs(found - expected) <= bound, `${found}, not ${expected}`);
    }),
  );
});

test('infinite sums are refused, and sums with NaN are NaN', () => {
  const of = (...values: number[]): Shared[] => values.map((value, at) => ({ value, share: at % sharesMax }));
  for (const operator of ['sum', 'avg'] as const) {
    assert.equal(inShares(operator, of(1, Infinity)), undefined);
    assert.equal(inShares(operator, of(1e308, 1e308)), undefined);
    assert.equal(
      inShares(operator, [
        { value: 1e308, share: 0 },
        { value: 1e308, share: 0 },
        { value: -1e308, share: 0 },
      ]),
      undefined,
    );
    assert.equal(inShares(operator, of(1, NaN, 2)), NaN);
  }
});

test('groups are in the order of their first series, which may be in any share', () => {
  const named = (name: string, first: string): PartialSeries => ({
    ...stateOf('count', [1]),
    labels: Labels.of({ group: name }),
    first: Labels.of({ series: first }),
  });
  const merged = mergePartials(
    'count',
    [
      [named('a', '5'), named('b', '2')],
      [named('c', '3'), named('a', '1')],
    ],
    control,
  );
  assert.deepEqual(
    merged.map(({ labels, first, columns }) => [labels.get('group'), first.get('series'), columns[0]?.[0]]),
    [
      ['a', '1', 2],
      ['b', '2', 1],
      ['c', '3', 1],
    ],
  );
});

test('the memory of a sum does not grow with the number of its fragments', () => {
  const state = (): PartialSeries => ({
    labels: Labels.empty,
    first: Labels.empty,
    runs: [0, 1000],
    columns: [new Float64Array(1000).fill(1), new Float64Array(1000)],
  });
  const fragments = Array.from({ length: 30 }, () => [state()]);
  assert.equal(
    mergePartials('sum', fragments, new LimitedQueryControl({ bytesMax: 17_000 }))[0]?.columns[0]?.[999],
    30,
  );
  assert.throws(() => mergePartials('sum', [[state()]], new LimitedQueryControl({ bytesMax: 15_000 })), {
    code: 'QUERY_TOO_MUCH_MEMORY',
  });
});
