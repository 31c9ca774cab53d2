// Merges parts: series in label order, samples by time. If two samples have the same timestamp, the merge order decides which one stays.
// Deleted samples are left out. What it reads and leaves out, it adds to a balance.
import { lowerBound, present } from '../../base/index.ts';
import { appendSamples, compareValueBits, type Labels, SampleBuffer, uniteBodies } from '../../model/index.ts';
import { compareLabelBytes } from '../index/label-rows.ts';
import type { Balance } from './balance.ts';
import { isPartDamage } from './damage.ts';
import { partitionOf } from './digests.ts';
import type { Part } from './part.ts';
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

/** The present position in one input. */
interface Cursor {
  readonly part: Part;
  /** The place of its part in the order of time. */
  readonly rank: number;
  /** The position after the last series to read. */
  readonly end: number;
  position: number;
}

/** The cursors that point to one series. They ascend by rank, so that samples of inputs that do not overlap follow one another. */
interface Waiting {
  readonly labelBytes: Uint8Array;
  readonly cursors: Cursor[];
}

class PartMerger implements SeriesSource {
  readonly #options: PartMergeOptions;
  /** Descending, so the last one is next. A large node merges dozens of inputs, one for each lane of each generation. */
  readonly #waiting: Waiting[] = [];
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
      if (position < end) this.#enqueue({ part, rank, end, position }, undefined);
    }
  }

  next(): PartSeries | undefined {
    for (let least; (least = this.#waiting.pop());) {
      const { labelBytes, cursors } = least;
      const fingerprint = present(cursors[0], 'cursor').part.kernel.fingerprint(labelBytes).slice();
      this.#takeSamples(cursors, fingerprint);
      if (this.#samples.count > 0) return { labelBytes, fingerprint, samples: this.#samples };
    }
    return undefined;
  }

  /** Reads the series from every input that has it, and moves their cursors to the next series. */
  #takeSamples(cursors: readonly Cursor[], fingerprint: Uint8Array): void {
    const { isDropped } = this.#options;
    let likely: Waiting | undefined;
    this.#samples.clear();
    for (const cursor of cursors) {
      if (!isDropped?.(fingerprint, cursor.part.meta.tombstoneSeq, () => cursor.part.labels(cursor.position)))
        this.#append(cursor, fingerprint);
      if (++cursor.position < cursor.end) likely = this.#enqueue(cursor, likely);
    }
  }

  /** `likely` is tried first: inputs that have one series usually have the same next one. */
  #enqueue(cursor: Cursor, likely: Waiting | undefined): Waiting {
    const labelBytes = cursor.part.labelView(cursor.position);
    const waiting =
      likely && Buffer.compare(likely.labelBytes, labelBytes) === 0 ? likely : this.#waitingFor(labelBytes);
    const { cursors } = waiting;
    let at = cursors.length;
    for (; at > 0 && (cursors[at - 1] as Cursor).rank > cursor.rank; at--) cursors[at] = cursors[at - 1] as Cursor;
    cursors[at] = cursor;
    return waiting;
  }

  /** Finds the entry of a series, or inserts one with a copy of its labels. */
  #waitingFor(labelBytes: Uint8Array): Waiting {
    const all = this.#waiting;
    let low = 0;
    for (let high = all.length; low < high;) {
      const middle = (low + high) >>> 1;
      const order = compareLabelBytes((all[middle] as Waiting).labelBytes, labelBytes);
      if (order === 0) return all[middle] as Waiting;
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    const waiting = { labelBytes: labelBytes.slice(), cursors: [] };
    all.splice(low, 0, waiting);
    return waiting;
  }

  #append(cursor: Cursor, fingerprint: Uint8Array): void {
    const { part, position } = cursor;
    const samples = this.#samples;
    const other = this.#other;
    const labels = (): Labels => part.labels(position);
    const deleted = this.#options.deletedIntervals?.(fingerprint, labels, part.meta) ?? [];
    const wrong = this.#options.damaged?.get(part);
    if (wrong?.has(partitionOf(fingerprint))) return;
    try {
      this.#read(cursor, other);
    } catch (error) {
      if (wrong && isPartDamage(error)) return;
      throw error;
    }
    this.#leftOut.clear();
    for (const interval of deleted) removeInterval(other, interval, this.#leftOut);
    if (samples.count === 0) [this.#samples, this.#other] = [other, samples];
    else if (follows(other, samples)) appendSamples(samples, other);
    else {
      unite(samples, other, this.#merged, this.#leftOut);
      this.#samples = this.#merged;
      this.#merged = samples;
    }
    this.#options.balance?.addSamples(part.kernel, fingerprint, this.#leftOut);
  }

  #read({ part, position, end }: Cursor, into: SampleBuffer): void {
    const { range } = this.#options;
    const following = part.meta.moved && (() => positionsFrom(position + 1, end));
    into.clear();
    if (range) part.read(position, range.startMs, range.endMs, into, undefined, following);
    else part.readAll(position, into, following);
  }
}

function* positionsFrom(first: number, end: number): Generator<number> {
  for (let position = first; position < end; position++) yield position;
}

/** Whether all samples of `later` are newer than those of `earlier`, which is not empty. */
function follows(later: SampleBuffer, earlier: SampleBuffer): boolean {
  return later.count === 0 || (later.timestampsMs[0] as number) > (earlier.timestampsMs[earlier.count - 1] as number);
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
  const from = lowerBound(timestampsMs, startMs, 0, count);
  const to = lowerBound(timestampsMs, endMs + 1, from, count);
  if (from === to) return;
  removed.reserve(to - from);
  for (let i = from; i < to; i++) copySample(samples, i, removed);
  timestampsMs.copyWithin(from, to, count);
  values.copyWithin(from, to, count);
  samples.count = count - (to - from);
  samples.timestampsKey = undefined;
}
