// Runs the jobs that write parts (writer-protocol.ts), in a writer or in the compactor's thread. A job leaves complete parts without
// numbers (part/unfinished.ts), which it has read back, and which the compactor commits or removes. A flush also settles its balance. That
// of a merge covers all its jobs (merge-work.ts).
import { mib, secondMs, type Steps } from '../../base/index.ts';
import { HeadReader, PagesKernel, sumGroupsCount } from '../../wasm/index.ts';
import { remotePages } from '../bucket/page-cache.ts';
import type { StoragePorts } from '../contracts.ts';
import {
  Balance,
  mergeParts,
  Mismatch,
  openPart,
  PartCaches,
  partitionOf,
  type PartOptions,
  type PartWriter,
  plainTestOf,
  type RewriteTerms,
  type SeriesSource,
  writeParts,
} from '../part/index.ts';
import { Deletions } from '../reader/deletions.ts';
import { unsettledIndex } from '../tombstones.ts';
import { decodeRecords } from '../unflushed/records.ts';
import { samplesWithin } from '../unflushed/unflushed-files.ts';
import { catalogWindows, type Window } from '../windows.ts';
import { partPath } from './catalog.ts';
import { refsIn, settleFlush } from './flush-proof.ts';
import { FlushSource, windowsToFlush } from './flush-source.ts';
import {
  type FlushJob,
  type JobOrder,
  type JobResult,
  type MergeJob,
  type RecordsJob,
  stopping,
} from './writer-protocol.ts';

/** Is told about once a second how many more samples a job has written. */
export type OnProgress = (samplesCount: number) => void;

export interface JobMemory {
  /** Limit for the index of one part while it is written. Further series go into another part. */
  readonly partIndexBytesMax: number;
  /** Limit for decoded blocks of the parts that a job merges. */
  readonly mergeCacheBytesMax: number;
}

export interface PartJobsOptions extends StoragePorts {
  readonly memory: JobMemory;
  /** True if the node is stopping; a part that is being written is then given up. */
  readonly isInterrupted?: () => boolean;
}

/**
 * Compression levels of zstd, by the part's level. Flushed parts are soon merged, and the ingester waits for them; large parts stay for
 * years.
 */
const compressionLevels = [1, 6, 6, 6];

export const compressionLevelOf = (level: number): number => compressionLevels[level] ?? 6;

/** A flush gets the memory for indexes that a paused merge leaves, but at least this fraction, so that its parts are not tiny. */
const indexFractionMin = 0.25;
const progressIntervalMs = secondMs;
/** So many series may always be left out of a flush. More than that, only if they are at most half of all. */
const fewSeriesCount = 16;

interface Run {
  readonly jobId: number;
  readonly terms: RewriteTerms;
  readonly onProgress: OnProgress;
  /** Of the parts that are complete. */
  readonly directories: string[];
  readonly balance: Balance;
}

type Described = Pick<PartOptions, 'tombstoneSeq' | 'generation' | 'replaces' | 'labelRange'>;

export class PartJobs {
  readonly #options: PartJobsOptions;
  #kernel: PagesKernel;
  /** Reads parts back. It is made when it is first needed. */
  #checker: PagesKernel | undefined;
  /** Those of the jobs that are running or paused in this thread. */
  readonly #writers = new Set<PartWriter>();

  constructor(options: PartJobsOptions, kernel: PagesKernel) {
    this.#options = options;
    this.#kernel = kernel;
  }

