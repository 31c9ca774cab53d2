// Shares the record of reads with the other members (docs/formats/usage.md, "Between members").
//
// A member tells the others of each new read at once, so it takes none along when it leaves or loses its disk. Members also fetch whole
// records, which brings them what they have missed. If a member may have had reads that nobody was told, observation begins again.
import { dayMs, fallBackTo, reportIfBug, secondMs } from '../base/index.ts';
import { type Members, type Roster, struct, text } from '../cluster/members/index.ts';
import type { Tenants } from '../model/index.ts';
import type { Clock, Timer } from '../ports/index.ts';
import type { ByMetric } from '../storage/index.ts';
import { anyTenant, type Entries, type PlainRecord } from './plain-record.ts';
import { type NotedRead, UsageRecord } from './record.ts';

const newsGapMs = secondMs;
const fetchedMembersCount = 2;

const asJson = struct({ json: text });
const recordQuestion = {
  kind: 'read',
  topic: 'usage',
  isSlow: true,
  request: asJson,
  reply: asJson,
} as const;
const newsQuestion = {
  kind: 'read',
  topic: 'usage-news',
  isSlow: false,
  request: asJson,
  reply: struct({}),
} as const;

interface Asked {
  readonly today: number;
  readonly floorDay: number;
  /** Undefined: only the date is wanted. */
  readonly tenants: Tenants | undefined;
  readonly wantsCounts?: boolean;
}

interface Told {
  readonly today: number;
  readonly record: PlainRecord | undefined;
  readonly activeCounts?: Entries<Entries<number>> | undefined;
}

export interface RecordExchangeOptions {
  readonly clock: Clock;
  readonly members: Pick<Members, 'answer' | 'gather' | 'roster'>;
  readonly isMember: boolean;
  /** This node's estimate of the active series in the cluster. It lacks metrics of which this node owns no series. */
  activeCounts(tenants: Tenants): Promise<ByMetric>;
}

export class RecordExchange {
  readonly #options: RecordExchangeOptions;
  readonly #record: UsageRecord;
  readonly #onChange: () => void;
  /** The reads that wait to be told. `all`: no member has taken the last ones, so the whole record must be told. */
  #news: UsageRecord | 'all' | undefined;
  #telling: Promise<void> = Promise.resolve();
  #newsTimer: Timer | undefined;
  /** As of the last look. */
  #lastRoster: Roster | undefined;

