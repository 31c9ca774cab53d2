// Decodes all samples of a part, and compares them with its digests and with all that is derived from them.
//
// Wrong samples are damage. Wrong derived data is not: rollups, postings, flags and times can be made again from the samples.
//
// Threads can share the check of one part: each reads some series, and one of them then judges the findings of all.
import { assert, errorMessage, hasCode, TimbalaError } from '../../base/index.ts';
import { type Labels, SampleBuffer } from '../../model/index.ts';
import type { Log } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { type DigestColumns, DigestTable, partitionOf } from './digests.ts';
import { PartitionColumn } from './partitions.ts';
import { RollupCheck, type WithRollups } from './rollup-check.ts';
import type { PartitionDigest, PartMeta } from './types.ts';

/** What the check needs of a Part, which explains it. */
export interface CheckedPart extends WithRollups {
  readonly directory: string;
  readonly meta: PartMeta;
  readonly kernel: PagesKernel;
  readonly hasRollups: boolean;
  readonly bodiesCount: number;
  labels(position: number): Labels;
  fingerprint(position: number): Uint8Array;
  readAll(position: number, into: SampleBuffer): void;
  hasBodies(position: number): boolean;
  flagsAllStale(position: number, samples: SampleBuffer): boolean;
  digests(): PartitionDigest[];
  positionsOf(partitions: Uint32Array): Uint32Array | undefined;
  wrongPostings(): Generator<number, string | undefined, undefined>;
}

/** A part whose blocks are whole has other samples than its digests say. */
export class WrongSamples extends TimbalaError {
  /** Ascending. The samples of all other partitions are right. */
  readonly partitions: readonly number[];

  constructor(directory: string, what: string, partitions: Iterable<number>) {
    super('PART_CORRUPT', `${directory}: ${what}; see docs/operating/integrity.md`);
    this.partitions = [...new Set(partitions)].sort((a, b) => a - b);
  }
}

export interface WrongDerived {
  readonly reason: string;
  /** Set if only rollups are wrong: the partitions of their series. */
  readonly ofRollups?: readonly number[];
}

/** What a check has found in a part whose samples are right. */
export interface Flaws {
  readonly derived: WrongDerived | undefined;
  /** Samples whose histogram or exemplars are not stored. Release 0.4.0 could lose them in a merge. `series` names the first. */
  readonly lacking: { readonly count: number; readonly series: string } | undefined;
}

export function logLacking(log: Log, { minTimeMs, maxTimeMs }: PartMeta, { lacking }: Flaws): void {
  if (lacking) log.warn('histograms-missing', { ...lacking, fromMs: minTimeMs, toMs: maxTimeMs });
}

/** What the series of a check have shown, beside their digests. The texts are about the first series with such a fault. */
interface Tally {
  readonly unreadable: Set<number>;
  readonly withLacking: Set<number>;
  readonly withWrongRollups: Set<number>;
  lacking?: Flaws['lacking'];
  readError?: string | undefined;
  wrongFlags?: string | undefined;
  wrongRollups?: string | undefined;
  samplesCount: number;
  bodiesCount: number;
  minTimeMs: number;
  maxTimeMs: number;
}

/** Of consecutive series. It is plain data, which may cross threads. */
export interface SeriesFindings {
  /** The position of the first series. */
  readonly from: number;
  /** That of each series. */
  readonly partitions: Uint16Array;
  readonly digests: DigestColumns;
  readonly tally: Tally;
}

/** A step of a check ends after this many series or samples. It then takes its thread for about a millisecond. */
const seriesPerStep = 16;
const samplesPerStep = 65_536;
const partitionsPerStep = 64;

/**
 * `earlier`: the findings of the first series, or of all, without a gap. Those series are not read again. Each step yields 0, because
 * `Part.verifying` has counted all bytes before. Throws WrongSamples, and PART_CORRUPT for the index.
 */
export function* checkSamples(
  part: CheckedPart,
  earlier: readonly SeriesFindings[] = [],
): Generator<number, Flaws, undefined> {
  const check = new PartCheck(part, 0);
  for (const findings of earlier) check.take(findings);
  yield* check.readUntil(part.meta.seriesCount);
  check.assertSamples();
  return { lacking: check.findings.tally.lacking, derived: yield* check.wrongDerived() };
}

/** Reads the series at the positions [from, to) for a later `checkSamples`. Throws PART_CORRUPT for the index. */
export function* checkSeries(
  part: CheckedPart,
  from: number,
  to: number,
): Generator<number, SeriesFindings, undefined> {
  const check = new PartCheck(part, from);
  yield* check.readUntil(to);
  return check.findings;
}

