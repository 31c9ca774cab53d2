// Computes the *correction* of a group of parts: by how much their stored digests exceed what the group shows (docs/formats/digests.md).
// The excess is the deleted samples, and those that lose against a sample of another part with the same timestamp.
//
// The index finds the series that are concerned, and only their samples in the times concerned are read. So the work grows with what was
// deleted or came late, not with the size of the parts.
import type { Steps } from '../../base/index.ts';
import { type Digest, mergeSamples, SampleBuffer } from '../../model/index.ts';
import { compareLabelBytes } from '../index/label-rows.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { type Part, partitionOf, type TimeInterval } from '../part/index.ts';
import type { Deletions } from '../reader/deletions.ts';
import { membersOfBoth } from '../reader/partition-index.ts';
import { DropIndex, maskSamples, type TombstoneIndex } from '../tombstones.ts';
import { partialDropsOf, type PartGroup } from './part-groups.ts';

const sumMask = (1n << 128n) - 1n;

/** Adds up digests by partition. */
export class DigestSums {
  readonly #byPartition = new Map<number, Digest>();

  of(partition: number): Digest {
    return this.#byPartition.get(partition) ?? { samplesCount: 0, sum: 0n };
  }

  add(partition: number, { samplesCount, sum }: Digest): void {
    const before = this.of(partition);
    const after = { samplesCount: before.samplesCount + samplesCount, sum: (before.sum + sum) & sumMask };
    this.#byPartition.set(partition, after);
  }

  subtract(partition: number, { samplesCount, sum }: Digest): void {
    this.add(partition, { samplesCount: -samplesCount, sum: -sum });
  }

  /** The partitions whose digests are not zero, ascending. */
  entries(): [number, Digest][] {
    const entries = [...this.#byPartition].filter(([, { samplesCount, sum }]) => samplesCount !== 0 || sum !== 0n);
    return entries.sort(([a], [b]) => a - b);
  }
}

export interface CorrectionInput {
  readonly entry: PartEntry;
  readonly part: Part;
  /** The series of the partitions to correct, ascending. */
  readonly positions: Uint32Array;
}

export interface CorrectionRequest {
  readonly group: PartGroup;
  /** One for each part of the group. */
  readonly inputs: readonly CorrectionInput[];
  readonly deletions: Deletions;
  /** The sum of the hashes of a series' samples. */
  readonly sumOf: (fingerprint: Uint8Array, samples: SampleBuffer) => bigint;
}

/** Drops that apply to the whole group are ignored: the caller leaves out their partitions. Throws PART_CORRUPT. */
export function* computeCorrection(request: CorrectionRequest): Steps<DigestSums> {
  const { group, inputs, deletions } = request;
  const drops = partialDropsOf(group, deletions);
  const cursors = inputs.map(
    (input) => new Cursor(input, deletions.tombstonesOf(input.entry), new DropIndex(drops, input.entry.tombstoneSeq)),
  );
  const excess = new Excess(request);
  for (const cursor of cursors) {
    const { entry, part, positions } = cursor.input;
    for (const position of membersOfBoth(deletions.hiddenIn(part, deletions.pending(entry)), positions)) {
      excess.addDeleted(cursor, position);
      yield;
    }
  }
  for (const holders of sharedSeries(cursors)) {
    if (holders.length > 1) excess.addRepeated(holders);
    yield;
  }
  return excess.sums;
}

/** Walks through the series of one part in label order. */
class Cursor {
  readonly input: CorrectionInput;
  readonly tombstones: TombstoneIndex;
  readonly drops: DropIndex;
  /** Of the present series; empty at the end. */
  labelBytes: Uint8Array = new Uint8Array(0);
  #index = 0;

  constructor(input: CorrectionInput, tombstones: TombstoneIndex, drops: DropIndex) {
    this.input = input;
    this.tombstones = tombstones;
    this.drops = drops;
    this.#moveTo(0);
  }

  get isAtEnd(): boolean {
    return this.#index >= this.input.positions.length;
  }

