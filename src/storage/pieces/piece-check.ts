// Checks the parts of a piece that has arrived, and gives them descriptions of this store.
import { type Steps, TimbalaError } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { CheckedPiece, PieceExtent } from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { indexMagic, openPart, pagesMagic, PartCaches, partFile, type PartMeta, writeMeta } from '../part/index.ts';
import { levelOfWindow } from '../windows.ts';

export interface PieceCheckOptions {
  readonly disk: Disk;
  readonly kernel: PagesKernel;
  readonly cacheBytesMax: number;
}

export interface ArrivedPiece {
  readonly directories: readonly string[];
  /** What was asked for. */
  readonly extent: PieceExtent;
  /** Number of this store's last delete that the sender has applied. Later ones hide samples in the piece. */
  readonly tombstoneSeq: number;
}

/**
 * Checks every checksum, computes the digests from the samples, and makes sure that the piece has nothing but what was asked for. Throws
 * PART_CORRUPT, PART_VERSION, PIECE_INVALID and the disk's errors.
 */
export function* checkPiece(
  { disk, kernel, cacheBytesMax }: PieceCheckOptions,
  { directories, extent, tombstoneSeq }: ArrivedPiece,
): Steps<CheckedPiece> {
  const caches = new PartCaches({ bytesMax: cacheBytesMax });
  const asked = new Set(extent.partitions);
  const partitions = new Set<number>();
  let samplesCount = 0;
  for (const directory of directories) {
    refuseOtherMagic(disk, partFile.index(directory), indexMagic);
    refuseOtherMagic(disk, partFile.pages(directory), pagesMagic);
    using part = openPart(disk, directory, kernel, caches);
    refuseOtherTime(part.meta, extent);
    for (const { partition } of part.digests()) {
      if (!asked.has(partition)) throw invalid(`partition ${partition}`);
      partitions.add(partition);
    }
    for (const _ of part.verifying()) yield;
    samplesCount += part.meta.samplesCount;
    // Generations and the numbers of parts are the sender's. A start would take them for this store's.
    const { generation: _generation, ...meta } = part.meta;
    disk.removeFile(partFile.meta(directory));
    writeMeta(disk, directory, { ...meta, tombstoneSeq, replaces: [] });
    disk.syncDirectory(directory);
  }
  return { directories, partitions: Uint32Array.from(partitions), samplesCount };
}

/** No checksum covers the first bytes of a file. */
function refuseOtherMagic(disk: Disk, path: string, magic: string): void {
  const bytes = Buffer.alloc(magic.length);
  const file = disk.open(path, 'read');
  try {
    file.read(bytes, 0);
  } finally {
    file.close();
  }
  if (bytes.toString('latin1') !== magic)
    throw new TimbalaError('PART_CORRUPT', `${path} does not begin with ${magic}`);
}

export function refuseOtherTime(meta: PartMeta, { startMs, fromMs, endMs }: PieceExtent): void {
  const isInside = meta.startMs >= startMs && meta.endMs <= endMs && meta.minTimeMs >= fromMs;
  if (!isInside || levelOfWindow(meta) !== meta.level)
    throw invalid(`the time from ${meta.minTimeMs} to ${meta.endMs}`);
}

function invalid(what: string): TimbalaError {
  return new TimbalaError(
    'PIECE_INVALID',
    `the copied data files have ${what}, which was not asked for; they are not stored`,
  );
}
