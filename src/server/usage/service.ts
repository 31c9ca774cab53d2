// The usage report as a feature of the node: it keeps the record of reads, shares it with the other members, and saves it. The record is
// only advice, so no failure here stops a start, a query or a write.
import { invalidParameter, overseenBy, Parameters, statusHandler, tenantsOf, type UsagePage } from '../../api/index.ts';
import {
  dayMs,
  errorMessage,
  fallBackTo,
  hourMs,
  minuteMs,
  reportIfBug,
  secondMs,
  utf8Text,
} from '../../base/index.ts';
import { type Members, struct, text } from '../../cluster/members/index.ts';
import type { Tenants } from '../../model/index.ts';
import { type Clock, type Disk, type HttpRequest, type Log, onNextTick, type Timer } from '../../ports/index.ts';
import { type ByMetric, stateFiles, StateFiles } from '../../storage/index.ts';
import type { FeatureProblems, ListeningNode, NodeFeature } from '../feature.ts';
import { type NodeRoute, route } from '../route.ts';
import { anyTenant, type NotedRead, type PlainRecord, UsageRecord } from './record.ts';
import { type ReportOrder, unreadDaysMin } from './report.ts';

const saveGapMs = 30 * secondMs;
const mergedMembersCount = 2;
/** While a member is away, the day is not observed, and the others ask again this often. */
const observeGapMs = 10 * minuteMs;
const rowsDefault = 100;
const rowsMax = 100_000;

const asJson = struct({ json: text });
const usageQuestion = {
  kind: 'read',
  topic: 'usage',
  format: 'usage',
  isSlow: true,
  request: asJson,
  reply: asJson,
} as const;

interface Asked {
  readonly today: number;
  readonly floorDay: number;
  /** Undefined: only the date is wanted. */
  readonly tenants: Tenants | undefined;
}

interface Told {
  readonly today: number;
  readonly record: PlainRecord | undefined;
}

export interface UsageServiceOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly disk: Disk;
  readonly members: Pick<Members, 'answer' | 'gather' | 'roster'>;
  readonly isMember: boolean;
  /** What only other parts of the node know. */
  facts(
    tenants: Tenants,
  ): Promise<Pick<ReportOrder, 'areTenantsOn' | 'ownNames' | 'ownedShare'> & { readonly activeCounts: ByMetric }>;
  report(order: ReportOrder): Promise<UsagePage>;
  /** The names of the stored metrics in the whole cluster. Rejects if some may be missing. */
  storedNames(tenants: Tenants): Promise<readonly string[]>;
}

export class UsageService implements NodeFeature<undefined> {
  readonly #options: UsageServiceOptions;
  readonly #files: StateFiles;
  readonly #record = new UsageRecord();
  #tick: Timer | undefined;
  #saveTimer: Timer | undefined;
  #saving: Promise<void> = Promise.resolve();
  #isTrimming = false;
  /** Monotonic times. */
  readonly #dueMs = { save: 0, merge: 0, observe: 0 };
  #isStopped = false;

  constructor(options: UsageServiceOptions) {
    this.#options = options;
    this.#files = new StateFiles(options.disk, () => undefined, '.');
    this.#load();
    options.members.answer(usageQuestion, async ({ json }) => ({
      json: JSON.stringify(this.#tell(JSON.parse(json) as Asked)),
    }));
  }

  get #today(): number {
    return Math.floor(this.#options.clock.nowMs() / dayMs);
  }

  #load(): void {
    try {
      const bytes = this.#files.load(stateFiles.usage.name);
      const saved = bytes && (JSON.parse(utf8Text(bytes)) as PlainRecord);
      if (saved && saved.version !== 1) throw new Error('a later release has written it');
      if (saved) this.#record.merge(saved, this.#today);
      this.#record.isChanged = false;
    } catch (error) {
      reportIfBug(error);
      const consequence = 'the other members send theirs; without any, reads are observed from today';
      this.#options.log.warn('usage-not-read', { reason: errorMessage(error), consequence });
    }
  }

  note(read: NotedRead): void {
    this.#record.note(read, this.#today);
    this.#changed();
  }

