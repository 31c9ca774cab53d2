// Writes further parts of a piece from a merge or a copy, and proves them: like the compactor, it settles their balance, and takes the
// same steps after a mismatch (part/mismatch.ts).
import { checked, reportIfBug, type Steps, TimbalaError } from '../../base/index.ts';
import { PagesKernel } from '../../wasm/index.ts';
import { remotePages } from '../bucket/page-cache.ts';
import { compressionLevelOf } from '../compactor/part-jobs.ts';
import type { StoragePorts } from '../contracts.ts';
import {
  Attempts,
  Balance,
  type CopySource,
  labelRangeOf,
  openPart,
  type Part,
  PartCaches,
  PartCopy,
  type PartCopyOptions,
  type PartMeta,
  type PartOptions,
  plainTestOf,
  readMeta,
  type RewriteTerms,
  type SeriesSource,
  writeParts,
} from '../part/index.ts';
import { hasRoom } from '../space/reserve.ts';
import { levelOfWindow } from '../windows.ts';

export interface PiecePartsOptions extends StoragePorts {
  readonly kernel: PagesKernel;
  /** Reads new parts back. */
  readonly checker: PagesKernel;
  /** Limit for the index of one part while it is written. Further series go into another part. */
  readonly indexMemoryBytesMax: number;
  /** Limit for decoded blocks of the parts that are read. */
  readonly cacheBytesMax: number;
  /** Has a part of this store checked. Gets its directory, or a path in it. */
  readonly suspect: (path: string) => void;
}

export interface PieceTarget {
  readonly pieceId: number;
  /** The position of the first new part among those of the piece. */
  readonly firstIndex: number;
  readonly tombstoneSeq: number;
  /** Called between series. May throw. */
  readonly check: () => void;
}

export interface PieceRewrite {
  /** Their directories. */
  readonly inputs: readonly string[];
  readonly place: Pick<PartOptions, 'startMs' | 'endMs' | 'labelRange' | 'compressionLevel'>;
  /** False if the new parts are checked where they arrive. */
  readonly isReadBack: boolean;
  /** Takes the inputs off the balance, and returns a source that adds what it leaves out. Called for each attempt. */
  begin(inputs: readonly Part[], balance: Balance): Steps<SeriesSource | CopySource>;
}

/**
 * At the level of merges, zstd would take five times as long as at 2, to save up to 4 % of a copy's size. The senders of a fill are short
 * of CPU time. A restore sends all shares from one node, so there the bytes count more.
 */
export const copyCompressionLevels = { fill: 2, restore: 4 } as const;

const roomCheckIntervalMs = 100;

/** The result throws the reason of `signal`, and DISK_FULL: if something else fills the disk, a piece gives its space back to the WAL. */
export function writeCheckOf({ disk, clock }: StoragePorts, signal: AbortSignal): () => void {
  let dueMs = 0;
  return () => {
    signal.throwIfAborted();
    const nowMs = clock.monotonicMs();
    if (nowMs < dueMs) return;
    if (!hasRoom(disk)) throw new TimbalaError('DISK_FULL', 'the disk has no room for the data files to be copied');
    dueMs = nowMs + roomCheckIntervalMs;
  };
}

/** The window and the range of labels of a part. */
export const placeOf = (meta: PartMeta): PieceRewrite['place'] => ({
  startMs: meta.startMs,
  endMs: meta.endMs,
  labelRange: labelRangeOf(meta),
});

/** The copy keeps the place of the part, so that the receiver need not merge what the sender has merged. The receiver checks it. */
export function copyIntoPiece(
  options: PiecePartsOptions,
  target: PieceTarget,
  directory: string,
  choice: PartCopyOptions,
  compressionLevel: number,
): Steps<string[]> {
  return rewriteIntoPiece(options, target, {
    inputs: [directory],
    place: { ...placeOf(readMeta(options.disk, directory).meta), compressionLevel },
    isReadBack: false,
    *begin(inputs, balance) {
      const [part] = inputs as readonly [Part];
      balance.takeInput(part, part.digestsOf(choice.partitions));
      yield;
      return new PartCopy(part, { ...choice, balance });
    },
  });
}

/** Returns the new directories. Throws REWRITE_MISMATCH, PART_CORRUPT and the disk's errors. */
export function* rewriteIntoPiece(
  options: PiecePartsOptions,
  target: PieceTarget,
  rewrite: PieceRewrite,
): Steps<string[]> {
  const { disk } = options;
  const samplesCount = rewrite.inputs.reduce((sum, directory) => sum + readMeta(disk, directory).meta.samplesCount, 0);
  const attempts = new Attempts({ ...options, work: 'copy', samplesCount });
  for (;;) {
    const directories: string[] = [];
    try {
      yield* attempt(options, { ...target, directories }, rewrite, attempts.terms);
      attempts.passed();
      return directories;
    } catch (error) {
      reportIfBug(error);
      if (attempts.terms.isRepeated) for (const directory of rewrite.inputs) options.suspect(`${directory}/`);
      attempts.failed(error);
      for (const directory of directories) disk.removeTree(directory);
    }
  }
}

function* attempt(
  options: PiecePartsOptions,
  target: PieceTarget & { readonly directories: string[] },
  rewrite: PieceRewrite,
  terms: RewriteTerms,
): Steps<void> {
  const { disk, modules, cacheBytesMax, indexMemoryBytesMax, suspect } = options;
  const { pieceId, directories, tombstoneSeq } = target;
  const { kernel, checker } = terms.isRepeated
    ? { kernel: new PagesKernel(modules.pages), checker: new PagesKernel(modules.pages) }
    : options;
  const caches = new PartCaches({ bytesMax: cacheBytesMax, remote: remotePages(options), onCorrupt: suspect });
  using opened = new DisposableStack();
  const open = (directory: string): Part => opened.use(openPart(disk, directory, kernel, caches));
  const balance = new Balance();
  const inputs = rewrite.inputs.map(open);
  const source = yield* checked(rewrite.begin(inputs, balance), target.check);
  const level = levelOfWindow(rewrite.place);
  yield* writeParts(
    {
      ...options,
      ...target,
      kernel,
      checker: rewrite.isReadBack ? checker : undefined,
      owner: pieceId,
      indexBytesMax: () => indexMemoryBytesMax,
    },
    {
      compressionLevel: compressionLevelOf(level),
      ...rewrite.place,
      level,
      tombstoneSeq,
      replaces: [],
      isPlain: plainTestOf(terms),
    },
    source,
  );
  for (const directory of directories) balance.addOutput(open(directory));
  balance.settle(inputs);
}