class PartCheck {
  readonly #part: CheckedPart;
  readonly #from: number;
  readonly #samples = new SampleBuffer();
  readonly #digests = new DigestTable();
  readonly #partitions = new PartitionColumn();
  readonly #rollups: RollupCheck;
  readonly #tally: Tally = {
    unreadable: new Set(),
    withLacking: new Set(),
    withWrongRollups: new Set(),
    samplesCount: 0,
    bodiesCount: 0,
    minTimeMs: Infinity,
    maxTimeMs: -Infinity,
  };

  constructor(part: CheckedPart, from: number) {
    this.#part = part;
    this.#from = from;
    this.#rollups = new RollupCheck(part);
  }

  get findings(): SeriesFindings {
    return { from: this.#from, partitions: this.#partitions.all, digests: this.#digests.columns, tally: this.#tally };
  }

  get #nextPosition(): number {
    return this.#from + this.#partitions.all.length;
  }

  take({ from, partitions, digests, tally: other }: SeriesFindings): void {
    assert(from === this.#nextPosition, 'a check leaves no series out');
    for (const partition of partitions) this.#partitions.add(partition);
    this.#digests.addColumns(digests);
    const tally = this.#tally;
    for (const name of ['unreadable', 'withLacking', 'withWrongRollups'] as const)
      for (const partition of other[name]) tally[name].add(partition);
    for (const name of ['readError', 'wrongFlags', 'wrongRollups'] as const) tally[name] ??= other[name];
    if (other.lacking) this.#addLacking(other.lacking.count, other.lacking.series);
    tally.samplesCount += other.samplesCount;
    tally.bodiesCount += other.bodiesCount;
    tally.minTimeMs = Math.min(tally.minTimeMs, other.minTimeMs);
    tally.maxTimeMs = Math.max(tally.maxTimeMs, other.maxTimeMs);
  }

  *readUntil(end: number): Generator<number, void, undefined> {
    for (let position = this.#nextPosition; position < end;) {
      const stepEnd = Math.min(end, position + seriesPerStep);
      const samplesEnd = this.#tally.samplesCount + samplesPerStep;
      while (position < stepEnd && this.#tally.samplesCount < samplesEnd) this.#add(position++);
      if (position < end) yield 0;
    }
  }

  #add(position: number): void {
    const part = this.#part;
    const samples = this.#samples;
    const tally = this.#tally;
    const fingerprint = part.fingerprint(position);
    const partition = partitionOf(fingerprint);
    this.#partitions.add(partition);
    if (!this.#read(position)) return void tally.unreadable.add(partition);
    const { timestampsMs, values, count } = samples;
    this.#digests.addWords(partition, count, part.kernel.digestWordsOf(fingerprint, timestampsMs, values, count));
    tally.samplesCount += count;
    tally.minTimeMs = Math.min(tally.minTimeMs, timestampsMs[0] as number);
    tally.maxTimeMs = Math.max(tally.maxTimeMs, timestampsMs[count - 1] as number);
    if (part.hasBodies(position)) this.#countBodies(position, partition);
    if (part.hasRollups && !this.#rollups.areRight(position, samples)) {
      tally.wrongRollups ??= `the rollups of ${this.#nameOf(position)} are not those of its samples`;
      tally.withWrongRollups.add(partition);
    }
    // A stale marker is a NaN, so there is none among the values that the check of rollups has found finite.
    if (samples.holdsStale(this.#rollups.finiteCount, count) && !part.flagsAllStale(position, samples))
      tally.wrongFlags ??= `a stale marker of ${this.#nameOf(position)} has no flag`;
  }

  #nameOf(position: number): string {
    return this.#part.labels(position).toString();
  }

  #read(position: number): boolean {
    this.#samples.clear();
    try {
      this.#part.readAll(position, this.#samples);
      return true;
    } catch (error) {
      if (!hasCode(error, 'PART_CORRUPT')) throw error;
      this.#tally.readError ??= errorMessage(error);
      return false;
    }
  }

  #countBodies(position: number, partition: number): void {
    const samples = this.#samples;
    let lackingCount = 0;
    for (let i = 0; i < samples.count; i++) if (!samples.bodies?.of(samples, i)) lackingCount++;
    this.#tally.bodiesCount += samples.count - lackingCount;
    if (lackingCount === 0) return;
    this.#tally.withLacking.add(partition);
    this.#addLacking(lackingCount, this.#nameOf(position));
  }

  #addLacking(addedCount: number, name: string): void {
    const { count = 0, series = name } = this.#tally.lacking ?? {};
    this.#tally.lacking = { count: count + addedCount, series };
  }

  assertSamples(): void {
    const part = this.#part;
    const { unreadable, withLacking, readError, samplesCount, bodiesCount } = this.#tally;
    const differing = this.#digests.differingFrom(part.digests());
    // A body that no sample stands for is a wrong one. Otherwise those that lack were never stored.
    const hasWrongBodies = bodiesCount !== part.bodiesCount;
    const wrong = [...differing, ...unreadable, ...(hasWrongBodies ? withLacking : [])];
    const what =
      readError ??
      (differing.length > 0 ? 'the digests of its pages are not those that it says' : undefined) ??
      (hasWrongBodies ? 'its histograms or exemplars are not those of its samples' : undefined) ??
      (samplesCount === part.meta.samplesCount
        ? undefined
        : `${samplesCount} samples, meta.json says ${part.meta.samplesCount}`);
    if (what !== undefined) throw new WrongSamples(part.directory, what, wrong);
  }

  *wrongDerived(): Generator<number, WrongDerived | undefined, undefined> {
    const { meta } = this.#part;
    const { minTimeMs, maxTimeMs, wrongFlags, wrongRollups, withWrongRollups } = this.#tally;
    if (minTimeMs !== meta.minTimeMs || maxTimeMs !== meta.maxTimeMs)
      return { reason: 'its first or last time is not that of its samples' };
    const reason = wrongFlags ?? (yield* this.#wrongPartitions()) ?? (yield* this.#part.wrongPostings());
    if (reason !== undefined) return { reason };
    return wrongRollups === undefined ? undefined : { reason: wrongRollups, ofRollups: [...withWrongRollups] };
  }

  /** Goes by partitions, so that each leaf is decoded once. In the order of series, a large part's leaves would not stay in the cache. */
  *#wrongPartitions(): Generator<number, string | undefined, undefined> {
    for (const { partition, positions } of this.#partitions.groups()) {
      if (partition % partitionsPerStep === 0) yield 0;
      const listed = this.#part.positionsOf(Uint32Array.of(partition)) ?? positions;
      if (listed.length !== positions.length || listed.some((position, index) => position !== positions[index]))
        return `other series are listed under partition ${partition} than belong to it`;
    }
    return undefined;
  }
}
