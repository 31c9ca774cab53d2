// A pair is read as its first server's series only if uniting all copies gives the same.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lowerBound, minuteMs } from '../../src/base/index.ts';
import { Labels, SampleBuffer } from '../../src/model/index.ts';
import type { SelectedSeries, TimeRange } from '../../src/promql/index.ts';
import { neighbourMs } from '../../src/promql/pairs/shown-samples.ts';
import { around, CopiesReader } from '../../src/promql/pairs/unite-copies.ts';
import { testRandom } from '../support/seeds.ts';
import { copiesOf, type Copy, scrapedMs } from './pair-scrapes.ts';

const always = { startMs: -Infinity, endMs: Infinity };

const seriesOf = ({ timestampsMs, values }: Copy): SelectedSeries => ({
  labels: Labels.empty,
  read(into, { startMs, endMs }: TimeRange = always) {
    const first = lowerBound(timestampsMs, startMs);
    const end = lowerBound(timestampsMs, endMs + 1);
    into.clear();
    into.reserve(end - first);
    into.timestampsMs.set(timestampsMs.subarray(first, end));
    into.values.set(values.subarray(first, end));
    Object.assign(into, { count: end - first, mayHoldStale: true });
  },
});

const bitsOf = ({ count, timestampsMs, valueHalves }: SampleBuffer) => [
  timestampsMs.slice(0, count),
  valueHalves.slice(0, 2 * count),
];

test('one look at the copies decides as reading all of them does', () => {
  const random = testRandom();
  const reader = new CopiesReader();
  const united = new SampleBuffer();
  const alone = new SampleBuffer();
  const counts = { first: 0, several: 0, unknown: 0 };
  for (let number = 0; number < 4000; number++) {
    const copies = copiesOf(random, 0).map(seriesOf);
    const startMs = random.below(scrapedMs);
    const range = { startMs, endMs: startMs + random.below(30 * minuteMs) };
    const pair = { copies, selected: around(range, neighbourMs), isRecorded: number % 4 === 0 };
    const shown = reader.shownCopies(pair, range);
    counts[shown ?? 'unknown']++;
    if (shown) assert.ok(!reader.needsMore({ ...pair, isRecorded: false }, range, neighbourMs), `series ${number}`);
    if (shown !== 'first') continue;
    reader.read({ ...pair, selected: always }, range, united);
    copies[0]?.read(alone, range);
    assert.deepEqual(bitsOf(alone), bitsOf(united), `series ${number}`);
  }
  assert.ok(counts.first > 1500 && counts.several > 500 && counts.unknown > 100, JSON.stringify(counts));
});
