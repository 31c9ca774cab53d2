// Starts one node from its configuration and ports, and stops it again. The main thread does HTTP and coordination, the
// ingester accepts writes, the compactor maintains parts, and query workers answer queries. The node accepts writes as
// soon as its socket is open. Queries get 503 until the WAL of earlier runs is in the head. The cluster's code is
// loaded only when it is used, so that a single node starts faster.
import { type DocumentSet } from '../documents/index.ts';
import { type ErrorCode, errorMessage, hasCode, present, TimbalaError, yearMs } from '../base/index.ts';
import type { Matcher } from '../model/index.ts';
import {
  type Disk,
  type DiskLock,
  type HttpServer,
  type Network,
  type OpenObjectStore,
  type ProcessUsage,
  type Threads,
  randomHex,
} from '../ports/index.ts';
import { encodeSelectors, hasRoom, mayHoldTenants, type ReplayReport } from '../storage/index.ts';
import { BackupService } from './backups/service.ts';
import type { OwnBackups } from './backups/own-backups.ts';
import { BucketService } from './bucket/service.ts';
import type { BodyQueue } from './write/body-queue.ts';
import { mayStopCheck } from './cluster/may-stop.ts';
import type { ClusterMember } from './cluster/member.ts';
import type { ClusterStatusPage } from './cluster/status.ts';
import { ClusterWriteQueue } from './cluster/write-queue.ts';
import { formatHostPort, type NodeConfig, type NodeFacts } from './config.ts';
import type { CheckedFile } from './config-files/checked-file.ts';
import { type ConfigurationPorts, NodeConfiguration } from './config-files/configuration.ts';
import { HttpFront, type HttpFrontPorts } from './http/front.ts';
import { IngesterClient } from './write/ingester-client.ts';
import { StorageThreads } from './storage/storage-threads.ts';
import { closeGraceMs } from './bounds.ts';
import { FollowedLimits } from './limits/followed-limits.ts';
import { questionsTo, SeriesService } from './limits/series-service.ts';
import { planMemory } from './memory-plan.ts';
import { optionFlags } from './options.ts';
import { QueryPool } from './query/pool.ts';
import type { NodeModules, StorageStart } from './role.ts';
import { OtlpWorker } from './write/otlp-worker.ts';
import { logRetentionChange } from './storage/retention-log.ts';
import { RetentionService } from './limits/retention-service.ts';
import { nodeRoutes } from './routes.ts';
import { openDocuments } from './documents/document-file.ts';
import { DocumentService } from './documents/document-service.ts';
import { RuleService } from './rules/service.ts';
import { SelfScrape } from './write/self-scrape.ts';
import { NodeReporter } from './status/reporter.ts';
import { DeleteAllowance } from './tenants/delete-allowance.ts';
import { TenantSwitch } from './tenants/switch.ts';
import { WriteReport } from './write/write-report.ts';

export interface NodePorts extends HttpFrontPorts, Omit<ConfigurationPorts, 'readText'> {
  readonly network: Network;
  /** For the main thread, which touches no samples on it. Each worker opens its own. */
  readonly disk: Disk;
  readonly usage: () => ProcessUsage;
  readonly threads: Threads;
  /** Its errors have this code; by default WEB_CONFIG. */
  readonly readText: (path: string, code?: ErrorCode) => string;
  readonly openObjects: OpenObjectStore;
}

export interface StartedNode {
  readonly address: HttpServer['address'];
  /** Rejects if the node can't continue because its ingester or its compactor has ended. Never resolves. */
  readonly failed: Promise<never>;
  /** Resolves when the WAL of earlier runs is in the head and the node answers queries. */
  readonly ready: Promise<ReplayReport>;
  /** Reads the configuration, the web configuration and the keys of gossip again. Logs their mistakes, and rejects with them. */
  reload(): Promise<void>;
  /** Reads the keys of gossip again. Rejects with GOSSIP_KEY and then keeps the old keys. */
  reloadKeys(): Promise<void>;
  /** Stops accepting requests, finishes the accepted ones and closes the WAL. */
  close(): Promise<void>;
}

const lockPath = 'lock';
/** Part of the answer of /-/ready. The node is still ready, because it answers queries. */
const diskFullText = 'The disk is full: writes are refused until there is room.';
/** This file exists if the directory has ever belonged to a cluster member (docs/formats/state.md). */
const clusterRecordPath = 'cluster/record';
/** Longer than any retention, and exact when subtracted from a timestamp. */
const foreverMs = 1_000 * yearMs;

