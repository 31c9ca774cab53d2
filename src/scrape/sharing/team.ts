// The members that scrape, as this one hears them, and the owners of each target. Twice in a turn, every member tells the others which
// jobs it has, and sends a target's owners its note about the latest slot (docs/formats/scraping.md). Nothing is elected or acknowledged:
// a lost note costs a second scrape, which gives the same sample.
import { errorMessage, reportIfBug } from '../../base/index.ts';
import { randomHex, type Timer, untilTickMs } from '../../ports/index.ts';
import type { ScrapePorts, ScrapeTopology } from '../contracts.ts';
import { loopbackHost, type ScrapeTarget } from '../target.ts';
import { type Claim, claimOf, HeardClaims } from './claims.ts';
import { TeamClock } from './team-clock.ts';
import { beatMsOf, coveringMsOf, silenceMsOf } from './timings.ts';

const ownersCount = 3;
/** A timer that is later than this shows that the thread has stood still. */
const stallMsMin = 100;

/**
 * `ready`: it has just found the target, and begins with this slot. `begun`: it has reached the target. `stored`: with the hash of the
 * series. `failed`: it has not stored what it had begun. `ended`: it has marked the series of a target that is gone.
 */
export type SlotNote =
  | readonly [state: 'ready' | 'begun' | 'failed' | 'ended', slotMs: number]
  | readonly [state: 'stored', slotMs: number, seriesHash: number];

export interface MemberBrief {
  /** Each with a digest of its targets. */
  readonly jobs: readonly (readonly [name: string, digest: number])[];
  /** Of the targets that it has scraped and that tell their time: all, and those that are far behind it. */
  readonly dates: { readonly count: number; readonly behindCount: number; readonly behindMs: number };
}

interface Message extends MemberBrief {
  /** Another one after each start, which may be too quick to be noticed otherwise. */
  readonly life: string;
  readonly notes: readonly (readonly [id: string, ...SlotNote])[];
  readonly claims?: readonly Claim[];
}

export interface TeamListener {
  /** Called for each message, so it must be cheap. */
  brief(): MemberBrief;
  onNote(from: string, id: string, note: SlotNote): void;
  hasTarget(id: string): boolean;
  onTopology(): void;
}

type Ports = Pick<ScrapePorts, 'clock' | 'log' | 'members' | 'random'>;

const hostOf = (member: string): string => member.replace(loopbackHost, 'localhost').replace(/:\d+$/, '');

export class ScrapeTeam {
  readonly clock: TeamClock;
  readonly heardClaims: HeardClaims;
  /** The other members. */
  readonly heard = new Map<
    string,
    { readonly atMs: number; readonly jobs: ReadonlyMap<string, number> } & Pick<Message, 'dates' | 'life'>
  >();
  /** False while this node can't tell the members' time. */
  hasClock = false;
  readonly #ports: Ports;
  readonly #life: string;
  readonly #startMs: number;
  readonly #listener: TeamListener;
  readonly #notes = new Map<ScrapeTarget, SlotNote>();
  /** The targets to claim with the next message, and when this node found each. */
  readonly #claimed = new Map<ScrapeTarget, number>();
  #topology: ScrapeTopology = { hash: '', self: '', orders: [] };
  #beatMs = beatMsOf(Infinity);
  #announced = '';
  #timer: Timer | undefined;
  #dueMs = Infinity;
  #stalledMs = 0;
  /** When another member was last heard with a new process. Monotonic. */
  #restartMs = -Infinity;

  constructor(ports: Ports, listener: TeamListener) {
    this.#ports = ports;
    this.#listener = listener;
    this.#life = randomHex(ports.random, 4);
    this.#startMs = ports.clock.monotonicMs();
    this.clock = new TeamClock(ports.clock);
    this.heardClaims = new HeardClaims(ports.clock);
  }

  get self(): string {
    return this.#topology.self;
  }

