// Merges parts: series in label order, samples by time. If two samples have the same timestamp, the merge order decides which one stays.
// Deleted samples are left out. What it reads and leaves out, it adds to a balance.
import { present } from '../../base/index.ts';
import { compareValueBits, type Labels, SampleBuffer, uniteBodies } from '../../model/index.ts';
import { compareLabelBytes } from '../index/label-rows.ts';
import type { Balance } from './balance.ts';
import { isPartDamage } from './damage.ts';
import { partitionOf } from './digests.ts';
import type { Part } from './part.ts';
import { lowerBound } from './slots.ts';
import type { MergeOptions, PartSeries, SeriesSource, TimeInterval } from './types.ts';

interface PartMergeOptions extends MergeOptions {
  /**
   * A series that can't be read in one of these inputs is left out of it, and so are the given partitions, whose samples are wrong. In any
   * other input, that is an error.
   */
  readonly damaged?: ReadonlyMap<Part, ReadonlySet<number>>;
  /** Gets the samples that are deleted, or lose against others. */
  readonly balance?: Balance;
}

/**
 * Merges `inputs` into a source for a PartWriter. Inputs may overlap in time. Each series that it yields is valid until the
 * next call. Series without remaining samples are left out.
 */
export function mergeParts(inputs: readonly Part[], options: PartMergeOptions = {}): SeriesSource {
  return new PartMerger(inputs, options);
}

const allTime: TimeInterval = { startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY };

/** The present position in one input. */
interface Cursor {
  readonly part: Part;
  /** The place of its part in the order of time. */
  readonly rank: number;
  /** The position after the last series to read. */
  readonly end: number;
  position: number;
  labelBytes: Uint8Array;
}

class PartMerger implements SeriesSource {
  readonly #options: PartMergeOptions;
  /**
   * The last one is next: they descend by their series, and then by the time of their parts, so that samples of inputs that do not overlap
   * can be read one after another. A large node has dozens, one for each lane of each generation.
   */
  readonly #cursors: Cursor[] = [];
  #samples = new SampleBuffer();
  #other = new SampleBuffer();
  #merged = new SampleBuffer();
  readonly #leftOut = new SampleBuffer();

  constructor(inputs: readonly Part[], options: PartMergeOptions) {
    this.#options = options;
    const { after, through } = options.labelRange ?? {};
    for (const [rank, part] of inputs.toSorted((a, b) => a.meta.minTimeMs - b.meta.minTimeMs).entries()) {
      const position = after ? part.seriesThrough(after) : 0;
      const end = through ? part.seriesThrough(through) : part.meta.seriesCount;
      if (position < end) this.#insert({ part, rank, end, position, labelBytes: part.labelBytes(position) });
    }
  }

  next(): PartSeries | undefined {
    for (;;) {
      const least = this.#cursors.at(-1);
      if (!least) return undefined;
      const { part, position, labelBytes } = least;
      const fingerprint = part.fingerprint(position);
      this.#samples.clear();
      this.#takeSamples(labelBytes, fingerprint);
      if (this.#samples.count > 0) return { labelBytes, fingerprint, samples: this.#samples };
    }
  }

  #insert(cursor: Cursor): void {
    const cursors = this.#cursors;
    let low = 0;
    for (let high = cursors.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (compareCursors(cursors[middle] as Cursor, cursor) > 0) low = middle + 1;
      else high = middle;
    }
    cursors.splice(low, 0, cursor);
  }