/** Throws DIRECTORY_LOCKED, CLUSTER_EXPECTED, HTTP_BIND_FAILED, and the errors of storage when it opens. */
export async function startNode(
  config: NodeConfig,
  modules: NodeModules,
  ports: NodePorts,
  facts: NodeFacts,
): Promise<StartedNode> {
  const lock = ports.disk.lock(lockPath);
  if (!config.cluster && ports.disk.exists(clusterRecordPath)) {
    lock.release();
    throw new TimbalaError(
      'CLUSTER_EXPECTED',
      `${config.dataDirectory} belongs to a member of a cluster; start it with --peers or --gossip-bind-addr. ` +
        'To open a copy by itself, give it an address that no member has: --gossip-bind-addr=127.0.0.1:17946',
    );
  }
  let documents: DocumentSet;
  try {
    documents = openDocuments(ports, config.cluster !== undefined);
  } catch (error) {
    lock.release();
    throw error;
  }
  const node = new Node(config, modules, ports, facts, lock, documents);
  try {
    await Promise.race([node.listen(), node.failed]);
  } catch (error) {
    await node.close();
    throw reasonOf(error);
  }
  return node;
}

/** If a worker ended with an error of Timbala, that error explains more than the end of the worker. */
function reasonOf(error: unknown): unknown {
  const cause = hasCode(error, 'WORKER_DIED') && error instanceof Error ? error.cause : undefined;
  return /^[A-Z]+(?:_[A-Z]+)+: /.test(errorMessage(cause)) ? cause : error;
}

class Node implements StartedNode {
  readonly #config: NodeConfig;
  readonly #ports: NodePorts;
  readonly #facts: NodeFacts;
  readonly #lock: DiskLock;
  readonly #startMs: number;
  readonly #storage: StorageThreads;
  readonly #storageStart: StorageStart;
  readonly #queue: BodyQueue;
  readonly #otlp: OtlpWorker;
  readonly #queries: QueryPool;
  readonly #reporter: NodeReporter;
  readonly #selfScrape: SelfScrape;
  readonly #backups: BackupService;
  readonly #bucket: BucketService;
  readonly #documents: DocumentService;
  readonly #configuration: NodeConfiguration;
  readonly #rules: RuleService;
  readonly #limits: FollowedLimits;
  readonly #retention: RetentionService;
  readonly #series: SeriesService;
  readonly #tenantSwitch: TenantSwitch;
  readonly ready: Promise<ReplayReport>;
  readonly failed: Promise<never>;
  #ownBackups: OwnBackups | undefined;
  #front: HttpFront | undefined;
  #member: ClusterMember | undefined;
  #replay: ReplayReport | undefined;
  readonly #memberFailed = Promise.withResolvers<never>();
  #isClosing = false;

