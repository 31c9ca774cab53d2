// The partitions whose past this store has, as far as pieces can bring it. A node fills the partitions that it owns and that
// are not among them, and offers these to others. Nothing is confirmed by this set: if it is wrong, repair only has more to do.
import { errorMessage, reportIfBug } from '../../base/index.ts';
import { decode, encode, extensible, struct, text } from '../codec.ts';
import type { NodeState } from '../node-state.ts';
import { PartitionSet } from '../partition-set.ts';
import { partitionSet } from './questions.ts';

/** The state file `filled` (docs/formats/state.md). */
export const filledCodec = extensible(struct({ clusterId: text, store: text, partitions: partitionSet }));

export class FilledPartitions {
  readonly #state: NodeState;
  readonly #filled: PartitionSet;
  #saving: Promise<void> = Promise.resolve();

  private constructor(state: NodeState, filled: PartitionSet) {
    this.#state = state;
    this.#filled = filled;
  }

  /**
   * A store without the file has what it owns: it has founded the cluster, or an earlier release has filled it. A store that is
   * still joining owns nothing.
   */
  static async load(state: NodeState): Promise<FilledPartitions> {
    const saved = await loadSaved(state);
    const filled = new FilledPartitions(state, saved ?? new PartitionSet(state.ownedPartitions()));
    if (!saved) await filled.#save();
    return filled;
  }

  isLacking(partition: number): boolean {
    return this.#state.isOwner(partition) && !this.#filled.has(partition);
  }

  /** Ascending. */
  lacking(): number[] {
    return this.#state.ownedPartitions().filter((partition) => !this.#filled.has(partition));
  }

  /** Includes partitions that this node no longer owns. It keeps them until their new owners have confirmed them. */
  offered(): PartitionSet {
    return new PartitionSet(this.#filled.filter((partition) => !this.#isGone(partition)));
  }

  /** Whether it still has the past of a partition that it no longer owns. */
  isAnyForeign(): boolean {
    return this.#state.foreignPartitions().some((partition) => this.#filled.has(partition));
  }

  async add(partitions: readonly number[]): Promise<void> {
    for (const partition of partitions) this.#filled.add(partition);
    if (partitions.length > 0) await this.#save();
  }

  /** A partition that was dropped is filled again if it comes back. */
  async forgetDropped(): Promise<void> {
    const gone = this.#filled.filter((partition) => this.#isGone(partition));
    for (const partition of gone) this.#filled.delete(partition);
    if (gone.length > 0) await this.#save();
  }

  #isGone(partition: number): boolean {
    return !this.#state.isOwner(partition) && !this.#state.held.has(partition);
  }

  /** Never rejects. */
  #save(): Promise<void> {
    const { store, log, clusterState } = this.#state;
    const bytes = encode(filledCodec, {
      clusterId: clusterState.clusterId,
      store: store.id,
      partitions: this.#filled,
      rest: new Uint8Array(0),
    });
    this.#saving = this.#saving
      .then(() => store.saveState('filled', bytes))
      .catch((error: unknown) => {
        reportIfBug(error);
        log.warn('fill-state-lost', { reason: errorMessage(error) });
      });
    return this.#saving;
  }
}

/** Undefined if there is no file, or it is damaged, or it is from the time when this directory was another store or in another cluster. */
async function loadSaved({ store, log, clusterState }: NodeState): Promise<PartitionSet | undefined> {
  try {
    const bytes = await store.loadState('filled');
    const saved = bytes && decode(filledCodec, bytes);
    return saved?.store === store.id && saved.clusterId === clusterState.clusterId ? saved.partitions : undefined;
  } catch (error) {
    reportIfBug(error);
    log.warn('fill-state-lost', { reason: errorMessage(error) });
    return undefined;
  }
}
