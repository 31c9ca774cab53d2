// Gathers the figures of a node's threads, for its metrics and its status pages.
import { fallBackTo, reportIfBug } from '../../base/index.ts';
import {
  type NodeStatusPage,
  type Problem,
  prometheusVersion,
  type RuntimeInfo,
  type SettingsPage,
  type StorageStatusPage,
} from '../../api/index.ts';
import type { ScheduleStatus } from '../../backup/index.ts';
import type { RpcPeer } from '../../base/index.ts';
import type { Members } from '../../cluster/members/index.ts';
import type { Tenants } from '../../model/index.ts';
import type { BugTally, Clock, ProcessUsage, Threads } from '../../ports/index.ts';
import type { CompactorReport, IngesterStatus, ReplayReport } from '../../storage/index.ts';
import type { BodyRoom } from '../body-room.ts';
import type { BucketConnection } from '../bucket/service.ts';
import { shownBucket } from '../bucket/status.ts';
import type { ClusterMember } from '../cluster/member.ts';
import { formatHostPort, type NodeConfig, type NodeFacts } from '../config.ts';
import { withSettingNotes } from '../setting-notes.ts';
import type { NodeConfiguration } from '../config-files/configuration.ts';
import type { FailingWork } from '../failing-work.ts';
import type { OpenPort } from '../http/open-ports.ts';
import type { FollowedLimits } from '../limits/followed-limits.ts';
import type { SeriesService } from '../limits/series-service.ts';
import type { MemoryPlan } from '../memory-plan.ts';
import { bucketFamilies } from '../metrics/bucket-metrics.ts';
import { NodeMetrics } from '../metrics/node-metrics.ts';
import { type MetricFamily, single } from '../metrics/registry.ts';
import { threadFamilies } from '../metrics/thread-metrics.ts';
import type { QueryPool } from '../query/pool.ts';
import type { RetentionService } from '../limits/retention-service.ts';
import type { RuleService } from '../rules/service.ts';
import type { ScrapeService } from '../scrape/service.ts';
import type { CompactorReports } from '../storage/compactor-reports.ts';
import type { IngesterHandlers } from '../storage/ingester-protocol.ts';
import { alertingStateOf, alertProblems } from './alert-problems.ts';
import { ClusterProblems, type OwnProblems, type ProblemReader, refusalsForTenants } from './cluster-problems.ts';
import { nodeStatusPage } from './node-status.ts';
import { bySeverity, eventProblems, problemsOf } from './problems.ts';
import { storageStatusPage } from './storage-status.ts';
import { Vitals } from './vitals.ts';

/** What changes while the node starts and runs. */
export interface NodeCondition {
  readonly isReady: boolean;
  readonly member: ClusterMember | undefined;
  readonly replay: ReplayReport | undefined;
  readonly backups: ScheduleStatus | undefined;
  readonly bucket: BucketConnection;
  readonly openPort: OpenPort | undefined;
  /** Undefined until the node listens. */
  readonly hasAuthentication: boolean | undefined;
}

export interface ReporterSources {
  readonly config: NodeConfig;
  readonly facts: NodeFacts;
  readonly plan: MemoryPlan;
  readonly startMs: number;
  readonly clock: Clock;
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly compactorReports: CompactorReports;
  readonly queries: QueryPool;
  readonly configuration: NodeConfiguration;
  readonly rules: RuleService;
  readonly scraping: ScrapeService;
  readonly retention: RetentionService;
  readonly series: SeriesService;
  readonly limits: FollowedLimits;
  readonly writeRoom: BodyRoom;
  readonly members: Members;
  readonly threads: Threads;
  readonly failingWork: FailingWork;
  usage(): ProcessUsage;
  bugs(): BugTally;
  condition(): NodeCondition;
}

export class NodeReporter {
  readonly metrics: NodeMetrics;
  readonly vitals: Vitals;
  readonly problems: ClusterProblems;
  readonly #sources: ReporterSources;

  constructor(sources: ReporterSources) {
    const { clock, facts, startMs } = sources;
    this.#sources = sources;
    this.metrics = new NodeMetrics(clock, facts.version);
    this.vitals = new Vitals(facts.version, startMs);
    this.problems = new ClusterProblems({
      clock,
      members: sources.members,
      member: () => sources.condition().member,
      own: (tenants) => this.#ownProblems(tenants),
      ofSeries: (reader) => this.#seriesProblems(reader),
    });
  }

