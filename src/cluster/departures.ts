// How a member leaves the cluster, comes back before it has left, or is removed.
//
// Tools ask several nodes to leave in the same moment. So a node first announces its wish, and then counts the members that have
// stored it and have no such wish themselves. Of any two nodes that ask at once, at least one learns of the other. So the node
// that announced last has counted three that stay.
import { reportIfBug, TimbalaError } from '../base/index.ts';
import { entryFields } from './cluster-state/index.ts';
import type { NodeName } from './contracts.ts';
import { ownerToken, replicasCount } from './decisions.ts';
import { type Greeter, isAbsence } from './hello.ts';
import type { NodeState } from './node-state.ts';

/** Ends the node's wish to leave, if it has one. */
export function forgetWishToLeave(state: NodeState): Promise<void> {
  const { wantsToLeave } = entryFields;
  return state.changeOwn((own) => (wantsToLeave.of(own) ? wantsToLeave.set(own, false) : undefined));
}

export class Departures {
  readonly #state: NodeState;
  readonly #greeter: Greeter;
  /** Requests at the same time share one check: the end of the first would take back the wish of the second. */
  #checkedLeave: Promise<void> | undefined;

  constructor(state: NodeState, greeter: Greeter) {
    this.#state = state;
    this.#greeter = greeter;
  }

  /**
   * Gives up this node's partitions. It hands over its samples, and is then `left`. Throws CLUSTER_NOT_ACTIVE, and
   * CLUSTER_TOO_SMALL unless it is forced.
   */
  async decommission(isForced: boolean): Promise<void> {
    const { name, self, clusterState } = this.#state;
    if (self?.state !== 'active') {
      throw new TimbalaError('CLUSTER_NOT_ACTIVE', `${name} is ${self?.state ?? 'no member'}`);
    }
    if (isForced) return this.#leave();
    if (clusterState.actives.length <= replicasCount) throw tooSmall(clusterState.actives.length - 1, []);
    this.#checkedLeave ??= this.#leaveIfOthersStay().finally(() => (this.#checkedLeave = undefined));
    return this.#checkedLeave;
  }

  async #leaveIfOthersStay(): Promise<void> {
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
      await this.#leave();
    } finally {
      await forgetWishToLeave(state);
    }
  }

  #leave(): Promise<void> {
    return this.#state.changeOwn((own) => (own.state === 'active' ? { state: 'leaving' } : undefined));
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

  /** Removes a node that will not return. Throws CLUSTER_ALIVE while the node responds, even with a refusal. */
  async remove(target: NodeName): Promise<void> {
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
    await this.#state.change((clusterState) => clusterState.withRemoved(target));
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