  constructor(options: RecordExchangeOptions, record: UsageRecord, onChange: () => void) {
    this.#options = options;
    this.#record = record;
    this.#onChange = onChange;
    options.members.answer(recordQuestion, async ({ json }) => ({
      json: JSON.stringify(await this.#answer(JSON.parse(json) as Asked)),
    }));
    options.members.answer(newsQuestion, async ({ json }) => {
      record.merge(JSON.parse(json) as PlainRecord, this.#today);
      onChange();
      return {};
    });
  }

  get #today(): number {
    return Math.floor(this.#options.clock.nowMs() / dayMs);
  }

  /** Notes in the record what the list of members says about missing reads. Undefined until a member has found its cluster. */
  checkMembers(): Roster | undefined {
    const { members, isMember } = this.#options;
    if (!isMember) return { others: [], removed: [] };
    const roster = members.roster();
    const last = this.#lastRoster;
    if (!roster) return undefined;
    this.#lastRoster = roster;
    // A member that had to be removed may have been cut off, and have answered queries meanwhile.
    const gone = last?.others.filter((name) => !roster.others.includes(name)) ?? [];
    if (gone.some((name) => roster.removed.includes(name))) this.#record.lose(anyTenant, this.#today, 'member');
    return roster;
  }

  /** Merges the whole records of the next members in the order of names. */
  async fetchFromNeighbours(): Promise<void> {
    await this.#ask({ tenants: 'all' }, this.checkMembers()?.others.slice(0, fetchedMembersCount));
  }

  async compareDates(): Promise<void> {
    await this.#ask({ tenants: undefined });
  }

  /** Merges the records of all members. Returns why reads may be missing, and the counts of all metrics that any member has. */
  async gather(tenants: Tenants): Promise<{ readonly lack: string | undefined; readonly activeCounts: ByMetric }> {
    const [{ lack, told }, activeCounts] = await Promise.all([
      this.#ask({ tenants, wantsCounts: true }),
      this.#options.activeCounts(tenants),
    ]);
    for (const [tenant, theirs] of told.flatMap((each) => each.activeCounts ?? [])) {
      const counts = activeCounts.getOrInsert(tenant, new Map());
      for (const [metric, count] of theirs) if (!counts.get(metric)) counts.set(metric, count);
    }
    return { lack, activeCounts };
  }

  /** Asks `names`, or all members. If all respond with this node's date, the day is observed. */
  async #ask(
    wanted: Pick<Asked, 'tenants' | 'wantsCounts'>,
    names?: readonly string[],
  ): Promise<{ readonly lack: string | undefined; readonly told: readonly Told[] }> {
    const record = this.#record;
    const today = this.#today;
    const roster = this.checkMembers();
    if (!roster) return { lack: 'this node has not found its cluster yet', told: [] };
    const json = JSON.stringify({ today, floorDay: record.floorDay, ...wanted } satisfies Asked);
    const { replies, unheard } = await this.#options.members.gather(
      recordQuestion,
      { json },
      ({ name }) => names?.includes(name) ?? true,
    );
    const told = replies.map(([, reply]) => JSON.parse(reply.json) as Told);
    for (const each of told) if (each.record) record.merge(each.record, today);
    if (told.length === roster.others.length && told.every((each) => each.today === today)) record.observe(today);
    this.#onChange();
    return { lack: unheard.length > 0 ? `there is no response from ${unheard.join(', ')}` : undefined, told };
  }

  async #answer({ today: theirs, floorDay, tenants, wantsCounts }: Asked): Promise<Told> {
    const counts =
      tenants && wantsCounts ? await this.#options.activeCounts(tenants).catch(fallBackTo(undefined)) : undefined;
    const today = this.#today;
    // The asking member may observe this day, so no later read may be dated before it.
    this.#record.raiseFloor(theirs === today ? Math.max(today, floorDay) : floorDay, today);
    this.checkMembers();
    this.#onChange();
    const activeCounts = counts && Array.from(counts, ([tenant, own]) => [tenant, [...own]] as const);
    return { today, record: tenants && this.#record.plain(tenants), activeCounts };
  }

  /** For a read that the record has just got. */
  spread(read: NotedRead): void {
    if (!this.#options.isMember || this.#news === 'all') return;
    const news = this.#news ?? new UsageRecord();
    news.note(read, Math.max(this.#today, this.#record.floorDay));
    this.#news = news;
    if (!this.#newsTimer) this.#tellAndPause();
  }

  #tellAndPause(): void {
    void this.tellNews();
    this.#newsTimer = this.#options.clock.setTimer(newsGapMs, () => {
      this.#newsTimer = undefined;
      if (this.#news instanceof UsageRecord) this.#tellAndPause();
    });
  }

  /** Also repeats an attempt that has failed. Never rejects. */
  tellNews(): Promise<void> {
    const news = this.#news;
    this.#news = undefined;
    const told = news && this.#tell(news === 'all' ? this.#record : news).catch(reportIfBug);
    return (this.#telling = Promise.all([this.#telling, told]).then(() => undefined));
  }

  async #tell(news: UsageRecord): Promise<void> {
    const { members } = this.#options;
    const roster = members.roster();
    const hasListeners = roster !== undefined && roster.others.length > 0;
    const { replies = [] } = hasListeners
      ? await members.gather(newsQuestion, { json: JSON.stringify(news.plain()) })
      : {};
    if (replies.length === 0) this.#news = 'all';
  }

  async close(): Promise<void> {
    this.#newsTimer?.cancel();
    this.checkMembers();
    await this.tellNews();
  }
}
