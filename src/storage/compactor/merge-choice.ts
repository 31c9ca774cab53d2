// Chooses the compactor's next merge. It gathers what the planner (compact/plan.ts) needs to know about the disk, the memory and the parts.
import { mib } from '../../base/index.ts';
import type { Clock, Disk } from '../../ports/index.ts';
import { changedShareMin, type MergePlan, planMerge, planRewrite } from '../compact/plan.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { getsRollups, isPartDamage, readMeta } from '../part/index.ts';
import { partPath } from './catalog.ts';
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
  /** Limit for the inputs of one merge together. */
  readonly mergeBytesMax: number;
}

export interface MergeChoiceOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly memory: CompactorMemory;
  readonly files: PartFiles;
  readonly checks: PartChecks;
  readonly expiry: Expiry;
  readonly drops: PartitionDrops;
  readonly deletes: DeleteWork;
  /** True for parts to which a restore will add more. */
  readonly isHeld: (part: PartEntry) => boolean;
}

/** Memory that a merge needs for each of its inputs. */
const mergeInputBytes = mib;
/** A merge may use this share of the free space, because the WAL needs room too. */
const freeShareMax = 0.8;

export class MergeChoice {
  readonly #options: MergeChoiceOptions;
  readonly #withRollups = new WeakSet<PartEntry>();

  constructor(options: MergeChoiceOptions) {
    this.#options = options;
  }

  /** The next merge; undefined if there is none. `eager`: everything that can be merged, without waiting for more parts. */
  next(eager: boolean): MergePlan | undefined {
    const { disk, clock, memory, files, checks, expiry } = this.#options;
    const resting = new Set(expiry.resting());
    const parts = checks.sound().filter((part) => !resting.has(part) && (eager || !this.#options.isHeld(part)));
    // The inputs stay on disk until the output is complete.
    const bytesMax = Math.min(memory.mergeBytesMax, disk.freeBytes() * freeShareMax);
    const merge = planMerge({
      parts,
      nowMs: clock.nowMs(),
      eager,
      bytesMax,
      partsMax: Math.max(2, Math.floor(memory.mergeCacheBytesMax / mergeInputBytes)),
      indexBytesOf: (part) => files.indexMemoryBytes(part),
      indexBytesMax: memory.partIndexBytesMax,
      mustRewrite: (part) => this.#hidesEnough(part, eager),
    });
    // Rollups only make queries faster. So they wait for all other merges, and leave half of the free space.
    const getsThem = (part: PartEntry): boolean => this.#lacksRollups(part) && part.sizeBytes <= disk.freeBytes() / 2;
    return merge ?? planRewrite(parts, clock.nowMs(), getsThem);
  }

  /** True for a part that an earlier release has written, and that would get rollups now. */
  #lacksRollups(part: PartEntry): boolean {
    if (!getsRollups(part) || this.#withRollups.has(part)) return false;
    try {
      if (readMeta(this.#options.disk, partPath(part.id)).meta.rollupBytes === undefined) return true;
    } catch (error) {
      // The checks of parts find the damage, and report it.
      if (!isPartDamage(error)) throw error;
    }
    this.#withRollups.add(part);
    return false;
  }

  /** The next part that holds deleted samples, including expired parts that have not been removed yet. */
  nextWithDeleted(): MergePlan | undefined {
    const { clock, checks, deletes } = this.#options;
    return planRewrite(checks.sound(), clock.nowMs(), (part) => deletes.hiddenShare(part) > 0);
  }

  #hidesEnough(part: PartEntry, eager: boolean): boolean {
    const { drops, deletes } = this.#options;
    const share = drops.hiddenShare(part, eager) + deletes.hiddenShare(part);
    return eager ? share > 0 : share >= changedShareMin;
  }
}
