// Finds the series of a part for a selection. A part of 32 days has all pods that lived in them, and a query often needs only a few of
// those days, or minutes. The range is rounded, so that a panel whose range moves on still finds its list of series in the cache.
import { type Check, dayMs, hourMs, minuteMs } from '../../base/index.ts';
import type { Matcher } from '../../model/index.ts';
import { isPartDamage, type Part, type TimeInterval } from '../part/index.ts';

const shortestGrainMs = 5 * minuteMs;

/** Widens a range to whole days, hours or five minutes: the longest of them that fits into it. */
export function roundedRange({ startMs, endMs }: TimeInterval): TimeInterval {
  const grainMs = [dayMs, hourMs].find((each) => each <= endMs - startMs) ?? shortestGrainMs;
  return { startMs: Math.floor(startMs / grainMs) * grainMs, endMs: (Math.floor(endMs / grainMs) + 1) * grainMs - 1 };
}

/** The positions of the matching series that may have samples in the range. */
export function membersWithin(
  part: Part,
  matchers: readonly Matcher[],
  range: TimeInterval,
  check: Check,
): Uint32Array {
  try {
    return part.select(matchers, range, check);
  } catch (error) {
    if (!isPartDamage(error)) throw error;
    // Damaged timestamps should cost only their own series, and not the whole part.
    return part.select(matchers, undefined, check);
  }
}