  routes(): NodeRoute[] {
    const handler = statusHandler((request) => this.#page(request));
    const details = { tenancy: 'own', parameters: 'sort unread_days limit' } as const;
    return [
      route('read', 'GET /api/v1/status/usage', 'What each metric costs, and when it was last read', handler, details),
    ];
  }

  async #page(request: HttpRequest): Promise<UsagePage> {
    const parameters = new Parameters(request.queryText);
    const sort = parameters.get('sort') || 'disk';
    if (sort !== 'disk' && sort !== 'series')
      throw invalidParameter('sort', `cannot parse ${JSON.stringify(sort)}: disk or series is expected`);
    const unreadDaysCount = parameters.integer('unread_days', 0, 'unread_days must be a number');
    if (unreadDaysCount !== 0 && unreadDaysCount < unreadDaysMin)
      throw invalidParameter(
        'unread_days',
        `a metric counts as unread only after ${unreadDaysMin} days; ask for at least as many`,
      );
    const limit = parameters.limit() ?? rowsDefault;
    if (limit > rowsMax) throw invalidParameter('limit', `limit must not exceed ${rowsMax}`);
    // An operator who is not bound can't choose, and must find the costs of any tenant.
    const tenants = request.isBound ? tenantsOf(request) : overseenBy(request);
    const [lack, facts] = await Promise.all([this.#ask(tenants), this.#options.facts(tenants)]);
    const record = this.#record.plain(tenants);
    return this.#options.report({ ...facts, tenants, sort, unreadDaysCount, limit, lack, record, today: this.#today });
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
    const { clock } = this.#options;
    const [nowMs, dueMs] = [clock.monotonicMs(), this.#dueMs];
    const { others = [] } = this.#roster() ?? {};
    if (nowMs >= dueMs.merge) {
      dueMs.merge = nowMs + hourMs;
      await this.#ask('all', others.slice(0, mergedMembersCount)).catch(reportIfBug);
    }
    if (!this.#record.isObserved(this.#today) && nowMs >= dueMs.observe) {
      dueMs.observe = nowMs + observeGapMs;
      await this.#ask(undefined).catch(reportIfBug);
    }
    this.#changed();
  }

  /** Undefined until a member has found its cluster. An older member records nothing, so observation begins again after it. */
  #roster(): ReturnType<Members['roster']> {
    const { members, isMember } = this.#options;
    const roster = isMember ? members.roster(usageQuestion.format) : { others: [], older: [] };
    if (roster?.older.length) this.#record.lose(anyTenant, this.#today);
    return roster;
  }

  /** Merges the records of `names`, or of all members. If all respond with this node's date, the day is observed. Returns any lack. */
  async #ask(tenants: Tenants | undefined, names?: readonly string[]): Promise<string | undefined> {
    const [record, today, roster] = [this.#record, this.#today, this.#roster()];
    if (!roster) return 'this node has not found its cluster yet';
    const json = JSON.stringify({ today, floorDay: record.floorDay, tenants } satisfies Asked);
    const { replies, unheard } = await this.#options.members.gather(
      usageQuestion,
      { json },
      ({ name }) => names?.includes(name) ?? true,
    );
    const told = replies.map(([, reply]) => JSON.parse(reply.json) as Told);
    for (const each of told) if (each.record) record.merge(each.record, today);
    if (told.length === roster.others.length && told.every((each) => each.today === today)) record.observe(today);
    this.#changed();
    if (roster.older.length > 0) return `${roster.older.join(', ')} must be upgraded to record reads`;
    return unheard.length > 0 ? `there is no response from ${unheard.join(', ')}` : undefined;
  }

  #tell({ today: theirs, floorDay, tenants }: Asked): Told {
    const today = this.#today;
    // The asking member may observe this day, so no later read may be dated before it.
    this.#record.raiseFloor(theirs === today ? Math.max(today, floorDay) : floorDay, today);
    this.#changed();
    return { today, record: tenants && this.#record.plain(tenants) };
  }

  #changed(): void {
    const { clock } = this.#options;
    if (this.#isStopped) return;
    if (this.#record.fullness > 1 && !this.#isTrimming) this.#trim().catch(reportIfBug);
    if (this.#record.isChanged)
      this.#saveTimer ??= clock.setTimer(
        Math.max(secondMs, this.#dueMs.save - clock.monotonicMs()),
        () => void this.#save(),
      );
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

  #save(): Promise<void> {
    this.#saveTimer?.cancel();
    this.#saveTimer = undefined;
    this.#dueMs.save = this.#options.clock.monotonicMs() + saveGapMs;
    return (this.#saving = this.#saving.then(() => this.#write()));
  }

  async #write(): Promise<void> {
    if (!this.#record.isChanged) return;
    this.#record.isChanged = false;
    try {
      await this.#files.saveAsync(
        stateFiles.usage.name,
        new TextEncoder().encode(JSON.stringify(this.#record.plain())),
      );
    } catch (error) {
      reportIfBug(error);
      // The next look tries again. Storage reports a disk that is full or fails.
      this.#record.isChanged = true;
      this.#options.log.debug('usage-not-saved', { reason: errorMessage(error) });
    }
  }

  /** Queries may still run, so `close` saves the record. */
  stop(): void {
    this.#isStopped = true;
    this.#tick?.cancel();
  }

  close(): Promise<void> {
    return this.#save();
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
