// Gathers the figures of a node's threads, for its metrics and its status pages.
import { fallBackTo, reportIfBug } from '../../base/index.ts';
import {
  type NodeStatusPage,
  type Problem,
  prometheusVersion,
  type RuntimeInfo,
  type SettingsPage,
  type ShownRetention,
  type StorageStatusPage,
} from '../../api/index.ts';
import type { RpcPeer } from '../../base/index.ts';
import type { Members } from '../../cluster/members/index.ts';
import type { Tenants } from '../../model/index.ts';
import type { BugTally, Clock, Hashes, ProcessUsage, Threads } from '../../ports/index.ts';
import type { AccessHealth } from '../access/index.ts';
import type { CompactorReport, IngesterStatus, ReplayReport } from '../../storage/index.ts';
import type { BodyRoom } from '../common/body-room.ts';
import type { ClusterMember } from '../cluster/member.ts';
import { formatHostPort, type NodeConfig, type NodeFacts } from '../common/config.ts';
import { withSettingNotes } from '../common/setting-notes.ts';
import type { NodeConfiguration } from '../config-files/configuration.ts';
import type { FailingWork } from '../common/failing-work.ts';
import type { OpenPort } from '../http/open-ports.ts';
import type { MemoryPlan } from '../common/memory-plan.ts';
import type { NodeFeature, NodeView, OwnProblems } from '../common/feature.ts';
import { NodeMetrics } from '../metrics/node-metrics.ts';
import type { MetricFamily } from '../common/metric-registry.ts';
import { threadFamilies } from '../metrics/thread-metrics.ts';
import type { QueryPool } from '../query/pool.ts';
import type { CompactorReports } from '../storage/compactor-reports.ts';
import type { IngesterHandlers } from '../storage/ingester-protocol.ts';
import { traceOfHidden } from './hidden-problems.ts';
import { certificateMetrics, certificateProblems, type CertificateSources } from './certificates.ts';
import { ClusterProblems, type ProblemReader } from './cluster-problems.ts';
import { nodeStatusPage } from './node-status.ts';
import { bySeverity, eventProblems, problemsOf } from './problems.ts';
import { type StorageSources, storageStatusPage } from './storage-status.ts';
import { Vitals } from './vitals.ts';

/** What changes while the node starts and runs. */
export interface NodeCondition {
  readonly isReady: boolean;
  readonly member: ClusterMember | undefined;
  readonly replay: ReplayReport | undefined;
  readonly openPorts: readonly OpenPort[];
  /** Undefined until the node listens. */
  readonly hasAuthentication: boolean | undefined;
}