  /** Leaves out threads that do not answer: metrics must be available especially when something is wrong. */
  async collect(): Promise<MetricFamily[]> {
    const { clock, compactorReports, queries, writeRoom, usage, condition } = this.#sources;
    const [cluster, ingester, compactor, ofRules, ofScraping, ofSeries, threads] = await Promise.all([
      condition().member?.collect(),
      this.#ingesterStatus().catch(reportIfBug),
      compactorReports.latest().catch(reportIfBug),
      this.#sources.rules.metrics().catch(fallBackTo([])),
      this.#sources.scraping.metrics().catch(fallBackTo([])),
      this.#sources.series.metrics().catch(fallBackTo([])),
      this.#sources.threads.usage(),
    ]);
    const { isReady, replay, backups } = condition();
    const collected = {
      cluster,
      ingester,
      compactor: compactor?.status,
      replay,
      backups,
      usage: usage(),
      bugsCount: this.#sources.bugs().count,
      mismatchesCount: this.#sources.failingWork.totalOf('rewrite-mismatch'),
      memoryBytes: this.#sources.plan.memoryBytes,
      isReady,
      queriesActiveCount: queries.activeCount,
      queriesWaitingCount: queries.waitingCount,
      queryWorkerRespawnsCount: queries.respawnsCount,
      queryPartsSharedCount: queries.partsSharedCount,
      writeQueueBytes: writeRoom.heldBytes,
    };
    this.vitals.note(collected, queries.callsCount, clock.monotonicMs());
    const bucket = compactor && shownBucket(condition().bucket, compactor.moves, clock.nowMs());
    const ofBucket = bucket ? bucketFamilies(bucket) : [];
    return [
      ...this.metrics.families(collected),
      ...threadFamilies(threads),
      ...ofSeries,
      ...ofBucket,
      ...(compactor && ingester ? [this.#shortenedRetention(compactor, ingester)] : []),
      ...this.#sources.configuration.metrics(),
      ...ofRules,
      ...ofScraping,
    ];
  }

  #shortenedRetention(compactor: CompactorReport, ingester: IngesterStatus): MetricFamily {
    const hidings = this.#sources.retention.hidings(this.#storagePage(compactor, ingester, 'all'), ingester.headMinMs);
    const isShortened = hidings.length > 0 || compactor.sizeExcess?.restEndMs !== undefined;
    const help = '1 while stored samples wait for deletion because the time or size of retention was lowered.';
    return single('timbala_retention_shortened', 'gauge', help, Number(isShortened));
  }

  #ingesterStatus(): Promise<IngesterStatus> {
    return this.#sources.ingester.call('status', undefined);
  }

  runtimeInfo(): RuntimeInfo {
    const { config, facts, startMs, clock, condition } = this.#sources;
    return {
      startMs,
      nowMs: clock.nowMs(),
      workingDirectory: facts.workingDirectory,
      hostName: facts.hostName,
      corruptionsCount: condition().replay?.damage.filter(({ kind }) => kind === 'corrupt').length ?? 0,
      threadsCount: facts.processorsCount,
      retention: config.given.retention ?? '10y',
    };
  }

