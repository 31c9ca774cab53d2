export { acksAlone, acksForNow, ClusterState, type Member, type MemberState, soleActive } from './cluster-state.ts';
export { entryFields } from './entry-fields.ts';
export {
  lostFences,
  pendingProposals,
  withFences,
  withOwnProposals,
  withProposal,
  withProposalsHeard,
  withProposalsInForce,
} from './proposals.ts';
