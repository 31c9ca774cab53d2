// Divides what other nodes serve of a plan into two parts: what the asking node also reads itself, and the rest. Of the first
// part, a peer sends only the series that differ. A short read is not divided: a second request would cost more than the rest
// gains by beginning before the asking node has read its own.
import { windowMs } from '../../base/index.ts';
import type { ReadSegment } from '../../model/index.ts';
import type { NodeName } from '../contracts.ts';
import { difference, intersection } from './bitmaps.ts';
import type { ReadPlan } from './plan.ts';

/** Shared reads get samples where others get rollups, which spare little within this time. */
const undividedMsMax = windowMs;

/** One read of one node. */
export interface Share {
  readonly from: NodeName;
  readonly segments: readonly ReadSegment[];
  /** The asking node reads it itself, too: all of it, or some of it if the read is short. */
  readonly isShared: boolean;
}

/** The shares of all nodes but `self`. None is empty, and a node has at most two. */
export function sharesOf(
  sources: ReadPlan['sources'],
  self: NodeName,
  own: readonly ReadSegment[],
  rangeMs: number,
): Share[] {
  return [...sources].flatMap(([from, segments]) => {
    if (from === self) return [];
    if (rangeMs <= undividedMsMax) {
      return [{ from, segments, isShared: segments.some((segment) => own.some((other) => overlap(segment, other))) }];
    }
    const shared: ReadSegment[] = [];
    const rest: ReadSegment[] = [];
    for (const segment of segments) split(segment, own, shared, rest);
    return [
      { from, segments: rest, isShared: false },
      { from, segments: shared, isShared: true },
    ].filter((share) => share.segments.length > 0);
  });
}

function split(segment: ReadSegment, own: readonly ReadSegment[], shared: ReadSegment[], rest: ReadSegment[]): void {
  const { fromMs, toMs } = segment;
  let { partitions } = segment;
  for (const other of own) {
    const [beginMs, endMs] = [Math.max(fromMs, other.fromMs), Math.min(toMs, other.toMs)];
    if (beginMs > endMs) continue;
    const { both, onlyFirst } = divided(partitions, other.partitions);
    if (!both) continue;
    shared.push({ fromMs: beginMs, toMs: endMs, partitions: both });
    if (fromMs < beginMs) rest.push({ fromMs, toMs: beginMs - 1, partitions: both });
    if (endMs < toMs) rest.push({ fromMs: endMs + 1, toMs, partitions: both });
    if (!onlyFirst) return;
    partitions = onlyFirst;
  }
  rest.push({ fromMs, toMs, partitions });
}

function overlap({ fromMs, toMs, partitions }: ReadSegment, other: ReadSegment): boolean {
  return fromMs <= other.toMs && toMs >= other.fromMs && divided(partitions, other.partitions).both !== undefined;
}

/** Undefined stands for no partition. */
type Divided = Readonly<Record<'both' | 'onlyFirst', Uint8Array | undefined>>;

/** Plans are remembered, so each query comes with the bitmaps of the one before. */
const divisions = new WeakMap<Uint8Array, WeakMap<Uint8Array, Divided>>();

function divided(first: Uint8Array, second: Uint8Array): Divided {
  const known = divisions.get(first) ?? new WeakMap<Uint8Array, Divided>();
  const division = known.get(second) ?? {
    both: intersection(first, second),
    onlyFirst: difference(first, second),
  };
  divisions.set(first, known.set(second, division));
  return division;
}
