// Cuts the samples of a series into pages, at multiples of a slot width that depends on how dense they are. The cuts are aligned, so that a
// merge into a longer window produces the same pages again (docs/formats/part.md, "Slots and stripes").
import { dayMs, hourMs, lowerBound, minuteMs, secondMs } from '../../base/index.ts';
import { pageSamplesMax } from '../../wasm/index.ts';

/**
 * Each width is a multiple of the one before. Timelines refer to a width by its index here, so entries must never change, and new ones go
 * to the end.
 */
export const slotWidthsMs: readonly number[] = [
  secondMs,
  5 * secondMs,
  15 * secondMs,
  minuteMs,
  5 * minuteMs,
  15 * minuteMs,
  30 * minuteMs,
  hourMs,
  2 * hourMs,
  4 * hourMs,
  8 * hourMs,
  dayMs,
  2 * dayMs,
  4 * dayMs,
  8 * dayMs,
  16 * dayMs,
  32 * dayMs,
];

/** The start of the slot that contains `timeMs`. */
export function slotStartMs(timeMs: number, widthMs: number): number {
  return Math.floor(timeMs / widthMs) * widthMs;
}

/**
 * The index of the widest slot that is no wider than the window and never holds more than a page of these timestamps. Timestamps must be
 * ascending. The narrowest width always fits, because timestamps are whole milliseconds.
 */
export function chooseSlotWidth(timestampsMs: Float64Array, count: number, windowMs: number): number {
  for (let index = slotWidthsMs.length - 1; index > 0; index--) {
    const widthMs = slotWidthsMs[index] as number;
    if (widthMs <= windowMs && fits(timestampsMs, count, widthMs)) return index;
  }
  return 0;
}

function fits(timestampsMs: Float64Array, count: number, widthMs: number): boolean {
  for (let from = 0; from + pageSamplesMax < count;) {
    const endMs = slotStartMs(timestampsMs[from] as number, widthMs) + widthMs;
    if ((timestampsMs[from + pageSamplesMax] as number) < endMs) return false;
    from = lowerBound(timestampsMs, endMs, from + 1, count);
  }
  return true;
}

/** Limit for the stripes of a part, because each tile writes its frames stripe by stripe. */
const stripesMax = 16;
const stripeMsMin = 8 * hourMs;

/**
 * The width of a window's stripes. Pages whose slots begin in the same stripe are stored together. A query of an hour then does not read a
 * month, and a query of a month does not read a frame for each hour.
 */
export function stripeWidthMs(windowMs: number): number {
  if (windowMs <= stripeMsMin) return windowMs;
  return slotWidthsMs.find((widthMs) => widthMs >= stripeMsMin && windowMs / widthMs <= stripesMax) ?? windowMs;
}

/** The stripe of a page, from the start of its slot. In a window with unusual bounds, that may be before the window's start. */
export function stripeOf(startMs: number, windowStartMs: number, stripeMs: number): number {
  return Math.max(0, Math.floor((startMs - windowStartMs) / stripeMs));
}