  /** Reads the series from every input that has it, and moves their cursors to the next series. */
  #takeSamples(labelBytes: Uint8Array, fingerprint: Uint8Array): void {
    const { isDropped } = this.#options;
    const cursors = this.#cursors;
    let first = cursors.length - 1;
    while (first > 0 && Buffer.compare((cursors[first - 1] as Cursor).labelBytes, labelBytes) === 0) first--;
    for (const cursor of cursors.splice(first).reverse()) {
      if (!isDropped?.(fingerprint, cursor.part.meta.tombstoneSeq, () => cursor.part.labels(cursor.position)))
        this.#append(cursor, fingerprint);
      if (++cursor.position === cursor.end) continue;
      cursor.labelBytes = cursor.part.labelBytes(cursor.position);
      this.#insert(cursor);
    }
  }

  #append({ part, position, end }: Cursor, fingerprint: Uint8Array): void {
    const samples = this.#samples;
    const labels = (): Labels => part.labels(position);
    const deleted = this.#options.deletedIntervals?.(fingerprint, labels, part.meta) ?? [];
    const lastMs = samples.count > 0 ? present(samples.timestampsMs[samples.count - 1], 'sample') : -Infinity;
    const { startMs, endMs } = this.#options.range ?? allTime;
    const following = part.meta.moved && (() => positionsFrom(position + 1, end));
    const wrong = this.#options.damaged?.get(part);
    if (wrong?.has(partitionOf(fingerprint))) return;
    const isDamaged = wrong !== undefined;
    if (!isDamaged && deleted.length === 0 && lastMs < part.timeRange(position).minTimeMs) {
      part.read(position, startMs, endMs, samples, undefined, following);
      return;
    }
    this.#other.clear();
    try {
      part.read(position, startMs, endMs, this.#other, undefined, following);
    } catch (error) {
      if (isDamaged && isPartDamage(error)) return;
      throw error;
    }
    this.#leftOut.clear();
    for (const interval of deleted) removeInterval(this.#other, interval, this.#leftOut);
    unite(samples, this.#other, this.#merged, this.#leftOut);
    this.#options.balance?.addSamples(part.kernel, fingerprint, this.#leftOut);
    [this.#samples, this.#merged] = [this.#merged, samples];
  }
}

function* positionsFrom(first: number, end: number): Generator<number> {
  for (let position = first; position < end; position++) yield position;
}

/** Inputs often point to the same series, and comparing all bytes is the fastest way to find that out. */
function compareCursors(a: Cursor, b: Cursor): number {
  return Buffer.compare(a.labelBytes, b.labelBytes) === 0
    ? a.rank - b.rank
    : compareLabelBytes(a.labelBytes, b.labelBytes);
}

/** Merges two buffers. Of two samples with the same timestamp, the greater in the merge order stays, and the other goes to `losers`. */
function unite(a: SampleBuffer, b: SampleBuffer, into: SampleBuffer, losers: SampleBuffer): void {
  losers.reserve(Math.min(a.count, b.count));
  into.clear();
  into.reserve(a.count + b.count);
  let i = 0;
  let j = 0;
  while (i < a.count && j < b.count) {
    const aMs = present(a.timestampsMs[i], 'sample');
    const bMs = present(b.timestampsMs[j], 'sample');
    if (aMs < bMs) copySample(a, i++, into);
    else if (bMs < aMs) copySample(b, j++, into);
    else {
      const isFirstKept = compareSamples(a, i, b, j) >= 0;
      copySample(a, i++, isFirstKept ? into : losers);
      copySample(b, j++, isFirstKept ? losers : into);
    }
  }
  while (i < a.count) copySample(a, i++, into);
  while (j < b.count) copySample(b, j++, into);
  into.mayHoldStale = a.mayHoldStale || b.mayHoldStale;
  uniteBodies(into, a);
  uniteBodies(into, b);
}

function compareSamples(a: SampleBuffer, i: number, b: SampleBuffer, j: number): number {
  const aHalves = a.valueHalves;
  const bHalves = b.valueHalves;
  return compareValueBits(
    aHalves[2 * i + 1] as number,
    aHalves[2 * i] as number,
    bHalves[2 * j + 1] as number,
    bHalves[2 * j] as number,
  );
}

function copySample(from: SampleBuffer, index: number, into: SampleBuffer): void {
  const at = into.count++;
  into.timestampsMs[at] = from.timestampsMs[index] as number;
  into.valueHalves[2 * at] = from.valueHalves[2 * index] as number;
  into.valueHalves[2 * at + 1] = from.valueHalves[2 * index + 1] as number;
}

/** Moves the samples within an interval to the end of `removed`. */
export function removeInterval(samples: SampleBuffer, { startMs, endMs }: TimeInterval, removed: SampleBuffer): void {
  const { timestampsMs, values, count } = samples;
  const from = lowerBound(timestampsMs, 0, count, startMs);
  const to = lowerBound(timestampsMs, from, count, endMs + 1);
  if (from === to) return;
  removed.reserve(to - from);
  for (let i = from; i < to; i++) copySample(samples, i, removed);
  timestampsMs.copyWithin(from, to, count);
  values.copyWithin(from, to, count);
  samples.count = count - (to - from);
  samples.timestampsKey = undefined;
}