  get #members(): readonly string[] {
    return this.#topology.orders[0] ?? [];
  }

  get isAlone(): boolean {
    return this.#members.length <= 1;
  }

  /** Undefined if all members are on one machine. */
  get ownHost(): string | undefined {
    return new Set(this.#members.map(hostOf)).size > 1 ? hostOf(this.self) : undefined;
  }

  /** How long this thread has stood still in all, as in a paused machine. */
  get stalledMs(): number {
    const lateMs = this.#ports.clock.monotonicMs() - this.#dueMs;
    return this.#stalledMs + (lateMs > stallMsMin ? lateMs : 0);
  }

  /** For how long this node may still have to step in for a member that has restarted, at a target with this interval. */
  coveringMs(intervalMs: number): number {
    return this.#restartMs + coveringMsOf(intervalMs) - this.#ports.clock.monotonicMs();
  }

  /** Learns the members and their time. Never rejects. */
  async look(): Promise<void> {
    try {
      const { topology, aheadMs } = await this.#ports.members.view(this.#topology.hash);
      this.hasClock = aheadMs !== undefined;
      if (aheadMs !== undefined) this.clock.set(aheadMs);
      if (!topology) return;
      this.#topology = topology;
      for (const name of this.heard.keys()) if (!this.#members.includes(name)) this.heard.delete(name);
      this.#listener.onTopology();
    } catch (error) {
      reportIfBug(error);
      this.#ports.log.debug('scrape-members-unknown', { reason: errorMessage(error) });
    }
  }

  /** To be called after each update of the targets. Most updates of a busy discovery change none, and those cost no message. */
  announce(shortestIntervalMs: number): void {
    this.#beatMs = beatMsOf(shortestIntervalMs);
    const announced = JSON.stringify([this.#topology.hash, this.#beatMs, this.#listener.brief().jobs]);
    if (announced === this.#announced) return;
    this.#announced = announced;
    this.beat();
  }

  /** Tells the others now, and from then on as often as the shortest interval needs it. */
  beat(): void {
    const { clock } = this.#ports;
    this.#stalledMs = this.stalledMs;
    this.#timer?.cancel();
    const delayMs = untilTickMs(clock, this.#beatMs);
    this.#dueMs = clock.monotonicMs() + delayMs;
    this.#timer = clock.setTimer(delayMs, () => this.beat());
    this.heardClaims.dropExpired();
    this.#tell();
    void this.look();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#tell();
  }

  /** It replaces one that has not been sent yet. */
  note(target: ScrapeTarget, ...note: SlotNote): void {
    if (!this.isAlone) this.#notes.set(target, note);
  }

  /** `foundMs`: when this node found the target, by the monotonic clock. */
  claim(target: ScrapeTarget, foundMs: number): void {
    if (!this.isAlone) this.#claimed.set(target, foundMs);
  }

  /** A member gets claims only for the jobs in which its targets differ, so usually there are none. */
  #takeClaims({ jobs }: MemberBrief): Map<string, Claim[]> {
    const nowMs = this.#ports.clock.monotonicMs();
    const digests = new Map(jobs);
    const byMember = new Map<string, Claim[]>();
    for (const [job, claimed] of Map.groupBy(this.#claimed, ([target]) => target.job.name)) {
      const differing = [...this.heard].filter(
        ([, other]) => other.jobs.has(job) && other.jobs.get(job) !== digests.get(job),
      );
      if (differing.length === 0) continue;
      const claims = claimed
        .filter(([target]) => this.rankOf(target) !== undefined)
        .map(([target, foundMs]) => claimOf(target, nowMs - foundMs));
      for (const [name] of differing) byMember.set(name, claims.concat(byMember.get(name) ?? []));
    }
    this.#claimed.clear();
    return byMember;
  }

  #tell(): void {
    const others = new Map(
      this.#members.filter((name) => name !== this.self).map((name) => [name, [] as Message['notes'][number][]]),
    );
    const knowsOwners = this.#ports.clock.monotonicMs() - this.#startMs > 1.5 * this.#beatMs;
    for (const [target, note] of knowsOwners ? this.#notes : []) {
      this.#notes.delete(target);
      // One more, because a member that is leaving still counts itself.
      for (const owner of this.#responding(target).slice(0, ownersCount + 1))
        others.get(owner)?.push([target.id, ...note]);
    }
    if (others.size === 0) return this.#claimed.clear();
    const brief = this.#listener.brief();
    const claims = knowsOwners ? this.#takeClaims(brief) : undefined;
    const messages = new Map<string, string>();
    for (const [name, notes] of others)
      messages.set(name, JSON.stringify({ ...brief, life: this.#life, notes, claims: claims?.get(name) }));
    this.#ports.members.tell(messages);
  }

  hear(from: string, text: string): void {
    const { jobs, dates, life, notes, claims = [] } = JSON.parse(text) as Message;
    if ((this.heard.get(from)?.life ?? life) !== life) this.#restartMs = this.#ports.clock.monotonicMs();
    this.heard.set(from, { atMs: this.#ports.clock.monotonicMs(), jobs: new Map(jobs), dates, life });
    for (const [id, ...note] of notes) this.#listener.onNote(from, id, note);
    for (const claim of claims) if (!this.#listener.hasTarget(claim[0])) this.heardClaims.hear(claim);
  }

  silentMs(member: string): number {
    return member === this.self ? 0 : this.#ports.clock.monotonicMs() - (this.heard.get(member)?.atMs ?? -Infinity);
  }

  /** The members that had the job of a target when they were last heard, in its order. */
  #candidates({ id, job, isLocal }: ScrapeTarget): string[] {
    const { orders, self } = this.#topology;
    const order = orders[Number.parseInt(id.slice(0, 8), 16) % orders.length] ?? [];
    const isNear = (name: string): boolean => !isLocal || hostOf(name) === hostOf(self);
    return order.filter((name) => name === self || (this.heard.get(name)?.jobs.has(job.name) && isNear(name)));
  }

  #responding(target: ScrapeTarget, candidates = this.#candidates(target)): string[] {
    return candidates.filter((name) => this.silentMs(name) < silenceMsOf(target.intervalMs));
  }

  /** The first one scrapes, and the others step in. */
  ownersOf(target: ScrapeTarget): string[] {
    const candidates = this.#candidates(target);
    const responding = this.#responding(target, candidates);
    // A node that is cut off must not take on the targets of a whole cluster.
    const isCutOff = 2 * responding.length < candidates.length;
    return isCutOff ? this.#responding(target, candidates.slice(0, ownersCount)) : responding.slice(0, ownersCount);
  }

  /** Whether no responding member has other targets in this target's job. `digest` is undefined if this node has lost the job. */
  agreesOnJobOf(target: ScrapeTarget, digest: number | undefined): boolean {
    const others = this.#responding(target).filter((name) => name !== this.self);
    return others.every((name) => this.heard.get(name)?.jobs.get(target.job.name) === digest);
  }

  /** Undefined if this node is not an owner. */
  rankOf(target: ScrapeTarget): number | undefined {
    const rank = this.ownersOf(target).indexOf(this.self);
    return rank >= 0 && this.hasClock ? rank : undefined;
  }
}
