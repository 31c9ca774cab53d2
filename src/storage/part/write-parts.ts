// Writes the series of a source into parts: one, unless its index would take too much memory. Then several follow in label order.
import { checked, type Steps } from '../../base/index.ts';
import type { Disk, Log, Random } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { readBack } from './balance.ts';
import type { CopySource } from './encoded-series.ts';
import { labelRangeOf } from './label-range.ts';
import { asMismatch } from './mismatch.ts';
import { logLacking } from './part-check.ts';
import { PartWriter } from './part-writer.ts';
import type { PartOptions, SeriesSource } from './types.ts';
import { unfinishedDirectory } from './unfinished.ts';

export interface PartsTarget {
  readonly disk: Disk;
  readonly random: Random;
  readonly log: Log;
  readonly kernel: PagesKernel;
  /** Reads each part back. Undefined if the receiver of the parts checks them. */
  readonly checker: PagesKernel | undefined;
  /** The number of the job or piece, and the directories that it has so far. The new ones are added. */
  readonly owner: number;
  readonly directories: string[];
  /** Where the positions of its parts begin, if the owner has others too. */
  readonly firstIndex?: number;
  /** Is asked for each part. */
  readonly indexBytesMax: () => number;
  /** Has each writer while it works. */
  readonly writers?: Set<PartWriter>;
  /** Called between series. May throw. */
  readonly check: () => void;
}

export type PartsOptions = Omit<PartOptions, 'contentHashKey' | 'indexMemoryBytesMax'>;

/** Throws Mismatch, and what the source and the disk throw. The caller then removes the directories. */
export function* writeParts(
  target: PartsTarget,
  options: PartsOptions,
  source: SeriesSource | CopySource,
): Steps<void> {
  const { disk, log, checker, owner, directories, firstIndex = 0, check } = target;
  for (let { labelRange } = options; ;) {
    const directory = unfinishedDirectory(owner, firstIndex + directories.length);
    const summary = yield* writeOne(target, directory, { ...options, ...(labelRange && { labelRange }) }, source);
    if (!summary) return;
    directories.push(directory);
    if (checker) logLacking(log, summary.meta, yield* checked(readBack(disk, directory, checker), check));
    if (!summary.isCut) return;
    labelRange &&= { ...labelRange, after: labelRangeOf(summary.meta).through };
  }
}

function* writeOne(
  { disk, random, kernel, indexBytesMax, writers, check }: PartsTarget,
  directory: string,
  options: PartsOptions,
  source: SeriesSource | CopySource,
): ReturnType<PartWriter['writeAll']> {
  const contentHashKey = new Uint8Array(16);
  random.fill(contentHashKey);
  const writer = new PartWriter(
    disk,
    directory,
    { ...options, contentHashKey, indexMemoryBytesMax: indexBytesMax() },
    kernel,
  );
  writers?.add(writer);
  try {
    return yield* writer.writeAll(source, check);
  } catch (error) {
    throw asMismatch(error, writer.suspect);
  } finally {
    writers?.delete(writer);
  }
}
