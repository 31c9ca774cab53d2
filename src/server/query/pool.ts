// The main thread's client of the query workers. It limits the number of active queries and queues the others. A client
// that disconnects cancels its query. If a worker dies, only its own queries fail, and a new worker replaces it.
// Each worker has its own heap, compiled code and caches. So a further one starts only if a query would wait noticeably, and ends after
// five minutes in which none would have. The oldest stays.
// A further worker that is idle can be lent to a read of another member, and gets no queries meanwhile.
import {
  type ApiCall,
  ApiError,
  errorAnswer,
  readParameterTexts,
  tenantsOf,
  toApiError,
  type UsagePage,
} from '../../api/index.ts';
import {
  assert,
  errorMessage,
  hasCode,
  mib,
  minuteMs,
  reportIfBug,
  RpcPeer,
  secondMs,
  type Span,
  type Transferred,
} from '../../base/index.ts';
import { type ClusterReads, type ReaderMethods, ReadService } from '../../distributed/index.ts';
import { defaultTenant, type Tenants, tenantsText } from '../../model/index.ts';
import {
  type Clock,
  type HttpAnswer,
  type HttpRequest,
  type Log,
  waitAtMost,
  type Workers,
} from '../../ports/index.ts';
import { chooseEncoding } from './answer-encoder.ts';
import type { CompactorHandlers, IngesterHandlers } from '../storage/ingester-protocol.ts';
import { queryStuckMs, queryTimeoutMs } from '../bounds.ts';
import { QueryBudget } from './budget.ts';
import { QueryGate, type RulePace } from './gate.ts';
import { HelpDispatch } from './help-dispatch.ts';
import { QueryProgress } from './progress.ts';
import type {
  AnswerChunk,
  HelpWanted,
  QueryCall,
  QueryHandlers,
  QueryListener,
  StepsCall,
  StepsMessage,
} from './protocol.ts';
import { quickMsMax, SlowRules } from './slow-rules.ts';
import { transferSteps } from './steps-message.ts';
import type { StorageStart } from '../role.ts';
import type { NodeGlobals } from '../global-settings.ts';
import type { ReportOrder } from '../usage/index.ts';
import type { QueryWorker } from './query-worker.ts';
import type { TypedQuery, TypedResult } from './typed-query.ts';
import { WatchedQueries, type WatchedQuery } from './watched-queries.ts';

export interface QueryPoolOptions {
  readonly workers: Workers;
  readonly clock: Clock;
  readonly log: Log;
  readonly start: StorageStart;
  readonly globals: Pick<NodeGlobals, 'subqueryStepMs' | 'federatedLabels'>;
  readonly ingester: RpcPeer<IngesterHandlers>;
  readonly compactor: RpcPeer<CompactorHandlers>;
  readonly ruleReports: QueryListener['ruleReports'];
  readonly noteRead: QueryListener['noteRead'];
  /** Reads from the whole cluster. Undefined on a single node. */
  readonly clusterReads?: ClusterReads | undefined;
}

interface LentWorker {
  readonly peer: RpcPeer<ReaderMethods>;
  readonly giveBack: () => void;
}

type LoggedCall = Pick<QueryCall, 'id' | 'endpoint' | 'parameterTexts'>;

// Delay before a worker is replaced: a worker that dies at once would probably die again.
const respawnDelayMs = secondMs;
/** A worker that is busy for this long needs help. A new one takes about as long to start. */
const busyMsMax = 200;
/** A worker that has not opened after this time waits for the compactor, which may be busy with a flush for minutes. */
const openingMsMax = 2 * secondMs;
const unneededMsMax = 5 * minuteMs;
/** A node with less memory for all its queries can't spare a further worker for slow rules. */
const queriesBytesForSlowRulesMin = 512 * mib;

