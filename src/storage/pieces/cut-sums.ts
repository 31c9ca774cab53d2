// The sums of hashes for a stretch of time that is cut out of a part. The part stores digests only for all of its time. So it is read as a
// whole once, and added up day by day; the days must give its digests. A backup asks for one day after the other.
import { crc32 } from 'node:zlib';
import { LRUCache } from 'lru-cache';
import { dayMs, lowerBound, type Steps } from '../../base/index.ts';
import { SampleBuffer } from '../../model/index.ts';
import { isPartDamage, type Part, readProved, type TimeInterval } from '../part/index.ts';

/** Enough for the parts of a few windows. */
const partsMax = 256;

export class CutSums {
  /** By the start of each stretch. The key has the part, which never changes, the partitions, and the cuts that lie within days. */
  readonly #known = new LRUCache<string, ReadonlyMap<number, bigint>>({ max: partsMax });

  /** Of some partitions, which must be ascending. Throws what `readProved` throws. */
  *of(part: Part, partitions: Uint32Array, { startMs, endMs }: TimeInterval): Steps<bigint> {
    const { minTimeMs, maxTimeMs } = part.meta;
    if (startMs <= minTimeMs && maxTimeMs <= endMs)
      return part.digestsOf(partitions).reduce((total, { sum }) => total + sum, 0n);
    const cutsMs = [startMs, endMs + 1].filter(
      (cutMs) => cutMs % dayMs !== 0 && minTimeMs < cutMs && cutMs <= maxTimeMs,
    );
    const key = `${part.directory} ${partitions.length} ${crc32(partitions)} ${cutsMs.join()}`;
    const sums = this.#known.get(key) ?? (yield* sumsOfStretches(part, partitions, cutsMs));
    this.#known.set(key, sums);
    return sums
      .entries()
      .reduce((total, [fromMs, sum]) => (startMs <= fromMs && fromMs <= endMs ? total + sum : total), 0n);
  }
}

function* sumsOfStretches(part: Part, partitions: Uint32Array, cutsMs: readonly number[]): Steps<Map<number, bigint>> {
  const sums = new Map<number, bigint>();
  yield* readProved(part, partitions, (fingerprint, { timestampsMs, values, count }) => {
    let total = 0n;
    for (let from = 0, to = 0; from < count; from = to) {
      const firstMs = timestampsMs[from] as number;
      const dayStartMs = Math.floor(firstMs / dayMs) * dayMs;
      const startMs = Math.max(dayStartMs, part.meta.minTimeMs, ...cutsMs.filter((cutMs) => cutMs <= firstMs));
      to = lowerBound(
        timestampsMs,
        Math.min(dayStartMs + dayMs, ...cutsMs.filter((cutMs) => cutMs > firstMs)),
        from,
        count,
      );
      const sum = part.kernel.digestOf(
        fingerprint,
        timestampsMs.subarray(from, to),
        values.subarray(from, to),
        to - from,
      );
      sums.set(startMs, (sums.get(startMs) ?? 0n) + sum);
      total += sum;
    }
    return total;
  });
  return sums;
}

/** The same for a damaged part, whose digests can't be met: the sum of the series that can be read. */
export function* sumOfReadable(part: Part, partitions: Uint32Array, { startMs, endMs }: TimeInterval): Steps<bigint> {
  const samples = new SampleBuffer();
  let sum = 0n;
  for (const position of part.positionsIn(partitions)) {
    yield;
    samples.clear();
    try {
      part.read(position, startMs, endMs, samples);
    } catch (error) {
      if (!isPartDamage(error)) throw error;
      continue;
    }
    sum += part.kernel.digestOf(part.fingerprint(position), samples.timestampsMs, samples.values, samples.count);
  }
  return sum;
}
