// The main thread's side of forwarding. It gathers the batches of scrapes, rules and senders, and hands them to the forwarding worker
// once a second. What finds no room here becomes a gap. A sender waits only until a crash would list its samples in a gap: for the queue
// to open, and for unusual times to be saved. The worker runs only while there are entries, or a queue of earlier ones.
import { ApiError, type Problem, statusHandler, type WriteBody } from '../../api/index.ts';
import { errorText, minuteMs, reportIfBug, RpcPeer, secondMs, TimbalaError } from '../../base/index.ts';
import type { Members } from '../../cluster/members/index.ts';
import { areUsual } from '../../forward/index.ts';
import { pushedBodyBytesMax, pushedTenant, queueDirectory, queuedTenantsOf } from '../../forward/queue/index.ts';
import type { ForwardSettings } from '../../forward/settings/index.ts';
import { defaultTenant, type Tenants } from '../../model/index.ts';
import {
  type Clock,
  type Disk,
  type Log,
  type Timer,
  waitAtMost,
  type WorkerHandle,
  type Workers,
} from '../../ports/index.ts';
import type { WriteOutcome } from '../../storage/index.ts';
import type { FeatureProblems, ListeningNode, NodeFeature, NodeView } from '../common/feature.ts';
import type { NodeGlobals } from '../common/global-settings.ts';
import { type MetricFamily, single } from '../common/metric-registry.ts';
import { type NodeRoute, route } from '../common/route.ts';
import { DebtExchange } from './debt-exchange.ts';
import { ExpectedTimes } from './expected-times.ts';
import { gapClosingRoute } from './gap-closing.ts';
import { HeldResults } from './held-results.ts';
import {
  type ForwardedLabels,
  type ForwardHandlers,
  type ForwardIntake,
  type ForwardListener,
  type ForwardStart,
  type GapRange,
  type MadeBatches,
} from './protocol.ts';
import { bytesOf, WaitingRoom } from './waiting-room.ts';

export interface ForwardServiceOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly disk: Disk;
  readonly workers: Workers;
  readonly members: Members;
  readonly start: ForwardStart;
  /** For the batches that wait on this thread. Results of rules that wait for older ones may take as much again. */
  readonly waitingBytesMax: number;
  /** For pushed requests that wait on this thread. */
  readonly pushedBytesMax: number;
  readonly globals: Pick<NodeGlobals, 'externalLabels' | 'onChange'>;
  /** In a cluster, the replica labels. A receiver that deduplicates by them would keep the targets of only one member. */
  readonly omittedLabels: readonly string[];
  readonly isScraping: boolean;
  /** How far this node's clock is ahead of the one by which it scrapes. */
  aheadMs(): number;
}

const gatherMs = secondMs;
/** A little longer than the worker drains its queue. */
const stopMsMax = 8 * secondMs;
/** Metrics and the page Status must not wait for a worker whose disk hangs. */
const answerMsMax = 2 * secondMs;
/** A busy machine takes seconds to start a thread. Past this, writes go on without forwarding's promise. */
const openMsMax = 20 * secondMs;

export class ForwardService implements NodeFeature<ForwardSettings>, ForwardIntake {
  tenants: readonly string[] = [];
  readonly #options: ForwardServiceOptions;
  readonly #listeners: (() => void)[] = [];
  readonly #held: HeldResults;
  readonly #room: WaitingRoom;
  /** By the name of an entry: the samples of its tenant that it does not get from senders. */
  readonly #unqueuedCounts = new Map<string, { pushed: number; from_timbala: number }>();
  readonly #gapRoute: NodeRoute;
  readonly #expected: ExpectedTimes;
  readonly #debts: DebtExchange;
  #settings: ForwardSettings | undefined;
  /** While it is `starting`, the external labels are not known, so batches are only queued. */
  #state: 'starting' | 'started' | 'closed' = 'starting';
  /** While a crash might not be listed: what all pushed requests wait for, and what those with unusual times wait for too. */
  readonly #waits = new Map<'opening' | 'saving', Promise<unknown>>();
  #worker: { readonly handle: WorkerHandle; readonly peer: RpcPeer<ForwardHandlers> } | undefined;
  /** Why the last worker has died. Empty as soon as another one works. */
  #death = '';
  /** The calls that change the worker, one after the other. So it knows its entries before it gets their batches. */
  #turns: Promise<void> = Promise.resolve();
  #isHandOverDue = false;
  #timer: Timer | undefined;

