// Reads the hourly rollups of a part (docs/formats/part.md, "Rollups"), and of them only the columns that a query needs.
import { ByteReader, firstNotBefore, TimbalaError } from '../../base/index.ts';
import { rollupAt, type RollupField, type Rollups, rollupWidth } from '../../model/index.ts';
import { type PagesKernel, pageSamplesMax } from '../../wasm/index.ts';
import { CachedNumbers } from '../index/block-cache.ts';
import type { BlockTree, Leaf } from '../index/block-tree.ts';
import { boundedCount } from '../index/series-leaves.ts';
import { findHistograms, type HistogramsLeaf } from './histograms.ts';
import { entryKind, hourFlag } from './rollup-writer.ts';
import type { TimeInterval } from './types.ts';

export interface EntriesLeaf extends Leaf {
  readonly payload: Uint8Array;
  /** Entry i has the bytes from bounds[2i] to before bounds[2i + 1]. */
  readonly bounds: Uint32Array;
}

export function decodeEntriesLeaf(payload: Uint8Array, firstOrdinal: number): EntriesLeaf {
  const reader = new ByteReader(payload);
  const count = boundedCount(reader);
  const bounds = new Uint32Array(2 * count);
  for (let i = 0; i < count; i++) {
    const length = reader.uvarint();
    bounds[2 * i] = reader.position;
    reader.skip(length);
    bounds[2 * i + 1] = reader.position;
  }
  return { firstOrdinal, count, payload, bounds, sizeBytes: payload.length + bounds.byteLength + 256 };
}

export interface CountedTree<L extends Leaf> {
  readonly tree: BlockTree<L>;
  readonly entriesCount: number;
}

export interface RollupTrees {
  readonly outlines: CountedTree<EntriesLeaf>;
  readonly rollups: CountedTree<EntriesLeaf>;
  readonly hourlyHistograms: CountedTree<HistogramsLeaf> | undefined;
}

/** One series of a part. */
export interface RolledUpSeries {
  readonly position: number;
  readonly timelineId: () => number;
}

/** The hours that cannot give a field. */
const unfitFlags: Readonly<Record<RollupField, number>> = {
  first: hourFlag.irregular,
  counter: hourFlag.irregular | hourFlag.falls,
  min: hourFlag.irregular,
  max: hourFlag.irregular,
  sum: hourFlag.irregular | hourFlag.noSum,
};

/** A column has the hours whose flags under `mask` are `expected`, and `valuesCount` values for each. */
interface Column {
  readonly mask: number;
  readonly expected: number;
  readonly valuesCount: number;
}

const endsColumn: Column = { mask: hourFlag.irregular, expected: 0, valuesCount: 2 };
const extremesColumn: Column = { mask: hourFlag.extremes, expected: hourFlag.extremes, valuesCount: 2 };
const sumsColumn: Column = { mask: unfitFlags.sum, expected: 0, valuesCount: 1 };

/** Indexes into the hours of a series in a part: [first, end). */
interface Hours {
  readonly first: number;
  readonly end: number;
}

/** The flags of the hours of one series. All readers of a thread share them, because a read never waits. */
const flags = new Uint8Array(pageSamplesMax);

export class RollupReader {
  /** Of its entries in the cache. */
  readonly serial: number;
  readonly #trees: RollupTrees;
  readonly #kernel: PagesKernel;

  constructor(trees: RollupTrees, kernel: PagesKernel) {
    this.#trees = trees;
    this.#kernel = kernel;
    this.serial = trees.outlines.tree.caches.takeSerial();
  }

