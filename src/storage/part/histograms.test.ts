import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { testRandom } from '../../../test/support/seeds.ts';
import { ByteReader, ByteWriter, hourMs, secondMs, SeededRandom } from '../../base/index.ts';
import {
  addBodies,
  companionOf,
  encodeHistogram,
  encodeLabels,
  Labels,
  SampleBuffer,
  standInOf,
} from '../../model/index.ts';
import { countingHistograms } from '../../../test/fixtures/model/histograms.ts';
import { readHistogramRuns, writeHistogramRuns } from './histogram-columns.ts';
import { mergeParts, openPart, type Part, PartCaches, type PartSeries, type SeriesSource } from './index.ts';
import { kernel, writeTestPart } from '../../../test/fixtures/storage/parts.ts';

const startMs = Date.UTC(2026, 0, 5);
const intervalMs = 15 * secondMs;
const window = { startMs, endMs: startMs + 2 * hourMs };

interface HistogramSeries {
  readonly labels: Labels;
  readonly timestampsMs: readonly number[];
  readonly encoded: readonly Uint8Array[];
}

/** Series of five shapes. Some reset, change the width of their buckets, have float counts or have gaps. */
function someSeries(count: number, perScrape: number): HistogramSeries[] {
  return Array.from({ length: count }, (_, n) => {
    const histograms = countingHistograms(new SeededRandom(n + 1), 480, perScrape);
    const encoded = histograms.map((histogram, i) => {
      const isLater = i >= 200 + n;
      if (n % 5 === 1 && isLater) return encodeHistogram({ ...histogram, schema: 2, isReset: i === 200 + n });
      if (n % 5 === 2) return encodeHistogram({ ...histogram, hasFloatCounts: true, isGauge: isLater });
      return encodeHistogram(n % 5 === 3 && isLater ? (histograms[i - 200] ?? histogram) : histogram);
    });
    const places = encoded.map((_each, i) => i).filter((i) => n % 5 !== 4 || i % 40 < 30);
    return {
      labels: companionOf(Labels.of({ __name__: 'latency', instance: `host-${n}` })),
      timestampsMs: places.map((i) => startMs + i * intervalMs + n),
      encoded: places.map((i) => encoded[i] as Uint8Array),
    };
  }).sort((a, b) => Labels.compare(a.labels, b.labels));
}

function seriesOf({ labels, timestampsMs, encoded }: HistogramSeries): PartSeries {
  const samples = new SampleBuffer(timestampsMs.length);
  samples.timestampsMs.set(timestampsMs);
  for (const [i, each] of encoded.entries()) {
    const { high, low } = standInOf(each);
    samples.valueHalves.set([low, high], 2 * i);
    addBodies(samples, [{ timestampMs: timestampsMs[i] as number, encoded: each }]);
  }
  samples.count = timestampsMs.length;
  const labelBytes = encodeLabels(labels);
  return { labelBytes, fingerprint: kernel.fingerprint(labelBytes).slice(), samples };
}

function partOf(series: readonly HistogramSeries[]): Part {
  let next = 0;
  const one = (): PartSeries | undefined => {
    const current = series[next++];
    return current && seriesOf(current);
  };
  return writtenPart({ next: one });
}

function writtenPart(source: SeriesSource): Part {
  const disk = new SimDisk();
  writeTestPart(disk, 'part', window, source);
  return openPart(disk, 'part', kernel, new PartCaches());
}

function assertHolds(part: Part, series: readonly HistogramSeries[]): void {
  assert.equal(part.meta.seriesCount, series.length);
  part.verify();
  for (const [position, { timestampsMs, encoded }] of series.entries()) {
    const samples = new SampleBuffer();
    part.read(position, startMs + hourMs, Number.POSITIVE_INFINITY, samples);
    const expected = encoded.filter((_, i) => (timestampsMs[i] as number) >= startMs + hourMs);
    const found = Array.from({ length: samples.count }, (_, i) => samples.bodies?.of(samples, i));
    assert.deepEqual(
      found.map((each) => each && Buffer.from(each).toString('hex')),
      expected.map((each) => Buffer.from(each).toString('hex')),
    );
  }
}

test('a part returns histograms bit for bit, and stores them in less than half of their own size', () => {
  const series = someSeries(20, 15);
  const part = partOf(series);
  assertHolds(part, series);
  const count = series.reduce((sum, { encoded }) => sum + encoded.length, 0);
  const plainBytes = series.reduce((sum, { encoded }) => sum + encoded.reduce((all, { length }) => all + length, 0), 0);
  assert.ok(
    part.sizeBytes < plainBytes / 2,
    `${part.sizeBytes / count} bytes a histogram, ${plainBytes / count} alone`,
  );
});

test('a merged part has the histograms of both inputs, and at equal timestamps the one with the larger count', () => {
  const series = someSeries(6, 9);
  const halves = [0, 1].map((half) =>
    partOf(
      series.map(({ labels, timestampsMs, encoded }) => {
        // Every tenth histogram is in both inputs; in the second, it has no observations.
        const places = timestampsMs.map((_, i) => i).filter((i) => i % 2 === half || i % 10 === 0);
        const [none] = countingHistograms(new SeededRandom(1), 1, 0).map(encodeHistogram) as [Uint8Array];
        return {
          labels,
          timestampsMs: places.map((i) => timestampsMs[i] as number),
          encoded: places.map((i) => (half === 1 && i % 10 === 0 ? none : (encoded[i] as Uint8Array))),
        };
      }),
    ),
  );
  assertHolds(writtenPart(mergeParts(halves)), series);
});

test('damaged or truncated histogram columns are refused', () => {
  const random = testRandom(5);
  const [series] = someSeries(1, 9) as [HistogramSeries];
  const writer = new ByteWriter();
  writeHistogramRuns(writer, series);
  const bytes = writer.copy();
  assert.deepEqual(readHistogramRuns(new ByteReader(bytes)).timestampsMs, series.timestampsMs);
  for (let i = 0; i < 300; i++) {
    assert.throws(
      () => readHistogramRuns(new ByteReader(bytes.subarray(0, random.below(bytes.length)))),
      /DECODE_|HISTOGRAM_CORRUPT/,
    );
    const changed = bytes.slice();
    changed[random.below(300)] = random.below(256);
    try {
      readHistogramRuns(new ByteReader(changed));
    } catch (error) {
      assert.match(String(error), /DECODE_|HISTOGRAM_CORRUPT/);
    }
  }
});