  constructor(options: ForwardServiceOptions) {
    this.#options = options;
    this.#held = new HeldResults(options.clock, options.waitingBytesMax, (made) => this.#gather(made));
    this.#room = new WaitingRoom({ own: options.waitingBytesMax, pushed: options.pushedBytesMax });
    this.#gapRoute = gapClosingRoute(options.members, (range) => this.#closeGaps(range));
    this.#expected = new ExpectedTimes(options.clock, (isWider) => this.#saveExpected(isWider));
    this.#debts = new DebtExchange(options.members, options.clock, {
      settle: (members) => this.#ask((peer) => peer.call('settleDebts', members)),
      hear: (debt) => void this.#ask((peer) => peer.call('hearDebt', debt)),
    });
    options.globals.onChange(() => this.#follow());
  }

  routes(): NodeRoute[] {
    const labels = statusHandler(() => this.#labels());
    return [
      route('read', 'GET /api/v1/status/forwarding', 'The labels that forwarded series get', labels, {
        tenancy: 'none',
      }),
      this.#gapRoute,
    ];
  }

  async #closeGaps(range: GapRange): Promise<number> {
    if (this.tenants.length === 0) return 0;
    const count = await this.#ask((peer) => peer.call('closeGaps', range));
    if (count === undefined) throw new ApiError('unavailable', 'the forwarding thread does not respond; try again');
    return count;
  }

  async #labels(): Promise<ForwardedLabels> {
    const { globals, omittedLabels } = this.#options;
    return { externalLabels: (await globals.externalLabels()).without(...omittedLabels).toObject(), omittedLabels };
  }

  apply(settings: ForwardSettings | undefined): void {
    const { log, isScraping } = this.#options;
    for (const reason of (isScraping && settings?.ignored) || [])
      if (!this.#settings?.ignored.includes(reason)) log.warn('remote-write-ignored', { reason });
    const { tenants } = this;
    this.#settings = settings;
    this.#want(tenants);
    this.#follow();
    if (this.tenants !== tenants) this.#holdAcknowledgements('opening', openMsMax, this.#turns);
  }

  start({ informed }: ListeningNode): void {
    void informed.then(() => {
      if (this.#state === 'starting') this.#state = 'started';
      return this.#follow();
    });
  }

  onTenants(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** `ofWorker` has also the tenants of removed entries. */
  #want(ofWorker: readonly string[]): void {
    const tenants = [...new Set([...ofWorker, ...this.#entries.flatMap(queuedTenantsOf)])].sort();
    if (tenants.join() === this.tenants.join()) return;
    this.tenants = tenants;
    for (const listener of this.#listeners) listener();
  }

  get #entries(): ForwardSettings['entries'] {
    return this.#settings?.entries ?? [];
  }

  #inTurn(work: () => Promise<void>): void {
    this.#turns = this.#turns.then(work).catch(reportIfBug);
  }

  #follow(): void {
    this.#inTurn(async () => {
      if (!this.#worker && this.#entries.length === 0 && !this.#options.disk.exists(queueDirectory)) return;
      const externalLabels = this.#state === 'started' ? (await this.#labels()).externalLabels : undefined;
      if (this.#state === 'closed' && (this.#worker || this.#room.isEmpty)) return;
      const state = { entries: this.#entries, externalLabels, expectedTimes: this.#expected.times };
      await (this.#worker ??= this.#spawn()).peer.call('follow', state);
      this.#death = '';
      await this.#handOver();
      void this.#tellDebt();
    });
  }

  #holdAcknowledgements(reason: 'opening' | 'saving', patienceMs: number, work: Promise<void>): void {
    const wait: Promise<unknown> = waitAtMost(this.#options.clock, patienceMs, work).then(
      () => this.#waits.get(reason) === wait && this.#waits.delete(reason),
    );
    this.#waits.set(reason, wait);
  }

  #saveExpected(isWider: boolean): void {
    this.#inTurn(async () => {
      // Requests that come during the hand-over may have other times, and then save them in a turn of their own.
      const { times } = this.#expected;
      await this.#handOver();
      await this.#worker?.peer.call('expect', times);
    });
    // The other members must know them too, in case this disk is lost.
    if (isWider)
      this.#holdAcknowledgements(
        'saving',
        answerMsMax,
        this.#turns.then(() => this.#tellDebt()),
      );
  }

  async #tellDebt(): Promise<void> {
    if (this.#options.start.isMember && this.#worker && this.#state !== 'closed') await this.#debts.tell();
  }

  #spawn() {
    const { workers, start, clock, log } = this.#options;
    const handle = workers.spawn('forward', start);
    const listener: ForwardListener = {
      onTenants: (tenants) => {
        this.#want(tenants);
        if (tenants.length > 0) return;
        void this.#end();
        // An entry may have been added in this very moment.
        if (this.#entries.length > 0) this.#follow();
      },
    };
    void handle.ended.then((error) => {
      if (this.#worker?.handle !== handle) return undefined;
      log.error('forward-worker-died', { error });
      clock.setTimer(this.#death ? minuteMs / 2 : secondMs, () => this.#follow());
      this.#death = errorText(error);
      return this.#end();
    });
    return { handle, peer: new RpcPeer<ForwardHandlers>(handle.channel, listener) };
  }

  async #end(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    this.#debts.stop();
    worker?.peer.close('the forwarding worker has ended');
    await worker?.handle.terminate();
  }

  take(made: MadeBatches): void {
    if (!this.tenants.includes(made.tenant)) return;
    if (this.#room.hasRoom('own')) this.#held.take(made);
    else this.#room.lose('memory', { tenant: made.tenant, queuedMs: this.#nowMs });
  }

  /**
   * Gets each request that this node has stored, and copies its body at once. It may be acknowledged when this resolves. What another
   * Timbala or a command has sent is not forwarded, so two sites may forward to each other. Never rejects.
   */
  async takePushed(body: WriteBody, outcome: WriteOutcome, isFromTimbala: boolean): Promise<void> {
    const { buffer, lengthBytes, version = 1, tenant = defaultTenant } = body;
    for (const entry of this.#entries) {
      if (entry.tenant !== tenant || (entry.pushed && !isFromTimbala)) continue;
      const counts = this.#unqueuedCounts.getOrInsert(entry.name, { pushed: 0, from_timbala: 0 });
      counts[isFromTimbala ? 'from_timbala' : 'pushed'] += outcome.written.samples + outcome.written.histograms;
    }
    if (isFromTimbala || lengthBytes === 0 || !this.tenants.includes(pushedTenant(tenant))) return;
    const { oldestMs, newestMs } = outcome;
    const queuedMs = this.#nowMs;
    const times = oldestMs <= newestMs ? { fromMs: oldestMs, toMs: newestMs } : { fromMs: queuedMs, toMs: queuedMs };
    const batch = { tenant, queuedMs, pushed: { version, times } };
    if (this.#room.hasRoom('pushed') && lengthBytes <= pushedBodyBytesMax)
      this.#room.add({ ...batch, body: new Uint8Array(buffer, 0, lengthBytes).slice() });
    else this.#room.lose('memory', batch);
    this.#handOverSoon();
    const isUsual = areUsual(times, queuedMs);
    if (!isUsual) this.#expected.note(times);
    await Promise.all([this.#waits.get('opening'), isUsual || this.#waits.get('saving')]);
  }

  /** By the clock of the samples. */
  get #nowMs(): number {
    return Math.round(this.#options.clock.nowMs() - this.#options.aheadMs());
  }

  #gather({ tenant, isOfRules, packed: all }: MadeBatches): void {
    const queuedMs = this.#nowMs;
    for (const packed of all) this.#room.add({ tenant, isOfRules, queuedMs, packed });
    this.#handOverSoon();
  }

  #handOverSoon(): void {
    if (this.#isHandOverDue) return;
    const handOver = (): void => {
      this.#isHandOverDue = true;
      this.#inTurn(() => this.#handOver());
    };
    if (this.#room.isUrgent) handOver();
    else this.#timer ??= this.#options.clock.setTimer(gatherMs, handOver);
  }

  async #handOver(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isHandOverDue = false;
    if (!this.#worker || this.#room.isEmpty) return;
    const { batches, lost } = this.#room.takeAll();
    try {
      const buffers = batches.map((batch) => bytesOf(batch).buffer);
      await this.#worker.peer.call('append', { batches, lost, aheadMs: this.#options.aheadMs() }, buffers);
    } catch (error) {
      reportIfBug(error);
      for (const each of lost) this.#room.keepLost(each);
      for (const batch of batches) this.#room.lose('crash', batch);
    }
  }

  async #ask<Result>(ask: (peer: RpcPeer<ForwardHandlers>) => Promise<Result>): Promise<Result | undefined> {
    return this.#worker && waitAtMost(this.#options.clock, answerMsMax, ask(this.#worker.peer).catch(reportIfBug));
  }

  /** No other member has this node's queue. Throws FORWARD_BACKLOG. */
  async demandNoBacklog(): Promise<void> {
    if (this.#entries.length === 0) return;
    const delayMs = await this.#ask((peer) => peer.call('delayMs', undefined));
    if (delayMs !== undefined && delayMs <= minuteMs) return;
    const remedy = 'wait until its Status page shows no delay, or add --force to give up its backlog';
    throw new TimbalaError('FORWARD_BACKLOG', { what: 'this node still has samples to forward', remedy });
  }

  async metrics(): Promise<MetricFamily[]> {
    if (this.#entries.length === 0) return [];
    const families = await this.#ask((peer) => peer.call('metrics', undefined));
    return [
      single('timbala_forward_up', '0 while the forwarding thread does not respond.', Number(Boolean(families))),
      ...(families ?? []),
    ];
  }

  async problems({ file }: NodeView, tenants: Tenants): Promise<FeatureProblems> {
    const path = file.path ?? 'FILE';
    const told = await this.#ask((peer) => peer.call('problems', { tenants, path }));
    const problems: Problem[] = [...(told?.problems ?? [])];
    for (const reason of (this.#options.isScraping && this.#settings?.ignored) || [])
      problems.push({ level: 'warning', what: 'A receiver in remote_write is not sent to.', remedy: `${reason}.` });
    if (this.#death) {
      const remedy = `The node retries automatically. Check the directory ${queueDirectory} in the data directory, and --memory.`;
      problems.push({ level: 'error', what: `Forwarding has stopped: ${this.#death}.`, remedy });
    }
    const forwardNames = tenants === 'all' ? this.#entries.map(({ name }) => name) : undefined;
    const forwarding = told?.forwarding.map((entry) => ({
      ...entry,
      unsentCounts: { pushed: 0, from_timbala: 0, ...this.#unqueuedCounts.get(entry.name), ...entry.unsentCounts },
    }));
    return { problems, forwardNames, forwarding };
  }

  /** The configuration on the page Settings has the entries. */
  readonly shownSettings = async () => ({});

  /** To be called when scrapes and rules have stopped. Other members go on with the same series, and must not overtake them. */
  flush(): void {
    this.#held.releaseAll();
    this.#inTurn(() => this.#handOver());
  }

  /** To be called when all writes have their response. */
  async stop(): Promise<void> {
    this.#state = 'closed';
    this.#expected.stop();
    this.#debts.stop();
    this.flush();
    this.#inTurn(async () => this.#worker?.peer.call('stop', undefined));
    await waitAtMost(this.#options.clock, stopMsMax, this.#turns);
    await this.#end();
  }
}
