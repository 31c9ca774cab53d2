// Takes the share of one member, all samples of its partitions, out of a piece of a restore.
import type { Steps } from '../../base/index.ts';
import { openPart, PartCaches } from '../part/index.ts';
import { copyCompressionLevels, copyIntoPiece, type PiecePartsOptions, type PieceTarget } from './piece-parts.ts';

export interface PieceHost extends Pick<PieceTarget, 'pieceId' | 'check'> {
  /** Throws if there is no room for this many bytes. */
  reserve(sizeBytes: number): void;
}

/**
 * Returns the directories of the share's parts: those that have no other partitions, and copies of the others. They are yet to be
 * checked. Throws PART_CORRUPT, PART_VERSION, PIECE_INVALID and the disk's errors.
 */
export function* shareOf(
  options: PiecePartsOptions,
  directories: readonly string[],
  partitions: Uint32Array,
  target: PieceHost & PieceTarget,
): Steps<string[]> {
  const caches = new PartCaches({ bytesMax: options.cacheBytesMax });
  const whole: string[] = [];
  const copiesFrom = target.directories.length;
  for (const directory of directories) {
    using part = openPart(options.disk, directory, options.kernel, caches);
    const samplesCount = part.digestsOf(partitions).reduce((sum, { count }) => sum + count, 0);
    if (samplesCount === part.meta.samplesCount) whole.push(directory);
    else {
      target.reserve((part.sizeBytes * samplesCount) / part.meta.samplesCount);
      yield* copyIntoPiece(options, target, directory, { partitions }, copyCompressionLevels.restore);
    }
  }
  return [...whole, ...target.directories.slice(copiesFrom)];
}
