// Chooses the compactor's next merge. It gathers what the planner (compact/plan.ts) needs to know about the disk, the memory and the parts.
import { mib } from '../../base/index.ts';
import type { Clock, Disk } from '../../ports/index.ts';
import { mergeBytesMax, type MergePlan, planMerge, planRewrite } from '../compact/plan.ts';
import type { ManifestState, PartEntry } from '../manifest/manifest-edit.ts';
import type { DeleteWork } from './delete-work.ts';
import type { Expiry } from './expiry.ts';
import type { PartChecks } from './part-checks.ts';
import type { PartFiles } from './part-files.ts';
import type { PartitionDrops } from './partition-drops.ts';

export interface CompactorMemory {
  /** Limit for the index of one part while it is written. Further series go into another part. */
  readonly partIndexBytesMax: number;
  /** Limit for decoded blocks of the parts that are being merged. */
  readonly mergeCacheBytesMax: number;
}

export interface MergeChoiceOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly memory: CompactorMemory;
  readonly state: ManifestState;
  readonly files: PartFiles;
  readonly checks: PartChecks;
  readonly expiry: Expiry;
  readonly drops: PartitionDrops;
  readonly deletes: DeleteWork;
}

/** Memory that a merge needs for each of its inputs. */
const mergeInputBytes = mib;
/** A merge may use this share of the free space, because the WAL needs room too. */
const freeShareMax = 0.8;

export class MergeChoice {
  readonly #options: MergeChoiceOptions;
  readonly #startedMs: number;

  constructor(options: MergeChoiceOptions) {
    this.#options = options;
    this.#startedMs = options.clock.monotonicMs();
  }

  /** The next merge; undefined if there is none. `eager`: everything that can be merged, without waiting for more parts. */
  next(eager: boolean): MergePlan | undefined {
    const { disk, clock, memory, files, expiry, drops, deletes } = this.#options;
    const monotonicMs = clock.monotonicMs();
    const resting = new Set(expiry.resting());
    return planMerge({
      parts: this.#soundParts().filter((part) => !resting.has(part)),
      nowMs: clock.nowMs(),
      ageMs: ({ id }) => monotonicMs - (files.installedMs(id) ?? this.#startedMs),
      eager,
      // The inputs stay on disk until the output is complete.
      bytesMax: Math.min(mergeBytesMax, disk.freeBytes() * freeShareMax),
      partsMax: Math.max(2, Math.floor(memory.mergeCacheBytesMax / mergeInputBytes)),
      indexBytesOf: (part) => files.indexMemoryBytes(part),
      indexBytesMax: memory.partIndexBytesMax,
      mustRewrite: (part) => drops.isMostlyDropped(part, eager) || deletes.holdsDeleted(part),
    });
  }

  /** The next part that holds deleted samples, including expired parts that have not been removed yet. */
  nextWithDeleted(): MergePlan | undefined {
    const { clock, deletes } = this.#options;
    return planRewrite(this.#soundParts(), clock.nowMs(), (part) => deletes.holdsDeleted(part));
  }

  #soundParts(): PartEntry[] {
    const { state, checks } = this.#options;
    return [...state.parts.values()].filter(({ id }) => !checks.damaged.has(id) && !checks.isSuspect(id));
  }
}