export class QueryPool {
  readonly watched: WatchedQueries;
  readonly budget: QueryBudget;
  readonly help = new HelpDispatch(() => this.#unusedCount);
  readonly #options: QueryPoolOptions;
  readonly #gate: QueryGate;
  readonly #slowRules: SlowRules;
  readonly #reads: ReadService | undefined;
  readonly #workers = new Set<QueryWorker>();
  #nextWorkerId = 1;
  #nextCallId = 1;
  /** When further workers were last needed. Monotonic. */
  #neededMs = 0;
  #isClosed = false;
  respawnsCount = 0;
  /** Parts of range queries that another worker has evaluated. */
  partsSharedCount = 0;
  /** Reads of other members that a worker was lent to. */
  loansCount = 0;

  constructor(options: QueryPoolOptions) {
    this.#options = options;
    this.watched = new WatchedQueries(options.clock, options.log);
    this.budget = new QueryBudget(options.clock, options.start.memory.queryBudget);
    this.#gate = new QueryGate(options.clock, options.start.memory.queriesActiveMax);
    this.#slowRules = new SlowRules(options.clock);
    this.#reads = options.clusterReads && new ReadService(options.clusterReads);
  }

  /** Starts the first worker. Calls wait for it. */
  start(): void {
    if (!this.#isClosed) this.#spawn();
  }

  get activeCount(): number {
    return this.#gate.activeCount + this.budget.turns.activeCount;
  }

  /** Number of calls since the start. */
  get callsCount(): number {
    return this.#nextCallId - 1;
  }

  get waitingCount(): number {
    return this.#gate.waitingCount + this.budget.turns.waitingCount;
  }

  #spawn(forRules?: RulePace): QueryWorker {
    const { workers, start, ingester, compactor } = this.#options;
    const id = this.#nextWorkerId++;
    this.#neededMs = this.#options.clock.monotonicMs();
    const [ingesterEnd, readerOfIngester] = workers.createChannel();
    const [compactorEnd, readerOfCompactor] = workers.createChannel();
    ingester.notify('connectReader', { readerId: id, channel: ingesterEnd }, [ingesterEnd]);
    compactor.notify('connectReader', { readerId: id, channel: compactorEnd }, [compactorEnd]);
    const [mainEnd, cluster] = this.#reads ? workers.createChannel() : [];
    const [replicaEnd, replica] = this.#reads ? workers.createChannel() : [];
    const channels = {
      ingester: readerOfIngester,
      compactor: readerOfCompactor,
      ...(cluster && replica && { cluster, replica }),
    };
    const handle = this.budget.sharedBy(workers).spawn('query', start, channels);
    const listener = {
      countIdle: (wantedCount: number) => this.#idleBeside(worker, wantedCount).length,
      helpWanted: (wanted: HelpWanted) => this.help.send(worker, wanted, this.#idleBeside(worker, wanted.count)),
      evaluateSteps: (call: StepsCall) => this.#evaluateSteps(worker, call),
      metadataOf: (asked: Parameters<QueryListener['metadataOf']>[0]) => ingester.call('metadataOf', asked),
      ruleReports: this.#options.ruleReports,
      noteRead: this.#options.noteRead,
    } satisfies Record<keyof QueryListener, unknown>;
    const peer = new RpcPeer<QueryHandlers>(handle.channel, listener);
    const endReads = (mainEnd && this.#reads?.serve(mainEnd)) ?? ((): void => undefined);
    const worker: QueryWorker = {
      id,
      handle,
      peer,
      replicaPeer: replicaEnd && new RpcPeer(replicaEnd),
      isLent: false,
      endReads,
      isOpen: false,
      spawnedMs: this.#neededMs,
      forRules,
      activeCount: 0,
      rulesCounts: { quick: 0, slow: 0 },
      answersCount: 0,
      busySinceMs: 0,
      onPause: [],
      death: undefined,
    };
    this.#workers.add(worker);
    const open = (): void => {
      worker.isOpen = true;
    };
    peer.call('opened', undefined).then(open, reportIfBug); // if the worker dies first, its end is handled below
    void handle.ended.then((reason) => this.#noteEnd(worker, reason));
    if (this.#workers.size > 1) this.#endWhenIdle(worker);
    return worker;
  }

  get #forClients(): QueryWorker[] {
    return [...this.#workers].filter(({ forRules }) => !forRules);
  }

  #endWhenIdle(worker: QueryWorker): void {
    const { clock } = this.#options;
    const [oldest] = this.#forClients;
    if (worker === oldest || !this.#workers.has(worker)) return;
    const leftMs = this.#neededMs + unneededMsMax - clock.monotonicMs();
    if (leftMs > 0 || worker.isLent || this.help.isHelping(worker) || worker.activeCount + worker.answersCount > 0)
      return void clock.setTimer(Math.max(leftMs, secondMs), () => this.#endWhenIdle(worker));
    this.#workers.delete(worker);
    void worker.handle.terminate();
  }

  #noteEnd(worker: QueryWorker, reason: unknown): void {
    const { log, clock, ingester, compactor } = this.#options;
    worker.death ??= reason;
    const wasIdle = !this.#workers.delete(worker);
    worker.endReads();
    for (const peer of [worker.peer, worker.replicaPeer])
      peer?.close(
        worker.death === undefined
          ? 'this node is stopping; try another node, or try again later'
          : `the query worker has ended: ${errorMessage(worker.death)}`,
      );
    if (this.#isClosed) return;
    ingester.notify('disconnectReader', { readerId: worker.id });
    compactor.notify('disconnectReader', { readerId: worker.id });
    if (wasIdle) return;
    const queriesLostCount = worker.activeCount + worker.answersCount;
    log.error('query-worker-died', { workerId: worker.id, queriesLostCount, error: reason });
    this.respawnsCount++;
    clock.setTimer(respawnDelayMs, () => {
      if (!this.#isClosed && this.#forClients.length === 0) this.#spawn();
    });
  }

  /**
   * Answers an API call of `user`, which is empty if there is no log-in. A mistake in the query gives an answer, not an
   * exception. `readTexts` reads the parameters of the request.
   */
  async answer(
    request: HttpRequest,
    endpoint: ApiCall['endpoint'],
    user = '',
    readTexts = readParameterTexts,
  ): Promise<HttpAnswer> {
    const id = this.#nextCallId++;
    const progress = new QueryProgress();
    const whenCancelled = Promise.withResolvers<void>();
    const cancel = (): void => {
      progress.cancel();
      whenCancelled.resolve();
      this.#reads?.cancelCall(id);
    };
    request.onDisconnect(cancel);
    try {
      const receivedMs = this.#options.clock.nowMs();
      const arrivedMs = this.#options.clock.monotonicMs();
      const parameterTexts = await readTexts(request);
      const query = { id, endpoint, request, user, parameterTexts, receivedMs, arrivedMs, progress, cancel };
      return await this.watched.watch(query, () => this.#answer(query, whenCancelled.promise));
    } catch (error) {
      return errorAnswer(toApiError(error));
    }
  }

  async #answer(query: WatchedQuery, whenCancelled: Promise<void>): Promise<HttpAnswer> {
    const { id, endpoint, request, user, parameterTexts, receivedMs, arrivedMs, progress } = query;
    const { globals } = this.#options;
    const federatedLabels = endpoint === 'federate' ? (await globals.federatedLabels()).pairs : undefined;
    const waiting = request.span?.begin('wait');
    const tenants = tenantsOf(request);
    const leave = await this.#gate.enter(whenCancelled, tenantsText(tenants));
    waiting?.end();
    const call = {
      id,
      endpoint,
      user,
      tenants,
      permitted: request.permitted,
      parameterTexts,
      labelName: request.parameters['name'] ?? '',
      startTimestampsHeader: request.header('x-prometheus-use-start-timestamps'),
      acceptHeader: request.header('accept'),
      federatedLabels,
      subqueryStepMs: globals.subqueryStepMs,
      // Answers of remote read are compressed already.
      encoding: endpoint === 'remote_read' ? 'identity' : chooseEncoding(request.header('accept-encoding')),
      receivedMs,
      progress: progress.memory,
    };
    const run = async (hasTurn: boolean): Promise<HttpAnswer | 'crowded'> => {
      const { shareBytesMax, queryBytesMax } = this.#options.start.memory.queryBudget;
      const [oldest] = this.#forClients;
      const worker = hasTurn && oldest && shareBytesMax < queryBytesMax ? oldest : this.#leastBusy();
      const usual = worker === oldest ? 'all' : 'share';
      const queuedMs = this.#options.clock.monotonicMs() - arrivedMs;
      return this.#run(worker, { ...call, queuedMs, allowance: hasTurn ? 'turn' : usual }, request.span);
    };
    // The answer is complete before its first byte is sent, so a slow client does not keep the place of another query.
    const first = await run(false).finally(leave);
    if (first !== 'crowded') return first;
    progress.reset();
    const second = await this.budget.inTurn(tenantsText(tenants), whenCancelled, () => run(true));
    assert(second !== 'crowded', 'a query is answered in its turn');
    return second;
  }

  async #run(worker: QueryWorker, call: QueryCall, span: Span | undefined): Promise<HttpAnswer | 'crowded'> {
    const traceId = span?.traceId ?? '';
    const evaluation = span?.begin('evaluate', { worker: worker.id });
    this.#reads?.trace(call.id, evaluation);
    try {
      const head = await this.#occupy(worker, call, traceId, worker.peer.call('answer', call));
      if (head === 'crowded') return head;
      if (head.errorText !== undefined) {
        const { id, endpoint } = call;
        const { status, errorText } = head;
        this.#options.log.debug('query-failed', { id, traceId, endpoint, status, errorText });
      }
      const headers = { 'content-type': 'application/json', vary: 'accept-encoding', ...head.headers };
      const body = head.isLast ? head.chunk : this.#stream(worker, call.id, head.chunk);
      return { status: head.status, headers, body };
    } finally {
      this.#reads?.trace(call.id, undefined);
      evaluation?.end();
    }
  }

  /** Evaluates queries of rules: at least the first. Throws if the node can't do that now. */
  async evaluate(all: readonly TypedQuery[], tenant = defaultTenant): Promise<TypedResult[]> {
    const { pace, queries } = this.#slowRules.firstOf(tenant, all);
    const attempt = (): Promise<(TypedResult | 'slow')[]> =>
      this.#gate.forRules(() => this.#evaluate(queries, tenant, pace), tenant, pace);
    let answers: (TypedResult | 'slow')[];
    try {
      answers = await attempt().catch((error: unknown) => {
        if (!hasCode(error, 'RULES_UNAVAILABLE')) throw error;
        // Other queries hold the memory that a rule needs beyond the reserve.
        return this.budget.inUrgentTurn(pace, tenant, attempt);
      });
    } catch (error) {
      // One of them has taken all memory of its worker, or was stuck.
      if (!(error instanceof ApiError) || error.type === 'unavailable') throw error;
      if (queries.length > 1) return this.evaluate(queries.slice(0, 1), tenant);
      if (pace === 'slow') return [{ error: error.message }];
      // It may have been another query in that worker. If it was this one, it must not end the worker of quick rules again.
      answers = ['slow'];
    }
    const slow = queries[answers.indexOf('slow')];
    if (slow) this.#slowRules.note(tenant, slow);
    const results = answers.filter((answer) => answer !== 'slow');
    return results.length > 0 ? results : this.evaluate(all, tenant);
  }

  async #evaluate(queries: readonly TypedQuery[], tenant: string, pace: RulePace): Promise<(TypedResult | 'slow')[]> {
    const call = {
      id: this.#nextCallId++,
      tenants: [tenant],
      queries,
      patienceMs: pace === 'quick' ? quickMsMax : undefined,
      queuedMs: 0,
      subqueryStepMs: this.#options.globals.subqueryStepMs,
    };
    const usual = this.#leastBusy();
    if (!this.#ofRules(pace) && usual.activeCount > usual.rulesCounts[pace]) await this.#pausesSoon(usual);
    const best = this.#bestForRules(pace);
    const worker = best.isOpen || !best.forRules ? best : await this.#firstToRespond(best);
    const logged = { id: call.id, endpoint: 'rules', parameterTexts: queries.map(({ text }) => text) } as const;
    worker.rulesCounts[pace]++;
    try {
      return await this.#occupy(worker, logged, '', worker.peer.call('evaluate', call));
    } finally {
      worker.rulesCounts[pace]--;
    }
  }

  usageReport(order: ReportOrder): Promise<UsagePage> {
    return this.#onOldest(order.tenants, ({ peer }, id) => peer.call('usageReport', { id, order }));
  }

  metricNames(tenants: Tenants): Promise<string[]> {
    return this.#onOldest(tenants, ({ peer }, id) => peer.call('metricNames', { id, tenants }));
  }

  /** Takes the place of a query. The oldest worker stays, and with it what it has worked out. */
  async #onOldest<Answer>(
    tenants: Tenants,
    ask: (worker: QueryWorker, id: number) => Promise<Answer>,
  ): Promise<Answer> {
    const leave = await this.#gate.enter(new Promise(() => {}), tenantsText(tenants));
    try {
      const [id, worker] = [this.#nextCallId++, this.#forClients[0] ?? this.#leastBusy()];
      return await this.#occupy(worker, { id, endpoint: 'cardinality', parameterTexts: [] }, '', ask(worker, id));
    } finally {
      leave();
    }
  }

  /** A worker that is starting, or else one of those for clients, if the start takes too long. */
  async #firstToRespond(starting: QueryWorker): Promise<QueryWorker> {
    const { clock } = this.#options;
    const opened = whenResponding(starting);
    const inTime = await waitAtMost(
      clock,
      Math.max(0, starting.spawnedMs + openingMsMax - clock.monotonicMs()),
      opened,
    );
    return inTime ?? Promise.race([opened, whenResponding(this.#leastBusy())]);
  }

  #ofRules(pace: RulePace): QueryWorker | undefined {
    return [...this.#workers].find(({ forRules }) => forRules === pace);
  }

  /** Resolves when a busy worker has ended all its calls, or with false when it has been busy for too long. */
  async #pausesSoon({ busySinceMs, onPause }: QueryWorker): Promise<boolean> {
    const { clock } = this.#options;
    const leftMs = busySinceMs + busyMsMax - clock.monotonicMs();
    if (leftMs <= 0) return false;
    return (
      (await waitAtMost(clock, leftMs, new Promise<true>((resolve) => onPause.push(() => resolve(true))))) ?? false
    );
  }

  /** A worker finishes one query before it begins the next. So rules get a further one when others keep all workers busy. */
  #bestForRules(pace: RulePace): QueryWorker {
    const usual = this.#leastBusy();
    const own = this.#ofRules(pace);
    // Between two large queries that take turns, their worker only looks idle.
    const hasOthers = usual.activeCount > usual.rulesCounts[pace] || this.budget.turns.waitingCount > 0;
    if (own) return hasOthers || own.activeCount <= usual.activeCount ? own : usual;
    const { bytesMax } = this.#options.start.memory.queryBudget;
    const hasRoom = pace === 'quick' || bytesMax >= queriesBytesForSlowRulesMin;
    return hasOthers && hasRoom && !this.#isClosed ? this.#spawn(pace) : usual;
  }

  /** Idle workers that could help. If they and the starting ones are fewer than `wantedCount`, this starts more for later calls. */
  #idleBeside(worker: QueryWorker, wantedCount = 1): QueryWorker[] {
    this.#neededMs = this.#options.clock.monotonicMs();
    if (this.waitingCount > 0) return [];
    const unused = this.#forClients.filter((each) => each !== worker && !each.isLent && each.activeCount === 0);
    for (let count = unused.length; count < wantedCount && this.#hasRoom; count++) this.#spawn();
    return unused.filter(({ isOpen }) => isOpen);
  }

  /** Workers for rules need a processor too. */
  get #unusedCount(): number {
    const busyCount = [...this.#workers].filter(({ activeCount, isLent }) => activeCount > 0 || isLent).length;
    return this.#options.start.memory.queryWorkersMax - busyCount;
  }

  /** An idle worker for one read of another member, if there is one. The oldest always stays with this node's queries. */
  lend(): LentWorker | undefined {
    const [oldest] = this.#forClients;
    const worker = oldest && this.#idleBeside(oldest).find(({ answersCount }) => answersCount === 0);
    if (!worker?.replicaPeer) return undefined;
    worker.isLent = true;
    this.help.makeWayFor(worker);
    this.loansCount++;
    return { peer: worker.replicaPeer, giveBack: () => (worker.isLent = false) };
  }

  async #evaluateSteps(worker: QueryWorker, call: StepsCall): Promise<Transferred<StepsMessage> | undefined> {
    const [helper] = this.#idleBeside(worker);
    if (!helper) return undefined;
    try {
      const message = await this.#occupy(helper, call, '', helper.peer.call('evaluateSteps', call));
      this.partsSharedCount++;
      return transferSteps(message);
    } catch (error) {
      reportIfBug(error);
      // The worker that asked evaluates these steps itself, and reports the error if it happens again.
      return undefined;
    }
  }

  /**
   * Counts the worker as busy until `answer` settles, and replaces it if that takes too long. A query checks its deadline
   * after every batch, so one that misses it is stuck.
   */
  async #occupy<Answer>(
    worker: QueryWorker,
    call: LoggedCall,
    traceId: string,
    answer: Promise<Answer>,
  ): Promise<Answer> {
    const { clock } = this.#options;
    if (worker.activeCount++ === 0) worker.busySinceMs = clock.monotonicMs();
    this.help.makeWayFor(worker);
    const stuck = clock.setTimer(queryTimeoutMs + queryStuckMs, () => this.#endStuck(worker, call, traceId));
    try {
      return await answer;
    } catch (error) {
      throw worker.death === undefined ? error : deathError(worker.death);
    } finally {
      if (clock.monotonicMs() - worker.busySinceMs >= busyMsMax) this.#neededMs = clock.monotonicMs();
      if (--worker.activeCount === 0) for (const tell of worker.onPause.splice(0)) tell();
      stuck.cancel();
    }
  }

  #endStuck(worker: QueryWorker, { id, endpoint, parameterTexts }: LoggedCall, traceId: string): void {
    this.#options.log.error('query-worker-stuck', { workerId: worker.id, id, traceId, endpoint, parameterTexts });
    worker.death = new ApiError('timeout', 'query timed out in expression evaluation');
    void worker.handle.terminate();
  }

  /** Requests the next chunk from the worker while the client is still reading the current one. */
  async *#stream(worker: QueryWorker, id: number, first: Uint8Array<ArrayBuffer>): AsyncGenerator<Uint8Array> {
    let isDone = false;
    worker.answersCount++;
    const pull = (): Promise<AnswerChunk> => {
      const pulled = worker.peer.call('next', { id });
      // Prevents an unhandled rejection if the client has disconnected.
      pulled.catch(reportIfBug);
      return pulled;
    };
    try {
      let pulled = pull();
      yield first;
      while (!isDone) {
        const { chunk, isLast } = await pulled;
        isDone = isLast;
        if (!isLast) pulled = pull();
        yield chunk;
      }
    } finally {
      if (!isDone) worker.peer.notify('drop', { id });
      worker.answersCount--;
    }
  }

  #leastBusy(): QueryWorker {
    let chosen: QueryWorker | undefined;
    for (const worker of this.#forClients) {
      // The oldest is lent only if an older one has died meanwhile.
      if (chosen && worker.isLent) continue;
      const isBetter = chosen?.isOpen === worker.isOpen ? worker.activeCount < chosen.activeCount : worker.isOpen;
      if (chosen === undefined || isBetter) chosen = worker;
    }
    // The new worker will be too late for this call, but it helps later ones.
    if (chosen && chosen.activeCount > 0 && this.#hasRoom)
      void this.#pausesSoon(chosen).then((hasPaused) => hasPaused || this.#spawnIfRoom());
    if (!chosen) throw new ApiError('unavailable', 'QUERY_WORKERS_GONE: the query workers are being started again');
    return chosen;
  }

  get #hasRoom(): boolean {
    return !this.#isClosed && this.#forClients.length < this.#options.start.memory.queryWorkersMax;
  }

  #spawnIfRoom(): void {
    if (this.#hasRoom) this.#spawn();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#workers].map(({ handle }) => handle.terminate()));
  }
}

/** Also resolves if the worker has ended. The next call then fails with the reason. */
async function whenResponding(worker: QueryWorker): Promise<QueryWorker> {
  await worker.peer.call('opened', undefined).catch(reportIfBug);
  return worker;
}

/**
 * The error for the client of a query whose worker has died. If the worker ran out of heap, the query was the cause.
 */
function deathError(death: unknown): ApiError {
  if (death instanceof ApiError) return death;
  const code = typeof death === 'object' && death !== null && 'code' in death ? death.code : undefined;
  if (code === 'ERR_WORKER_OUT_OF_MEMORY') {
    const message =
      "QUERY_TOO_MUCH_MEMORY: a query took all memory of its worker; narrow the query's selectors or its range";
    return new ApiError('execution', message);
  }
  return new ApiError('unavailable', `QUERY_WORKER_DIED: ${errorMessage(death)}`);
}
