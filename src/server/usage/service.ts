// The usage report as a feature of the node. It fills the record of reads, and has it saved and shared at the right times.
import { invalidParameter, overseenBy, Parameters, statusHandler, tenantsOf, type UsagePage } from '../../api/index.ts';
import { dayMs, fallBackTo, hourMs, minuteMs, reportIfBug } from '../../base/index.ts';
import { matchersOf, type PlainSelector, type Tenants } from '../../model/index.ts';
import { type HttpRequest, onNextTick, type Timer } from '../../ports/index.ts';
import { anyTenant, type NotedRead, ReadNoter, ruleReader, UsageRecord } from '../../usage/index.ts';
import { RecordExchange, type RecordExchangeOptions, RecordFile, type RecordFileOptions } from '../../usage/index.ts';
import { type ReportOrder, unreadDaysMin } from '../../usage/index.ts';
import type { FeatureProblems, ListeningNode, NodeFeature } from '../common/feature.ts';
import { type NodeRoute, route } from '../common/route.ts';

/** A series is active for at least 20 minutes, so no metric comes and goes between two surveys. */
const surveyGapMs = 10 * minuteMs;
const rowsDefault = 100;
const rowsMax = 100_000;
/** A request for so few days gets the metrics that are unread at all. */
const askedDaysMin = 30;

export interface UsageServiceOptions extends RecordFileOptions, RecordExchangeOptions {
  /** What only other parts of the node know. */
  facts(): Promise<Pick<ReportOrder, 'areTenantsOn' | 'isScraping' | 'ownNames' | 'ownedFraction'>>;
  /** What the loaded rules read, by tenant. */
  ruleSelectors(): Promise<ReadonlyMap<string, readonly PlainSelector[]>>;
  report(order: ReportOrder): Promise<UsagePage>;
  /** The names of the stored metrics in the whole cluster. Rejects if some may be missing. */
  storedNames(tenants: Tenants): Promise<readonly string[]>;
}

function viewOf(parameters: Parameters): Pick<ReportOrder, 'sort' | 'unreadDaysCount' | 'search' | 'limit'> {
  const sort = parameters.get('sort') || 'disk';
  if (sort !== 'disk' && sort !== 'series')
    throw invalidParameter('sort', `cannot parse ${JSON.stringify(sort)}: disk or series is expected`);
  const unreadDaysCount = parameters.integer('unread_days', 0, 'unread_days must be a number');
  if (unreadDaysCount !== 0 && unreadDaysCount < askedDaysMin)
    throw invalidParameter(
      'unread_days',
      `a metric counts as unread only after ${unreadDaysMin} days; ask for at least as many`,
    );
  const limit = parameters.limit() ?? rowsDefault;
  if (limit > rowsMax) throw invalidParameter('limit', `limit must not exceed ${rowsMax}`);
  return { sort, unreadDaysCount, search: parameters.search(), limit };
}

export class UsageService implements NodeFeature<undefined> {
  readonly #options: UsageServiceOptions;
  readonly #record = new UsageRecord();
  readonly #file: RecordFile;
  readonly #exchange: RecordExchange;
  readonly #ruleNoter: ReadNoter;
  #tick: Timer | undefined;
  #isTrimming = false;
  /** Monotonic times. */
  readonly #dueMs = { fetch: 0, dates: 0, survey: 0 };
  #isStopped = false;

  constructor(options: UsageServiceOptions) {
    this.#options = options;
    this.#file = new RecordFile(options, this.#record);
    this.#file.load(this.#today);
    this.#exchange = new RecordExchange(options, this.#record, () => this.#changed());
    this.#ruleNoter = new ReadNoter(options.clock, (read) => this.note(read));
  }

  get #today(): number {
    return Math.floor(this.#options.clock.nowMs() / dayMs);
  }

  note(read: NotedRead): void {
    this.#record.note(read, this.#today);
    this.#exchange.spread(read);
    this.#changed();
  }