  /**
   * Replaces the contents of `into` by the rollups that lie wholly in the range. Of an hour that begins before it, the last sample becomes
   * a rollup of its own: most panels need no more of that hour. Throws PART_CORRUPT.
   */
  read(series: RolledUpSeries, range: TimeInterval, field: RollupField, into: Rollups): void {
    into.clear();
    const entry = entryAt(this.#trees.rollups, series.position);
    if (!entry) return;
    try {
      const isOfFloats = entry.u8() === entryKind.floats;
      if (!isOfFloats && field === 'sum') return;
      const hoursCount = this.#nextColumn(entry);
      flags.set(this.#kernel.values.subarray(0, hoursCount));
      const outline = this.#outlineOf(series.timelineId(), hoursCount);
      const hours = hoursWithin(outline, range);
      const count = hours.end - hours.first;
      if (count <= 0) return;
      into.reserve(count);
      into.numbers.set(outline.subarray(hours.first * rollupWidth, hours.end * rollupWidth));
      if (isOfFloats) this.#readFloats(entry, hours, field, into.numbers);
      else this.#readHistograms(series.position, range, count, into);
      if (into.get(0, rollupAt.firstMs) < range.startMs) keepLastSample(into.numbers, field);
      // The time before the first sample may reach out of the range.
      if (into.get(0, rollupAt.fromMs) < range.startMs) into.numbers[rollupAt.fromMs] = into.get(0, rollupAt.firstMs);
      into.count = count;
      into.drop(flaggedOf(hours, unfitFlags[field]));
    } catch (cause) {
      if (!(cause instanceof TimbalaError) || !/^(?:DECODE|PAGE)_/.test(cause.code)) throw cause;
      throw this.#trees.rollups.tree.corrupt(series.position, `rollups, ${cause.message}`, cause);
    }
  }

  /** The rollups of a series or the outline of a timeline, as they are stored. Undefined if there are none. */
  encoded(tree: 'rollups' | 'outlines', ordinal: number): Uint8Array | undefined {
    const entry = entryAt(this.#trees[tree], ordinal);
    return entry?.bytes(entry.remaining);
  }

  /** Decodes a column into the kernel's values, and returns their number. */
  #nextColumn(entry: ByteReader): number {
    const count = entry.uvarint();
    if (count > 0) this.#kernel.decodeValues(entry.bytes(entry.uvarint()), count, -1, -1);
    return count;
  }

  /** Rollups without values. All series of a target have the same, so they are cached. Valid until the cache gets another entry. */
  #outlineOf(timelineId: number, hoursCount: number): Float64Array {
    const { samples } = this.#trees.outlines.tree.caches;
    const key = this.serial * 2 ** 32 + timelineId;
    const cached = samples.get(key) as CachedNumbers | undefined;
    if (cached?.numbers.length === hoursCount * rollupWidth) return cached.numbers;
    const numbers = new Float64Array(hoursCount * rollupWidth);
    this.#readOutline(timelineId, hoursCount, numbers);
    samples.set(key, new CachedNumbers(numbers));
    return numbers;
  }

  #readOutline(timelineId: number, hoursCount: number, numbers: Float64Array): void {
    const outline = entryAt(this.#trees.outlines, timelineId);
    const { firstMs, count, lastMs, beforeLastMs, gapMinMs, gapMaxMs, fromMs } = rollupAt;
    for (const offset of [firstMs, count, lastMs, beforeLastMs, gapMinMs, gapMaxMs]) {
      if (!outline || this.#nextColumn(outline) !== hoursCount) {
        throw new TimbalaError('DECODE_ROLLUPS', `timeline ${timelineId} has no outline of ${hoursCount} hours`);
      }
      const { values } = this.#kernel;
      for (let hour = 0; hour < hoursCount; hour++) numbers[hour * rollupWidth + offset] = values[hour] as number;
    }
    let nextMs = numbers[firstMs] as number;
    // Two of the columns hold distances.
    for (let at = 0; at < hoursCount * rollupWidth; at += rollupWidth) {
      const endMs = (numbers[at + firstMs] as number) + (numbers[at + lastMs] as number);
      numbers[at + lastMs] = endMs;
      numbers[at + beforeLastMs] = endMs - (numbers[at + beforeLastMs] as number);
      numbers[at + fromMs] = nextMs;
      nextMs = endMs + 1;
    }
  }

  #readFloats(entry: ByteReader, hours: Hours, field: RollupField, numbers: Float64Array): void {
    const { values } = this.#kernel;
    const copy = (column: Column, which: number, offset: number): void =>
      copyColumn(values.subarray(which), column, hours, numbers.subarray(offset));
    this.#nextColumn(entry);
    // Without stored extremes, the minimum is the first value and the maximum the last.
    const side = field === 'max' ? 1 : 0;
    copy(endsColumn, side, rollupAt.field);
    copy(endsColumn, 1, rollupAt.last);
    if (field === 'min' || field === 'max') {
      this.#nextColumn(entry);
      copy(extremesColumn, side, rollupAt.field);
    } else if (field === 'sum') {
      if (entry.uvarint() > 0) entry.bytes(entry.uvarint());
      this.#nextColumn(entry);
      copy(sumsColumn, 0, rollupAt.field);
    }
  }

