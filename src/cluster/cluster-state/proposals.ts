// How a delete comes into force. Each function returns the changed cluster state; deletes.ts has the order of the steps.
//
// A delete hides what a store has when it hears of the delete. So a delete that only one node knows is dangerous: if that node is
// away, the delete arrives after values that were corrected in the meantime, and removes them. Three rules prevent this.
//
// - The coordinator only *proposes* a delete, in its own entry. Another member that hears of the proposal puts it in force. So
//   two nodes know of every delete that is in force, and a later delete reaches one of them.
// - A later delete that misses a member *fences* it. The proposals that this member made before it heard of the fence are void.
// - A proposal that was refused stays as a witness until all members have answered: one of them may have put it in force just
//   before it failed. Only a later delete that misses a member puts it in force, before that delete is acknowledged.
import { compareBytes } from '../../base/index.ts';
import type { DeleteRequest, NodeName, StoreId } from '../contracts.ts';
import type { ClusterState, Member } from './cluster-state.ts';
import { entryFields } from './entry-fields.ts';

export type Proposal = ReturnType<typeof entryFields.proposals.of>[number];

const fencesOf = (member: Member | undefined, store: StoreId): number =>
  entryFields.fences.of(member).find((fence) => fence.store === store)?.count ?? 0;

/** How often members have fenced this store. */
const fencesCountOf = ({ entries }: ClusterState, store: StoreId): number =>
  entries.reduce((sum, member) => sum + fencesOf(member, store), 0);

/** The proposals of a member that are neither in force nor void. */
export function pendingProposals(clusterState: ClusterState, member: Member | undefined): Proposal[] {
  if (!member) return [];
  return entryFields.proposals
    .of(member)
    .filter(
      ({ request, fencesCount }) =>
        !clusterState.hasDelete(request) && fencesCount === fencesCountOf(clusterState, member.store),
    );
}

/** Replaces the proposals of the node `self`. `step` gets the pending ones. */
export function withOwnProposals(
  clusterState: ClusterState,
  self: Member,
  step: (pending: readonly Proposal[]) => readonly Proposal[],
): ClusterState {
  const { rest } = entryFields.proposals.set(self, step(pendingProposals(clusterState, self)));
  return compareBytes(rest, self.rest) === 0 ? clusterState : clusterState.withOwn(self.name, { rest });
}

export function withProposal(clusterState: ClusterState, self: Member, request: DeleteRequest): ClusterState {
  const proposal = { request, fencesCount: fencesCountOf(clusterState, self.store), isRefused: false };
  return withOwnProposals(clusterState, self, (pending) => [...pending, proposal]);
}

/** Puts those pending proposals in force that `isTaken` selects. */
export function withProposalsInForce(
  clusterState: ClusterState,
  isTaken: (proposal: Proposal, by: NodeName) => boolean,
): ClusterState {
  return clusterState.members
    .flatMap((member) => pendingProposals(clusterState, member).filter((each) => isTaken(each, member.name)))
    .reduce((changed, { request }) => changed.withDelete(request), clusterState);
}

/** What a member does with every cluster state: it takes the proposals of others, and forgets its own that are decided. */
export function withProposalsHeard(clusterState: ClusterState, self: Member): ClusterState {
  if (!clusterState.members.includes(self)) return clusterState;
  const heard = withProposalsInForce(clusterState, ({ isRefused }, by) => by !== self.name && !isRefused);
  return entryFields.proposals.of(self).length === 0 ? heard : withOwnProposals(heard, self, (pending) => pending);
}

/** Voids the present proposals of these stores, also those that the node `self` has not heard of. A store may be named several times. */
export function withFences(clusterState: ClusterState, self: Member, stores: readonly StoreId[]): ClusterState {
  if (stores.length === 0) return clusterState;
  const fences = clusterState.members.flatMap(({ store }) => {
    const count = fencesOf(self, store) + stores.filter((each) => each === store).length;
    return count > 0 ? [{ store, count }] : [];
  });
  return clusterState.withOwn(self.name, entryFields.fences.set(self, fences));
}

/**
 * The fences that a merge has lost: a store for each. A new disk takes over the fences of its name, but only those that it hears of when it
 * joins. The node that sees the former entry give way must keep the others, or a void proposal would be pending again.
 */
export function lostFences(merged: ClusterState, ...inputs: readonly ClusterState[]): StoreId[] {
  const beaten = inputs
    .flatMap(({ entries }) => entries)
    .filter(({ name, store }) => merged.member(name)?.store !== store);
  return beaten.flatMap((former) =>
    merged.members.flatMap(({ store }) => {
      const length = fencesOf(former, store) - fencesOf(merged.member(former.name), store);
      return Array.from({ length }, () => store);
    }),
  );
}
