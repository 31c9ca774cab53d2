// Finds the days in which two origins have other samples, from coarse to fine. A running origin has the total of a whole window in its
// indexes, but must read samples for a day in it, and for the share of its own metrics.
import { dayMs } from '../base/index.ts';
import type { HalfOpenRange, StoredWindow } from '../model/index.ts';
import { lengthOf, outermost, overlapMs, spanName, spansOver } from './spans.ts';

export interface DayProgress {
  /** From 0 to 1, by the sizes of the windows. */
  readonly share: number;
  /** The name of the day that is being looked at. */
  readonly span: string;
}

export interface DaySearch {
  /** Of both origins. */
  readonly windows: readonly [readonly StoredWindow[], readonly StoredWindow[]];
  /** `of-first`: days without samples of the first end do not matter. */
  readonly visited: 'of-first' | 'of-both';
  /** Inclusive. A day that it cuts is compared as a whole. */
  readonly range: { readonly startMs: number; readonly endMs: number };
  /** Asked about a window first. If it may differ, its days are asked about. */
  readonly mayDiffer: (span: HalfOpenRange) => Promise<boolean>;
  readonly onProgress?: (progress: DayProgress) => void;
  /** Called for each day that may differ, the newest first. */
  readonly onDay: (day: HalfOpenRange) => Promise<void>;
}

export async function visitDifferingDays(search: DaySearch): Promise<void> {
  const { windows, visited, range, onProgress } = search;
  const sized = visited === 'of-first' ? windows[0] : windows.flat();
  const isInRange = ({ startMs, endMs }: HalfOpenRange): boolean => endMs > range.startMs && startMs <= range.endMs;
  const weightOf = (span: HalfOpenRange): number =>
    sized.reduce((sum, window) => sum + ((window.sizeBytes + 1) * overlapMs(window, span)) / lengthOf(window), 0);
  const spans = outermost(
    windows.flat().flatMap((window) => (lengthOf(window) < dayMs ? spansOver(window, dayMs) : window)),
  ).filter(isInRange);
  const totalWeight = spans
    .flatMap((span) => spansOver(span, dayMs).filter(isInRange))
    .reduce((sum, day) => sum + weightOf(day), 0);
  let doneWeight = 0;
  for (const span of spans) {
    const days = spansOver(span, dayMs).filter((day) => isInRange(day) && weightOf(day) > 0);
    const isWhole = days.length > 1 && span.startMs >= range.startMs && span.endMs - 1 <= range.endMs;
    const isEqual = isWhole && !(await search.mayDiffer(span));
    for (const day of days) {
      onProgress?.({ share: doneWeight / totalWeight, span: spanName(day) });
      if (!isEqual && (await search.mayDiffer(day))) await search.onDay(day);
      doneWeight += weightOf(day);
    }
  }
}
