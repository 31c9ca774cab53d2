// The metrics of a node. The main thread counts its HTTP requests. The ingester and the compactor return plain figures
// at each collection, so that they do not depend on metrics.
import { secondMs } from '../../base/index.ts';
import type { Clock, HttpHandler, ProcessUsage } from '../../ports/index.ts';
import {
  type CompactorStatus,
  type IngesterStatus,
  type ReplayReport,
  writeRejectionReasons,
} from '../../storage/index.ts';
import { otlpRefusalReasons } from '../../wire/index.ts';
import { type ClusterCollected, clusterFamilies } from './cluster-metrics.ts';
import { type MetricFamily, Registry, single } from '../common/metric-registry.ts';

// Cover everything from a cached status page to a query at its time limit.
const requestSecondsBounds = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30, 60, 120];

/** Figures of the other threads. Undefined if a thread did not answer. */
export interface CollectedStatus {
  /** Undefined on a single node. */
  readonly cluster: ClusterCollected | undefined;
  readonly ingester: IngesterStatus | undefined;
  readonly compactor: CompactorStatus | undefined;
  readonly replay: ReplayReport | undefined;
  readonly usage: ProcessUsage;
  readonly bugsCount: number;
  readonly mismatchesCount: number;
  readonly memoryBytes: number;
  readonly isReady: boolean;
  readonly queriesActiveCount: number;
  readonly queriesWaitingCount: number;
  readonly queryWorkerRespawnsCount: number;
  readonly queryPartsSharedCount: number;
  readonly queryHelpsCount: number;
  readonly queryWorkerLoansCount: number;
  readonly writeQueueBytes: number;
}

export class NodeMetrics {
  readonly #registry = new Registry();
  readonly #clock: Clock;
  readonly #startSeconds: number;
  readonly #requests = this.#registry.counter('timbala_http_requests_total', 'HTTP requests served.', [
    'handler',
    'code',
  ]);
  readonly #requestSeconds = this.#registry.histogram(
    'timbala_http_request_duration_seconds',
    'Time from receiving the headers of an HTTP request to sending those of its response.',
    requestSecondsBounds,
    ['handler'],
  );
  readonly #writeRefusals = this.#registry.counter(
    'timbala_write_refusals_total',
    'Write requests refused as a whole, by error code.',
    ['code'],
  );
  readonly #rejectedSamples = this.#registry.counter(
    'timbala_rejected_samples_total',
    'Samples of acknowledged write requests that were skipped, by reason.',
    ['reason'],
  );

  constructor(clock: Clock, version: string) {
    this.#clock = clock;
    this.#startSeconds = clock.nowMs() / secondMs;
    // Starts every counter at 0, so that `rate` includes the first rejected samples.
    for (const reason of [...writeRejectionReasons, ...otlpRefusalReasons]) this.#rejectedSamples.add(0, reason);
    const build = this.#registry.gauge('timbala_build_info', 'Always 1; the version is a label.', ['version']);
    build.set(1, version);
  }

  countWriteRefusal(code: string): void {
    this.#writeRefusals.add(1, code);
  }

  countRejectedSamples(reason: string, samplesCount: number): void {
    this.#rejectedSamples.add(samplesCount, reason);
  }

  /** Counts the requests to `handler` and measures their durations. */
  instrument(name: string, handler: HttpHandler): HttpHandler {
    return async (request) => {
      const startedMs = this.#clock.monotonicMs();
      let status = 500;
      try {
        const answer = await handler(request);
        ({ status } = answer);
        return answer;
      } finally {
        this.#requests.add(1, name, String(status));
        this.#requestSeconds.observe((this.#clock.monotonicMs() - startedMs) / secondMs, name);
      }
    };
  }

  families(collected: CollectedStatus): MetricFamily[] {
    const { cluster, ingester, compactor, replay } = collected;
    return [
      ...this.#registry.families(),
      ...this.#mainFamilies(collected),
      ...(ingester ? ingesterFamilies(ingester) : []),
      ...(compactor ? compactorFamilies(compactor) : []),
      ...(replay ? replayFamilies(replay) : []),
      ...(cluster ? clusterFamilies(cluster) : []),
    ];
  }

  #mainFamilies(collected: CollectedStatus): MetricFamily[] {
    const { usage } = collected;
    return [
      single('process_start_time_seconds', 'Start time, Unix seconds.', this.#startSeconds),
      single('process_cpu_seconds_total', 'CPU time of all threads.', usage.cpuSeconds),
      single('process_resident_memory_bytes', 'Resident memory.', usage.residentBytes),
      single('timbala_memory_limit_bytes', 'Memory that the node may use.', collected.memoryBytes),
      single('timbala_ready', '1 if the node is ready to serve queries.', Number(collected.isReady)),
      single('timbala_internal_errors_total', 'Internal errors (bugs), in all threads.', collected.bugsCount),
      single(
        'timbala_rewrite_mismatches_total',
        'Flushes, merges and copies whose result was wrong, and was discarded.',
        collected.mismatchesCount,
      ),
      single('timbala_queries_active', 'Queries being evaluated.', collected.queriesActiveCount),
      single('timbala_queries_waiting', 'Queries waiting in the queue.', collected.queriesWaitingCount),
      single(
        'timbala_query_worker_respawns_total',
        'Query workers that died and were replaced.',
        collected.queryWorkerRespawnsCount,
      ),
      single(
        'timbala_query_parts_shared_total',
        'Shares of large range queries that another query worker evaluated.',
        collected.queryPartsSharedCount,
      ),
      single(
        'timbala_query_helpers_total',
        'Idle query workers that computed series for a heavy query, counted once for each query.',
        collected.queryHelpsCount,
      ),
      single(
        'timbala_query_worker_loans_total',
        'Reads of other members that an idle query worker served.',
        collected.queryWorkerLoansCount,
      ),
      single(
        'timbala_write_queue_bytes',
        'Bodies of write requests that are still in progress.',
        collected.writeQueueBytes,
      ),
    ];
  }
}

