// Takes the share of one member, all samples of its partitions, out of a piece of a restore.
import type { Steps } from '../../base/index.ts';
import { openPart, PartCaches } from '../part/index.ts';
import { copyCompressionLevels, type PiecePartsOptions } from './piece-parts.ts';
import type { PartToCopy, PieceWork } from './piece-work.ts';

export interface PieceHost {
  readonly work: PieceWork;
  /** Throws if there is no room for this many bytes. */
  reserve(sizeBytes: number): void;
}

/**
 * Returns the directories of the share's parts: those that have no other partitions, and copies of the others. They are yet to be
 * checked. Throws PART_CORRUPT, PART_VERSION, PIECE_INVALID and the disk's errors.
 */
export async function shareOf(
  { work, reserve }: PieceHost,
  directories: readonly string[],
  partitions: Uint32Array,
  tombstoneSeq: number,
): Promise<string[]> {
  const parts = await work.options.runSteps(measureShares(work.options, directories, partitions));
  const copied = parts.filter(({ share }) => share !== 1);
  reserve(copied.reduce((sum, { sizeBytes, share }) => sum + sizeBytes * share, 0));
  const deletes = { tombstones: [], drops: [] };
  const copies = await work.copy(copied, { deletes, tombstoneSeq, compressionLevel: copyCompressionLevels.restore });
  return [...parts.filter(({ share }) => share === 1).map(({ directory }) => directory), ...copies];
}

function* measureShares(
  { disk, kernel, cacheBytesMax }: PiecePartsOptions,
  directories: readonly string[],
  partitions: Uint32Array,
): Steps<(PartToCopy & { readonly sizeBytes: number })[]> {
  const caches = new PartCaches({ bytesMax: cacheBytesMax });
  const parts = [];
  for (const directory of directories) {
    using part = openPart(disk, directory, kernel, caches);
    const { meta, sizeBytes } = part;
    const share = part.digestsOf(partitions).reduce((sum, { count }) => sum + count, 0) / meta.samplesCount;
    parts.push({ directory, meta, sizeBytes, partitions, share });
    yield;
  }
  return parts;
}
