// Decides which node gets which samples of a client's request. All partitions with the same owners form a group, which is named after one
// of them. A request may have thousands of partitions but only a handful of groups, so replication counts and sends by group.
import {
  addPartition,
  areEqualArrays,
  assert,
  holdsPartition,
  partitionsBytes,
  partitionsCount,
} from '../../base/index.ts';
import type { WriteGroups } from '../../model/index.ts';

export class DestinationGroups {
  /** The group of each partition. */
  readonly groupOf: Uint16Array;
  readonly #own: Uint8Array;
  readonly #counted: Uint8Array;
  readonly #others: readonly Uint8Array[];

  constructor({ groupOf, own, others, borrowed }: WriteGroups) {
    assert(groupOf.length === partitionsCount, 'each partition has a group');
    this.groupOf = groupOf;
    this.#own = own;
    this.#counted = borrowed ?? own;
    this.#others = others;
  }

  /** Each partition as its own group, without destinations. Used until the placement is known. */
  static ofPartitions(): DestinationGroups {
    const groupOf = new Uint16Array(partitionsCount);
    for (let partition = 0; partition < partitionsCount; partition++) groupOf[partition] = partition;
    return new DestinationGroups({ groupOf, own: new Uint8Array(partitionsBytes), others: [] });
  }

  /** A bitmap of the partitions whose active series this node counts. */
  countedPartitions(): Uint8Array {
    const bitmap = new Uint8Array(partitionsBytes);
    for (let partition = 0; partition < partitionsCount; partition++) {
      if (!holdsPartition(this.#counted, this.groupOf[partition] as number)) continue;
      addPartition(bitmap, partition);
    }
    return bitmap;
  }

  /**
   * Divides the groups of a request: those that this node stores, and a list for each set of groups that other nodes get. No list is empty,
   * and none occurs twice. If a list equals `own`, it is the same array.
   */
  selections(groups: Uint16Array): { readonly own: Uint16Array; readonly others: readonly Uint16Array[] } {
    let own: Uint16Array = select(groups, this.#own);
    const others: Uint16Array[] = [];
    for (const bitmap of this.#others) {
      const selected = select(groups, bitmap);
      if (selected.length === 0 || others.some((other) => areEqualArrays(other, selected))) continue;
      others.push(selected);
      if (areEqualArrays(own, selected)) own = selected;
    }
    return { own, others };
  }
}

function select(groups: Uint16Array, bitmap: Uint8Array): Uint16Array {
  return groups.filter((group) => holdsPartition(bitmap, group));
}
