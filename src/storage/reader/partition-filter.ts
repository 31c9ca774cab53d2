// Leaves out the series of other partitions, before any labels are decoded.
//
// A member gets the same few bitmaps again and again, each time as a new copy. Equal bitmaps get the same filter, whose id is part of the
// key of a cached list. An id is never used for another bitmap.
import { type Check, holdsPartition, partitionsBytes, throttled } from '../../base/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { type Part, partitionOf } from '../part/index.ts';
import { membersOfBoth, partitionsOfBitmap, refsInPartitions } from './partition-index.ts';

/** Computing the partition of one series costs as much as reading the stored partitions of this many. */
const lookedUpFactor = 64;
const filtersMax = 64;
const allPartitions = new Uint8Array(partitionsBytes).fill(0xff);

interface OpenParts {
  part(entry: PartEntry): Part;
  positionsOf(entry: PartEntry, partitions: Uint32Array, check: Check): Promise<Uint32Array>;
}

export class PartitionFilter {
  readonly id: number;
  readonly bitmap: Uint8Array;
  #partitionsCount: number | undefined;

  constructor(id: number, bitmap: Uint8Array) {
    this.id = id;
    this.bitmap = new Uint8Array(bitmap);
  }

  ofHead(reader: HeadReader, refs: Uint32Array): Uint32Array {
    return refsInPartitions(reader, refs, this.bitmap);
  }

  async ofPart(parts: OpenParts, entry: PartEntry, positions: Uint32Array, check: Check): Promise<Uint32Array> {
    const { bitmap } = this;
    const { length } = positions;
    // The stored partitions are looked up one by one, which pays only if there are more series than partitions.
    if (length * lookedUpFactor >= entry.seriesCount && length > (this.#partitionsCount ??= bitsCountOf(bitmap)))
      return membersOfBoth(positions, await parts.positionsOf(entry, partitionsOfBitmap(bitmap), check)).slice();
    const part = parts.part(entry);
    const tick = throttled(check);
    return positions.filter((position) => {
      tick();
      return holdsPartition(bitmap, partitionOf(part.fingerprint(position)));
    });
  }
}

function bitsCountOf(bitmap: Uint8Array): number {
  let count = 0;
  for (const byte of bitmap) for (let bits = byte; bits !== 0; bits &= bits - 1) count++;
  return count;
}

export class PartitionFilters {
  /** The one that was used last comes first. */
  #recent: readonly PartitionFilter[] = [];
  #nextId = 0;

  /** Undefined stands for all partitions, on both sides. */
  of(bitmap: Uint8Array | undefined): PartitionFilter | undefined {
    if (!bitmap || Buffer.compare(bitmap, allPartitions) === 0) return undefined;
    const known = this.#recent.find((each) => Buffer.compare(each.bitmap, bitmap) === 0);
    const filter = known ?? new PartitionFilter(this.#nextId++, bitmap);
    this.#recent = [filter, ...this.#recent.filter((each) => each !== filter)].slice(0, filtersMax);
    return filter;
  }
}
