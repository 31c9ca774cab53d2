// The bytes of retention by selector, in the cluster state and in the file of a single node. They must be read, and written, for ever.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { dayMs, hourMs } from '../../../src/base/index.ts';
import { ClusterState } from '../../../src/cluster/index.ts';
import { decodeRetention, encodeRetention, noHorizonMs, type SelectorRetention } from '../../../src/model/index.ts';

const retention: SelectorRetention = {
  version: 3 * 2 ** 24 + 30,
  restedMs: 6 * hourMs,
  relaxedCount: 1,
  entries: [
    {
      selector: '[["__tenant__","=","shop"]]',
      keepMs: 365 * dayMs,
      hiddenBeforeMs: 1_732_464_000_000,
      restingBeforeMs: noHorizonMs,
      removedBeforeMs: noHorizonMs,
    },
    {
      selector: '[["env","=~","test|größe"]]',
      keepMs: 30 * dayMs,
      hiddenBeforeMs: 1_761_408_000_000,
      restingBeforeMs: 1_761_386_400_000,
      removedBeforeMs: 1_761_300_000_000,
    },
  ],
};

const golden = (name: string): Uint8Array =>
  new Uint8Array(Buffer.from(readFileSync(new URL(`../record/${name}.hex`, import.meta.url), 'utf8').trim(), 'hex'));

test('the content of the file horizons', () => {
  assert.deepEqual(decodeRetention(golden('horizons')), retention);
  assert.deepEqual(encodeRetention(retention), golden('horizons'));
});

test('a cluster state with retention by selector, and the hash of its topology', () => {
  const read = ClusterState.decode(golden('selector-retention'));
  assert.deepEqual(read.selectorRetention, retention);
  assert.equal(read.topologyHash, '539860ee988fa03aee1e30aa7a58651c');
  assert.equal(ClusterState.empty('c1').withSelectorRetention(retention).hash, read.hash);
});
