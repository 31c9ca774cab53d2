// Which reads are large enough for a further round between the members to pay: a comparison before a push-down, or a survey with vouchers.
import { kib, secondMs, windowMs } from '../../base/index.ts';
import type { TimeRange } from '../../promql/index.ts';

/** To read less than this as samples costs less than a further round. */
const largeBytesMin = 1024 * kib;

/** Roughly what a read of samples fetches: two copies of the labels, and of a value every 15 s. */
export function samplesBytesOf(seriesCount: number, { startMs, endMs }: TimeRange): number {
  return 2 * seriesCount * (300 + (8 * (endMs - startMs)) / (15 * secondMs));
}

/** `seriesCounts` has an estimate for each range. */
export function isLargeRead(ranges: readonly TimeRange[], seriesCounts: readonly number[]): boolean {
  return ranges.reduce((sum, range, at) => sum + samplesBytesOf(seriesCounts[at] ?? 0, range), 0) >= largeBytesMin;
}

export const isWorthAgreeing = (seriesCount: number, range: TimeRange): boolean => isLargeRead([range], [seriesCount]);

/** The start of the window before the current one. Older samples usually have no dirty marks that a voucher could spare. */
export const recentFromMs = (nowMs: number): number => (Math.floor(nowMs / windowMs) - 1) * windowMs;