export interface ReporterSources {
  /** Undefined without a web configuration file. */
  /** These problems name addresses and users, so they are for operators. */
  readonly clientProblems: () => readonly Problem[];
  readonly accessHealth: () => Promise<AccessHealth | undefined>;
  readonly certificates: () => CertificateSources;
  readonly hashes: Hashes;
  readonly config: NodeConfig;
  readonly facts: NodeFacts;
  readonly plan: MemoryPlan;
  readonly startMs: number;
  readonly clock: Clock;
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly compactorReports: CompactorReports;
  readonly queries: QueryPool;
  readonly configuration: Pick<NodeConfiguration, 'inForce' | 'lines' | 'metrics' | 'problems' | 'readMs'>;
  readonly features: readonly NodeFeature<never>[];
  readonly writeRoom: BodyRoom;
  readonly members: Members;
  readonly threads: Threads;
  readonly failingWork: FailingWork;
  usage(): ProcessUsage;
  bugs(): BugTally;
  condition(): NodeCondition;
  /** What features add to the page Storage. */
  forStorage(compactor: CompactorReport): Pick<StorageSources, 'backups' | 'bucket'>;
  /** These problems are counted for the whole cluster. */
  seriesProblems(reader: ProblemReader): Promise<Problem[]>;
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
    const [cluster, ingester, compactor, threads] = await Promise.all([
      condition().member?.collect(),
      this.#ingesterStatus().catch(reportIfBug),
      compactorReports.latest().catch(reportIfBug),
      this.#sources.threads.usage(),
    ]);
    const view = this.#view(compactor, ingester);
    const ofFeatures = await Promise.all(
      this.#sources.features.map(async (feature) => Promise.resolve(feature.metrics(view)).catch(fallBackTo([]))),
    );
    const { isReady, replay } = condition();
    const collected = {
      cluster,
      ingester,
      compactor: compactor?.status,
      replay,
      usage: usage(),
      bugsCount: this.#sources.bugs().count,
      mismatchesCount: this.#sources.failingWork.totalOf('rewrite-mismatch'),
      memoryBytes: this.#sources.plan.memoryBytes,
      isReady,
      queriesActiveCount: queries.scheduler.activeCount,
      queriesWaitingCount: queries.scheduler.waitingCount,
      queryWorkerRespawnsCount: queries.respawnsCount,
      queryPartsSharedCount: queries.partsSharedCount,
      queryHelpsCount: queries.helpsCount,
      queryWorkerLoansCount: queries.loansCount,
      writeQueueBytes: writeRoom.heldBytes,
    };
    this.vitals.note(collected, queries.callsCount, clock.monotonicMs());
    return [
      ...this.metrics.families(collected),
      ...threadFamilies(threads),
      ...this.#sources.configuration.metrics(),
      ...((await this.#sources.accessHealth())?.metrics ?? []),
      ...certificateMetrics(this.#sources.certificates(), clock.nowMs()),
      ...ofFeatures.flat(),
    ];
  }

  #view(compactor: CompactorReport | undefined, ingester: IngesterStatus | undefined): NodeView {
    const storage = compactor && ingester && this.#storagePage(compactor, ingester, 'all');
    return { file: this.#sources.configuration.inForce, storage, headMinMs: ingester?.headMinMs };
  }

  #ingesterStatus(): Promise<IngesterStatus> {
    return this.#sources.ingester.call('status', undefined);
  }

  async retention(): Promise<ShownRetention> {
    const { timeMs, sizeBytes } = this.#sources.config.retention;
    const keptMs = (await this.storageStatus().catch(reportIfBug))?.retention.keptMs ?? timeMs;
    const { formatDuration } = await import('../../promql/numbers/index.ts');
    return { time: formatDuration(keptMs), sizeBytes };
  }

  async runtimeInfo(): Promise<RuntimeInfo> {
    const { facts, startMs, clock, configuration, condition } = this.#sources;
    return {
      startMs,
      nowMs: clock.nowMs(),
      workingDirectory: facts.workingDirectory,
      hostName: facts.hostName,
      corruptionsCount: condition().replay?.damage.filter(({ kind }) => kind === 'corrupt').length ?? 0,
      threadsCount: facts.processorsCount,
      retention: await this.retention(),
      isConfigValid: configuration.inForce.mistake === '',
      configReadMs: configuration.readMs ?? startMs,
    };
  }

  /** The status lists only the deletes and the entries of retention of these tenants. */
  async storageStatus(tenants: Tenants = 'all'): Promise<StorageStatusPage> {
    const [compactor, ingester] = await Promise.all([this.#sources.compactorReports.latest(), this.#ingesterStatus()]);
    return this.#storagePage(compactor, ingester, tenants);
  }

  #storagePage(compactor: CompactorReport, ingester: IngesterStatus, tenants: Tenants): StorageStatusPage {
    const { config, clock, condition } = this.#sources;
    const { httpAdvertise, retention, cluster } = config;
    const { member } = condition();
    const timeMs = cluster ? member?.retentionMs : retention.timeMs;
    return storageStatusPage({
      instance: formatHostPort(httpAdvertise),
      nowMs: clock.nowMs(),
      compactor,
      ingester,
      // A cluster without a time limit reports 0.
      retention: { timeMs: timeMs === 0 ? undefined : timeMs, sizeBytes: retention.sizeBytes },
      ...this.#sources.forStorage(compactor),
      tenants,
      isMember: cluster !== undefined,
    });
  }

  /** If a thread does not answer, the page shows this as a problem. `tenants`: those whose metrics it may name. */
  async nodeStatus(tenants: Tenants): Promise<NodeStatusPage> {
    const { config, facts, plan, startMs, clock, writeRoom, usage, condition } = this.#sources;
    const problemsFor = async (seen: Tenants): Promise<Problem[]> => {
      const [own, ofSeries] = await Promise.all([
        this.#ownProblems(seen),
        this.#seriesProblems({ tenants: seen, seesNodes: true }),
      ]);
      return [...own.problems, ...ofSeries];
    };
    const [shown, all, ingester, cluster] = await Promise.all([
      problemsFor(tenants),
      tenants === 'all' ? [] : problemsFor('all'),
      this.#ingesterStatus().catch(reportIfBug),
      condition().member?.status(),
    ]);
    const listed = [...shown, ...eventProblems(cluster?.events ?? [])];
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
      problems: bySeverity([...listed, ...traceOfHidden(shown, all)]),
      plan,
      residentBytes: usage().residentBytes,
      writeQueueBytes: writeRoom.heldBytes,
      ingester,
      given: config.given,
    });
  }

