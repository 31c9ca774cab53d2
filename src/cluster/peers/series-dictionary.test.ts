// Tests each end of a series dictionary on its own.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SendersSeries, SentSeries, undefinedRef } from './series-dictionary.ts';

const payload = (dictionary: number, refs: readonly number[]) => ({
  dictionary,
  seriesRefs: Uint32Array.from(refs),
  samplesCount: refs.length,
  fingerprintSum: 0n,
  bytes: new Uint8Array(0),
});
const registered = (dictionary: number, ...pairs: readonly (readonly [number, number])[]) => ({
  dictionary,
  senderRefs: Uint32Array.from(pairs, ([ref]) => ref),
  ownRefs: Uint32Array.from(pairs, ([, own]) => own),
});

test('a sender defines each series once, and all of them again when they have new numbers', async () => {
  const lists = fc.array(fc.array(fc.nat(30_000), { maxLength: 20 }), { maxLength: 20 });
  await fc.assert(
    fc.property(lists, (sent) => {
      const series = new SentSeries();
      const known = new Set<number>();
      for (const refs of sent) {
        const due = series.due(payload(1, refs));
        assert.deepEqual(new Set(due), new Set(refs.filter((ref) => !known.has(ref))));
        assert.equal(new Set(due).size, due.length);
        series.markSent(due);
        for (const ref of refs) known.add(ref);
      }
      const all = Uint32Array.from(known);
      assert.deepEqual(series.due(payload(2, [...all])), all);
    }),
  );
});

test('a receiver knows only the definitions of the current edition', () => {
  const series = new SendersSeries();
  series.begin(7);
  series.define(registered(1, [5, 50], [100_000, 51]));
  assert.deepEqual([series.ownRefs[5], series.ownRefs[100_000], series.ownRefs[6]], [50, 51, undefinedRef]);
  assert.equal(series.ownDictionary, 1);
  series.begin(7);
  assert.equal(series.ownRefs[5], 50);
  series.begin(8);
  assert.equal(series.ownRefs[5], undefinedRef);
  assert.equal(series.ownDictionary, 0);
  // The receiver's series may get new numbers at the same time.
  series.define(registered(2, [5, 60]));
  assert.equal(series.ownRefs[5], 60);
});

test('a receiver refuses definitions if its series have new numbers, or if a reference is too large', () => {
  const series = new SendersSeries();
  series.begin(7);
  series.define(registered(1, [5, 50]));
  assert.throws(() => series.define(registered(2, [6, 60])), { code: 'PEER_DICTIONARY' });
  assert.throws(() => series.define(registered(1, [2 ** 31, 60])), { code: 'PEER_DICTIONARY' });
});

test('an array that another thread has got does not change when more series are defined', () => {
  const series = new SendersSeries();
  series.begin(1);
  series.define(registered(1, [1, 11]));
  const given = series.ownRefs;
  series.define(registered(1, [1_000_000, 12]));
  assert.ok(given.buffer instanceof SharedArrayBuffer);
  assert.equal(given[1], 11);
  assert.equal(series.ownRefs[1], 11);
});
