// Ten years of blocks for long panels in a sharded cluster. Eight samples an hour are the fewest that get rollups.
import { mkdirSync } from 'node:fs';
import { dayMs, hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { BlockWriter } from '../../src/export/tsdb/block-writer.ts';
import { SampleBuffer } from '../../src/model/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { encodeHistogramChunks, FloatChunkEncoder } from '../../src/wire/prometheus-chunks/index.ts';
import { histogramScraper } from '../../test/fixtures/model/histograms.ts';
import { scaled } from '../run.ts';

const blockMs = 32 * dayMs;
const yearMs = 365 * dayMs;
const denseMs = hourMs / 8;

/** In the order of their names, as Prometheus writes chunks. */
const metrics = [
  { name: 'backups_total', seriesCount: 20, intervalMs: 8 * dayMs, ageMs: 10 * yearMs },
  { name: 'jobs_total', seriesCount: 500, intervalMs: dayMs, ageMs: 10 * yearMs },
  { name: 'latency', seriesCount: 20, intervalMs: 5 * minuteMs, ageMs: 30 * dayMs },
  { name: 'orders_total', seriesCount: 20, intervalMs: denseMs, ageMs: 10 * yearMs },
  { name: 'requests_total', seriesCount: 500, intervalMs: denseMs, ageMs: yearMs },
];

/** Five series make a classic histogram. */
const labelsOf = (name: string, series: number): [string, string][] => [
  ['__name__', name],
  ['id', `${Math.floor(series / 5)}`.padStart(3, '0')],
  ['le', ['+Inf', '1', '2', '3', '4'][series % 5] as string],
];

export function writeYears(directory: string, { seed, scale }: { seed: number; scale: number }, endMs: number): void {
  mkdirSync(directory, { recursive: true });
  const disk = new NodeDisk(directory);
  const encoder = new FloatChunkEncoder();
  const random = new SeededRandom(seed);
  const all = metrics.flatMap((metric) =>
    Array.from({ length: scaled(metric.seriesCount, scale) }, (_, series) => ({
      ...metric,
      labels: labelsOf(metric.name, series),
      rise: 10 * (series % 5 || 5),
      total: 0,
      scrape: metric.name === 'latency' ? histogramScraper(random, 20) : undefined,
    })),
  );
  const buffer = new SampleBuffer(blockMs / denseMs);
  for (let startMs = Math.floor((endMs - 10 * yearMs) / blockMs) * blockMs; startMs < endMs; startMs += blockMs) {
    const untilMs = Math.min(endMs, startMs + blockMs);
    const writer = new BlockWriter(disk, { startMs, endMs: untilMs, isRecent: false });
    for (const series of all) {
      const { intervalMs, ageMs, labels, rise, scrape } = series;
      const firstMs = Math.ceil(Math.max(startMs, endMs - ageMs) / intervalMs) * intervalMs;
      const count = Math.ceil((untilMs - firstMs) / intervalMs);
      if (count <= 0) continue;
      for (let i = 0; i < count; i++) {
        buffer.timestampsMs[i] = firstMs + i * intervalMs;
        buffer.values[i] = series.total += rise + random.below(10);
      }
      const chunks = scrape
        ? encodeHistogramChunks(
            Array.from(buffer.timestampsMs.subarray(0, count), (timeMs) => ({ timeMs, histogram: scrape() })),
          )
        : encoder.chunks(buffer, 0, count);
      writer.add(
        labels,
        Array.from(chunks, (chunk) => ({ ...chunk, data: chunk.data.slice() })),
      );
    }
    writer.finish();
  }
}
