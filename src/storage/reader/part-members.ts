// Finds the series of a part for a selection. A part of 32 days has all pods that lived in them, and a query often needs only a few of
// those days. The range is rounded to whole days, so that a panel whose range moves on still finds its list of series in the cache.
import { dayMs } from '../../base/index.ts';
import type { Matcher } from '../../model/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, type Part, type TimeInterval } from '../part/index.ts';

/** The whole days that a range touches, as far as the part has samples. */
export function daysWithin({ minTimeMs, maxTimeMs }: PartEntry, { startMs, endMs }: TimeInterval): TimeInterval {
  return {
    startMs: Math.max(minTimeMs, Math.floor(startMs / dayMs) * dayMs),
    endMs: Math.min(maxTimeMs, (Math.floor(endMs / dayMs) + 1) * dayMs - 1),
  };
}

/** The positions of the matching series that may have samples in `days`. */
export function membersWithin(part: Part, matchers: readonly Matcher[], days: TimeInterval): Uint32Array {
  try {
    return part.select(matchers, days);
  } catch (error) {
    if (!isPartDamage(error)) throw error;
    // Damaged timestamps should cost only their own series, and not the whole part.
    return part.select(matchers);
  }
}
