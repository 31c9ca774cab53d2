import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { dayMs, kib, minuteMs, secondMs, yearMs } from '../../base/index.ts';
import {
  addBodies,
  companionOf,
  encodeExemplars,
  Labels,
  Matcher,
  type SampleBuffer,
  standInOf,
} from '../../model/index.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { LabelRequest, QueryControl, Selection, SelectRequest, TimeRange } from '../queryable.ts';
import { findExemplars, type FoundExemplars } from './find-exemplars.ts';

const limits = { countMax: 2000, cellCount: 100, sliceBytesMax: 16 * kib };
const nowMs = 56 * yearMs;
const always = { startMs: Number.MIN_SAFE_INTEGER, endMs: Number.MAX_SAFE_INTEGER };

/** Exemplars at regular times. The value of each is its number. */
interface Run {
  readonly labels: Readonly<Record<string, string>>;
  readonly firstMs: number;
  readonly everyMs: number;
  readonly count: number;
}

function numbersIn({ firstMs, everyMs, count }: Run, { startMs, endMs }: TimeRange): [first: number, end: number] {
  const first = Math.max(0, Math.ceil((startMs - firstMs) / everyMs));
  return [first, Math.max(first, Math.min(count, Math.floor((endMs - firstMs) / everyMs) + 1))];
}

/** Computes exemplars when they are read, so that there can be billions. As in a cluster, a selection takes memory for its samples. */
class Stored {
  readCount = 0;
  readonly #runs: readonly Run[];

  constructor(runs: readonly Run[]) {
    this.#runs = runs;
  }

  #matching(range: TimeRange): Run[] {
    return this.#runs.filter((run) => countIn(run, range) > 0);
  }

  async series(request: LabelRequest): Promise<Labels[]> {
    return this.#matching(request).map(labelsOf);
  }

  async select(requests: readonly SelectRequest[], control: QueryControl): Promise<Selection[]> {
    return requests.map((request) => ({
      series: this.#matching(request).map((run) => {
        for (let i = countIn(run, request); i > 0; i--) control.addBytes(16);
        return { labels: labelsOf(run), read: (into) => this.#read(run, request, into) };
      }),
    }));
  }

  #read(run: Run, range: TimeRange, into: SampleBuffer): void {
    const [first, end] = numbersIn(run, range);
    into.clear();
    into.reserve(end - first);
    const bodies = Array.from({ length: end - first }, (_, i) => ({
      timestampMs: run.firstMs + (first + i) * run.everyMs,
      encoded: encodeExemplars([{ labels: Labels.empty, value: first + i }]),
    }));
    for (const { timestampMs, encoded } of bodies) {
      const { low, high } = standInOf(encoded);
      into.valueHalves.set([low, high], 2 * into.count);
      into.timestampsMs[into.count++] = timestampMs;
    }
    addBodies(into, bodies);
    this.readCount += bodies.length;
  }

  /** With memory for the answer and one slice. */
  find(range: TimeRange): Promise<FoundExemplars> {
    const control = new LimitedQueryControl({ bytesMax: 650 * kib });
    const selectors = [[new Matcher('__name__', '=', 'm')]];
    return findExemplars(this, { selectors, ...range }, control, undefined, limits);
  }
}

const countIn = (run: Run, range: TimeRange): number => numbersIn(run, range).reduce((first, end) => end - first);
const labelsOf = ({ labels }: Run): Labels => companionOf(Labels.of({ __name__: 'm', ...labels }), 'exemplar');

test('up to the limit all exemplars are found, however they lie in the range', async () => {
  const run = fc.record({
    firstMs: fc.integer({ min: nowMs - 3 * yearMs, max: nowMs }),
    everyMs: fc.constantFrom(1, secondMs, minuteMs, dayMs),
    count: fc.integer({ min: 0, max: limits.countMax / 4 }),
  });
  const ranges = fc.constantFrom(always, { startMs: nowMs - 2 * yearMs, endMs: nowMs - yearMs });
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 4 }), ranges, async (some, range) => {
      const runs = some.map((each, i) => ({ ...each, labels: { pod: String(i) } }));
      const { series, warnings } = await new Stored(runs).find(range);
      const expected = runs.map((each) =>
        Array.from({ length: countIn(each, range) }, (_, i) => numbersIn(each, range)[0] + i),
      );
      assert.deepEqual(
        series.map(({ exemplars }) => exemplars.map(({ value }) => value)),
        expected.filter(({ length }) => length > 0),
      );
      assert.deepEqual(warnings, []);
    }),
    { numRuns: 60 },
  );
});

for (const [name, spanMs] of [
  ['three days', 3 * dayMs],
  ['ten years', 10 * yearMs],
] as const) {
  test(`too many exemplars of ${name} are thinned evenly, with a warning and with bounded work`, async () => {
    const firstMs = nowMs - spanMs;
    const runs = ['a', 'b', 'c'].map((pod) => ({
      labels: { pod },
      firstMs,
      everyMs: secondMs,
      count: spanMs / secondMs,
    }));
    for (const range of [always, { startMs: firstMs, endMs: nowMs }]) {
      const stored = new Stored(runs);
      const { series, warnings } = await stored.find(range);
      assert.match(warnings.join(), /^EXEMPLARS_THINNED: there are more than 2000 exemplars/);
      assert.equal(series.length, runs.length);
      assert.ok(series.flatMap(({ exemplars }) => exemplars).length <= limits.countMax);
      for (const { exemplars } of series) {
        const tenths = Map.groupBy(exemplars, ({ timestampMs }) => Math.floor((10 * (timestampMs - firstMs)) / spanMs));
        const counts = Array.from(tenths.values(), ({ length }) => length);
        assert.ok(
          counts.length === 10 && Math.min(...counts) >= 10 && Math.max(...counts) < 2 * Math.min(...counts),
          counts.join(),
        );
      }
      assert.ok(stored.readCount < 30_000, `${stored.readCount} were read`);
    }
  });
}

test('a series with few exemplars keeps them while one with many is thinned', async () => {
  const { series, warnings } = await new Stored([
    { labels: { le: '1' }, firstMs: nowMs, everyMs: secondMs, count: 6000 },
    { labels: { le: '9' }, firstMs: nowMs, everyMs: minuteMs, count: 100 },
  ]).find(always);
  assert.equal(warnings.length, 1);
  assert.ok((series[0]?.exemplars.length ?? 0) < limits.countMax);
  assert.equal(series[1]?.exemplars.length, 100);
});

test('an exemplar that both servers of a pair have is shown once, also if slices part its copies', async () => {
  const ofServer = (replica: string, firstMs: number): Run => ({
    labels: { __replica__: replica },
    firstMs,
    everyMs: minuteMs,
    count: 900,
  });
  const { series } = await new Stored([ofServer('a', nowMs), ofServer('b', nowMs - 10 * minuteMs)]).find(always);
  assert.deepEqual(
    series.flatMap(({ exemplars }) => exemplars.map(({ timestampMs }) => timestampMs)),
    Array.from({ length: 900 }, (_, i) => nowMs + i * minuteMs),
  );
});

test('a query with little memory gets fewer exemplars instead of an error', async () => {
  const stored = new Stored([{ labels: {}, firstMs: nowMs, everyMs: secondMs, count: 20_000 }]);
  const control = new LimitedQueryControl({ bytesMax: 2048 * kib });
  const { series, warnings } = await findExemplars(stored, { selectors: [[]], ...always }, control);
  assert.match(warnings.join(), /more than 3125 exemplars/);
  assert.ok((series[0]?.exemplars.length ?? 0) > 1000);
});