  /** Throws PART_CORRUPT, STORAGE_CLOSED and the disk's errors. */
  *run({ jobId, job, terms }: JobOrder, onProgress: OnProgress): Steps<JobResult> {
    const run: Run = { jobId, terms, onProgress, directories: [], balance: new Balance() };
    if (terms.isRepeated) [this.#kernel, this.#checker] = [new PagesKernel(this.#options.modules.pages), undefined];
    try {
      if (job.kind === 'merge') yield* this.#merge(job, run);
      else yield* 'records' in job ? this.#writeRecords(job, run) : this.#flush(job, run);
      return { directories: run.directories, leftOut: job.kind === 'merge' ? run.balance.sums : new Map() };
    } catch (error) {
      if (!(error instanceof Mismatch)) throw error;
      return { mismatch: error.facts };
    }
  }

  *#flush({ head, slot, generation, tombstones, tombstoneSeq }: FlushJob, run: Run): Steps<void> {
    const reader = HeadReader.attach(this.#options.modules.head, head.memory);
    try {
      const leftOut = new Set(run.terms.leftOut.map((partition) => partition % sumGroupsCount));
      const leftOutRefs = new Set(leftOut.size > 0 ? refsIn(reader, slot, leftOut) : []);
      if (leftOutRefs.size > Math.max(fewSeriesCount, reader.generationStats(slot).seriesCount / 2))
        throw new Mismatch('source', 'most series could not be written');
      const read = {
        reader,
        slot,
        leftOutRefs,
        tombstones: unsettledIndex(tombstones),
        balance: run.balance,
        kernel: this.#kernel,
      };
      // Expired samples are flushed too. Acknowledged samples are only removed as whole parts, after a period of rest.
      for (const flushed of windowsToFlush(read, this.#options.clock.nowMs()))
        yield* this.#write(flushed.window, new FlushSource(read, flushed), { tombstoneSeq, generation }, run);
      this.#addOutputs(run);
      settleFlush(run.balance, reader, slot, leftOut);
    } finally {
      reader.close();
    }
  }

  *#writeRecords({ records }: RecordsJob, run: Run): Steps<void> {
    const { tombstoneSeq, series: all } = decodeRecords(records);
    const series = all
      .map((each) => ({ ...each, fingerprint: this.#kernel.fingerprint(each.labelBytes).slice() }))
      .filter(({ fingerprint }) => !run.terms.leftOut.includes(partitionOf(fingerprint)));
    let minMs = Infinity;
    let maxMs = -Infinity;
    for (const each of series) {
      const { samples } = each;
      run.balance.takeSamples(this.#kernel, each);
      minMs = Math.min(minMs, samples.timestampsMs[0] as number);
      maxMs = Math.max(maxMs, samples.timestampsMs[samples.count - 1] as number);
    }
    for (const window of series.length > 0 ? catalogWindows(minMs, maxMs, this.#options.clock.nowMs()) : []) {
      const range = { startMs: window.startMs, endMs: window.endMs - 1 };
      const within = series.values().map((each) => ({ ...each, samples: samplesWithin(each.samples, range) }));
      yield* this.#write(window, { next: () => within.next().value }, { tombstoneSeq, replaces: [] }, run);
    }
    this.#addOutputs(run);
    run.balance.settle([]);
  }

  #addOutputs({ directories, balance }: Run): void {
    for (const directory of directories) {
      using part = openPart(this.#options.disk, directory, this.#kernel, new PartCaches({ bytesMax: 4 * mib }));
      balance.addOutput(part);
    }
  }

  *#merge(job: MergeJob, run: Run): Steps<void> {
    const { window, inputIds, tombstones, drops, tombstoneSeq, range, hull } = job;
    const caches = new PartCaches({
      bytesMax: this.#options.memory.mergeCacheBytesMax,
      remote: remotePages(this.#options),
    });
    const deletions = new Deletions({ tombstones, drops });
    using stack = new DisposableStack();
    const opened = inputIds.map((id) => stack.use(openPart(this.#options.disk, partPath(id), this.#kernel, caches)));
    const source = mergeParts(opened, {
      labelRange: range,
      balance: run.balance,
      ...(tombstones.length > 0 && {
        deletedIntervals: (own, labels, meta) => deletions.tombstonesOf(meta).intervals(own, labels),
      }),
      ...(drops.length > 0 && { isDropped: (own, seq) => deletions.drops(seq).has(partitionOf(own)) }),
    });
    const labelRange = { after: range.after ?? hull.after, through: range.through ?? hull.through };
    yield* this.#write(window, source, { tombstoneSeq, replaces: inputIds, labelRange }, run);
  }

  #write(window: Window, source: SeriesSource, described: Described, run: Run): Steps<void> {
    const { disk, random, log, modules, isInterrupted } = this.#options;
    const target = {
      disk,
      random,
      log,
      kernel: this.#kernel,
      checker: (this.#checker ??= new PagesKernel(modules.pages)),
      owner: run.jobId,
      directories: run.directories,
      indexBytesMax: () => this.#freeIndexBytes(),
      writers: this.#writers,
      check: () => {
        if (isInterrupted?.()) throw stopping();
      },
    };
    const options = {
      labelRange: {},
      ...window,
      ...described,
      compressionLevel: compressionLevelOf(window.level),
      isPlain: plainTestOf(run.terms),
    };
    return writeParts(target, options, this.#watched(source, run.onProgress));
  }

  #freeIndexBytes(): number {
    const { partIndexBytesMax } = this.#options.memory;
    const usedBytes = [...this.#writers].reduce((sum, writer) => sum + writer.indexMemoryBytes, 0);
    return Math.max(partIndexBytesMax - usedBytes, indexFractionMin * partIndexBytesMax);
  }

  /** The same source, which tells the progress. */
  #watched(source: SeriesSource, onProgress: OnProgress): SeriesSource {
    const { clock } = this.#options;
    let untoldCount = 0;
    let toldMs = clock.monotonicMs();
    return {
      next: () => {
        const series = source.next();
        untoldCount += series?.samples.count ?? 0;
        if (!series || clock.monotonicMs() - toldMs >= progressIntervalMs) {
          onProgress(untoldCount);
          untoldCount = 0;
          toldMs = clock.monotonicMs();
        }
        return series;
      },
    };
  }
}
