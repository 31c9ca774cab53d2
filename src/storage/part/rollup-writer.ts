// Writes the hourly rollups of a part (docs/formats/part.md, "Rollups"). What depends on timestamps only is stored once
// for each timeline, as its *outline*. Rollups are derived from the samples: digests and repair never see them.
import { ByteWriter, dayMs, hourMs, kib, lowerBound } from '../../base/index.ts';
import { decodeLabels, GrowthDetector, kindOf, rollupsInRowMin, type SampleBuffer } from '../../model/index.ts';
import { type PagesKernel, pageSamplesMax } from '../../wasm/index.ts';
import { type BlockFileWriter, blockKind } from '../index/block-file.ts';
import { BlockTreeWriter } from '../index/block-tree.ts';
import type { EncodedSeries } from './encoded-series.ts';
import { HistogramWriter } from './histograms.ts';
import type { Footer, TreeRoot } from './meta.ts';
import { LeafBuffer } from './timeline-writer.ts';
import type { PartMeta, PartSeries } from './types.ts';

/** With fewer samples in an hour, rollups would add a fifth or more to the size, and spare little work. */
const samplesPerHourMin = 24;
/** The first and the last values of all hours share a page. */
const hoursMax = pageSamplesMax / 2;
const leafBytesMax = 32 * kib;

/** Parts of shorter windows are merged soon, and have too few hours in a row. */
export const getsRollups = ({ startMs, endMs }: Pick<PartMeta, 'startMs' | 'endMs'>): boolean =>
  endMs - startMs >= dayMs;

/** What an entry of the tree of rollups begins with. */
export const entryKind = { floats: 1, histograms: 2 };
export const hourFlag = {
  /** The hour has no rollup. */
  irregular: 1,
  falls: 2,
  /** The minimum and the maximum are stored, because they are not the first and the last value. */
  extremes: 4,
  /** One number cannot hold the sum of these values. */
  noSum: 8,
};

/** Sums of many hours of such values cannot overflow. */
const magnitudeMax = 1e290;
/** What rounding takes from a sum may be this fraction of the smallest value in it. */
const roundedFractionMax = 2 ** -24;

/** A tree with one string of bytes for each ordinal. Most parts of sparse series have only empty ones, and get no tree. */
class EntryTreeWriter {
  readonly #file: BlockFileWriter;
  readonly #tree: BlockTreeWriter;
  readonly #leaf = new LeafBuffer(leafBytesMax);
  #isEmpty = true;

  constructor(file: BlockFileWriter, kind: number) {
    this.#file = file;
    this.#tree = new BlockTreeWriter(file, kind);
  }

