// Months of samples, written straight into parts: sending them to a node would take ten times as long. A node adopts such parts at its
// start, as it does those that MANIFEST has lost.
//
// Six tenths of the series are constant, three tenths count, and one tenth is noisy. That gives about as many bytes as exporters do.
import { dayMs, runWithoutPause } from '../../src/base/index.ts';
import { encodeLabels, Labels, SampleBuffer } from '../../src/model/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { compressionLevelOf } from '../../src/storage/compactor/part-jobs.ts';
import { openPart, PartCaches, PartCopy, type PartSummary, PartWriter } from '../../src/storage/part/index.ts';
import { alignedWindow, type Window, windowWidthsMs } from '../../src/storage/windows.ts';
import { PagesKernel } from '../../src/wasm/index.ts';
import { loadTestModule } from '../fixtures/wasm/modules.ts';

export interface HistoryShape {
  readonly windowsCount: number;
  readonly seriesCount: number;
  readonly intervalMs: number;
  /** With samples, from the start of each window. Undefined: all. */
  readonly daysCount?: number;
  /** The sample of one series that is next to this time has this value. */
  readonly peak?: { readonly series: number; readonly timeMs: number; readonly value: number };
}

const targetsCount = 10;
/** One scrape in this many is some milliseconds late. */
const lateOneIn = 64;
const level = windowWidthsMs.length - 1;
/** Above the numbers of the parts that a new node has written itself. */
const firstPartId = 1000;

/** The paths of the parts of a history, the newest first. */
export const historyPaths = ({ windowsCount }: HistoryShape): string[] =>
  Array.from({ length: windowsCount }, (_, age) => `parts/${firstPartId + age}`);

function noise(seed: number, tick: number): number {
  const mixed = Math.imul(tick ^ Math.imul(seed + 1, 0x85ebca6b), 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0xc2b2ae35) >>> 16;
}

function putSeries(series: number, startMs: number, intervalMs: number, into: SampleBuffer): void {
  const target = series % targetsCount;
  const kind = Math.floor(series / targetsCount) % 10;
  const { timestampsMs, values } = into;
  for (let i = 0, tick = startMs / intervalMs; i < into.count; i++, tick++) {
    const delay = noise(-target, tick);
    timestampsMs[i] = tick * intervalMs + 97 * target + (delay % lateOneIn === 0 ? delay >> 12 : 0);
    if (kind < 6) values[i] = series;
    else if (kind < 9) values[i] = 8 * tick + (noise(series, tick) & 7);
    else values[i] = 4096 * (50_000 + (noise(series, tick) & 4095));
  }
}

function writerOf(disk: NodeDisk, path: string, { startMs, endMs }: Window, kernel: PagesKernel): PartWriter {
  if (!disk.exists('parts')) disk.makeDirectory('parts');
  const stored = { level, compressionLevel: compressionLevelOf(level), tombstoneSeq: 0, replaces: [] };
  return new PartWriter(disk, path, { ...stored, startMs, endMs, contentHashKey: new Uint8Array(16) }, kernel);
}

/** Writes one part for each window of 32 days into a data directory. The series are `history_METRIC{instance="host-TARGET"}`. */
export function writeHistory(directory: string, shape: HistoryShape): PartSummary[] {
  const disk = new NodeDisk(directory);
  const kernel = new PagesKernel(loadTestModule('pages'));
  const count = ((shape.daysCount ?? 32) * dayMs) / shape.intervalMs;
  const samples = Object.assign(new SampleBuffer(count), { count });
  return historyPaths(shape).map((path, age) => {
    const window = alignedWindow(Date.now() - (age + 2) * 32 * dayMs, level);
    const writer = writerOf(disk, path, window, kernel);
    for (let series = 0; series < shape.seriesCount; series++) {
      const metric = String(Math.floor(series / targetsCount)).padStart(6, '0');
      const labels = Labels.of({ __name__: `history_${metric}`, instance: `host-${series % targetsCount}` });
      const labelBytes = encodeLabels(labels);
      putSeries(series, window.startMs, shape.intervalMs, samples);
      // A time outside of the window gives an index that the array ignores.
      if (series === shape.peak?.series)
        samples.values[Math.round((shape.peak.timeMs - window.startMs) / shape.intervalMs)] = shape.peak.value;
      writer.add({ labelBytes, fingerprint: kernel.fingerprint(labelBytes).slice(), samples });
    }
    return writer.finish();
  });
}

/** Copies some partitions of a history into another data directory. They must be ascending. */
export function copyHistory(from: string, to: string, shape: HistoryShape, partitions: Uint32Array): PartSummary[] {
  const kernel = new PagesKernel(loadTestModule('pages'));
  return historyPaths(shape).flatMap((path) => {
    using part = openPart(new NodeDisk(from), path, kernel, new PartCaches());
    const writer = writerOf(new NodeDisk(to), path, { ...part.meta, level }, kernel);
    return runWithoutPause(writer.writeAll(new PartCopy(part, { partitions }))) ?? [];
  });
}