  constructor(
    config: NodeConfig,
    modules: NodeModules,
    ownPorts: NodePorts,
    facts: NodeFacts,
    lock: DiskLock,
    documents: DocumentSet,
  ) {
    this.#config = config;
    this.#bucket = new BucketService(ownPorts);
    const ports = { ...ownPorts, workers: this.#bucket.serving(ownPorts.workers) };
    this.#ports = ports;
    this.#facts = facts;
    this.#lock = lock;
    const { clock, log, workers } = ports;
    this.#startMs = clock.nowMs();
    const { dataDirectory, logLevel, evaluationIntervalMs, replicaLabels } = config;
    // In a cluster, retention is part of the cluster state, which storage gets through the protocols. The limit by size
    // results from the limits of all members; this node only contributes its own.
    const { sizeBytes } = config.retention;
    const retention = config.cluster ? { timeMs: foreverMs, sizeBytes } : config.retention;
    const memory = planMemory(
      facts.memoryBytes,
      facts.processorsCount,
      config.cluster !== undefined,
      config.lanesCount,
    );
    const start: StorageStart = {
      dataDirectory,
      retention,
      modules,
      logLevel,
      memory,
      evaluationIntervalMs,
      replicaLabels,
    };
    this.#storageStart = start;
    const questions = questionsTo(() => this.#member?.forLimits);
    this.#storage = new StorageThreads(ports, start, config.cluster !== undefined, questions);
    const { ingester, compactor } = this.#storage;
    this.#queue = config.cluster
      ? new ClusterWriteQueue(clock, () => this.#joinedMember())
      : new IngesterClient(ingester, clock);
    this.#otlp = new OtlpWorker(workers, clock, {
      logLevel,
      requestBytesMax: memory.requestBytesMax,
      settings: config.otlp,
    });
    this.#queries = new QueryPool({
      workers,
      clock,
      log,
      start,
      ingester,
      compactor,
      ruleReports: () => this.#rules.gatherReports(),
      clusterReads: config.cluster && {
        open: (selection, options) => this.#joinedMember().openRead(selection, options),
        owners: (partition) => this.#joinedMember().owners(partition),
        suspectOwn: () => this.#joinedMember().suspectOwn(),
      },
    });
    this.#limits = new FollowedLimits(documents, log);
    this.#series = new SeriesService(ingester, this.#limits, () => this.#member?.forLimits);
    this.#retention = new RetentionService({
      clock,
      log,
      documents,
      limits: this.#limits,
      compactor,
      isConfirmed: () => this.#configuration.confirmsLimits,
      timeMs: config.retention.timeMs,
      member: config.cluster && (() => this.#member),
    });
    const tenantSwitch = new TenantSwitch({
      log,
      inCluster: config.cluster && (async () => this.#joinedMember().turnOnTenants()),
      inDirectory: () => compactor.call('allowTenants', undefined),
    });
    this.#tenantSwitch = tenantSwitch;
    this.#rules = new RuleService({
      ...ports,
      tenantSwitch,
      documents,
      start: { logLevel, rulesBytesMax: start.memory.rulesBytesMax },
      queries: this.#queries,
      queue: this.#queue,
      keptOf: (tenant) => this.#retention.keptOf(tenant),
      member: config.cluster && (() => this.#joinedMember()),
    });
    this.#documents = new DocumentService({
      clock,
      log,
      documents,
      others: config.cluster && (() => present(this.#joinedMember().forRules.documents, 'the exchange of documents')),
      checkRules: (all) => this.#rules.check(all),
      reviewLimits: (text) => this.#retention.review(text),
    });
    this.#configuration = new NodeConfiguration(ports, {
      path: config.configFile,
      documents: this.#documents,
      readRuleFiles: (files) => this.#rules.readFiles(files),
      apply: (file) => this.#applyFile(file),
      followLimits: () => this.#retention.follow(),
    });
    this.#reporter = new NodeReporter({
      configuration: this.#configuration,
      rules: this.#rules,
      series: this.#series,
      retention: this.#retention,
      config,
      facts,
      clock,
      plan: memory,
      startMs: this.#startMs,
      ingester,
      compactorReports: this.#storage.reports,
      queries: this.#queries,
      writeRoom: this.#queue.room,
      usage: ports.usage,
      threads: ports.threads,
      condition: () => ({
        isReady: this.#isReady,
        member: this.#member,
        replay: this.#replay,
        backups: this.#ownBackups?.status(),
        bucket: this.#bucket.status(),
        openPort: this.#front?.openPort,
      }),
    });
    this.#selfScrape = new SelfScrape({
      queue: this.#queue,
      clock,
      log,
      instance: formatHostPort(config.httpAdvertise),
      collect: () => this.#reporter.collect(),
    });
    this.#backups = new BackupService({
      ...ports,
      storage: { ingester, compactor, start, workers },
      documents: this.#documents,
      tenantSwitch,
      isReady: () => this.#isReady,
      member: config.cluster && (() => this.#joinedMember().backups),
    });
    this.failed = Promise.race([
      this.#storage.ended.catch((error: unknown) =>
        this.#isClosing ? new Promise<never>(() => {}) : Promise.reject(error),
      ),
      this.#memberFailed.promise,
    ]);
    // Prevents an unhandled rejection if the node is closed before anyone awaits this promise.
    this.failed.catch(() => {});
    this.ready = this.#awaitReplay();
    this.ready.catch(() => {});
  }

  #joinedMember(): ClusterMember {
    if (this.#member) return this.#member;
    throw this.#config.cluster
      ? new TimbalaError('CLUSTER_NOT_JOINED', 'this node is starting')
      : new TimbalaError('CLUSTER_STANDALONE', 'this node is not in a cluster; see --peers and --gossip-bind-addr');
  }

  get address(): HttpServer['address'] {
    const address = this.#front?.address;
    if (!address) throw new TimbalaError('NODE_NOT_STARTED', 'the node has no address before it listens');
    return address;
  }

  async #awaitReplay(): Promise<ReplayReport> {
    const report = await this.#storage.ingester.call('replayed', undefined);
    this.#replay = report;
    const { segmentsCount, seriesCount, samplesCount, sizeBytes, durationMs, damage } = report;
    const fields = { segmentsCount, seriesCount, samplesCount, sizeBytes, durationMs: Math.round(durationMs) };
    this.#ports.log.info('log-recovered', { ...fields, damagesCount: damage.length });
    for (const each of damage)
      this.#ports.log[each.kind === 'torn-tail' ? 'warn' : 'error']('log-damaged', { ...each });
    return report;
  }

  /** Opens the ports for other nodes and begins to look for the cluster. */
  async #openMember(): Promise<void> {
    const { cluster, retention, given } = this.#config;
    const { ingester, compactor, replicaIngester, replicaCompactor } = this.#storage;
    if (!cluster || !replicaIngester || !replicaCompactor) return;
    const hasClientsWaiting = (): boolean => this.#queue.room.isOverHalf;
    const actors = { ingester, compactor, replicaIngester, replicaCompactor, hasClientsWaiting };
    const isRetentionGiven = given.retention !== undefined && retention.namesTime;
    const start = this.#storageStart;
    const { ClusterMember: Member } = await import('./cluster/member.ts');
    const answerShareCall = (message: Uint8Array): Promise<Uint8Array> => this.#backups.answerMember(message);
    this.#member = await Member.open(
      {
        config: cluster,
        retention,
        isRetentionGiven,
        start,
        actors,
        vitals: () => this.#reporter.vitals.current,
        answerShareCall,
        documents: this.#documents.own,
        wantedRetention: () => this.#retention.wanted,
        onTenants: () => this.#tenantSwitch.noteHeard(),
        reportRules: () => this.#rules.reportForPeer(),
      },
      this.#ports,
    );
    this.#member.failed.catch((error: unknown) => this.#memberFailed.reject(error));
  }

  /** The sections that stay on this node. The bucket comes first, because only it can still fail, as for keys of the environment. */
  async #applyFile({ bucket, alerting, backup }: CheckedFile): Promise<void> {
    if (backup && !this.#ownBackups) {
      const { OwnBackups: Backups } = await import('./backups/own-backups.ts');
      this.#ownBackups = new Backups(this.#ports, this.#backups, () => this.#isReady);
    }
    await this.#bucket.apply(bucket);
    this.#rules.setAlerting(alerting);
    if (!this.#isClosing) this.#ownBackups?.apply(backup);
  }

  async reload(): Promise<void> {
    const hasKeys = this.#config.cluster?.gossipKeyFile !== undefined;
    // The files are independent. A mistake in a rule must not keep a revoked password valid.
    const outcomes = await Promise.allSettled([
      this.#front?.reload(),
      hasKeys && this.reloadKeys(),
      this.#configuration.reload(),
    ]);
    const [first, ...others] = outcomes.flatMap((outcome) =>
      outcome.status === 'rejected' ? [outcome.reason as unknown] : [],
    );
    if (others.length > 0) throw new Error([first, ...others].map(errorMessage).join('\n'));
    if (first) throw first;
  }

  async reloadKeys(): Promise<void> {
    const { gossipKeys, log } = this.#ports;
    try {
      const keys = gossipKeys();
      await this.#member?.setGossipKeys(keys);
      this.#front?.setSessionKeys(keys);
      log.info('gossip-keys-read', { keysCount: keys.length });
    } catch (error) {
      log.error('gossip-keys-not-read', { error });
      throw error;
    }
  }

  get #isReady(): boolean {
    return (
      this.#replay !== undefined && !this.#isClosing && (!this.#config.cluster || (this.#member?.isReady ?? false))
    );
  }

  async listen(): Promise<void> {
    const { clock, log } = this.#ports;
    const { version, hostName } = this.#facts;
    const front = await HttpFront.open(this.#config, this.#ports, {
      version,
      hostName,
      nameInCluster: () => this.#member?.name,
    });
    this.#front = front;
    await this.#series.opened;
    await this.#configuration.start();
    await this.#openMember();
    // Both answer once they have opened their files. If they can't, the node must not open its port.
    await this.#storage.ingester.call('status', undefined);
    if (mayHoldTenants(this.#ports.disk)) this.#tenantSwitch.noteSaved();
    await this.#retention.start();
    logRetentionChange(this.#config, this.#ports.disk, log);
    // Not earlier: the first write does not need this thread, and would wait for a processor while it loads its code.
    this.#queries.start();
    const deletes = new DeleteAllowance(clock);
    const routes = nodeRoutes({
      ...front.dependencies,
      queue: this.#queue,
      otlp: this.#otlp,
      queries: this.#queries,
      queryActivity: this.#queries.watched,
      writeReport: new WriteReport(clock, log, this.#reporter.metrics),
      version: this.#facts.version,
      runtimeVersion: this.#facts.runtimeVersion,
      flags: optionFlags(this.#config.given),
      isAdminOn: this.#config.isHttpAdminOn,
      externalUrl: this.#config.externalUrl,
      interfaceFiles: this.#facts.interfaceFiles,
      isReady: () => this.#isReady,
      limitation: () => (hasRoom(this.#ports.disk) ? undefined : diskFullText),
      hindrance: () => this.#member?.diskTrouble,
      mayStop: mayStopCheck(clock, () => this.#member?.freshStatus() ?? this.#clusterStatus()),
      reporter: this.#reporter,
      threads: this.#ports.threads,
      series: this.#series,
      documents: this.#documents,
      tenantSwitch: this.#tenantSwitch,
      reload: () => this.reload(),
      allowDelete: (tenant) => deletes.take(tenant),
      backfill: (call) => this.#rules.backfill(call),
      cluster: {
        status: () => this.#clusterStatus(),
        decommission: async (isForced) => this.#joinedMember().decommission(isForced),
        recommission: async () => this.#joinedMember().recommission(),
        remove: async (target) => this.#joinedMember().remove(target),
      },
      clusterStatus: () => this.#clusterStatus(),
      answerBackup: (message, mayChange) => this.#backups.answer(message, mayChange),
      ingester: this.#storage.ingester,
      compactor: this.#storage.compactor,
      deleteSeries: (selectors, startMs, endMs) => this.#deleteSeries(selectors, startMs, endMs),
      nowMs: () => clock.nowMs(),
    });
    await front.listen(routes, {
      metrics: this.#reporter.metrics,
      tenantSwitch: this.#tenantSwitch,
      writeRoom: this.#queue.room,
      isReady: () => this.#isReady,
    });
    // Not earlier: a member must know its store, which it names in the bucket.
    const nodeName = this.#member?.name ?? `${hostName} ${formatHostPort(this.address)}`;
    this.#bucket.begin(nodeName, (settings) => this.#storage.compactor.notify('setBucket', settings));
    const { here, elsewhere } = front.urls;
    this.#reporter.vitals.setWebUrl(elsewhere);
    log.info('node-started', {
      version,
      runtimeVersion: this.#facts.runtimeVersion,
      dataDirectory: this.#config.dataDirectory,
      address: formatHostPort(this.address),
      memoryBytes: this.#facts.memoryBytes,
      durationMs: Math.round(clock.nowMs() - this.#startMs),
    });
    // The status pages need figures before the first scrape of the node's own metrics.
    void this.#reporter.collect().catch(() => undefined);
    // A single node stores its own metrics from now on, and a member as soon as it is active. `failed` reports errors.
    const active = this.#member?.active ?? Promise.resolve();
    active.then(() => this.#selfScrape.start()).catch(() => undefined);
    void Promise.all([this.ready, active]).then(
      () => {
        log.info('node-ready', { durationMs: Math.round(clock.nowMs() - this.#startMs), open: here });
        return this.#rules.start(elsewhere.replace(/\/$/, ''), this.#documents.start());
      },
      () => undefined,
    );
  }

  async #clusterStatus(): Promise<ClusterStatusPage> {
    if (this.#config.cluster) {
      const page = await this.#joinedMember().status();
      return { ...page, events: [...(page.events ?? []), ...this.#documents.problems()] };
    }
    const { standaloneStatus } = await import('./cluster/status.ts');
    return standaloneStatus(this.#isReady, this.#reporter.vitals.current);
  }

  /** Resolves when the delete is on disk here; in a cluster, on two members. */
  async #deleteSeries(selectors: readonly (readonly Matcher[])[], startMs: number, endMs: number): Promise<void> {
    const id = randomHex(this.#ports.random, 16);
    const encoded = encodeSelectors(selectors);
    if (this.#config.cluster) {
      await this.#joinedMember().delete({ id, matchers: encoded, fromMs: startMs, toMs: endMs });
    } else {
      await this.#storage.ingester.call('delete', [{ id, selectors: encoded, startMs, endMs }]);
      await this.#backups.noteDelete({ id, selectors, startMs, endMs });
    }
    this.#ports.log.info('series-deleted', { id, startMs, endMs });
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    this.#selfScrape.stop();
    this.#configuration.close();
    this.#documents.close();
    this.#ownBackups?.apply(undefined);
    await this.#rules.close();
    await this.#front?.close(closeGraceMs);
    await this.#queue.room.idle();
    await Promise.all([this.#otlp.close(), this.#queries.close(), this.#backups.close()]);
    await this.#member?.close();
    this.#bucket.close();
    await this.#storage.close();
    this.#lock.release();
  }
}
