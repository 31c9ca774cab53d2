// Reads the hourly rollups of a part (docs/formats/part.md, "Rollups"), and of them only the columns that a query needs.
import { ByteReader, TimbalaError } from '../../base/index.ts';
import { rollupAt, type RollupField, type Rollups, rollupWidth } from '../../model/index.ts';
import { type PagesKernel, pageSamplesMax } from '../../wasm/index.ts';
import type { BlockTree, Leaf } from '../index/block-tree.ts';
import { boundedCount } from '../index/series-index.ts';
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
    bounds[2 * i + 1] = reader.position + reader.bytes(length).length;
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

/** The flags of the hours of one series. All readers of a thread share them, because a read never waits. */
const flags = new Uint8Array(pageSamplesMax);

export class RollupReader {
  readonly #trees: RollupTrees;
  readonly #kernel: PagesKernel;

  constructor(trees: RollupTrees, kernel: PagesKernel) {
    this.#trees = trees;
    this.#kernel = kernel;
  }

  /** Replaces the contents of `into` by the rollups that lie wholly in the range. Throws PART_CORRUPT. */
  read(series: RolledUpSeries, range: TimeInterval, field: RollupField, into: Rollups): void {
    into.clear();
    const entry = entryAt(this.#trees.rollups, series.position);
    if (!entry) return;
    try {
      const isOfFloats = entry.u8() === entryKind.floats;
      if (!isOfFloats && field === 'sum') return;
      const hoursCount = this.#nextColumn(entry);
      flags.set(this.#kernel.values.subarray(0, hoursCount));
      into.reserve(hoursCount);
      this.#readOutline(series.timelineId(), hoursCount, into.numbers);
      if (isOfFloats) this.#readFloats(entry, hoursCount, field, into.numbers);
      else this.#readHistograms(series.position, range, hoursCount, into);
      into.count = hoursCount;
    } catch (cause) {
      if (!(cause instanceof TimbalaError) || !/^(?:DECODE|PAGE)_/.test(cause.code)) throw cause;
      throw this.#trees.rollups.tree.corrupt(series.position, `rollups, ${cause.message}`, cause);
    }
    const unfit = unfitFlags[field];
    into.keep((hour) => {
      if (into.get(hour, rollupAt.fromMs) < range.startMs) {
        into.numbers[hour * rollupWidth + rollupAt.fromMs] = into.get(hour, rollupAt.firstMs);
      }
      const isInRange =
        into.get(hour, rollupAt.fromMs) >= range.startMs && into.get(hour, rollupAt.lastMs) <= range.endMs;
      return isInRange && ((flags[hour] as number) & unfit) === 0;
    });
  }

  /** Decodes a column into the kernel's values, and returns their number. */
  #nextColumn(entry: ByteReader): number {
    const count = entry.uvarint();
    if (count > 0) this.#kernel.decodeValues(entry.bytes(entry.uvarint()), count, -1, -1);
    return count;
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

  #readFloats(entry: ByteReader, hoursCount: number, field: RollupField, numbers: Float64Array): void {
    const { values } = this.#kernel;
    this.#nextColumn(entry);
    // Without stored extremes, the minimum is the first value and the maximum the last.
    const side = field === 'max' ? 1 : 0;
    for (let hour = 0, next = 0; hour < hoursCount; hour++) {
      if (((flags[hour] as number) & hourFlag.irregular) !== 0) continue;
      numbers[hour * rollupWidth + rollupAt.field] = values[next + side] as number;
      numbers[hour * rollupWidth + rollupAt.last] = values[next + 1] as number;
      next += 2;
    }
    if (field === 'min' || field === 'max') {
      this.#nextColumn(entry);
      for (let hour = 0, next = side; hour < hoursCount; hour++) {
        if (((flags[hour] as number) & hourFlag.extremes) === 0) continue;
        numbers[hour * rollupWidth + rollupAt.field] = values[next] as number;
        next += 2;
      }
    } else if (field === 'sum') {
      if (entry.uvarint() > 0) entry.bytes(entry.uvarint());
      this.#nextColumn(entry);
      for (let hour = 0, next = 0; hour < hoursCount; hour++) {
        if (((flags[hour] as number) & unfitFlags.sum) !== 0) continue;
        numbers[hour * rollupWidth + rollupAt.field] = values[next++] as number;
      }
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

/** Undefined if the entry is empty. */
function entryAt({ tree, entriesCount }: CountedTree<EntriesLeaf>, ordinal: number): ByteReader | undefined {
  if (ordinal >= entriesCount) return undefined;
  const { payload, bounds, firstOrdinal } = tree.leafAt(ordinal);
  const start = bounds[2 * (ordinal - firstOrdinal)] as number;
  const end = bounds[2 * (ordinal - firstOrdinal) + 1] as number;
  return start === end ? undefined : new ByteReader(payload.subarray(start, end));
}
