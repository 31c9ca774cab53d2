// Checks the parts of a piece that has arrived, and gives them descriptions of this store. A part in which only derived data is wrong is
// written again from its samples.
import { type Steps, TimbalaError, uncounted } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { CheckedPiece, PieceExtent } from '../../model/index.ts';
import {
  indexMagic,
  logLacking,
  mergeParts,
  openPart,
  pagesMagic,
  type Part,
  PartCaches,
  partFile,
  type PartMeta,
  writeMeta,
} from '../part/index.ts';
import { levelOfWindow } from '../windows.ts';
import { type PiecePartsOptions, type PieceTarget, placeOf, rewriteIntoPiece } from './piece-parts.ts';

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
  options: PiecePartsOptions,
  { directories, extent, tombstoneSeq }: ArrivedPiece,
  target: PieceTarget,
): Steps<CheckedPiece> {
  const { disk, log, kernel, cacheBytesMax } = options;
  const sound: string[] = [];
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
    const flaws = yield* uncounted(part.verifying());
    samplesCount += part.meta.samplesCount;
    if (flaws.derived) {
      log.error('derived-data-wrong', {
        fromMs: part.meta.startMs,
        toMs: part.meta.endMs - 1,
        reason: flaws.derived.reason,
      });
      sound.push(...(yield* writeAgain(options, target, part)));
      continue;
    }
    logLacking(log, part.meta, flaws);
    sound.push(directory);
    // Generations and the numbers of parts are the sender's. A start would take them for this store's.
    const { generation: _generation, ...meta } = part.meta;
    disk.removeFile(partFile.meta(directory));
    writeMeta(disk, directory, { ...meta, tombstoneSeq, replaces: [] });
    disk.syncDirectory(directory);
  }
  return { directories: sound, partitions: Uint32Array.from(partitions), samplesCount };
}

function writeAgain(options: PiecePartsOptions, target: PieceTarget, { directory, meta }: Part): Steps<string[]> {
  return rewriteIntoPiece(options, target, {
    inputs: [directory],
    place: placeOf(meta),
    isReadBack: true,
    *begin(inputs, balance) {
      for (const part of inputs) yield balance.takeInput(part, part.digests());
      return mergeParts(inputs, { balance });
    },
  });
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