  routes(): NodeRoute[] {
    const handler = statusHandler((request) => this.#page(request));
    const details = { tenancy: 'own', parameters: 'sort unread_days search limit' } as const;
    return [
      route('read', 'GET /api/v1/status/usage', 'What each metric costs, and when it was last read', handler, details),
    ];
  }

  async #page(request: HttpRequest): Promise<UsagePage> {
    const view = viewOf(new Parameters(request.queryText));
    // An operator who is not bound can't choose, and must find the costs of any tenant.
    const tenants = request.isBound ? tenantsOf(request) : overseenBy(request);
    const [{ lack, activeCounts }, lackOfRules, facts] = await Promise.all([
      this.#exchange.gather(tenants),
      this.#noteRules().then(() => undefined, fallBackTo('the rules are not loaded')),
      this.#options.facts(),
    ]);
    const today = this.#today;
    this.#record.see(activeCounts, today);
    this.#changed();
    const known = { lack: lack ?? lackOfRules, activeCounts, record: this.#record.plain(tenants), today };
    return this.#options.report({ ...facts, ...view, ...known, tenants });
  }

  /** A loaded rule reads its metrics every day, however seldom it runs. */
  async #noteRules(): Promise<void> {
    for (const [tenant, selectors] of await this.#options.ruleSelectors()) {
      const onRead = this.#ruleNoter.listenerOf([tenant], ruleReader);
      for (const selector of selectors) onRead(matchersOf(selector));
    }
  }

  start({ ready }: Pick<ListeningNode, 'ready'>): void {
    const next = (): void => {
      if (!this.#isStopped)
        this.#tick = onNextTick(this.#options.clock, minuteMs, () => void this.#look().finally(next));
    };
    void ready.then(() => this.#look()).finally(next);
  }

  /** Never rejects. */
  async #look(): Promise<void> {
    const exchange = this.#exchange;
    const nowMs = this.#options.clock.monotonicMs();
    const whenDue = async (
      name: 'fetch' | 'dates' | 'survey',
      gapMs: number,
      work: () => Promise<void>,
    ): Promise<void> => {
      if (nowMs < this.#dueMs[name] || this.#isStopped) return;
      this.#dueMs[name] = nowMs + gapMs;
      await work().catch(reportIfBug);
    };
    exchange.checkMembers();
    await whenDue('fetch', hourMs, () => exchange.fetchFromNeighbours());
    // While a member is away, the day is not observed, and the others ask again.
    if (!this.#record.isObserved(this.#today)) await whenDue('dates', surveyGapMs, () => exchange.compareDates());
    await whenDue('survey', surveyGapMs, async () => {
      this.#record.see(await this.#options.activeCounts('all'), this.#today);
      await this.#noteRules();
    });
    await exchange.tellNews();
    this.#changed();
  }

  #changed(): void {
    if (this.#isStopped) return;
    if (this.#record.fullness > 1 && !this.#isTrimming) this.#trim().catch(reportIfBug);
    this.#file.saveSoon();
  }

  async #trim(): Promise<void> {
    const namesOf = (tenant: string) =>
      this.#options
        .storedNames(tenant === anyTenant ? 'all' : [tenant])
        .then((names) => new Set(names), fallBackTo(undefined));
    this.#isTrimming = true;
    await this.#record.trim(namesOf).finally(() => (this.#isTrimming = false));
    this.#changed();
  }

  /** Queries may still run, so `close` saves the record. */
  stop(): void {
    this.#isStopped = true;
    this.#tick?.cancel();
  }

  async close(): Promise<void> {
    await Promise.all([this.#exchange.close(), this.#file.save()]);
  }

  apply(): void {}

  metrics(): [] {
    return [];
  }

  problems(): FeatureProblems {
    return { problems: [] };
  }

  async shownSettings(): Promise<object> {
    return {};
  }
}
