// How a member leaves the cluster, comes back before it has left, or is removed.
//
// Tools ask several nodes to leave in the same moment. So a node first announces its wish, and then counts the members that have
// stored it and have no such wish themselves. Of any two nodes that ask at once, at least one learns of the other. So the node
// that announced last has counted three that stay.
import { reportIfBug, TimbalaError } from '../base/index.ts';
import { entryFields } from './cluster-state/index.ts';
import type { NodeName } from './contracts.ts';
import { ownerToken, replicasCount } from './decisions.ts';
import type { HandOver } from './fill/index.ts';
import { type Greeter, isAbsence } from './hello.ts';
import type { NodeState } from './node-state.ts';
import type { RoomSurvey } from './rebalance/index.ts';

/** Ends the node's wish to leave, if it has one. */
export function forgetWishToLeave(state: NodeState): Promise<void> {
  const { wantsToLeave } = entryFields;
  return state.changeOwn((own) => (wantsToLeave.of(own) ? wantsToLeave.set(own, false) : undefined));
}

export class Departures {
  readonly #state: NodeState;
  readonly #greeter: Greeter;
  readonly #handOver: HandOver;
  readonly #room: RoomSurvey | undefined;
  /** Requests at the same time share one check: the end of the first would take back the wish of the second. */
  #checkedLeave: Promise<void> | undefined;

  constructor(state: NodeState, greeter: Greeter, handOver: HandOver, room: RoomSurvey | undefined) {
    this.#state = state;
    this.#greeter = greeter;
    this.#handOver = handOver;
    this.#room = room;
  }

  /**
   * Gives up this node's partitions. It hands over its samples, and is then `left`. Throws CLUSTER_NOT_ACTIVE,
   * CLUSTER_TOO_SMALL unless it is forced, and CLUSTER_NO_ROOM unless that is allowed.
   */
  async decommission(isForced: boolean, allowsFullDisk: boolean): Promise<void> {
    const { name, self, clusterState } = this.#state;
    if (self?.state !== 'active') {
      throw new TimbalaError('CLUSTER_NOT_ACTIVE', `${name} is ${self?.state ?? 'no member'}`);
    }
    if (isForced) return this.#leave(allowsFullDisk);
    if (clusterState.actives.length <= replicasCount) throw tooSmall(clusterState.actives.length - 1, []);
    this.#checkedLeave ??= this.#leaveIfOthersStay(allowsFullDisk).finally(() => (this.#checkedLeave = undefined));
    return this.#checkedLeave;
  }

  async #leaveIfOthersStay(allowsFullDisk: boolean): Promise<void> {
    const state = this.#state;
    const { wantsToLeave } = entryFields;
    await state.changeOwn((own) => wantsToLeave.set(own, true));
    try {
      const { storedBy } = await this.#greeter.greetAll();
      const others = state.clusterState.actives.filter(({ name }) => name !== state.name);
      const doubts = others.flatMap((member) => {
        if (!storedBy.has(ownerToken(member.name, member.store))) return `${member.name} does not respond`;
        return state.decisions.staysActive(wantsToLeave.of(member)) ? [] : `${member.name} was asked to leave, too`;
      });
      const stayingCount = others.length - doubts.length;
      if (stayingCount < replicasCount) throw tooSmall(stayingCount, doubts);
      await this.#leave(allowsFullDisk);
    } finally {
      await forgetWishToLeave(state);
    }
  }

  async #leave(allowsFullDisk: boolean): Promise<void> {
    if (!allowsFullDisk) await this.#room?.refuseFullDisks(this.#state.name);
    await this.#state.changeOwn((own) => (own.state === 'active' ? { state: 'leaving' } : undefined));
  }

  /** Takes back a leave that has not finished. Does nothing on an active node. Throws CLUSTER_NOT_LEAVING. */
  async recommission(): Promise<void> {
    const state = this.#state;
    await state.changeAsMember((clusterState, self) =>
      self.state === 'leaving' ? clusterState.withOwn(self.name, { state: 'active' }).withAllCompared() : clusterState,
    );
    const now = state.self?.state;
    if (now !== 'active') {
      const remedy = now === 'joining' ? '' : '; to use the machine again, start it with an empty data directory';
      throw new TimbalaError(
        'CLUSTER_NOT_LEAVING',
        `${state.name} is not leaving: ${now ? `its state is "${now}"` : 'it is not a member'}${remedy}`,
      );
    }
    await this.#greeter.greetAll();
  }

  /**
   * Removes a node that will not return. Throws CLUSTER_ALIVE while the node responds, even with a refusal, and CLUSTER_NO_ROOM unless
   * that is allowed.
   */
  async remove(target: NodeName, allowsFullDisk: boolean): Promise<void> {
    const isAnswering = await this.#greeter.greet(target).then(
      () => true,
      (error: unknown) => reportIfBug(error) ?? !isAbsence(error),
    );
    if (isAnswering) {
      throw new TimbalaError(
        'CLUSTER_ALIVE',
        `${target} still responds; run timbala cluster decommission on that node instead`,
      );
    }
    if (!allowsFullDisk) await this.#room?.refuseFullDisks(target);
    if (this.#state.clusterState.members.length === 2) await this.#restSize();
    await this.#state.change((clusterState) => clusterState.withRemoved(target));
  }

  /** The last member gains no partitions, but its size then decides alone. What the other one has kept from deletion gets its day, too. */
  async #restSize(): Promise<void> {
    await this.#handOver.begin();
    const { floorMs } = this.#state.clusterState;
    await this.#state.changeOwn((own) => (own.floorMs > floorMs ? { floorMs } : undefined));
  }
}

function tooSmall(stayingCount: number, doubts: readonly string[]): TimbalaError {
  const remedy =
    doubts.length > 0
      ? 'decommission one node at a time while the others are up, add a node first'
      : 'add a node first';
  const why = doubts.length > 0 ? ` (${doubts.join('; ')})` : '';
  return new TimbalaError(
    'CLUSTER_TOO_SMALL',
    `${stayingCount} active nodes would remain for ${replicasCount} copies${why}; ${remedy}, or use --force`,
  );
}
