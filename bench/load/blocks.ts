// The usual load as blocks of Prometheus or Thanos, for imports.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BlockWriter } from '../../src/export/tsdb/block-writer.ts';
import { SampleBuffer } from '../../src/model/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { FloatChunkEncoder } from '../../src/wire/prometheus-chunks/index.ts';
import { downsampledFloats } from '../../test/fixtures/import/downsampling.ts';
import { labelsOfSeries, seriesPerTarget, Target } from './target.ts';

export interface BlockLoad {
  readonly seed: number;
  readonly targetsCount: number;
  readonly startMs: number;
  readonly intervalMs: number;
  /** A multiple of the interval. */
  readonly blockMs: number;
  readonly blocksCount: number;
  /** If it is given, the blocks are downsampled to windows of this length, as by Thanos. */
  readonly resolutionMs?: number;
  readonly externalLabels?: Readonly<Record<string, string>> | undefined;
}

const windowsPerChunk = 120;

function downsampledChunks(
  { timestampsMs, values }: SampleBuffer,
  count: number,
  perWindow: number,
  resolutionMs: number,
) {
  const raw = Array.from({ length: count }, (_, i) => [timestampsMs[i] as number, values[i] as number] as const);
  const perChunk = windowsPerChunk * perWindow;
  return Array.from({ length: Math.ceil(count / perChunk) }, (_, i) =>
    downsampledFloats(raw.slice(i * perChunk, (i + 1) * perChunk), resolutionMs),
  );
}

/** Returns the number of samples, which downsampled blocks stand for too. */
export function writeBlocks(directory: string, load: BlockLoad): number {
  const { seed, targetsCount, intervalMs, blockMs, blocksCount, externalLabels, resolutionMs } = load;
  mkdirSync(directory, { recursive: true });
  const disk = new NodeDisk(directory);
  const encoder = new FloatChunkEncoder();
  const scrapesCount = blockMs / intervalMs;
  const targets = Array.from({ length: targetsCount }, (_, index) => {
    const options = { seed, index, generation: 0, labelPadding: 0 };
    return { target: new Target(options), labels: labelsOfSeries(options), offsetMs: (index * 7919) % intervalMs };
  });
  const buffers = Array.from({ length: seriesPerTarget }, () => new SampleBuffer(scrapesCount));
  for (let block = 0; block < blocksCount; block++) {
    const startMs = load.startMs + block * blockMs;
    const writer = new BlockWriter(disk, { startMs, endMs: startMs + blockMs, isRecent: false });
    const added: { readonly key: string; readonly add: () => void }[] = [];
    for (const { target, labels, offsetMs } of targets) {
      for (let scrape = 0; scrape < scrapesCount; scrape++) {
        target.advance();
        for (const [series, buffer] of buffers.entries()) {
          buffer.timestampsMs[scrape] = startMs + scrape * intervalMs + offsetMs;
          buffer.values[scrape] = target.values[series] as number;
        }
      }
      for (const [series, buffer] of buffers.entries()) {
        const chunks = resolutionMs
          ? downsampledChunks(buffer, scrapesCount, resolutionMs / intervalMs, resolutionMs)
          : Array.from(encoder.chunks(buffer, 0, scrapesCount), (chunk) => ({ ...chunk, data: chunk.data.slice() }));
        const own = labels[series] ?? [];
        added.push({ key: own.flat().join('\0'), add: () => writer.add(own, chunks) });
      }
    }
    // Prometheus writes chunks in the order of their series.
    for (const { add } of added.sort((a, b) => (a.key < b.key ? -1 : 1))) add();
    writer.finish();
  }
  for (const name of externalLabels ? readdirSync(directory) : []) {
    const path = join(directory, name, 'meta.json');
    const meta = JSON.parse(readFileSync(path, 'utf8'));
    if (resolutionMs) meta.stats.numSamples = (meta.stats.numSeries * blockMs) / resolutionMs;
    writeFileSync(
      path,
      JSON.stringify({ ...meta, thanos: { labels: externalLabels, downsample: { resolution: resolutionMs } } }),
    );
  }
  return targetsCount * seriesPerTarget * scrapesCount * blocksCount;
}
