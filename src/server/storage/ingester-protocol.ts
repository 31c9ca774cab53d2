// The calls of the main thread to the ingester and to the compactor. Bodies of writes lie in shared buffers that the
// main thread owns. The ingester no longer reads a buffer after its answer.
import type { Limits } from '../../limits/index.ts';
import type { SettingSource, Tenants, WantedRetention } from '../../model/index.ts';
import type { Channel } from '../../ports/index.ts';
import {
  type BucketSettings,
  type ByMetric,
  type CompactorReport,
  type IngesterStatus,
  type MetadataDifference,
  type MetadataPage,
  type RemovedStore,
  type ReplacementTerms,
  type ReplayReport,
  type RequestedDelete,
  type RuleMetricNames,
  type SelectorsSize,
  type SeriesReport,
  type SeriesShare,
  type SeriesTotals,
  type StoreIdentity,
  type StoreInBucket,
  type UnreadablePart,
} from '../../storage/index.ts';
import type { BodyMessage, ResultMessage } from './write-messages.ts';

/** Connects a query worker that reads from the ingester or the compactor. Removed when the worker has ended. */
export interface ReaderConnection {
  readonly readerId: number;
  readonly channel: Channel;
}

export type IngesterHandlers = {
  /** One result per body. Resolves when all accepted samples are on disk. */
  readonly write: (bodies: readonly BodyMessage[]) => Promise<readonly ResultMessage[]>;
  readonly connectReader: (connection: ReaderConnection) => void;
  readonly disconnectReader: (argument: { readonly readerId: number }) => void;
  /** Resolves when the WAL of earlier runs is in the head. */
  readonly replayed: (argument: undefined) => Promise<ReplayReport>;
  /** Identity of the store in the data directory. Only in a cluster. */
  readonly identify: (argument: undefined) => StoreIdentity;
  readonly status: (argument: undefined) => IngesterStatus;
  readonly metadata: (argument: { readonly metric: string | undefined; readonly tenants: Tenants }) => MetadataPage;
  readonly metadataOf: (argument: {
    readonly metrics: readonly string[];
    readonly tenants: Tenants;
  }) => MetadataPage['entries'];
  /** This and the next two serve the exchange of metadata with other members. */
  readonly metadataDigests: (argument: undefined) => readonly number[];
  readonly metadataDifference: (argument: {
    readonly digests: readonly number[];
    readonly firstGroup: number;
  }) => MetadataDifference;
  readonly mergeMetadata: (entries: Uint8Array) => void;
  /** This and the next serve backups. The second saves the file at once, and throws METADATA_NOT_SAVED. */
  readonly allMetadata: (argument: undefined) => Uint8Array;
  readonly restoreMetadata: (entries: Uint8Array) => void;
  readonly setLimitsSource: (source: SettingSource) => void;
  readonly setLimits: (argument: { readonly limits: Limits | undefined; readonly ruleNames: RuleMetricNames }) => void;
  readonly seriesReport: (tenants: Tenants) => SeriesReport;
  readonly seriesByMetric: (tenants: Tenants) => ByMetric;
  readonly seriesTotals: (argument: undefined) => SeriesTotals;
  /** This and the next two serve other members; see LocalActiveSeries. */
  readonly areSeriesActive: (keys: Float64Array) => Uint8Array;
  readonly seriesShare: (share: SeriesShare) => Uint8Array;
  readonly mergeSeriesShare: (share: Uint8Array) => void;
  /** Writes the head to parts, and the metadata to its file. */
  readonly flush: (argument: undefined) => Promise<void>;
  /** Only on a single node. Resolves when the deletes are durable. */
  readonly delete: (rules: readonly RequestedDelete[]) => Promise<void>;
  readonly close: (argument: undefined) => Promise<void>;
};

/** What the ingester of a member asks the other members; see OtherOwners. */
export type IngesterQuestions = {
  readonly catchUp: (argument: undefined) => Promise<void>;
  readonly askOwners: (keys: Float64Array) => Promise<Uint8Array>;
};

export type CompactorHandlers = {
  readonly connectReader: (connection: ReaderConnection) => void;
  readonly disconnectReader: (argument: { readonly readerId: number }) => void;
  readonly report: (argument: undefined) => CompactorReport;
  readonly compact: (argument: undefined) => Promise<void>;
  /** Only on a single node. Resolves when the entries of retention by selector are in force. */
  readonly wantRetention: (wanted: WantedRetention) => Promise<void>;
  readonly pendingDeletesSize: (argument: undefined) => SelectorsSize;
  /** Resolves when no part contains deleted samples any more. */
  readonly cleanDeleted: (argument: undefined) => Promise<void>;
  /** Resolves when MANIFEST says that tenants are on. */
  readonly allowTenants: (argument: undefined) => Promise<void>;
  /** See Expiry.limitPresent. */
  readonly limitPresent: (timeMs: number) => void;
  /** This and the next two: see MoveWork. */
  readonly setBucket: (settings: BucketSettings | undefined) => void;
  readonly bucketStores: (argument: undefined) => Promise<StoreInBucket[]>;
  readonly giveUpStore: (argument: {
    readonly store: string;
    readonly members: readonly string[];
  }) => Promise<RemovedStore>;
  /** Resolves to the name of the new directory in snapshots/. */
  readonly snapshot: (argument: undefined) => Promise<string>;
  /** This and the next serve backups and restores; see PieceCommits. */
  readonly tombstoneSeq: (deleteIds: readonly string[]) => Promise<number>;
  readonly commitRestored: (argument: {
    readonly directories: readonly string[];
    readonly dayStartMs: number;
    readonly tombstoneSeq?: number;
  }) => Promise<void>;
  /** This and the next three: see Compactor. */
  readonly awaitRoom: (restoredFromMs: number) => Promise<void>;
  readonly unreadable: (argument: { readonly isConfirmed: boolean }) => Promise<UnreadablePart[]>;
  readonly endRestore: (terms: ReplacementTerms) => Promise<void>;
  readonly giveUpUnreadable: (ids: readonly number[]) => Promise<number>;
  readonly close: (argument: undefined) => Promise<void>;
};

/** Events that the compactor sends to the main thread. */
export type CompactorEvents = {
  /** Sent before, during and after the writing of a part, because the compactor may answer no calls meanwhile. */
  readonly working: (report: CompactorReport) => void;
};