/** A time in ms as Unix seconds. Without a time, the family has no series. */
function time(name: string, help: string, timeMs: number | undefined): MetricFamily[] {
  return timeMs === undefined || !Number.isFinite(timeMs) ? [] : [single(name, help, timeMs / secondMs)];
}

function ingesterFamilies(ingester: IngesterStatus): MetricFamily[] {
  return [
    single('timbala_head_series', 'Series in the head.', ingester.seriesCount),
    single('timbala_head_samples', 'Samples in the head.', ingester.headSamplesCount),
    single('timbala_head_bytes', 'Memory of the head.', ingester.headBytes),
    ...time('timbala_head_min_time_seconds', 'Oldest sample in the head.', ingester.headMinMs),
    ...time('timbala_head_max_time_seconds', 'Newest sample in the head.', ingester.headMaxMs),
    single(
      'timbala_head_generation',
      'Number of the head that accepts writes. It grows by one with each flush.',
      ingester.generation,
    ),
    single(
      'timbala_head_generations',
      'Heads in memory: one that accepts writes, and those that wait for their flush.',
      ingester.generationsCount,
    ),
    single('timbala_head_lanes', 'Shards of the head that accepts writes.', ingester.lanesCount),
    single('timbala_log_bytes', 'Size of the WAL on disk.', ingester.logBytes),
    single('timbala_lane_pending_bytes', 'WAL bytes that wait for the disk.', ingester.pendingBytes),
    single('timbala_lane_kept_requests', 'Writes being sent to other nodes.', ingester.keptCount),
    single('timbala_lane_kept_bytes', 'Memory of the writes being sent to other nodes.', ingester.keptBytes),
    single('timbala_ingested_samples_total', 'Samples stored.', ingester.samplesTotal),
    single(
      'timbala_duplicate_samples_total',
      'Duplicate samples, which were already stored.',
      ingester.duplicatesTotal,
    ),
    single(
      'timbala_conflicting_samples_total',
      'Samples that conflicted with another value for the same timestamp; only one value is kept.',
      ingester.conflictsTotal,
    ),
    single('timbala_lane_writes_total', 'Writes that reached the ingester.', ingester.requestsTotal),
    single('timbala_lane_busy_total', 'Writes refused because the ingester was busy.', ingester.busyTotal),
    single('timbala_log_commits_total', 'Group commits of the WAL.', ingester.commitsTotal),
    single('timbala_log_commit_seconds_total', 'Time spent in group commits of the WAL.', ingester.commitSeconds),
  ];
}

function compactorFamilies(compactor: CompactorStatus): MetricFamily[] {
  return [
    single('timbala_disk_free_bytes', 'Free space on the disk.', compactor.diskFreeBytes),
    single('timbala_disk_full', '1 if writes are refused because the disk is full.', compactor.isDiskFull ? 1 : 0),
    single('timbala_parts', 'Data files on disk.', compactor.partsCount),
    single('timbala_parts_bytes', 'Size of the data files on disk.', compactor.partsBytes),
    single(
      'timbala_parts_resting_bytes',
      'Size of the data files that are past retention and wait for deletion.',
      compactor.restingBytes,
    ),
    single('timbala_parts_samples', 'Samples in data files.', compactor.partSamplesCount),
    ...time('timbala_parts_min_time_seconds', 'Oldest sample in data files.', compactor.minMs),
    ...time('timbala_parts_max_time_seconds', 'Newest sample in data files.', compactor.maxMs),
    ...time(
      'timbala_retention_horizon_seconds',
      'Cutoff time of retention, Unix seconds: older samples have expired.',
      compactor.horizonMs,
    ),
    single('timbala_flushes_total', 'Flushes of the head to data files.', compactor.flushesTotal),
    single('timbala_compactions_total', 'Merges of data files.', compactor.compactionsTotal),
    single('timbala_parts_deleted_total', 'Data files deleted.', compactor.partsDeletedTotal),
    single('timbala_parts_checked_total', 'Data files checked for damage.', compactor.partsCheckedTotal),
    single('timbala_parts_checked_bytes_total', 'Bytes checked for damage.', compactor.bytesCheckedTotal),
    single(
      'timbala_unflushed_samples',
      'Samples that a flush could not write, and that the node keeps aside.',
      compactor.unflushedSamplesCount,
    ),
    single('timbala_parts_damaged_total', 'Data files found damaged.', compactor.partsDamagedTotal),
    single(
      'timbala_parts_unavailable',
      'Data files whose objects in the bucket are missing or wrong.',
      compactor.partsUnavailableCount,
    ),
    single(
      'timbala_partition_drops',
      'Dropped partitions whose samples are still in data files.',
      compactor.dropsCount,
    ),
    single('timbala_tombstones', 'Deletes that still hide samples.', compactor.tombstonesCount),
  ];
}

function replayFamilies(replay: ReplayReport): MetricFamily[] {
  return [
    single('timbala_replay_samples', 'Samples replayed from the WAL at the start.', replay.samplesCount),
    single('timbala_replay_duration_seconds', 'Duration of the replay.', replay.durationMs / secondMs),
    single('timbala_replay_damages', 'Damaged ranges found in the WAL at the start.', replay.damage.length),
  ];
}
