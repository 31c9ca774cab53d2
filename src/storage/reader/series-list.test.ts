import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { noCheck } from '../../base/index.ts';
import { encodeLabels, Labels } from '../../model/index.ts';
import { uniteFingerprints, uniteSeries } from './series-list.ts';

const labelsOf = (number: number): Labels =>
  Labels.of({ __name__: 'm', a: ['', 'b', 'ab', 'a'.repeat(200)][number % 4] as string, b: 'x'.repeat(number >> 2) });

test('a merged list has each label set once, in order, with all its places', async () => {
  const source = fc.record({ numbers: fc.uniqueArray(fc.nat(30), { maxLength: 20 }) });
  await fc.assert(
    fc.property(fc.array(source, { maxLength: 5 }), (made) => {
      const sources = made.map(({ numbers }) => {
        const all = numbers.map(labelsOf).sort(Labels.compare);
        return { seriesCount: all.length, all, labelView: (index: number) => encodeLabels(all[index] as Labels) };
      });
      const { firstPlace, placeSource, placeIndex } = uniteSeries(sources, noCheck);
      const expected = [...new Set(made.flatMap(({ numbers }) => numbers))].map(labelsOf).sort(Labels.compare);
      assert.equal(firstPlace.length, expected.length + 1);
      for (const [series, own] of expected.entries()) {
        const places: string[] = [];
        for (let place = firstPlace[series] as number; place < (firstPlace[series + 1] as number); place++) {
          const s = placeSource[place] as number;
          assert.ok(sources[s]?.all[placeIndex[place] as number]?.equals(own));
          places.push(`${s}`);
        }
        const holders = made.flatMap(({ numbers }, s) =>
          numbers.some((number) => labelsOf(number).equals(own)) ? [`${s}`] : [],
        );
        assert.deepEqual(places, holders, 'in the order of the sources, every source once');
      }
    }),
  );
});

test('a list by fingerprints has each one once, in order of first appearance, with all its places', async () => {
  const fingerprintOf = (number: number): Uint8Array => new Uint8Array(16).fill(255 - number);
  await fc.assert(
    fc.property(fc.array(fc.uniqueArray(fc.nat(30), { maxLength: 20 }), { maxLength: 5 }), (made) => {
      const sources = made.map((numbers) => ({
        seriesCount: numbers.length,
        fingerprint: (index: number) => fingerprintOf(numbers[index] as number),
      }));
      const { fingerprints, firstPlace, placeSource, placeIndex } = uniteFingerprints(sources);
      const distinct = [...new Set(made.flat())];
      assert.deepEqual(fingerprints, distinct.map(fingerprintOf));
      for (const [series, number] of distinct.entries()) {
        const from = firstPlace[series] as number;
        const to = firstPlace[series + 1] as number;
        const places = Array.from(placeSource.subarray(from, to), (source, i) => [source, placeIndex[from + i]]);
        const expected = made.flatMap((numbers, source) =>
          numbers.includes(number) ? [[source, numbers.indexOf(number)]] : [],
        );
        assert.deepEqual(places, expected);
      }
    }),
  );
});

test('fingerprints that differ in a single byte stay apart', () => {
  const all = Array.from({ length: 16 }, (_, at) => new Uint8Array(16).fill(4, at, at + 1));
  const sources = [all, all.toReversed()].map((list) => ({
    seriesCount: list.length,
    fingerprint: (index: number) => list[index] as Uint8Array,
  }));
  const { fingerprints, placeIndex } = uniteFingerprints(sources);
  assert.deepEqual(fingerprints, all);
  assert.deepEqual(
    [...placeIndex],
    all.flatMap((_, at) => [at, 15 - at]),
  );
});
