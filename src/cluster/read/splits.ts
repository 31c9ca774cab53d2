// Cuts what other nodes serve of a plan into *splits*. Where a split overlaps what the coordinator reads itself, its source sends only the
// series that differ, so it must wait for the coordinator. The rest is a split of its own, which is asked for at once. A short read has one
// split for each source, because a second request would cost more than it gains.
import { windowMs } from '../../base/index.ts';
import type { ReadSegment } from '../../model/index.ts';
import type { NodeName } from '../contracts.ts';
import { difference, intersection } from './bitmaps.ts';
import type { ReadPlan } from './plan.ts';

/** An overlapping split gets samples where others get rollups, which spare little within this time. */
const undividedMsMax = windowMs;

export interface Split {
  readonly from: NodeName;
  readonly segments: readonly ReadSegment[];
  /** The coordinator reads it too: all of it, or some of it if the read is short. */
  readonly overlapsOwn: boolean;
}

/** Those of all sources but `self`, in the order of their names. None is empty, and a source has two at most. */
export function splitsOf(
  sources: ReadPlan['sources'],
  self: NodeName,
  own: readonly ReadSegment[],
  rangeMs: number,
): Split[] {
  const byName = [...sources].sort(([a], [b]) => (a < b ? -1 : 1));
  return byName.flatMap(([from, segments]) => {
    if (from === self) return [];
    if (rangeMs <= undividedMsMax) {
      return [
        { from, segments, overlapsOwn: segments.some((segment) => own.some((other) => overlap(segment, other))) },
      ];
    }
    const overlapping: ReadSegment[] = [];
    const rest: ReadSegment[] = [];
    for (const segment of segments) divide(segment, own, overlapping, rest);
    return [
      { from, segments: rest, overlapsOwn: false },
      { from, segments: overlapping, overlapsOwn: true },
    ].filter((split) => split.segments.length > 0);
  });
}

function divide(
  segment: ReadSegment,
  own: readonly ReadSegment[],
  overlapping: ReadSegment[],
  rest: ReadSegment[],
): void {
  const { fromMs, toMs } = segment;
  let { partitions } = segment;
  for (const other of own) {
    const beginMs = Math.max(fromMs, other.fromMs);
    const endMs = Math.min(toMs, other.toMs);
    if (beginMs > endMs) continue;
    const { both, onlyFirst } = divisionOf(partitions, other.partitions);
    if (!both) continue;
    overlapping.push({ fromMs: beginMs, toMs: endMs, partitions: both });
    if (fromMs < beginMs) rest.push({ fromMs, toMs: beginMs - 1, partitions: both });
    if (endMs < toMs) rest.push({ fromMs: endMs + 1, toMs, partitions: both });
    if (!onlyFirst) return;
    partitions = onlyFirst;
  }
  rest.push({ fromMs, toMs, partitions });
}

function overlap({ fromMs, toMs, partitions }: ReadSegment, other: ReadSegment): boolean {
  return fromMs <= other.toMs && toMs >= other.fromMs && divisionOf(partitions, other.partitions).both !== undefined;
}

/** Undefined stands for no partition. */
type Divided = Readonly<Record<'both' | 'onlyFirst', Uint8Array | undefined>>;

/** Plans are remembered, so each query comes with the bitmaps of the one before. */
const divisions = new WeakMap<Uint8Array, WeakMap<Uint8Array, Divided>>();

function divisionOf(first: Uint8Array, second: Uint8Array): Divided {
  const known = divisions.get(first) ?? new WeakMap<Uint8Array, Divided>();
  const division = known.get(second) ?? {
    both: intersection(first, second),
    onlyFirst: difference(first, second),
  };
  divisions.set(first, known.set(second, division));
  return division;
}
