// Ranges of time: what is deleted in a source, and what only a downsampled block has.

/** Inclusive on both sides. */
export interface SourceRange {
  readonly startMs: number;
  readonly endMs: number;
}

export function isInRanges(ranges: readonly SourceRange[], timeMs: number): boolean {
  for (const { startMs, endMs } of ranges) if (timeMs >= startMs && timeMs <= endMs) return true;
  return false;
}

/** The parts of `whole` that are in none of `others`, in time order. */
export function subtractRanges(whole: SourceRange, others: readonly SourceRange[]): SourceRange[] {
  const left: SourceRange[] = [];
  let { startMs } = whole;
  for (const other of others.toSorted((a, b) => a.startMs - b.startMs)) {
    if (other.startMs > whole.endMs) break;
    if (other.startMs > startMs) left.push({ startMs, endMs: other.startMs - 1 });
    startMs = Math.max(startMs, other.endMs + 1);
  }
  if (startMs <= whole.endMs) left.push({ startMs, endMs: whole.endMs });
  return left;
}
