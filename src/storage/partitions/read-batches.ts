// Divides large reads of replicas, which may cover all samples of a node. Reading in periods of time and chunks of partitions limits the
// memory, and lets other work of the thread run in between.
import { partitionsCount } from '../../base/index.ts';
import type { TimeInterval } from '../part/index.ts';
import type { ReadSession } from '../reader/session.ts';
import { windowWidthsMs } from '../windows.ts';

const periodMs = windowWidthsMs[3] as number;
/**
 * Series in a chunk: as many as one frame of the head holds (sources.ts). Each chunk costs a few calls to the ingester, one after another.
 */
const chunkSeries = 1024;
const chunkPartitionsMax = 4096;

/** The periods of a range (both ends inclusive) in which there may be samples, ascending. */
export async function periodsOf(session: ReadSession, range: TimeInterval): Promise<TimeInterval[]> {
  const starts = await session.windowStarts(periodMs);
  return starts
    .map((startMs) => ({
      startMs: Math.max(startMs, range.startMs),
      endMs: Math.min(startMs + periodMs - 1, range.endMs),
    }))
    .filter(({ startMs, endMs }) => startMs <= endMs);
}

/** Number of partitions in a chunk, if all partitions together have this many series. Fingerprints are spread evenly over partitions. */
export function chunkPartitions(seriesCount: number): number {
  const partitions = Math.floor((chunkSeries * partitionsCount) / Math.max(1, seriesCount));
  return Math.min(Math.max(partitions, 1), chunkPartitionsMax);
}

export function* chunksOf(partitions: Uint32Array, chunkLength: number): Generator<Uint32Array> {
  for (let from = 0; from < partitions.length; from += chunkLength) {
    yield partitions.subarray(from, from + chunkLength);
  }
}
