// What every thread may load. Query workers and the replica worker import read/index.ts, because that loads PromQL.
export type { ClusterReadHandlers } from './read/read-protocol.ts';
export { type ClusterReads, ReadService } from './read/read-service.ts';
export {
  connectReplicaCompactor,
  connectReplicaIngester,
  connectReplicaReader,
  type ReaderMethods,
  serveReplicaCompactor,
  serveReplicaIngester,
  serveReplicaReader,
} from './store/channels.ts';
export { IngesterGate } from './store/ingester-gate.ts';
export { connectPieceFiles, type PieceMethods, servePieceFiles } from './store/piece-channels.ts';
export type { ReplicaPieceFiles } from './store/replica-pieces.ts';
export { ingesterForReplica, watchLosses } from './store/replica-ingester.ts';
export { type ReplicaReader, ReplicaStore } from './store/replica-store.ts';
