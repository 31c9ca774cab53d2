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
  /** The position after the last series to read. */
  readonly end: number;
  position: number;
  labelBytes: Uint8Array;
}

class PartMerger implements SeriesSource {
  readonly #options: PartMergeOptions;
  /** Ordered by the time of their parts, so that samples of inputs that do not overlap can be read one after another. */
  #cursors: Cursor[] = [];
  #samples = new SampleBuffer();
  #other = new SampleBuffer();
  #merged = new SampleBuffer();
  readonly #leftOut = new SampleBuffer();

  constructor(inputs: readonly Part[], options: PartMergeOptions) {
    this.#options = options;
    const { after, through } = options.labelRange ?? {};
    for (const part of [...inputs].sort((a, b) => a.meta.minTimeMs - b.meta.minTimeMs)) {
      const position = after ? part.seriesThrough(after) : 0;
      const end = through ? part.seriesThrough(through) : part.meta.seriesCount;
      if (position < end) this.#cursors.push({ part, end, position, labelBytes: part.labelBytes(position) });
    }
  }

  next(): PartSeries | undefined {
    for (;;) {
      const least = this.#least();
      if (!least) return undefined;
      const { part, position, labelBytes } = least;
      const fingerprint = part.fingerprint(position);
      this.#samples.clear();
      this.#takeSamples(labelBytes, fingerprint);
      if (this.#samples.count > 0) return { labelBytes, fingerprint, samples: this.#samples };
    }
  }

  /** A copy of the cursor that points to the first series in label order. */
  #least(): Cursor | undefined {
    let least: Cursor | undefined;
    for (const cursor of this.#cursors) {
      if (!least || compareCursors(cursor, least) < 0) least = cursor;
    }
    return least && { ...least };
  }

  /** Reads the series from every input that has it, and moves their cursors to the next series. */
  #takeSamples(labelBytes: Uint8Array, fingerprint: Uint8Array): void {
    const { isDropped } = this.#options;
    let anyEnded = false;
    for (const cursor of this.#cursors) {
      if (Buffer.compare(cursor.labelBytes, labelBytes) !== 0) continue;
      if (!isDropped?.(fingerprint, cursor.part.meta.tombstoneSeq, () => cursor.part.labels(cursor.position)))
        this.#append(cursor, fingerprint);
      cursor.position++;
      if (cursor.position < cursor.end) cursor.labelBytes = cursor.part.labelBytes(cursor.position);
      else anyEnded = true;
    }
    if (anyEnded) {
      this.#cursors = this.#cursors.filter((cursor) => cursor.position < cursor.end);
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

/** Most inputs point to the same series, and comparing all bytes is the fastest way to find that out. */
function compareCursors(a: Cursor, b: Cursor): number {
  return Buffer.compare(a.labelBytes, b.labelBytes) === 0 ? 0 : compareLabelBytes(a.labelBytes, b.labelBytes);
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
