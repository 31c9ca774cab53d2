// Divides partitions into the chunks that repair reads and sends at once.
import { mib } from '../../base/index.ts';
import type { Digest } from '../../model/index.ts';

/**
 * How many partitions are sent at once, and about how many samples they may have together. Both nodes must read all of their samples within
 * the deadline of one question.
 */
const chunkPartitionsMax = 64;
const chunkSamplesMax = 8 * mib;

export function* inChunks<Item extends { readonly digest: Digest }>(items: readonly Item[]): Generator<Item[]> {
  let chunk: Item[] = [];
  let samplesCount = 0;
  for (const item of items) {
    samplesCount += item.digest.samplesCount;
    if (chunk.length >= chunkPartitionsMax || (chunk.length > 0 && samplesCount > chunkSamplesMax)) {
      yield chunk;
      chunk = [];
      samplesCount = item.digest.samplesCount;
    }
    chunk.push(item);
  }
  if (chunk.length > 0) yield chunk;
}
