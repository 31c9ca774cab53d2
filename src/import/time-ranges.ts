// Ranges of time: what is deleted in a source, and what an import is asked for.
import { hourMs } from '../base/index.ts';

/** Inclusive on both sides. */
export interface SourceRange {
  readonly startMs: number;
  readonly endMs: number;
}

export const allTime: SourceRange = { startMs: -Infinity, endMs: Infinity };

export function isInRanges(ranges: readonly SourceRange[], timeMs: number): boolean {
  for (const { startMs, endMs } of ranges) if (timeMs >= startMs && timeMs <= endMs) return true;
  return false;
}

/** The result ends before its start if the two have no time in common. */
export const commonRange = (a: SourceRange, b: SourceRange): SourceRange => ({
  startMs: Math.max(a.startMs, b.startMs),
  endMs: Math.min(a.endMs, b.endMs),
});

export const overlaps = (a: SourceRange, b: SourceRange): boolean => a.startMs <= b.endMs && b.startMs <= a.endMs;

export const hullOf = (ranges: readonly SourceRange[]): SourceRange =>
  ranges.reduce((a, b) => ({ startMs: Math.min(a.startMs, b.startMs), endMs: Math.max(a.endMs, b.endMs) }), {
    startMs: Infinity,
    endMs: -Infinity,
  });

export const outsideOf = ({ startMs, endMs }: SourceRange): SourceRange[] =>
  [
    { startMs: -Infinity, endMs: startMs - 1 },
    { startMs: endMs + 1, endMs: Infinity },
  ].filter((range) => range.endMs > -Infinity && range.startMs < Infinity);

export const hourStartOf = (timeMs: number): number => Math.floor(timeMs / hourMs) * hourMs;
