import assert from 'node:assert/strict';
import { test } from 'node:test';
import { digitsFor, shortNumber, unitOf } from './numbers.ts';

test('numbers are short, and their size can be seen', () => {
  const written: [number, '' | 'bytes' | 'seconds', string][] = [
    [0, '', '0'],
    [1, '', '1'],
    [999.99, '', '1k'],
    [12_345, '', '12.35k'],
    [-2e9, '', '−2G'],
    [0.0015, '', '0.0015'],
    [1.23456e-12, '', '1.235e−12'],
    [1_572_864, 'bytes', '1.5 MiB'],
    [0.02, 'seconds', '20 ms'],
    [5_000, 'seconds', '5000 s'],
    [Number.NaN, '', 'NaN'],
    [-Infinity, '', '−∞'],
  ];
  for (const [value, unit, text] of written) assert.equal(shortNumber(value, unit), text);
});

test('a name tells the unit', () => {
  const names = ['a_bytes', 'a_bytes_total', 'a_seconds_bucket', 'a_seconds_sum', 'a_count', 'a_total'];
  assert.deepEqual(names.map(unitOf), ['bytes', 'bytes', 'seconds', 'seconds', '', '']);
});

test('close numbers get the digits that tell them apart, and errors of rounding get none', () => {
  const ticks = [1_000_000, 1_000_010, 1_000_020].map((value) =>
    shortNumber(value, '', digitsFor(1_000_000, 1_000_020)),
  );
  assert.deepEqual(ticks, ['1M', '1.00001M', '1.00002M']);
  assert.deepEqual(
    [digitsFor(0, 0), digitsFor(5, 5), digitsFor(-3, 900), digitsFor(0.3, 0.1 + 0.2), digitsFor(-1_000_001, -1e6)],
    [4, 4, 4, 4, 9],
  );
});
