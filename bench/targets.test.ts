import assert from 'node:assert/strict';
import { test } from 'node:test';
import { targetsTable } from './targets.ts';

/** The cells "measured" and "reached" for one row. */
function result(what: string, figures: Record<string, number>): string[] | undefined {
  const table = targetsTable([{ what, unit: 'ms', figures: new Map(Object.entries(figures)) }]);
  return table?.slice(0, -2).split(' | ').slice(-2);
}

test('a target is reached only if the ratios to all its peers are', () => {
  const what = 'I1 3k series: samples per CPU-second';
  assert.deepEqual(result(what, { timbala: 8, victoriametrics: 2, prometheus: 1 }), ['4.00, 8.00', 'yes']);
  assert.deepEqual(result(what, { timbala: 8, victoriametrics: 2, prometheus: 2 }), ['4.00, 4.00', '**no**']);
  assert.deepEqual(result(what, { timbala: 8, victoriametrics: 2 }), ['4.00, –', 'not measured']);
});

test('a single connection has a lower target by the clock than ten', () => {
  const figures = { timbala: 1, victoriametrics: 1, prometheus: 1 };
  assert.equal(result('I1 3k, 1 connection, 100 a request: samples per second', figures)?.[1], 'yes');
  assert.equal(result('I1 3k, 10 connections, 100 a request: samples per second', figures)?.[1], '**no**');
});

test('a target without a peer limits the figure itself', () => {
  const what = 'R1 first write acknowledged after';
  assert.deepEqual(result(what, { timbala: 900, prometheus: 1 }), ['900', 'yes']);
  assert.deepEqual(result(what, { timbala: 1100, prometheus: 2000 }), ['1100', '**no**']);
});

test('rows without a target give no table', () => {
  assert.equal(result('R1 ready after', { timbala: 1 }), undefined);
});
