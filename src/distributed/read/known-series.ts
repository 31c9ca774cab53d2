// The series that the asking node has already, each as a fingerprint and a digest of the requested samples
// (docs/formats/digests.md). Other nodes leave out series with equal samples, which most copies are.
import { fingerprintsOf, type ReadSegment, SampleBuffer } from '../../model/index.ts';
import type { SelectedSeries } from '../../promql/index.ts';
import type { Reader } from '../../storage/index.ts';
import { fingerprintWords, partitionAt } from './fingerprints.ts';
import { keepRanges, SegmentRanges } from './segment-ranges.ts';

const entryWords = 2 * fingerprintWords;
/** The word by which entries are looked up. The one before has the partition. */
const keyWord = 1;
const nothingKnown = new Uint8Array();

const entry = new Int32Array(entryWords);
const fingerprintOfEntry = new Uint8Array(entry.buffer, 0, 4 * fingerprintWords);

/** The entry of one series of a list. It is valid until the next call. */
export function entryOf(reader: Reader, fingerprints: Int32Array, index: number, samples: SampleBuffer): Int32Array {
  for (let i = 0; i < fingerprintWords; i++) entry[i] = fingerprints[fingerprintWords * index + i] as number;
  const digest = reader.digestWordsOf(fingerprintOfEntry, samples);
  for (let i = 0; i < fingerprintWords; i++) entry[fingerprintWords + i] = digest[i] as number;
  return entry;
}

/** The known series of each request, with their samples in these segments. Calls `check` before each series. */
export function knownSeries(
  reader: Reader,
  requests: readonly (readonly SelectedSeries[])[],
  segments: readonly ReadSegment[],
  check: () => void,
): Uint8Array[] {
  const ranges = new SegmentRanges(segments);
  const { extent } = ranges;
  const samples = new SampleBuffer(0);
  return requests.map((series) => {
    if (series.length === 0) return nothingKnown;
    const entries = new Int32Array(series.length * entryWords);
    const fingerprints = fingerprintsOf(series);
    let count = 0;
    series.forEach((one, index) => {
      const within = ranges.of(partitionAt(fingerprints, index));
      if (within.length === 0) return;
      check();
      one.read(samples, extent);
      keepRanges(samples, within);
      if (samples.count > 0) entries.set(entryOf(reader, fingerprints, index, samples), entryWords * count++);
    });
    return new Uint8Array(entries.buffer, 0, 4 * entryWords * count);
  });
}

export class KnownSeries {
  readonly #entries: Int32Array;
  /** Both nodes list their series in label order, so the next entry is usually the right one. */
  #next = 0;
  #places: Map<number, number> | undefined;

  constructor(entries: Uint8Array) {
    // A copy, because words must be aligned.
    this.#entries = new Int32Array(new Uint8Array(entries).buffer, 0, entries.length >>> 2);
  }

  /** Whether the asking node has sent exactly this entry. It may rarely miss one, whose samples are then sent. */
  has(wanted: Int32Array): boolean {
    const entries = this.#entries;
    const key = wanted[keyWord] as number;
    const at = entries[this.#next + keyWord] === key ? this.#next : (this.#places ??= this.#index()).get(key);
    if (at === undefined) return false;
    this.#next = at + entryWords;
    for (let i = 0; i < entryWords; i++) if (entries[at + i] !== wanted[i]) return false;
    return true;
  }

  #index(): Map<number, number> {
    const places = new Map<number, number>();
    for (let at = 0; at < this.#entries.length; at += entryWords) places.set(this.#entries[at + keyWord] as number, at);
    return places;
  }
}
