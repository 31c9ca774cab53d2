// Decodes all samples of a part, and compares them with its digests and with all that is derived from them.
//
// Wrong samples are damage. Wrong derived data is not: rollups, postings, flags and times can be made again from the samples.
import { errorMessage, hasCode, TimbalaError } from '../../base/index.ts';
import { type Labels, SampleBuffer } from '../../model/index.ts';
import type { Log } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { DigestTable, partitionOf } from './digests.ts';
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

/** Series in one step of a check, which then takes its thread for about a millisecond. */
const seriesPerStep = 16;
const partitionsPerStep = 64;

/** Each step yields 0, because `Part.verifying` has counted all bytes before. Throws WrongSamples, and PART_CORRUPT for the index. */
export function* checkSamples(part: CheckedPart): Generator<number, Flaws, undefined> {
  const check = new PartCheck(part);
  for (let position = 0; position < part.meta.seriesCount; position++) {
    if (position % seriesPerStep === seriesPerStep - 1) yield 0;
    check.add(position);
  }
  check.assertSamples();
  return { lacking: check.lacking, derived: yield* check.wrongDerived() };
}

class PartCheck {
  lacking: Flaws['lacking'];
  readonly #part: CheckedPart;
  readonly #samples = new SampleBuffer();
  readonly #digests = new DigestTable();
  readonly #partitions = new PartitionColumn();
  readonly #rollups: RollupCheck;
  readonly #unreadable = new Set<number>();
  readonly #withLacking = new Set<number>();
  readonly #withWrongRollups = new Set<number>();
  #readError: string | undefined;
  #wrongFlags: string | undefined;
  #wrongRollups: string | undefined;
  #samplesCount = 0;
  #bodiesCount = 0;
  #minTimeMs = Infinity;
  #maxTimeMs = -Infinity;

  constructor(part: CheckedPart) {
    this.#part = part;
    this.#rollups = new RollupCheck(part);
  }

  add(position: number): void {
    const [part, samples] = [this.#part, this.#samples];
    const fingerprint = part.fingerprint(position);
    const partition = partitionOf(fingerprint);
    this.#partitions.add(partition);
    if (!this.#read(position)) return void this.#unreadable.add(partition);
    const { timestampsMs, values, count } = samples;
    this.#digests.addWords(partition, count, part.kernel.digestWordsOf(fingerprint, timestampsMs, values, count));
    this.#samplesCount += count;
    this.#minTimeMs = Math.min(this.#minTimeMs, timestampsMs[0] as number);
    this.#maxTimeMs = Math.max(this.#maxTimeMs, timestampsMs[count - 1] as number);
    if (part.hasBodies(position)) this.#countBodies(position, partition);
    if (!part.flagsAllStale(position, samples))
      this.#wrongFlags ??= `a stale marker of ${this.#nameOf(position)} has no flag`;
    if (part.hasRollups && !this.#rollups.areRight(position, samples)) {
      this.#wrongRollups ??= `the rollups of ${this.#nameOf(position)} are not those of its samples`;
      this.#withWrongRollups.add(partition);
    }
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
      this.#readError ??= errorMessage(error);
      return false;
    }
  }

  #countBodies(position: number, partition: number): void {
    const samples = this.#samples;
    let lackingCount = 0;
    for (let i = 0; i < samples.count; i++) if (!samples.bodies?.of(samples, i)) lackingCount++;
    this.#bodiesCount += samples.count - lackingCount;
    if (lackingCount === 0) return;
    this.#withLacking.add(partition);
    const { count = 0, series = this.#nameOf(position) } = this.lacking ?? {};
    this.lacking = { count: count + lackingCount, series };
  }

  assertSamples(): void {
    const part = this.#part;
    const differing = this.#digests.differingFrom(part.digests());
    // A body that no sample stands for is a wrong one. Otherwise those that lack were never stored.
    const hasWrongBodies = this.#bodiesCount !== part.bodiesCount;
    const wrong = [...differing, ...this.#unreadable, ...(hasWrongBodies ? this.#withLacking : [])];
    const what =
      this.#readError ??
      (differing.length > 0 ? 'the digests of its pages are not those that it says' : undefined) ??
      (hasWrongBodies ? 'its histograms or exemplars are not those of its samples' : undefined) ??
      (this.#samplesCount === part.meta.samplesCount
        ? undefined
        : `${this.#samplesCount} samples, meta.json says ${part.meta.samplesCount}`);
    if (what !== undefined) throw new WrongSamples(part.directory, what, wrong);
  }

  *wrongDerived(): Generator<number, WrongDerived | undefined, undefined> {
    const { minTimeMs, maxTimeMs } = this.#part.meta;
    if (minTimeMs !== this.#minTimeMs || maxTimeMs !== this.#maxTimeMs)
      return { reason: 'its first or last time is not that of its samples' };
    const reason = this.#wrongFlags ?? (yield* this.#wrongPartitions()) ?? (yield* this.#part.wrongPostings());
    if (reason !== undefined) return { reason };
    return this.#wrongRollups === undefined
      ? undefined
      : { reason: this.#wrongRollups, ofRollups: [...this.#withWrongRollups] };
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
