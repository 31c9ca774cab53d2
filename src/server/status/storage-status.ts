// The answer of GET /api/v1/status/storage (docs/api.md): the store of this node, from figures that its threads hold in
// memory.
import type { ScheduleStatus } from '../../backup/index.ts';
import {
  type DeleteInForce,
  type CompactorReport,
  type CompactorWork,
  type IngesterStatus,
  restMs,
  type WindowUsage,
} from '../../storage/index.ts';
import { type DiskForecast, forecastDisk } from './disk-forecast.ts';

export interface StorageStatusPage {
  /** Equals the label `instance` of the node's own metrics. */
  readonly instance: string;
  readonly nowMs: number;
  readonly disk: { readonly freeBytes: number; readonly isFull: boolean };
  readonly parts: {
    readonly count: number;
    readonly sizeBytes: number;
    readonly samplesCount: number;
    /** Size of the parts that are past retention. They are removed within a day. */
    readonly expiredBytes: number;
    readonly damagedCount: number;
  };
  /** Samples that are not in parts yet. `logBytes`: size of their WAL. */
  readonly head: {
    readonly seriesCount: number;
    readonly samplesCount: number;
    readonly memoryBytes: number;
    readonly logBytes: number;
    readonly isReplaying: boolean;
  };
  readonly windows: readonly WindowUsage[];
  readonly retention: {
    /** Null until the node has learnt it from its cluster. */
    readonly timeMs: number | null;
    readonly sizeBytes: number | null;
    /** Samples before this time are hidden or deleted. Null: there is no such time. */
    readonly horizonMs: number | null;
  };
  readonly forecast: DiskForecast;
  /** The part that is being written. */
  readonly work: CompactorWork | null;
  /** Null unless the node makes backups by itself. */
  readonly backups: ScheduleStatus | null;
  readonly deletesCount: number;
  readonly deletes: readonly DeleteInForce[];
}

export interface StorageSources {
  readonly instance: string;
  readonly nowMs: number;
  readonly compactor: CompactorReport;
  readonly ingester: IngesterStatus;
  readonly retention: { readonly timeMs: number | undefined; readonly sizeBytes: number | undefined };
  readonly backups?: ScheduleStatus | undefined;
  /** True in a cluster, where the limit by size is only this node's contribution to the common limit. */
  readonly isMember: boolean;
}

export function storageStatusPage(sources: StorageSources): StorageStatusPage {
  const { instance, nowMs, compactor, ingester, retention, isMember } = sources;
  const { status, usage, work } = compactor;
  const { timeMs, sizeBytes } = retention;
  return {
    instance,
    nowMs,
    disk: { freeBytes: status.diskFreeBytes, isFull: status.isDiskFull },
    parts: {
      count: status.partsCount,
      sizeBytes: status.partsBytes,
      samplesCount: status.partSamplesCount,
      expiredBytes: status.restingBytes,
      damagedCount: status.partsDamagedTotal,
    },
    head: {
      seriesCount: ingester.seriesCount,
      samplesCount: ingester.headSamplesCount,
      memoryBytes: ingester.headBytes,
      logBytes: ingester.logBytes,
      isReplaying: ingester.replaying,
    },
    windows: usage.windows,
    retention: {
      timeMs: timeMs ?? null,
      sizeBytes: sizeBytes ?? null,
      horizonMs: status.horizonMs === Number.MIN_SAFE_INTEGER ? null : status.horizonMs,
    },
    forecast: forecastDisk({
      nowMs,
      windows: usage.windows,
      freeBytes: status.diskFreeBytes,
      keptMs: timeMs === undefined ? undefined : timeMs + restMs,
      sizeLeftBytes: sizeBytes === undefined || isMember ? undefined : sizeBytes - status.partsBytes,
    }),
    work: work ?? null,
    backups: sources.backups ?? null,
    deletesCount: status.tombstonesCount,
    deletes: usage.deletes,
  };
}
