// Divides time into windows, one part each. Windows are half-open and aligned to UTC, and there are four widths. Each window consists of
// whole windows of the next smaller width.
//
// At any moment, the *catalog* divides all time into windows that do not overlap: the older the samples, the larger the window. Ten years
// therefore need about 139 parts. A backfill of ten years also writes one part for each window of the catalog, not one for every two hours.
import { assert, dayMs, hourMs, present, TimbalaError, windowMs } from '../base/index.ts';
import type { StoredWindow } from '../model/index.ts';

export interface Window {
  /** Index into windowWidthsMs. */
  readonly level: number;
  readonly startMs: number;
  /** Exclusive. */
  readonly endMs: number;
}

/** By level. Each width is a multiple of the one before. */
export const windowWidthsMs: readonly number[] = [windowMs, dayMs, 8 * dayMs, 32 * dayMs];

/**
 * A window above the first level joins the catalog this long after its end. By then the head has been flushed. Earlier, its part would have
 * to be rewritten at once for the last samples.
 */
export const windowSettleMs = 2 * hourMs;

/** The window of the given level that contains `timeMs`. */
export function alignedWindow(timeMs: number, level: number): Window {
  const widthMs = present(windowWidthsMs[level], 'window level');
  const startMs = Math.floor(timeMs / widthMs) * widthMs;
  return { level, startMs, endMs: startMs + widthMs };
}

/** The window of the catalog for a sample at `timeMs`: the largest one that contains it and has settled by `nowMs`. */
export function catalogWindow(timeMs: number, nowMs: number): Window {
  for (let level = windowWidthsMs.length - 1; level > 0; level--) {
    const window = alignedWindow(timeMs, level);
    if (window.endMs + windowSettleMs <= nowMs) return window;
  }
  return alignedWindow(timeMs, 0);
}

/** The windows of the catalog that overlap [minMs, maxMs], in order of time. Both ends are inclusive. */
export function* catalogWindows(minMs: number, maxMs: number, nowMs: number): Generator<Window> {
  for (let timeMs = minMs; timeMs <= maxMs;) {
    const window = catalogWindow(timeMs, nowMs);
    yield window;
    assert(window.endMs > timeMs, 'windows move forward');
    timeMs = window.endMs;
  }
}

/** The windows into which these parts will have been merged soon. If the clock went back, one may lie in another. */
export function storedWindows(parts: Iterable<StoredWindow>, nowMs: number): StoredWindow[] {
  const windows = new Map<string, StoredWindow>();
  for (const part of parts) {
    const current = catalogWindow(part.startMs, nowMs);
    const { startMs, endMs } = containsWindow(current, part) ? current : part;
    const key = `${startMs} ${endMs}`;
    windows.set(key, { startMs, endMs, sizeBytes: (windows.get(key)?.sizeBytes ?? 0) + part.sizeBytes });
  }
  return [...windows.values()];
}

export function containsWindow(outer: Window, inner: { readonly startMs: number; readonly endMs: number }): boolean {
  return outer.startMs <= inner.startMs && inner.endMs <= outer.endMs;
}

/** The level of a window that another node has named. Throws PIECE_INVALID if it is none. */
export function levelOfWindow({ startMs, endMs }: Omit<Window, 'level'>): number {
  const level = windowWidthsMs.indexOf(endMs - startMs);
  if (level >= 0 && startMs % (endMs - startMs) === 0) return level;
  throw new TimbalaError('PIECE_INVALID', `the time from ${startMs} to ${endMs} is not a window of data files`);
}
