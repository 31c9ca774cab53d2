// Tells storage how far a hand-over of partitions has come, because its limit by size rests until a day after the end
// (storage/retention/size-rest.ts). Otherwise the members that take over from another one would delete the oldest samples of all.
//
// Only storage remembers that this node has gained partitions. It learns so before they count as filled, so no restart can lose it.
import { reportIfBug } from '../../base/index.ts';
import type { HandOverStep } from '../../model/index.ts';
import type { NodeState } from '../node-state.ts';
import type { Sender } from './plan.ts';

export interface MovingPartitions {
  /** This node owns partitions whose past it lacks. */
  readonly isLacking: boolean;
  /** It still has the past of partitions that it no longer owns. */
  readonly isGiving: boolean;
}

export class HandOver {
  readonly #state: NodeState;
  #told: HandOverStep | undefined;

  constructor(state: NodeState) {
    this.#state = state;
  }

  /** To be awaited before a round fills partitions. The founders of a cluster have no past to hand over, so their sizes apply at once. */
  async beforeFill(senders: readonly Sender[]): Promise<void> {
    const hasDeparture = this.#state.clusterState.entries.some(
      ({ state }) => state !== 'active' && state !== 'joining',
    );
    if (hasDeparture || senders.some(({ windows }) => windows.length > 0)) await this.begin();
  }

  /** Resolves when the size rests, and asks for no further deletion. */
  begin(): Promise<void> {
    return this.#tell('gains');
  }

  /** To be called regularly. */
  follow(moving: MovingPartitions): void {
    const step = this.#stepOf(moving);
    if (step !== this.#told) this.#tell(step).catch(reportIfBug);
  }

  #stepOf({ isLacking, isGiving }: MovingPartitions): HandOverStep {
    if (isGiving) return 'gives';
    // Pieces bring only what is in parts. Repair sends the rest, and the member that has left or was lost stays listed until it has.
    const { members, unhealedLostStores } = this.#state.clusterState;
    const isRepairing = unhealedLostStores.length > 0 || members.some(({ state }) => state === 'leaving');
    return isLacking || isRepairing ? 'lasts' : 'ended';
  }

  async #tell(step: HandOverStep): Promise<void> {
    this.#told = step;
    await this.#state.store.noteHandOver?.(step);
  }
}
