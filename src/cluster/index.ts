export * from './contracts.ts';
export { nameOfStore } from './enter.ts';
export type { FillStatus } from './fill/index.ts';
export { commonFormats, type Formats, ownFormats, type ToldFormats } from './formats.ts';
export { decisions, type Decisions, type OwnerToken, ownerToken, replicasCount } from './decisions.ts';
export {
  decodeMetadata,
  defaultTiming,
  encodeMetadata,
  type GossipCounters,
  Gossiper,
  type GossiperOptions,
  type GossiperPorts,
  type GossipPeer,
  type GossipStatus,
  type GossipTiming,
  Keyring,
  type MemberChange,
  type MemberView,
  type NodeMetadata,
} from './membership/index.ts';
export { type ClusterCounters, ClusterNode } from './node.ts';
export type { ClusterNodeOptions, ClusterPorts } from './options.ts';
export {
  type ClusterEvent,
  aloneText,
  type MemberHealth,
  type MemberReport,
  onlyCopyText,
  type Assessment,
  type Presence,
  type Tolerance,
  type MemberVitals,
} from './health/index.ts';
export * from './peers/index.ts';
export { type PlacedMember, Placement } from './placement/index.ts';
export {
  type ClusterRead,
  planAlone,
  planEverything,
  type PlanInput,
  planRead,
  type ReadEvent,
  type ReadOptions,
  type ReadPlan,
  type ReadStream,
  type Share,
  type WantedOfShared,
} from './read/index.ts';
export { ClusterState, type Member, type MemberState } from './cluster-state/index.ts';
export { type ClusterStatus, type LostStoreStatus, type MemberStatus, whyAlone } from './status.ts';
export type { Liveness } from './contracts.ts';
export { type ClusterTiming, defaultClusterTiming } from './timing.ts';
export type { PartitionOrder, Place } from './topology.ts';
export type { MemberForBackups } from './backups.ts';
export type { DocumentExchange } from './documents.ts';
export type { MemberForRules } from './rules.ts';
export type { MemberForLimits } from './active-series.ts';
