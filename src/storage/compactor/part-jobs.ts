// Runs the jobs that write parts (writer-protocol.ts), in a writer or in the compactor's thread. A job leaves complete parts without
// numbers (part/unfinished.ts), which the compactor commits or removes.
import { secondMs, type Steps } from '../../base/index.ts';
import { HeadReader, type PagesKernel } from '../../wasm/index.ts';
import { remotePages } from '../bucket/page-cache.ts';
import type { StoragePorts } from '../contracts.ts';
import {
  labelRangeOf,
  mergeParts,
  openPart,
  PartCaches,
  partitionOf,
  type PartOptions,
  PartWriter,
  type SeriesSource,
  unfinishedDirectory,
} from '../part/index.ts';
import { Deletions } from '../reader/deletions.ts';
import { unsettledIndex } from '../tombstones.ts';
import type { Window } from '../windows.ts';
import { partPath } from './catalog.ts';
import { FlushSource, windowsToFlush } from './flush-source.ts';
import { type FlushJob, type MergeJob, type PartJob, stopping } from './writer-protocol.ts';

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

/** A flush gets the memory for indexes that a paused merge leaves, but at least this share, so that its parts are not tiny. */
const indexShareMin = 0.25;
const progressIntervalMs = secondMs;

interface Run {
  readonly jobId: number;
  readonly onProgress: OnProgress;
  /** Of the parts that are complete. */
  readonly directories: string[];
}

type Described = Pick<PartOptions, 'tombstoneSeq' | 'generation' | 'replaces' | 'labelRange'>;

export class PartJobs {
  readonly #options: PartJobsOptions;
  readonly #kernel: PagesKernel;
  /** Those of the jobs that are running or paused in this thread. */
  readonly #writers = new Set<PartWriter>();

  constructor(options: PartJobsOptions, kernel: PagesKernel) {
    this.#options = options;
    this.#kernel = kernel;
  }

  /** Returns the directories of the parts; none if there are no samples. Throws PART_CORRUPT, STORAGE_CLOSED and the disk's errors. */
  *run(jobId: number, job: PartJob, onProgress: OnProgress): Steps<string[]> {
    const run: Run = { jobId, onProgress, directories: [] };
    yield* job.kind === 'flush' ? this.#flush(job, run) : this.#merge(job, run);
    return run.directories;
  }

  *#flush({ head, slot, generation, tombstones, tombstoneSeq }: FlushJob, run: Run): Steps<void> {
    const reader = HeadReader.attach(this.#options.modules.head, head.memory);
    try {
      const deleted = unsettledIndex(tombstones);
      // Expired samples are flushed too. Acknowledged samples are only removed as whole parts, after a period of rest.
      for (const flushed of windowsToFlush(reader, slot, this.#options.clock.nowMs())) {
        const source = new FlushSource(reader, slot, flushed, deleted);
        yield* this.#write(flushed.window, source, { tombstoneSeq, generation }, run);
      }
    } finally {
      reader.close();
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
      ...(tombstones.length > 0 && {
        deletedIntervals: (own, labels, meta) => deletions.tombstonesOf(meta).intervals(own, labels),
      }),
      ...(drops.length > 0 && { isDropped: (own, seq) => deletions.drops(seq).has(partitionOf(own)) }),
    });
    const labelRange = { after: range.after ?? hull.after, through: range.through ?? hull.through };
    yield* this.#write(window, source, { tombstoneSeq, replaces: inputIds, labelRange }, run);
  }

  /** If the index would take too much memory, it writes several parts, one after another in label order. */
  *#write(window: Window, source: SeriesSource, described: Described, run: Run): Steps<void> {
    const { disk, random } = this.#options;
    const watched = this.#watched(source, run.onProgress);
    const fixed = { ...window, ...described, compressionLevel: compressionLevelOf(window.level) };
    for (let labelRange = described.labelRange ?? {}; ;) {
      const directory = unfinishedDirectory(run.jobId, run.directories.length);
      const contentHashKey = new Uint8Array(16);
      random.fill(contentHashKey);
      const options = { ...fixed, labelRange, contentHashKey, indexMemoryBytesMax: this.#freeIndexBytes() };
      const writer = new PartWriter(disk, directory, options, this.#kernel);
      this.#writers.add(writer);
      try {
        const summary = yield* writer.writeAll(watched);
        if (summary) run.directories.push(directory);
        if (!summary?.isCut) return;
        labelRange = { ...labelRange, after: labelRangeOf(summary.meta).through };
      } finally {
        this.#writers.delete(writer);
      }
    }
  }

  #freeIndexBytes(): number {
    const { partIndexBytesMax } = this.#options.memory;
    const usedBytes = [...this.#writers].reduce((sum, writer) => sum + writer.indexMemoryBytes, 0);
    return Math.max(partIndexBytesMax - usedBytes, indexShareMin * partIndexBytesMax);
  }

  /** The same source, which tells the progress, and throws if the node stops. */
  #watched(source: SeriesSource, onProgress: OnProgress): SeriesSource {
    const { clock, isInterrupted } = this.#options;
    let [untoldCount, toldMs] = [0, clock.monotonicMs()];
    return {
      next: () => {
        if (isInterrupted?.()) throw stopping();
        const series = source.next();
        untoldCount += series?.samples.count ?? 0;
        if (!series || clock.monotonicMs() - toldMs >= progressIntervalMs) {
          onProgress(untoldCount);
          [untoldCount, toldMs] = [0, clock.monotonicMs()];
        }
        return series;
      },
    };
  }
}
