import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Labels } from '../../base/series.ts';
import { ownersOf } from './owners.ts';

const series = { __name__: 'latency_bucket', service: 'cart', le: '1' };
const ownersAmong = (...lines: Labels[]): number[] => ownersOf(series, [...lines.entries()]);

test('an exemplar belongs to the line that has aggregated its series', () => {
  assert.deepEqual(ownersAmong({ service: 'checkout' }, { service: 'cart' }), [1]);
  assert.deepEqual(ownersAmong({}), [0]);
});

test('a series that topk or a comparison has left out belongs to no line', () => {
  assert.deepEqual(ownersAmong({ ...series, service: 'checkout' }, { ...series, __name__: 'other' }), []);
});

test('labels that the query has added take no exemplar from its lines', () => {
  assert.deepEqual(ownersAmong({ service: 'cart', team: 'a' }, { service: 'cart', constructor: 'b' }), [0, 1]);
});

test('of several lines that fit, the closest has the exemplar', () => {
  assert.deepEqual(ownersAmong({}, series, { ...series, zone: 'a' }), [1]);
});