  /** It lists only the deletes and the entries of retention of these tenants. */
  async storageStatus(tenants: Tenants = 'all'): Promise<StorageStatusPage> {
    const [compactor, ingester] = await Promise.all([this.#sources.compactorReports.latest(), this.#ingesterStatus()]);
    return this.#storagePage(compactor, ingester, tenants);
  }

  #storagePage(compactor: CompactorReport, ingester: IngesterStatus, tenants: Tenants): StorageStatusPage {
    const { config, clock, condition } = this.#sources;
    const { httpAdvertise, retention, cluster } = config;
    const { member, backups, bucket } = condition();
    const timeMs = cluster ? member?.retentionMs : retention.timeMs;
    return storageStatusPage({
      instance: formatHostPort(httpAdvertise),
      nowMs: clock.nowMs(),
      compactor,
      ingester,
      // A cluster without a time limit reports 0.
      retention: { timeMs: timeMs === 0 ? undefined : timeMs, sizeBytes: retention.sizeBytes },
      backups,
      bucket: shownBucket(bucket, compactor.moves, clock.nowMs()),
      tenants,
      isMember: cluster !== undefined,
    });
  }

  /** If a thread does not answer, the page shows this as a problem. `tenants`: those whose metrics it may name. */
  async nodeStatus(tenants: Tenants): Promise<NodeStatusPage> {
    const { config, facts, plan, startMs, clock, writeRoom, usage, condition } = this.#sources;
    const [own, ingester, cluster, ofSeries] = await Promise.all([
      this.#ownProblems(tenants),
      this.#ingesterStatus().catch(reportIfBug),
      condition().member?.status(),
      this.#seriesProblems({ tenants, seesNodes: true }),
    ]);
    const { version, runtimeVersion, hostName, processorsCount } = facts;
    return nodeStatusPage({
      version,
      runtimeVersion,
      prometheusVersion,
      hostName,
      processorsCount,
      startedMs: startMs,
      nowMs: clock.nowMs(),
      isReady: condition().isReady,
      problems: bySeverity([...own.problems, ...ofSeries, ...eventProblems(cluster?.events ?? [])]),
      plan,
      residentBytes: usage().residentBytes,
      writeQueueBytes: writeRoom.heldBytes,
      ingester,
      given: config.given,
    });
  }

  /** Asks no other member. */
  async #ownProblems(tenants: Tenants): Promise<OwnProblems> {
    const { config, plan, queries, configuration, rules, scraping, retention, usage, condition } = this.#sources;
    const { clock, bugs, failingWork } = this.#sources;
    const [storage, ingester, ruleProblems, delivery, scrapeProblems, jobs] = await Promise.all([
      this.storageStatus().catch(reportIfBug),
      this.#ingesterStatus().catch(reportIfBug),
      rules.problems(tenants),
      rules.delivery(tenants),
      tenants === 'all' ? scraping.problems().catch(fallBackTo([])) : [],
      tenants === 'all' ? scraping.jobs().catch(reportIfBug) : undefined,
    ]);
    const { isReady, member, replay, openPort, hasAuthentication } = condition();
    const file = configuration.inForce;
    const problems = problemsOf({
      isReady,
      nowMs: clock.nowMs(),
      bugs: bugs(),
      hindrance: member?.hindrance,
      repairFailures: member?.repairFailures,
      storage,
      generationsCount: ingester?.generationsCount ?? 0,
      pairLabels: { found: ingester?.pairLabels ?? [], given: config.replicaLabels },
      replay,
      queryWorkersDiedCount: queries.respawnsCount,
      residentBytes: usage().residentBytes,
      memoryBytes: plan.memoryBytes,
      openPort,
      file,
      configProblems: configuration.problems(),
      ruleProblems: [...ruleProblems, ...alertProblems(delivery, file, tenants === 'all')],
      scrapeProblems,
      // A reason may name a rule or a series of any tenant.
      workProblems: tenants === 'all' ? failingWork.problems() : [],
      limitProblems: retention.problems(storage, ingester?.headMinMs),
    });
    return {
      problems: this.#withNotes(problems),
      alerting: alertingStateOf(delivery, file),
      hasAuthentication,
      storesExternalLabels: file.externalLabels.areStored,
      jobs,
    };
  }

  #seriesProblems({ tenants, seesNodes }: ProblemReader): Promise<Problem[]> {
    const { series } = this.#sources;
    const found = seesNodes
      ? series.problems(tenants).then((problems) => this.#withNotes(problems))
      : series.gather(tenants).then(({ page }) => refusalsForTenants(page));
    return found.catch(fallBackTo([]));
  }

  #withNotes(problems: readonly Problem[]): Problem[] {
    const { config, configuration } = this.#sources;
    const origins = { variableOptions: config.variableOptions, file: configuration.lines };
    return problems.map((problem) => ({ ...problem, remedy: withSettingNotes(problem.remedy, origins) }));
  }

  async settings(): Promise<SettingsPage> {
    const { config, configuration, limits, condition } = this.#sources;
    const [{ settingsPage }] = await Promise.all([import('./settings.ts'), limits.settled]);
    // A cluster reports 0 until a member has set its retention.
    const clusterRetentionMs = condition().member?.retentionMs || undefined;
    return settingsPage({ file: configuration.inForce, limits: limits.current, config, clusterRetentionMs });
  }
}
