import assert from 'node:assert/strict';
import { test } from 'node:test';
import { heatRows } from './heat.ts';

const window = { startS: 100, endS: 120, stepS: 10 };

test('cells are what lies between two bounds, of all histograms together', () => {
  const bucket = (le: string, job: string, ...values: string[]) => ({
    metric: { le, job },
    values: values.map((value, step) => [100 + 10 * step, value] as const),
  });
  const rows = heatRows(
    [
      bucket('+Inf', 'a', '10', '12'),
      bucket('0.1', 'a', '4', '4'),
      bucket('0.5', 'a', '9', '3'),
      bucket('0.1', 'b', '1'),
      bucket('0.5', 'b', '1'),
      bucket('+Inf', 'b', '1'),
    ],
    window,
    3,
  );
  assert.deepEqual(
    rows.map(({ above, upTo, values }) => [above, upTo, ...values]),
    [
      [-Infinity, 0.1, 5, 4, NaN],
      // A bucket that was read earlier than the one below it.
      [0.1, 0.5, 5, 0, NaN],
      [0.5, Infinity, 1, 9, NaN],
    ],
  );
});

test('series that are no buckets make no heatmap', () => {
  const values = [[100, '1']] as const;
  assert.deepEqual(
    heatRows(
      [
        { metric: { job: 'a' }, values },
        { metric: { le: 'x' }, values },
      ],
      window,
      3,
    ),
    [],
  );
});

const cellsOf = (...given: Parameters<typeof heatRows>) =>
  heatRows(...given).map((row) =>
    Array.from(row.values, (value, step) => {
      const { above, upTo } = row.wider.get(step) ?? row;
      return `${above} to ${upTo}: ${value}`;
    }),
  );

test('before a bound was added, its two rows show the bucket that covers both', () => {
  const bucket = (le: string, total: string, ...timesS: number[]) => ({
    metric: { le },
    values: timesS.map((timeS) => [timeS, total] as const),
  });
  assert.deepEqual(
    cellsOf([bucket('0.1', '1', 100, 110), bucket('0.25', '3', 110), bucket('0.5', '8', 100, 110)], window, 2),
    [
      ['-Infinity to 0.1: 1', '-Infinity to 0.1: 1'],
      ['0.1 to 0.5: 7', '0.1 to 0.25: 2'],
      ['0.1 to 0.5: 7', '0.25 to 0.5: 5'],
    ],
  );
});

test('native histograms of different schemas are added at the coarser one', () => {
  const at = (timeS: number, ...buckets: [number, string, string, string][]) =>
    [timeS, { count: '0', sum: '0', buckets }] as const;
  const fine = {
    metric: {},
    histograms: [100, 110].map((timeS) => at(timeS, [1, '-2', '-1', '4'], [0, '1', '2', '1'], [0, '2', '4', '2'])),
  };
  assert.deepEqual(cellsOf([fine, { metric: {}, histograms: [at(110, [0, '1', '4', '10'])] }], window, 2), [
    ['-2 to -1: 4', '-2 to -1: 4'],
    ['-1 to 1: 0', '-1 to 1: 0'],
    ['1 to 2: 1', '1 to 4: 13'],
    ['2 to 4: 2', '1 to 4: 13'],
  ]);
  assert.equal(heatRows([{ metric: {}, histograms: [at(100, [3, '-0', '0', '5'])] }], window, 1)[0]?.values[0], 5);
});
