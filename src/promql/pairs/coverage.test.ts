// The test of coverage against the rule itself, which sees all samples of both servers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testRandom } from '../../../test/support/seeds.ts';
import { hourMs, minuteMs, secondMs, SeededRandom } from '../../base/index.ts';
import { Labels, SampleBuffer } from '../../model/index.ts';
import { MemoryQueryable, setStale } from '../memory-queryable.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { SelectedSeries, TimeRange } from '../queryable.ts';
import { type Coverage, CoverageReader, hides, isFrequent, worseOf } from './coverage.ts';
import { apartMs as recordedApartMs } from './recorded.ts';
import { type CopyTimeline, neighbourMs, shownTimes, timelineOf } from './shown-samples.ts';
import { widened } from './unite-copies.ts';

const always = { startMs: -Infinity, endMs: Infinity };
const intervalsMs = [15 * secondMs, minuteMs, 2 * minuteMs, 4 * minuteMs, 4.75 * minuteMs, 10 * minuteMs];
const pick = <T>(random: SeededRandom, choices: readonly T[]): T => choices[random.below(choices.length)] as T;

interface Copy {
  /** Of all time. */
  readonly timeline: CopyTimeline;
  readonly coverage: Coverage | undefined;
}

async function copyOf(timesMs: readonly number[], markerAt: number, range: TimeRange): Promise<Copy> {
  const values = new Float64Array(timesMs.length);
  if (markerAt < values.length) setStale(values, markerAt);
  const stored = new MemoryQueryable();
  stored.append(Labels.of({ __name__: 'm' }), Float64Array.from(timesMs), values);
  const requests = [always, widened(range, neighbourMs)].map((each) => ({ ...each, matchers: [] }));
  const selections = await stored.select(requests, new LimitedQueryControl());
  const [whole, near] = selections.flatMap(({ series }) => series) as [SelectedSeries, SelectedSeries];
  const samples = new SampleBuffer();
  whole.read(samples);
  return { timeline: timelineOf(samples), coverage: new CoverageReader(range).read(near) };
}

/** Thirty scrapes, of which the first and last may be missing. Some are late, failed or left out. */
function randomCopy(random: SeededRandom, intervalMs: number, range: TimeRange): Promise<Copy> {
  const phaseMs = random.below(intervalMs);
  const jitterMs = pick(random, [1, 1, 500, intervalMs / 2]);
  const first = pick(random, [0, 0, 1, 12]);
  const end = pick(random, [30, 30, 29, 14]);
  const missing = random.below(90);
  const scrapes = Array.from({ length: end - first }, (_, i) => first + i).filter((scrape) => scrape !== missing);
  const timesMs = scrapes.map((scrape) => scrape * intervalMs + phaseMs + random.below(jitterMs));
  return copyOf(timesMs, random.below(120), range);
}

test('if the coverages say so, a united series shows exactly the samples and markers of one server', async () => {
  const random = testRandom();
  const counts = { hiding: 0, alone: 0 };
  for (let i = 0; i < 10_000; i++) {
    const intervalMs = pick(random, intervalsMs);
    const startMs = random.below(40 * intervalMs) - 5 * intervalMs;
    const range = { startMs, endMs: startMs + random.below(pick(random, [2, 30]) * intervalMs) };
    const first = await randomCopy(random, intervalMs, range);
    const later = await randomCopy(random, random.below(4) === 0 ? pick(random, intervalsMs) : intervalMs, range);
    const isHiding = first.coverage && later.coverage && hides(first.coverage, later.coverage);
    const isAlone = !first.coverage && later.coverage && isFrequent(later.coverage);
    if (!isHiding && !isAlone) continue;
    counts[isHiding ? 'hiding' : 'alone']++;
    const apartMs = pick(random, [0, recordedApartMs]);
    const shown = [0, 1].flatMap((server) => [...shownTimes([first.timeline, later.timeline], server, range, apartMs)]);
    assert.deepEqual(shown, [...shownTimes([(isHiding ? first : later).timeline], 0, range, apartMs)], `case ${i}`);
  }
  assert.ok(counts.hiding > 1500 && counts.alone > 150, JSON.stringify(counts));
});

test('a server without a gap hides the other, whatever that one lacks, and also where both begin or end', async () => {
  const range = { startMs: 0, endMs: hourMs };
  const scraped = async (
    fromMs: number,
    toMs: number,
    { markerAt = Infinity, missing = -1 } = {},
  ): Promise<Coverage> => {
    const timesMs = Array.from({ length: (toMs - fromMs) / minuteMs }, (_, i) => fromMs + i * minuteMs).filter(
      (_, i) => i !== missing,
    );
    return (await copyOf(timesMs, markerAt, range)).coverage as Coverage;
  };
  const whole = await scraped(-hourMs, 2 * hourMs);
  const withGap = await scraped(-hourMs, 2 * hourMs, { missing: 90 });
  const failed = await scraped(-hourMs, 2 * hourMs, { markerAt: 90 });
  for (const other of [withGap, failed, worseOf(whole, failed), worseOf(withGap, whole)]) {
    assert.deepEqual([hides(whole, other), hides(other, whole)], [true, false]);
  }
  const short = await scraped(10 * minuteMs, 30 * minuteMs);
  for (const [shiftMs, isHidden] of [
    [-45_001, false],
    [-45_000, true],
    [45_000, true],
    [45_001, false],
  ] as const) {
    assert.equal(hides(short, await scraped(10 * minuteMs + shiftMs, 30 * minuteMs + shiftMs)), isHidden, `${shiftMs}`);
  }
});
