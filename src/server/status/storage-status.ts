// The answer of GET /api/v1/status/storage (docs/status-api.md): the store of this node, from figures that its threads hold in
// memory.
import type { ShownBucket, StorageStatusPage } from '../../api/index.ts';
import type { ScheduleStatus } from '../../backup/index.ts';
import { hasTenant, type Tenants } from '../../model/index.ts';
import { type CompactorReport, type IngesterStatus, restMs } from '../../storage/index.ts';
import { shownEntries } from '../limits/index.ts';
import { forecastDisk } from './disk-forecast.ts';

export interface StorageSources {
  readonly instance: string;
  readonly nowMs: number;
  readonly compactor: CompactorReport;
  readonly ingester: IngesterStatus;
  readonly retention: { readonly timeMs: number | undefined; readonly sizeBytes: number | undefined };
  readonly backups?: ScheduleStatus | undefined;
  readonly bucket?: ShownBucket | null;
  /** Those whose selectors may be shown. */
  readonly tenants: Tenants;
  /** True in a cluster, where the limit by size is only this node's contribution to the common limit. */
  readonly isMember: boolean;
}

export function storageStatusPage(sources: StorageSources): StorageStatusPage {
  const { instance, nowMs, compactor, ingester, retention, isMember, bucket = null } = sources;
  const { status, usage, work, unreadable, sizeExcess, removableMs } = compactor;
  const { timeMs, sizeBytes } = retention;
  const entries = shownEntries(compactor.horizons, sources.tenants);
  const forAll = entries.find(({ tenant, match }) => tenant === null && match === '');
  const keptMs = forAll ? Math.min(forAll.keepMs, timeMs ?? Infinity) : timeMs;
  return {
    instance,
    nowMs,
    disk: { freeBytes: status.diskFreeBytes, isFull: status.isDiskFull },
    parts: {
      count: status.partsCount,
      sizeBytes: status.partsBytes,
      samplesCount: status.partSamplesCount,
      expiredBytes: status.restingBytes,
      damagedCount: unreadable.filter(({ cause }) => cause === 'damaged').length,
      unreadable: unreadable.map(({ startMs: _startMs, endMs: _endMs, ...shown }) => shown),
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
      keptMs: keptMs ?? null,
      sizeBytes: sizeBytes ?? null,
      horizonMs: status.horizonMs === Number.MIN_SAFE_INTEGER ? null : status.horizonMs,
      removedBeforeMs: removableMs > Number.MIN_SAFE_INTEGER ? removableMs : null,
      sizeExcess: sizeExcess ? { ...sizeExcess, restEndMs: sizeExcess.restEndMs ?? null } : null,
      entries,
    },
    forecast: forecastDisk({
      nowMs,
      windows: usage.windows,
      freeBytes: status.diskFreeBytes,
      keptMs: keptMs === undefined ? undefined : keptMs + restMs,
      sizeLeftBytes: sizeBytes === undefined || isMember ? undefined : sizeBytes - status.partsBytes,
      moving: bucket?.afterMs ? { afterMs: bucket.afterMs, keptFraction: keptFractionOf(bucket) } : undefined,
    }),
    work: work ?? null,
    backups: sources.backups ?? null,
    bucket,
    deletesCount: status.tombstonesCount,
    deletes: usage.deletes.flatMap(({ tenant, ...shown }) => (hasTenant(sources.tenants, tenant) ? shown : [])),
  };
}

/** Until a part has moved, a usual share is assumed. */
function keptFractionOf({ keptBytes, partsBytes }: ShownBucket): number {
  return partsBytes > 0 ? Math.min(1, keptBytes / partsBytes) : 0.25;
}
