// Where the age of a part puts it: on the local disk, or in the bucket.
import type { MovablePart } from '../contracts.ts';
import { alignedWindow, windowWidthsMs } from '../windows.ts';

/** Windows that end by this time belong in the bucket; −∞ if none do. Only the largest window is never merged again. */
export function movedUntilMs(nowMs: number, afterMs: number): number {
  return alignedWindow(nowMs - afterMs, windowWidthsMs.length - 1).startMs;
}

export function isMisplaced({ endMs, isMoved }: MovablePart, untilMs: number): boolean {
  return isMoved ? endMs > untilMs : endMs <= untilMs;
}

/** The sizes of the parts that wait to move to the bucket, and to come back. */
export function waitingBytes(
  parts: readonly MovablePart[],
  untilMs: number,
): { leavingBytes: number; returningBytes: number } {
  const waiting = { leavingBytes: 0, returningBytes: 0 };
  for (const part of parts)
    if (isMisplaced(part, untilMs)) waiting[part.isMoved ? 'returningBytes' : 'leavingBytes'] += part.sizeBytes;
  return waiting;
}