  #readHistograms(position: number, { startMs, endMs }: TimeInterval, hoursCount: number, into: Rollups): void {
    for (let hour = 0; hour < hoursCount; hour++) into.numbers[hour * rollupWidth + rollupAt.field] = NaN;
    const { hourlyHistograms } = this.#trees;
    if (!hourlyHistograms) return;
    for (const { timestampMs, encoded } of findHistograms(hourlyHistograms, position, startMs, endMs)) {
      into.histograms.set(timestampMs, encoded);
    }
  }
}

/** Makes the first rollup that of its last sample alone. */
function keepLastSample(numbers: Float64Array, field: RollupField): void {
  const { fromMs, firstMs, beforeLastMs, lastMs, count, gapMinMs, gapMaxMs, last } = rollupAt;
  numbers[fromMs] = (numbers[beforeLastMs] as number) + 1;
  numbers[firstMs] = numbers[beforeLastMs] = numbers[lastMs] as number;
  numbers[count] = 1;
  numbers[gapMinMs] = numbers[gapMaxMs] = 0;
  if (!Number.isNaN(numbers[rollupAt.field])) numbers[rollupAt.field] = field === 'sum' ? 0 : (numbers[last] as number);
}

/** The hours whose last samples lie in the range. */
function hoursWithin(outline: Float64Array, { startMs, endMs }: TimeInterval): Hours {
  const countBefore = (offset: number, timeMs: number): number =>
    firstNotBefore(
      0,
      outline.length / rollupWidth,
      (hour) => (outline[hour * rollupWidth + offset] as number) < timeMs,
    );
  return { first: countBefore(rollupAt.lastMs, startMs), end: countBefore(rollupAt.lastMs, endMs + 1) };
}

/** Copies the first value of each hour that the column has to the first number of its rollup. */
function copyColumn(
  values: Float64Array,
  { mask, expected, valuesCount }: Column,
  { first, end }: Hours,
  numbers: Float64Array,
): void {
  for (let hour = 0, next = 0, at = -first * rollupWidth; hour < end; hour++, at += rollupWidth) {
    if (((flags[hour] as number) & mask) !== expected) continue;
    if (at >= 0) numbers[at] = values[next] as number;
    next += valuesCount;
  }
}

/** The hours that have one of the flags, counted from the first. */
function flaggedOf({ first, end }: Hours, mask: number): number[] {
  const flagged: number[] = [];
  for (let hour = first; hour < end; hour++) if (((flags[hour] as number) & mask) !== 0) flagged.push(hour - first);
  return flagged;
}

/** Undefined if the entry is empty. */
function entryAt({ tree, entriesCount }: CountedTree<EntriesLeaf>, ordinal: number): ByteReader | undefined {
  if (ordinal >= entriesCount) return undefined;
  const { payload, bounds, firstOrdinal } = tree.leafAt(ordinal);
  const start = bounds[2 * (ordinal - firstOrdinal)] as number;
  const end = bounds[2 * (ordinal - firstOrdinal) + 1] as number;
  return start === end ? undefined : new ByteReader(payload.subarray(start, end));
}