  /** Asks no other member. */
  async #ownProblems(tenants: Tenants): Promise<OwnProblems> {
    const { config, plan, queries, configuration, features, usage, condition } = this.#sources;
    const { clock, bugs, failingWork, compactorReports } = this.#sources;
    const [compactor, ingester] = await Promise.all([
      compactorReports.latest().catch(reportIfBug),
      this.#ingesterStatus().catch(reportIfBug),
    ]);
    const view = this.#view(compactor, ingester);
    const ofFeatures = await Promise.all(features.map(async (feature) => feature.problems(view, tenants)));
    const { isReady, member, replay, openPorts, hasAuthentication } = condition();
    const problems = problemsOf({
      isReady,
      nowMs: clock.nowMs(),
      bugs: bugs(),
      memberState: member?.state,
      hindrance: member?.hindrance,
      repairFailures: member?.repairFailures,
      ...view,
      generationsCount: ingester?.generationsCount ?? 0,
      pairLabels: { found: ingester?.pairLabels ?? [], given: config.replicaLabels },
      replay,
      queryWorkersDiedCount: queries.respawnsCount,
      residentBytes: usage().residentBytes,
      memoryBytes: plan.memoryBytes,
      openPorts,
      others: [
        // A reason may name a rule or a series of any tenant.
        ...(tenants === 'all' ? failingWork.problems() : []),
        ...(tenants === 'all' ? this.#sources.clientProblems() : []),
        ...configuration.problems(),
        ...((await this.#sources.accessHealth())?.problems ?? []),
        ...certificateProblems(this.#sources.certificates(), clock.nowMs()),
        ...ofFeatures.flatMap((each) => each.problems),
      ],
    });
    const key = member?.protection.key;
    const ofKey = key && {
      keyHash: this.#sources.hashes.keyed(key, 'key hash'),
      allowsPlain: config.cluster?.allowsPlainPeers,
    };
    return Object.assign({ alerting: 'unneeded', hasAuthentication, ...ofKey }, ...ofFeatures, {
      problems: this.#withNotes(problems),
    });
  }

  async #seriesProblems(reader: ProblemReader): Promise<Problem[]> {
    return this.#withNotes(await this.#sources.seriesProblems(reader).catch(fallBackTo([])));
  }

  #withNotes(problems: readonly Problem[]): Problem[] {
    const { config, configuration } = this.#sources;
    const origins = { variableOptions: config.variableOptions, file: configuration.lines };
    return problems.map((problem) => ({ ...problem, remedy: withSettingNotes(problem.remedy, origins) }));
  }

  async settings(): Promise<SettingsPage> {
    const file = this.#sources.configuration.inForce;
    const groups = await Promise.all(this.#sources.features.map((feature) => feature.shownSettings(file)));
    return Object.assign({ file: file.path ?? null, mistake: file.mistake || null }, ...groups);
  }
}
