// Where an export stands. An export is a row of *slices*, each of which is selected like a query of its own. The cursor names the present
// slice and what has been sent of it, so the export can go on in any worker of any node, and holds nothing between two slices.
//
// The first slice is the whole export. If that is too large, each metric is a slice. A metric that is too large is cut by time.
// A slice of which something has been sent is never cut, because `sent` would not be true of its parts.
import { dayMs, hourMs, minuteMs } from '../base/index.ts';
import type { TimeRange } from '../promql/index.ts';
import { invalidParameter } from './errors.ts';

/** The series of a shorter slice would take more memory and text than their samples, so it is cut only if no query could read it. */
const usualSpanMsMin = 2 * hourMs;
const spanMsMin = minuteMs;
/** So many names are listed at a time. */
const listedMax = 100;

export interface ExportCursor extends TimeRange {
  /** Undefined: the slice has all metrics. */
  readonly metrics?: {
    /** The first is that of the slice. Empty: the names after `lastDone` have to be listed. */
    readonly next: readonly string[];
    readonly lastDone: string;
    readonly doneCount: number;
    readonly count: number;
  };
  /** Undefined: the slice has the whole range. */
  readonly window?: { readonly startMs: number; readonly spanMs: number };
  /** The last series that has been sent, and up to which time. */
  readonly sent?: { readonly pairs: readonly string[]; readonly timeMs: number };
  /** True once a line has been sent. The end of the last one is then still to come. */
  readonly hasLines?: boolean;
}

export const rangeOfSlice = ({ startMs, endMs, window }: ExportCursor): TimeRange =>
  window ? { startMs: window.startMs, endMs: Math.min(endMs, window.startMs + window.spanMs - 1) } : { startMs, endMs };

function spanMsOf(cursor: ExportCursor): number {
  const { startMs, endMs } = rangeOfSlice(cursor);
  return endMs - startMs + 1;
}

/** Whether the slice should be cut as soon as it takes more than the usual memory. */
export const isEasilyCut = (cursor: ExportCursor): boolean =>
  !cursor.sent && (!cursor.metrics || spanMsOf(cursor) > usualSpanMsMin);

/** The first part of a slice that is too large. Undefined if it can't be cut. */
export function cutSlice(cursor: ExportCursor): ExportCursor | undefined {
  if (cursor.sent) return undefined;
  if (!cursor.metrics) return { ...cursor, metrics: { next: [], lastDone: '', doneCount: 0, count: 1 } };
  if (spanMsOf(cursor) <= spanMsMin) return undefined;
  const spanMs = Math.min(dayMs, Math.ceil(spanMsOf(cursor) / 4));
  return { ...cursor, window: { startMs: rangeOfSlice(cursor).startMs, spanMs } };
}

/** `names`: those that remain, in order. Undefined if there are none. */
export function withMetrics(cursor: ExportCursor, names: readonly string[]): ExportCursor | undefined {
  const { lastDone = '', doneCount = 0 } = cursor.metrics ?? {};
  const metrics = { next: names.slice(0, listedMax), lastDone, doneCount, count: doneCount + names.length };
  return names.length > 0 ? { ...cursor, metrics } : undefined;
}

/** The slice after this one. `wasSmall`: twice as much would have fitted. Undefined: the export is complete. */
export function nextSlice(cursor: ExportCursor, wasSmall: boolean): ExportCursor | undefined {
  const { sent: _sent, window, ...rest } = cursor;
  const startMs = rangeOfSlice(cursor).endMs + 1;
  if (!window || startMs > cursor.endMs) return nextMetric(cursor);
  return { ...rest, window: { startMs, spanMs: wasSmall ? 2 * window.spanMs : window.spanMs } };
}

export function nextMetric({ startMs, endMs, metrics, hasLines = false }: ExportCursor): ExportCursor | undefined {
  if (!metrics) return undefined;
  const [lastDone = '', ...next] = metrics.next;
  return {
    startMs,
    endMs,
    hasLines,
    metrics: { next, lastDone, doneCount: metrics.doneCount + 1, count: metrics.count },
  };
}

/** `ofSlice`: the finished fraction of the present slice. */
export function fractionOf({ metrics, window }: ExportCursor, ofSlice: number): number {
  return metrics ? (metrics.doneCount + (window ? 0 : ofSlice)) / metrics.count : ofSlice;
}

const areTexts = (list: unknown): boolean => Array.isArray(list) && list.every((each) => typeof each === 'string');

/** A cursor only narrows what the selectors and the client's access allow, so its form is all that needs a check. Throws ApiError. */
export function parseCursor(text: string): ExportCursor {
  try {
    const cursor = JSON.parse(text) as ExportCursor;
    const { startMs, endMs, metrics, window, sent } = cursor;
    const numbers = [startMs, endMs];
    if (metrics) numbers.push(metrics.doneCount, metrics.count);
    if (window) numbers.push(window.startMs, window.spanMs);
    if (sent) numbers.push(sent.timeMs);
    const lists = [metrics?.next ?? [], [metrics?.lastDone ?? ''], sent ? sent.pairs : []];
    const hasMetrics = metrics ? Array.isArray(metrics.next) : !window;
    if (numbers.every(Number.isSafeInteger) && lists.every(areTexts) && hasMetrics && (window?.spanMs ?? 1) > 0)
      return cursor;
  } catch {
    // Such a text is refused like any other text that no node has written.
  }
  throw invalidParameter('cursor', 'no node has written this cursor');
}