  get position(): number {
    return this.input.positions[this.#index] as number;
  }

  next(): void {
    this.#moveTo(this.#index + 1);
  }

  /** Moves on to the first series that does not lie before these labels. Steps double, so the cost is the logarithm of the distance. */
  seek(labelBytes: Uint8Array): void {
    const { part, positions } = this.input;
    const isBefore = (index: number): boolean =>
      index < positions.length && compareLabelBytes(part.labelBytes(positions[index] as number), labelBytes) < 0;
    let last = this.#index;
    let step = 1;
    for (; isBefore(last + step); step *= 2) last += step;
    for (step >>= 1; step > 0; step >>= 1) if (isBefore(last + step)) last += step;
    this.#moveTo(last + 1);
  }

  #moveTo(index: number): void {
    this.#index = index;
    this.labelBytes = this.isAtEnd ? new Uint8Array(0) : this.input.part.labelBytes(this.position);
  }
}

/**
 * Yields the cursors that stand at the same series, for all series that several parts have. A cursor that is alone leaps to the next one,
 * so parts whose ranges of labels do not overlap take a few steps, and so does a small part beside a large one.
 */
function* sharedSeries(all: readonly Cursor[]): Generator<readonly Cursor[]> {
  for (let cursors = all.filter(({ isAtEnd }) => !isAtEnd); ; cursors = cursors.filter(({ isAtEnd }) => !isAtEnd)) {
    const [first, second] = cursors.sort((a, b) => compareLabelBytes(a.labelBytes, b.labelBytes));
    if (!first || !second) return;
    const holders = cursors.filter(({ labelBytes }) => Buffer.compare(labelBytes, first.labelBytes) === 0);
    yield holders;
    if (holders.length === 1) first.seek(second.labelBytes);
    else for (const cursor of holders) cursor.next();
  }
}

class Excess {
  readonly sums = new DigestSums();
  readonly #sumOf: CorrectionRequest['sumOf'];
  readonly #samples = new SampleBuffer();
  readonly #merged = new SampleBuffer();
  readonly #scratch = new SampleBuffer();

  constructor({ sumOf }: CorrectionRequest) {
    this.#sumOf = sumOf;
  }

  addDeleted({ input: { part }, tombstones, drops }: Cursor, position: number): void {
    const fingerprint = part.fingerprint(position);
    const partition = partitionOf(fingerprint);
    if (drops.has(partition)) return;
    const deleted = tombstones.intervals(fingerprint, () => part.labels(position));
    const samples = this.#read(part, position, hullOf(deleted));
    this.sums.add(partition, this.#digestOf(fingerprint, samples));
    maskSamples(samples, 0, deleted);
    this.sums.subtract(partition, this.#digestOf(fingerprint, samples));
  }

  /** For a series that several parts have. */
  addRepeated(holders: readonly Cursor[]): void {
    const overlaps = overlapsOf(holders.map(({ input, position }) => input.part.timeRange(position)));
    const [first] = holders;
    if (!first || overlaps.length === 0) return;
    const fingerprint = first.input.part.fingerprint(first.position);
    const partition = partitionOf(fingerprint);
    this.#merged.clear();
    for (const { input, position, tombstones, drops } of holders) {
      if (drops.has(partition)) continue;
      const samples = this.#read(input.part, position, hullOf(overlaps));
      const deleted = tombstones.intervals(fingerprint, () => input.part.labels(position));
      maskSamples(samples, 0, deleted);
      if (samples.count === 0) continue;
      this.sums.add(partition, this.#digestOf(fingerprint, samples));
      mergeSamples(this.#merged, samples, this.#scratch);
    }
    this.sums.subtract(partition, this.#digestOf(fingerprint, this.#merged));
  }

  #read(part: Part, position: number, { startMs, endMs }: TimeInterval): SampleBuffer {
    this.#samples.clear();
    part.read(position, startMs, endMs, this.#samples);
    return this.#samples;
  }

  #digestOf(fingerprint: Uint8Array, samples: SampleBuffer): Digest {
    return { samplesCount: samples.count, sum: samples.count > 0 ? this.#sumOf(fingerprint, samples) : 0n };
  }
}

/** The times that lie in more than one of the ranges. */
function overlapsOf(ranges: readonly Pick<PartEntry, 'minTimeMs' | 'maxTimeMs'>[]): TimeInterval[] {
  const overlaps: TimeInterval[] = [];
  let reachedMs = Number.NEGATIVE_INFINITY;
  for (const { minTimeMs, maxTimeMs } of ranges.toSorted((a, b) => a.minTimeMs - b.minTimeMs)) {
    if (minTimeMs <= reachedMs) overlaps.push({ startMs: minTimeMs, endMs: Math.min(reachedMs, maxTimeMs) });
    reachedMs = Math.max(reachedMs, maxTimeMs);
  }
  return overlaps;
}

function hullOf(intervals: readonly TimeInterval[]): TimeInterval {
  return {
    startMs: Math.min(...intervals.map(({ startMs }) => startMs)),
    endMs: Math.max(...intervals.map(({ endMs }) => endMs)),
  };
}
