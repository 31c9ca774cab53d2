// Gives a PartWriter the series of some partitions of one part, as they are stored. Only those are decoded that a delete touches, that have
// histograms or exemplars, or that an earlier release has stored otherwise. The new part must have the same window, and its
// writer the same kernel.
//
// Damage does not become sound on the way. Each block that is read has its checksum compared. And the digests of the copy are derived from
// the stored ones, not from the pages, so `Part.verifying` finds in the copy what it would find in the original. A copy is only to be
// used after that check.
import { type Steps, TimbalaError } from '../../base/index.ts';
import { SampleBuffer } from '../../model/index.ts';
import type { Balance } from './balance.ts';
import { DigestTable, partitionOf } from './digests.ts';
import type { CopiedSeries, CopySource } from './encoded-series.ts';
import { removeInterval } from './merge.ts';
import type { Part } from './part.ts';
import { getsRollups } from './rollup-writer.ts';
import type { MergeOptions, PartitionDigest, PartSeries } from './types.ts';

export interface PartCopyOptions extends Pick<MergeOptions, 'deletedIntervals'> {
  /** Ascending. */
  readonly partitions: Uint32Array;
  /** Gets the deleted samples. */
  readonly balance?: Balance;
}

export class PartCopy implements CopySource {
  readonly #part: Part;
  readonly #options: PartCopyOptions;
  readonly #positions: Uint32Array;
  #next = 0;
  /** By partition: the stored digest, less those of the series that were decoded. */
  readonly #rest: Map<number, PartitionDigest>;
  /** The positions of the encoded series in the part that is being written. */
  #copied: number[] = [];
  readonly #samples = new SampleBuffer();
  readonly #deleted = new SampleBuffer();

  /** This and all methods throw what `Part.read` throws. */
  constructor(part: Part, options: PartCopyOptions) {
    this.#part = part;
    this.#options = options;
    this.#rest = new Map(part.digestsOf(options.partitions).map((digest) => [digest.partition, digest]));
    this.#positions = part.positionsIn(Uint32Array.from(this.#rest.keys()));
  }

  next(): PartSeries | CopiedSeries | undefined {
    const part = this.#part;
    const position = this.#positions[this.#next++];
    if (position === undefined) return undefined;
    const labelBytes = part.labelBytes(position);
    const fingerprint = part.fingerprint(position);
    const deleted = (
      this.#options.deletedIntervals?.(fingerprint, () => part.labels(position), part.meta) ?? []
    ).filter((interval) => part.holds(position, interval));
    const lacksRollups = getsRollups(part.meta) && part.meta.rollupBytes === undefined;
    const following = (): Uint32Array => this.#positions.subarray(this.#next);
    const encoded = deleted.length > 0 || lacksRollups ? undefined : part.encoded(position, following);
    if (encoded) {
      this.#copied.push(position);
      return { labelBytes, fingerprint, encoded };
    }
    this.#decode(position, following);
    this.#deleted.clear();
    for (const interval of deleted) removeInterval(this.#samples, interval, this.#deleted);
    this.#options.balance?.addSamples(part.kernel, fingerprint, this.#deleted);
    return { labelBytes, fingerprint, samples: this.#samples };
  }

  *digestsOfCopies(isCut: boolean): Steps<Iterable<PartitionDigest>> {
    const copied = this.#copied;
    this.#copied = [];
    if (!isCut) return this.#checkedRest(copied);
    // A partition may go on in the next part, and no digest is stored for half of one.
    const digests = new DigestTable();
    for (const [index, position] of copied.entries()) {
      const { partition, count, sum } = this.#decode(position, () => copied.values().drop(index + 1));
      digests.add(partition, count, sum);
      yield;
    }
    return digests.entries();
  }

  /** Where all series of a partition were decoded, no later check would see that they are not what was stored. */
  #checkedRest(copied: readonly number[]): Iterable<PartitionDigest> {
    const rest = [...this.#rest.values()];
    if (rest.some(({ count, sum }) => (count > 0 ? copied.length === 0 : count < 0 || sum !== 0n))) {
      throw new TimbalaError(
        'PART_CORRUPT',
        `${this.#part.directory}: the digests of its pages are not those that it says`,
      );
    }
    return rest;
  }

  /** Reads a series into `#samples`, and takes its digest from the rest. */
  #decode(position: number, following: () => Iterable<number>): PartitionDigest {
    const samples = this.#samples;
    samples.clear();
    this.#part.readAll(position, samples, following);
    const fingerprint = this.#part.fingerprint(position);
    const partition = partitionOf(fingerprint);
    const count = samples.count;
    const sum = this.#part.kernel.digestOf(fingerprint, samples.timestampsMs, samples.values, count);
    const rest = this.#rest.get(partition) ?? { count: 0, sum: 0n };
    this.#rest.set(partition, { partition, count: rest.count - count, sum: BigInt.asUintN(128, rest.sum - sum) });
    return { partition, count, sum };
  }
}
