// Writes further parts of a piece from a merge or a copy: one, unless its index would take too much memory.
import type { Steps } from '../../base/index.ts';
import type { Disk, Random } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { compressionLevelOf } from '../compactor/part-jobs.ts';
import {
  type CopySource,
  labelRangeOf,
  type Part,
  PartCopy,
  type PartCopyOptions,
  type PartOptions,
  PartWriter,
  type SeriesSource,
  unfinishedDirectory,
} from '../part/index.ts';
import { levelOfWindow } from '../windows.ts';

export interface PiecePartsOptions {
  readonly disk: Disk;
  readonly random: Random;
  readonly kernel: PagesKernel;
  /** Limit for the index of one part while it is written. Further series go into another part. */
  readonly indexMemoryBytesMax: number;
}

export interface PieceTarget {
  readonly pieceId: number;
  /** Those that the piece has so far. The new ones are added. */
  readonly directories: string[];
  readonly tombstoneSeq: number;
  /** Called between series. May throw. */
  readonly check: () => void;
}

/**
 * At the level of merges, zstd would take five times as long as at 2, to save up to 4 % of a copy's size. The senders of a fill are short
 * of CPU time. A restore sends all shares from one node, so there the bytes count more.
 */
export const copyCompressionLevels = { fill: 2, restore: 4 } as const;

/** The copy keeps the window and the range of labels, so that the receiver need not merge what the sender has merged. */
export function copyIntoPiece(
  options: PiecePartsOptions,
  target: PieceTarget,
  part: Part,
  choice: PartCopyOptions,
  compressionLevel: number,
): Steps<number> {
  const { startMs, endMs } = part.meta;
  const place = { startMs, endMs, labelRange: labelRangeOf(part.meta), compressionLevel };
  return writePieceParts({ ...options, kernel: part.kernel }, target, place, new PartCopy(part, choice));
}

/** Returns the number of the written samples. */
export function* writePieceParts(
  { disk, random, kernel, indexMemoryBytesMax }: PiecePartsOptions,
  { pieceId, directories, tombstoneSeq, check }: PieceTarget,
  {
    startMs,
    endMs,
    labelRange,
    compressionLevel,
  }: Pick<PartOptions, 'startMs' | 'endMs' | 'labelRange' | 'compressionLevel'>,
  source: SeriesSource | CopySource,
): Steps<number> {
  const level = levelOfWindow({ startMs, endMs });
  const fixed = { startMs, endMs, level, tombstoneSeq, replaces: [], indexMemoryBytesMax };
  let samplesCount = 0;
  for (let isCut = true, left = labelRange; isCut;) {
    const directory = unfinishedDirectory(pieceId, directories.length);
    const contentHashKey = new Uint8Array(16);
    random.fill(contentHashKey);
    const options = { ...fixed, contentHashKey, compressionLevel: compressionLevel ?? compressionLevelOf(level) };
    const writer = new PartWriter(disk, directory, { ...options, ...(left && { labelRange: left }) }, kernel);
    const summary = yield* writer.writeAll(source, check);
    if (!summary) break;
    directories.push(directory);
    samplesCount += summary.meta.samplesCount;
    isCut = summary.isCut;
    left &&= { ...left, after: labelRangeOf(summary.meta).through };
  }
  return samplesCount;
}
