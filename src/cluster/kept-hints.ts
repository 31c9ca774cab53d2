// The partitions of which a node has nothing but hints. To remove samples from the head takes a flush of all of it, and delivered
// hints are harmless where they lie. So they wait until an ordinary flush has written them to parts, and are dropped there.
//
// Meanwhile the node acts as if they were gone: their partition is not `held`, and so is neither marked nor compared. A further
// sample makes it held again. Nothing here is saved: after a restart, the WAL marks the hints, and they are delivered once more.
import type { PartitionSet } from './partition-set.ts';

export class KeptHints {
  readonly #held: PartitionSet;
  readonly #undelivered = new Set<number>();
  /** By partition, a position in the WAL after which it has no record. */
  readonly #delivered = new Map<number, number>();

  constructor(held: PartitionSet) {
    this.#held = held;
  }

  get deliveredCount(): number {
    return this.#delivered.size;
  }

  /** The partition is held because of hints alone. */
  received(partition: number): void {
    this.#delivered.delete(partition);
    this.#undelivered.add(partition);
  }

  /** `position` is the end of the WAL. */
  noteDelivered(isDelivered: (partition: number) => boolean, position: number): void {
    for (const partition of this.#undelivered) {
      if (!isDelivered(partition)) continue;
      this.#undelivered.delete(partition);
      this.#held.delete(partition);
      this.#delivered.set(partition, position);
    }
  }

  /** The partitions whose hints were delivered by this position in the WAL. */
  deliveredUntil(position: number): number[] {
    const partitions: number[] = [];
    for (const [partition, at] of this.#delivered) if (at <= position) partitions.push(partition);
    return partitions;
  }

  /** From now on, the hints of these partitions are held like any other samples. */
  adopt(isAdopted: (partition: number) => boolean): void {
    for (const partition of [...this.#undelivered, ...this.#delivered.keys()].filter(isAdopted)) {
      this.forget(partition);
      this.#held.add(partition);
    }
  }

  forget(partition: number): void {
    this.#undelivered.delete(partition);
    this.#delivered.delete(partition);
  }
}
