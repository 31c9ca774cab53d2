import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib } from '../../base/index.ts';
import { LabelValues, readColumn } from '../../model/index.ts';
import { SeriesListCache, type StoredList } from './series-list-cache.ts';

const count = 1000;
const members = new Uint32Array(count);
const stored: StoredList = {
  places: { firstPlace: new Uint32Array(count + 1), placeSource: members, placeIndex: members },
  members: [members],
  inHeads: [],
  probes: [],
  partIds: [],
  oldestGeneration: 0,
};

test('columns, results of label_replace and facts count, and a list that outgrows the cache leaves it', () => {
  const cache = new SeriesListCache(1024 * kib);
  const list = cache.add('a', stored);
  const growthOf = (change: () => unknown): number => -cache.bytes + (change(), cache.bytes);
  const column = readColumn(count, (index) => `pod-${index}`, new LabelValues(list.resize)) ?? assert.fail();
  assert.ok(growthOf(() => (list.known.columns.set('pod', column), list.resize())) > 70 * count);
  assert.ok(growthOf(() => column.values.mapped('twice', column.numbers, (text) => text + text)) > 70 * count);
  const addFact = (key: string, bytes: number): number => list.facts.get(key, () => bytes, Number);
  assert.ok(growthOf(() => addFact('small', 5000)) > 5000);
  addFact('large', 512 * kib);
  assert.deepEqual([cache.get('a'), cache.bytes], [undefined, 0]);
});
