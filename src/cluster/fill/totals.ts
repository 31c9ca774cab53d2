// Decides from the numbers of samples which partitions of a window a node lacks.
import type { PieceExtent } from '../../model/index.ts';
import type { LocalStore } from '../contracts.ts';

/**
 * A partition is sent again as a whole unless the receiver has this share of it. A sample that repair sends takes over ten times
 * the bytes of one in a piece.
 */
const keptFractionMin = 0.9;
/** Other reads of the store may run between two batches. */
const batchPartitions = 4096;

/** The number of this store's samples in each partition of the extent. */
export async function countSamples(store: LocalStore, { partitions, fromMs, endMs }: PieceExtent): Promise<number[]> {
  const counts: number[] = [];
  for (let at = 0; at < partitions.length; at += batchPartitions) {
    const digests = await store.digestsOf(partitions.slice(at, at + batchPartitions), fromMs, endMs);
    counts.push(...digests.map(({ samplesCount }) => samplesCount));
  }
  return counts;
}

/** The partitions to send to a node that has `theirCounts`. Those of which it has nothing are not counted here. */
export async function lackedPartitions(
  store: LocalStore,
  extent: PieceExtent,
  theirCounts: readonly number[],
): Promise<Uint32Array> {
  const begun = extent.partitions.filter((_, index) => (theirCounts[index] ?? 0) > 0);
  const ownCounts = await countSamples(store, { ...extent, partitions: begun });
  let next = 0;
  return extent.partitions.filter((_, index) => {
    const theirs = theirCounts[index] ?? 0;
    return theirs === 0 || theirs < keptFractionMin * (ownCounts[next++] ?? 0);
  });
}
