// The series that the asking node has already, each as a fingerprint and a digest of the requested samples
// (docs/formats/digests.md). Other nodes leave out series with equal samples, which most copies are.
import { type ReadSegment, SampleBuffer } from '../../model/index.ts';
import type { SelectedSeries } from '../../promql/index.ts';
import type { Reader } from '../../storage/index.ts';
import { keepRanges, SegmentRanges } from './segment-ranges.ts';

const fingerprintBytes = 16;
const knownSeriesBytes = 32;
const mask64 = (1n << 64n) - 1n;

/** The known series of each request, with their samples in these segments. Calls `check` before each series. */
export function knownSeries(
  reader: Reader,
  requests: readonly (readonly SelectedSeries[])[],
  segments: readonly ReadSegment[],
  check: () => void,
): Uint8Array[] {
  const ranges = new SegmentRanges(segments);
  const { extent } = ranges;
  const samples = new SampleBuffer();
  return requests.map((series) => {
    const entries = new Uint8Array(series.length * knownSeriesBytes);
    const view = new DataView(entries.buffer);
    let length = 0;
    for (const one of series) {
      const within = ranges.of(reader.partitionOf(one.labels));
      if (within.length === 0) continue;
      check();
      one.read(samples, extent);
      keepRanges(samples, within);
      if (samples.count === 0) continue;
      const fingerprint = reader.fingerprint(one.labels);
      const digest = reader.digestOf(fingerprint, samples, 0, samples.count);
      entries.set(fingerprint, length);
      view.setBigUint64(length + fingerprintBytes, digest & mask64, true);
      view.setBigUint64(length + fingerprintBytes + 8, digest >> 64n, true);
      length += knownSeriesBytes;
    }
    return entries.slice(0, length);
  });
}

export class KnownSeries {
  readonly #entries: Uint8Array;
  readonly #view: DataView;
  /** Offset of the entry of each series, by the first 52 bits of its fingerprint. */
  readonly #places = new Map<number, number>();

  constructor(entries: Uint8Array) {
    this.#entries = entries;
    this.#view = new DataView(entries.buffer, entries.byteOffset, entries.byteLength);
    for (let at = 0; at + knownSeriesBytes <= entries.length; at += knownSeriesBytes) {
      this.#places.set(keyAt(this.#view, at), at);
    }
  }

  /** Whether the asking node has exactly the samples of this digest. There are no false positives. */
  has(fingerprint: Uint8Array, digest: () => bigint): boolean {
    const key = keyAt(new DataView(fingerprint.buffer, fingerprint.byteOffset), 0);
    const at = this.#places.get(key);
    if (at === undefined) return false;
    for (let i = 0; i < fingerprintBytes; i++) if (this.#entries[at + i] !== fingerprint[i]) return false;
    const low = this.#view.getBigUint64(at + fingerprintBytes, true);
    const high = this.#view.getBigUint64(at + fingerprintBytes + 8, true);
    return digest() === ((high << 64n) | low);
  }
}

function keyAt(view: DataView, at: number): number {
  return view.getUint32(at, true) * 2 ** 20 + (view.getUint32(at + 4, true) >>> 12);
}
