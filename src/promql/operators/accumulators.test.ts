// Compares aggregations with Prometheus's algorithms, which add one sample at a time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { LimitedQueryControl } from '../query-control.ts';
import { FoldAccumulator } from './accumulators.ts';
import { type Fold, folds } from './folds.ts';
import { Row } from './operator.ts';

type Column = readonly (number | undefined)[];

const value = fc.oneof(
  fc.double(),
  fc.integer({ min: -5, max: 5 }),
  fc.constantFrom(-0, Infinity, -Infinity, NaN, 1e308, -1e308, 1e-308),
);
const column: fc.Arbitrary<Column> = fc.array(fc.option(value, { nil: undefined, freq: 4 }), { maxLength: 30 });
/** Columns repeat, so that runs and gaps are shorter and longer than tiles. */
const steps = fc
  .array(fc.tuple(column, fc.constantFrom(1, 1, 1, 15, 16, 40, 600)), { minLength: 1, maxLength: 5 })
  .map((parts) => parts.flatMap(([each, count]) => Array<Column>(count).fill(each)));

/** Each entry is a step with the values of a column, so that steps are independent of each other. */
function aggregated(fold: Fold, columns: readonly Column[]): (number | undefined)[] {
  // Values go to the second of three groups. The other two must stay empty.
  const into = new FoldAccumulator(fold, 3, columns.length, new LimitedQueryControl());
  const rowsCount = Math.max(0, ...columns.map(({ length }) => length));
  for (let i = 0; i < rowsCount; i++) {
    const row = new Row(columns.length);
    for (const [step, each] of columns.entries()) {
      if (each[i] === undefined) continue;
      row.values[step] = each[i] as number;
      row.presence[step] = 1;
      row.presentCount++;
    }
    if (row.presentCount > 0) into.add(1, row);
  }
  const result = new Row(columns.length);
  for (const neighbour of [0, 2]) {
    into.read(neighbour, result);
    assert.equal(result.presentCount, 0);
  }
  into.read(1, result);
  assert.equal(
    result.presentCount,
    result.presence.reduce((count, present) => count + present, 0),
  );
  return columns.map((_, step) => (result.presence[step] === 1 ? (result.values[step] as number) : undefined));
}

async function checkEach(fold: Fold, reference: (values: number[]) => number): Promise<void> {
  await fc.assert(
    fc.property(steps, (columns) => {
      const expected = columns.map((each) => {
        const values = each.filter((one) => one !== undefined);
        return values.length === 0 ? undefined : reference(values);
      });
      assert.deepEqual(aggregated(fold, columns), expected);
    }),
  );
}

const isInfinite = (number: number): boolean => number === Infinity || number === -Infinity;

function kahanAdd(value: number, sum: number, compensation: number): [number, number] {
  const total = sum + value;
  if (isInfinite(total)) return [total, 0];
  if (Math.abs(sum) >= Math.abs(value)) return [total, compensation + (sum - total + value)];
  return [total, compensation + (value - total + sum)];
}

test('sum is compensated, in the order of the input', async () => {
  await checkEach(folds.sum, ([first = 0, ...rest]) => {
    let sum = first;
    let compensation = 0;
    for (const each of rest) [sum, compensation] = kahanAdd(each, sum, compensation);
    return sum + compensation;
  });
  const lostWithoutCompensation = [[1, 1e100, 1, -1e100]];
  assert.deepEqual(aggregated(folds.sum, lostWithoutCompensation), [2]);
});

test('avg becomes an incremental mean if the sum overflows', async () => {
  await checkEach(folds.avg, ([first = 0, ...rest]) => {
    let sum = first;
    let mean = 0;
    let compensation = 0;
    let count = 1;
    let isIncremental = false;
    for (const each of rest) {
      count++;
      if (!isIncremental) {
        const [next, nextCompensation] = kahanAdd(each, sum, compensation);
        if (!isInfinite(next)) {
          sum = next;
          compensation = nextCompensation;
          continue;
        }
        isIncremental = true;
        mean = sum / (count - 1);
        compensation /= count - 1;
      }
      const share = (count - 1) / count;
      [mean, compensation] = kahanAdd(each / count, share * mean, share * compensation);
    }
    return isIncremental ? mean + compensation : sum / count + compensation / count;
  });
  assert.deepEqual(aggregated(folds.avg, [[1.5e308, 1.5e308]]), [1.5e308]);
});

test('count and group', async () => {
  await checkEach(folds.count, (values) => values.length);
  await checkEach(folds.group, () => 1);
});

test('min and max return the first of equal values, and NaN only without any number', async () => {
  for (const isMax of [false, true]) {
    await checkEach(isMax ? folds.max : folds.min, ([first = 0, ...rest]) =>
      rest.reduce((held, each) => ((isMax ? held < each : held > each) || Number.isNaN(held) ? each : held), first),
    );
  }
});

test('stddev and stdvar', async () => {
  for (const isDeviation of [false, true]) {
    await checkEach(isDeviation ? folds.stddev : folds.stdvar, ([first = 0, ...rest]) => {
      let mean = first;
      let squares = Number.isFinite(first) ? 0 : NaN;
      let count = 1;
      for (const each of rest) {
        count++;
        const delta = each - mean;
        mean += delta / count;
        squares += delta * (each - mean);
      }
      return isDeviation ? Math.sqrt(squares / count) : squares / count;
    });
  }
});
