// Keeps a restore from bringing samples faster than the bucket takes them, and from reporting samples that the limit by size would
// delete. The size rests for a day after each restored day (retention/size-rest.ts), so nothing is lost if a restore fails here.
import { secondMs, TimbalaError } from '../../base/index.ts';
import { type Clock, sleep } from '../../ports/index.ts';
import type { Expiry } from './expiry.ts';
import type { MoveWork } from './move-work.ts';
import type { PieceCommits } from './piece-commits.ts';

export interface RestoreRoomOptions {
  readonly clock: Clock;
  readonly expiry: Expiry;
  readonly moves: MoveWork;
  readonly pieces: PieceCommits;
  /** Runs the merges that are due. Throws STORAGE_CLOSED. */
  readonly merge: () => Promise<void>;
}

const pauseMs = secondMs / 4;
const failuresMax = 3;

/** `restoredFromMs`: the time of the oldest restored sample. Throws RESTORE_NO_ROOM. */
export async function awaitRoom(options: RestoreRoomOptions, restoredFromMs: number): Promise<void> {
  const { expiry, pieces, merge } = options;
  await awaitMoves(options);
  if (expiry.sizeCutMs <= restoredFromMs) return;
  // Days take less room when they are merged.
  pieces.endRestore();
  await merge();
  await awaitMoves(options);
  if (expiry.sizeCutMs <= restoredFromMs) return;
  throw new TimbalaError(
    'RESTORE_NO_ROOM',
    `the size in --retention has no room for samples before ${new Date(expiry.sizeCutMs).toISOString()}, and deletes them within ` +
      'a day. Start the node with a larger size and run this again, or choose fewer samples with --start',
  );
}

async function awaitMoves({ clock, expiry, moves, merge }: RestoreRoomOptions): Promise<void> {
  const { failuresTotal: failuresBefore } = moves.status();
  while (moves.isBehind) {
    const { failuresTotal, failure } = moves.status();
    if (failuresTotal - failuresBefore >= failuresMax) {
      // The disk itself refuses what does not fit.
      if (expiry.sizeLeftBytes >= 0) return;
      throw new TimbalaError(
        'RESTORE_NO_ROOM',
        `the restored samples exceed the size in --retention, and can't move to the bucket (${failure}). ` +
          'Fix the cause, or start the node with a larger size. Then run this again',
      );
    }
    await merge();
    moves.hurry();
    await sleep(clock, pauseMs);
  }
}
