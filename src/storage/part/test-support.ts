// Helpers for the tests of parts: plain series, parts made from them on a simulated disk, and a way to read them back. Values are bits, so
// that every comparison is exact.
import { SimDisk } from '../../../sim/disk.ts';
import { runWithoutPause } from '../../base/index.ts';
import { encodeLabels, Labels, SampleBuffer } from '../../model/index.ts';
import { PagesKernel } from '../../wasm/index.ts';
import { loadTestModule } from '../../wasm/test-modules.ts';
import {
  openPart,
  type Part,
  PartCaches,
  type PartOptions,
  type PartSummary,
  PartWriter,
  type SeriesSource,
} from './index.ts';

export const kernel = new PagesKernel(loadTestModule('pages'));

export interface PlainSeries {
  readonly labels: Labels;
  /** Ascending timestamps, and the bits of the values. */
  readonly samples: readonly (readonly [timeMs: number, bits: bigint])[];
}

const converter = new DataView(new ArrayBuffer(8));

export function bitsOf(value: number): bigint {
  converter.setFloat64(0, value);
  return converter.getBigUint64(0);
}

export const staleMarker = 0x7ff0000000000002n;

export function fillBuffer(series: PlainSeries): SampleBuffer {
  const buffer = new SampleBuffer(Math.max(1, series.samples.length));
  const words = new BigUint64Array(buffer.values.buffer);
  for (const [timeMs, bits] of series.samples) {
    buffer.timestampsMs[buffer.count] = timeMs;
    words[buffer.count++] = bits;
  }
  return buffer;
}

export function plainSamples(buffer: SampleBuffer): [number, bigint][] {
  const words = new BigUint64Array(buffer.values.buffer);
  return Array.from({ length: buffer.count }, (_, i) => [buffer.timestampsMs[i] as number, words[i] as bigint]);
}

/** Sorts the series. Each label set may appear only once. */
export function sourceOf(series: readonly PlainSeries[]): SeriesSource {
  const sorted = [...series].sort((a, b) => Labels.compare(a.labels, b.labels));
  let at = 0;
  return {
    next() {
      const one = sorted[at++];
      if (!one) return undefined;
      const labelBytes = encodeLabels(one.labels);
      return { labelBytes, fingerprint: kernel.fingerprint(labelBytes).slice(), samples: fillBuffer(one) };
    },
  };
}

export const testOptions = { level: 0, tombstoneSeq: 0, contentHashKey: new Uint8Array(16).fill(9) };

export function writeTestPart(
  disk: SimDisk,
  directory: string,
  window: { readonly startMs: number; readonly endMs: number },
  source: SeriesSource,
  options: Partial<PartOptions> = {},
): PartSummary | undefined {
  const writer = new PartWriter(disk, directory, { ...testOptions, ...options, ...window }, kernel);
  return runWithoutPause(writer.writeAll(source));
}

/** Writes these series to a part on a new simulated disk, and opens it. */
export function partOf(
  series: readonly PlainSeries[],
  window: { readonly startMs: number; readonly endMs: number },
  caches = new PartCaches(),
): Part {
  const disk = new SimDisk();
  writeTestPart(disk, 'part', window, sourceOf(series));
  return openPart(disk, 'part', kernel, caches);
}

export function readPlain(part: Part, position: number, startMs = -Infinity, endMs = Infinity): [number, bigint][] {
  const buffer = new SampleBuffer(4);
  part.read(position, startMs, endMs, buffer);
  return plainSamples(buffer);
}

/** Reads all series of a part. */
export function plainPart(part: Part): PlainSeries[] {
  return Array.from({ length: part.meta.seriesCount }, (_, position) => ({
    labels: part.labels(position),
    samples: readPlain(part, position),
  }));
}