  /** Ordinals must ascend. Those that are left out get an empty entry. */
  set(ordinal: number, bytes: Uint8Array): void {
    this.#isEmpty = false;
    while (this.#leaf.entriesCount < ordinal) this.#add(new Uint8Array(0));
    this.#add(bytes);
  }

  #add(bytes: Uint8Array): void {
    this.#leaf.entry((entries) => {
      entries.uvarint(bytes.length);
      entries.bytes(bytes);
    });
    if (this.#leaf.isFull) this.#cut();
  }

  #cut(): void {
    this.#tree.addLeaf(this.#leaf.payload(), this.#leaf.firstOrdinal);
    this.#leaf.cut();
  }

  finish(): TreeRoot | undefined {
    if (this.#isEmpty) return undefined;
    if (!this.#leaf.isEmpty) this.#cut();
    return { entriesCount: this.#leaf.entriesCount, root: this.#tree.finish(this.#file) };
  }
}

export class RollupWriter {
  readonly #file: BlockFileWriter;
  readonly #kernel: PagesKernel;
  readonly #outlines: EntryTreeWriter;
  readonly #rollups: EntryTreeWriter;
  readonly #histograms: HistogramWriter;
  readonly #entry = new ByteWriter(4096);
  #timelinesCount = 0;
  #sizeBytes = 0;

  constructor(file: BlockFileWriter, kernel: PagesKernel) {
    this.#file = file;
    this.#kernel = kernel;
    this.#outlines = new EntryTreeWriter(file, blockKind.outlines);
    this.#rollups = new EntryTreeWriter(file, blockKind.rollups);
    this.#histograms = new HistogramWriter(file, blockKind.hourlyHistograms);
  }

  /** Bytes that were added to the file. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Series must come in the order of their positions, and new timelines in that of their numbers. */
  add(position: number, timelineId: number, { labelBytes, samples }: PartSeries): void {
    const isNewTimeline = this.#noteTimeline(timelineId);
    const bounds = boundsOfHours(samples);
    if (!bounds) return;
    const before = this.#file.sizeBytes;
    if (isNewTimeline) this.#outlines.set(timelineId, this.#encode([], outlineOf(samples.timestampsMs, bounds)));
    const kind = kindOf(decodeLabels(labelBytes));
    if (kind === undefined) {
      this.#rollups.set(position, this.#encode([entryKind.floats], floatColumnsOf(samples.values, bounds)));
    } else if (kind === 'histogram') {
      const { flags, ends } = steadyHours(samples, bounds);
      this.#rollups.set(position, this.#encode([entryKind.histograms], [flags]));
      this.#histograms.add(position, samples, { indexes: ends });
    }
    this.#sizeBytes += this.#file.sizeBytes - before;
  }

  /** Like `add`. */
  copy(position: number, timelineId: number, series: EncodedSeries): void {
    const before = this.#file.sizeBytes;
    const outline = this.#noteTimeline(timelineId) && series.outline();
    if (outline) this.#outlines.set(timelineId, outline);
    const rollups = series.rollups();
    if (rollups) this.#rollups.set(position, rollups);
    this.#sizeBytes += this.#file.sizeBytes - before;
  }

  /** Returns whether it is new. */
  #noteTimeline(timelineId: number): boolean {
    if (timelineId < this.#timelinesCount) return false;
    this.#timelinesCount = timelineId + 1;
    return true;
  }

  /** Each column becomes a page of values. */
  #encode(head: readonly number[], columns: readonly (readonly number[])[]): Uint8Array {
    const entry = this.#entry;
    entry.clear();
    for (const byte of head) entry.u8(byte);
    for (const column of columns) {
      entry.uvarint(column.length);
      if (column.length === 0) continue;
      this.#kernel.values.set(column);
      const page = this.#kernel.encodeValues(column.length, undefined);
      entry.uvarint(page.length);
      entry.bytes(page);
    }
    return entry.view();
  }

  finish(): Partial<Footer['trees']> {
    const before = this.#file.sizeBytes;
    const outlines = this.#outlines.finish();
    const rollups = this.#rollups.finish();
    const hourlyHistograms = this.#histograms.finish(this.#file);
    this.#sizeBytes += this.#file.sizeBytes - before;
    return { ...(outlines && rollups && { outlines, rollups }), ...(hourlyHistograms && { hourlyHistograms }) };
  }
}

/**
 * The index at which each hour with samples begins, and the count after them. An hour is left-open, like the windows of
 * PromQL. Undefined if the series is too sparse or too short for rollups.
 */
function boundsOfHours({ timestampsMs, count }: SampleBuffer): number[] | undefined {
  const bounds = [0];
  for (let first = 0; first < count;) {
    if (bounds.length > hoursMax || bounds.length * samplesPerHourMin > count) return undefined;
    const endMs = Math.ceil((timestampsMs[first] as number) / hourMs) * hourMs;
    bounds.push((first = lowerBound(timestampsMs, endMs + 1, first + 1, count)));
  }
  return bounds.length > rollupsInRowMin ? bounds : undefined;
}

/** For each hour: the first timestamp, the count, the time to the last sample, and the last, least and greatest gap. */
function outlineOf(timestampsMs: Float64Array, bounds: readonly number[]): number[][] {
  const columns: number[][] = [[], [], [], [], [], []];
  for (let hour = 1; hour < bounds.length; hour++) {
    const first = bounds[hour - 1] as number;
    const end = bounds[hour] as number;
    let gapMs = 0;
    let gapMinMs = end - first > 1 ? Infinity : 0;
    let gapMaxMs = 0;
    for (let i = first + 1; i < end; i++) {
      gapMs = (timestampsMs[i] as number) - (timestampsMs[i - 1] as number);
      if (gapMs < gapMinMs) gapMinMs = gapMs;
      if (gapMs > gapMaxMs) gapMaxMs = gapMs;
    }
    const firstMs = timestampsMs[first] as number;
    const row = [firstMs, end - first, (timestampsMs[end - 1] as number) - firstMs, gapMs, gapMinMs, gapMaxMs];
    for (const [i, column] of columns.entries()) column.push(row[i] as number);
  }
  return columns;
}

/** The flags of each hour; the first and last value of each regular one; extremes and sums where the flags say so. */
function floatColumnsOf(values: Float64Array, bounds: readonly number[]): number[][] {
  const flags: number[] = [];
  const ends: number[] = [];
  const extremes: number[] = [];
  const sums: number[] = [];
  for (let hour = 1; hour < bounds.length; hour++) {
    const from = bounds[hour - 1] as number;
    const to = bounds[hour] as number;
    const { min, max, hasFallen, isFinite } = courseOf(values, from, to);
    if (!isFinite) {
      flags.push(hourFlag.irregular);
      continue;
    }
    const first = values[from] as number;
    const last = values[to - 1] as number;
    const hasExtremes = !Object.is(min, first) || !Object.is(max, last);
    const sum = Math.max(-min, max) > magnitudeMax ? undefined : sumOf(values, from, to - 1);
    ends.push(first, last);
    if (hasExtremes) extremes.push(min, max);
    if (sum !== undefined) sums.push(sum);
    flags.push(
      (hasFallen ? hourFlag.falls : 0) |
        (hasExtremes ? hourFlag.extremes : 0) |
        (sum === undefined ? hourFlag.noSum : 0),
    );
  }
  return [flags, ends, extremes, sums];
}

/** Of equal extremes (±0), the first counts, as in PromQL. A stale marker is a NaN, so it is not finite. */
function courseOf(
  values: Float64Array,
  from: number,
  to: number,
): { min: number; max: number; hasFallen: boolean; isFinite: boolean } {
  let previous = values[from] as number;
  let min = previous;
  let max = previous;
  let hasFallen = false;
  let hasNaN = false;
  for (let i = from; i < to; i++) {
    const value = values[i] as number;
    if (value >= previous) {
      if (value > max) max = value;
    } else if (value < previous) {
      hasFallen = true;
      if (value < min) min = value;
    } else hasNaN = true;
    previous = value;
  }
  return { min, max, hasFallen, isFinite: !hasNaN && min > -Infinity && max < Infinity };
}

/**
 * The compensated sum. Undefined if it has swallowed small values, as 1e100 swallows 1: they would matter if another hour
 * cancels the large ones.
 */
export function sumOf(values: Float64Array, from: number, to: number): number | undefined {
  let sum = 0;
  let compensation = 0;
  let smallest = Infinity;
  for (let i = from; i < to; i++) {
    const value = values[i] as number;
    const next = sum + value;
    const magnitude = Math.abs(value);
    compensation += Math.abs(sum) >= magnitude ? sum - next + value : value - next + sum;
    sum = next;
    if (magnitude < smallest && magnitude > 0) smallest = magnitude;
  }
  const total = sum + compensation;
  return Math.abs(sum - total + compensation) > roundedFractionMax * smallest ? undefined : total;
}

/** An hour of histograms is regular if the counter has only grown in it. `ends`: the first and last index of such hours. */
function steadyHours(samples: SampleBuffer, bounds: readonly number[]): { flags: number[]; ends: number[] } {
  const flags: number[] = [];
  const ends: number[] = [];
  const growth = new GrowthDetector();
  for (let hour = 1; hour < bounds.length; hour++) {
    const first = bounds[hour - 1] as number;
    const end = bounds[hour] as number;
    let isSteady = true;
    for (let i = first; i < end && isSteady; i++) {
      const encoded = samples.bodies?.of(samples, i);
      isSteady = encoded !== undefined && (growth.add(encoded) !== undefined || i === first);
    }
    flags.push(isSteady ? 0 : hourFlag.irregular);
    if (isSteady) ends.push(...new Set([first, end - 1]));
  }
  return { flags, ends };
}
