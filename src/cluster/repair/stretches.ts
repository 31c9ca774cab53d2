// Divides time for a comparison from coarse to fine. The cuts follow the windows of parts (storage/windows.ts), because a store has the
// digests of whole parts without reading samples. Other cuts would be right too, only slower.
import { dayMs } from '../../base/index.ts';

/** The time that the largest parts cover. */
export const partMsMax = 32 * dayMs;
/** A window gets one part of its own when it has ended. */
const partWidthsMs = [partMsMax, 8 * dayMs, dayMs];
/** The end of a range that has none, for a question that must name one. */
export const endOfTimeMs = Number.MAX_SAFE_INTEGER;

export const roundedDown = (timeMs: number, widthMs: number): number => Math.floor(timeMs / widthMs) * widthMs;

/**
 * Where to cut [startMs, endMs) in two; undefined if it lies in the window of one part, or begins today or later. The bounds may be
 * infinite. Most differences are recent, so the newer side is short at first, and grows with its age.
 */
export function cutOf(startMs: number, endMs: number, nowMs: number): number | undefined {
  const widthMs = partWidthsMs.find((each) => startMs < roundedDown(nowMs, each));
  if (widthMs === undefined) return undefined;
  const endedMs = roundedDown(nowMs, widthMs);
  if (endMs > endedMs) return endedMs;
  const first = Math.floor(startMs / widthMs);
  const end = Math.ceil(endMs / widthMs);
  if (end - first <= 1) return undefined;
  const age = Math.max(1, endedMs / widthMs - end);
  return (end - Math.min(age, Math.floor((end - first) / 2))) * widthMs;
}
