// The life of one target on one node: slot after slot, until it is gone and its series are marked. Every member has a run for every
// target, but only one that scrapes holds a layout.
//
// A stale marker says that a scrape has missed a series. It lies at the time of that slot, so it loses against the value of any member
// that saw otherwise. A handover and a shutdown mark no living series.
//
// Twins are targets with the same labels, such as a pod before and after it got another address. They write the same series in other
// slots. So one that ends marks only what the others lack, and does that in one of their slots.
import { minuteMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';
import type { ScrapeOutbox } from './outbox.ts';
import { type ScrapeReader, noLayout, type ScrapeResult } from './reading/scrape-reader.ts';
import { ScrapeRequest } from './reading/request.ts';
import type { RoomHolder, SharedRoom } from './reading/room.ts';
import { SlotDuty } from './sharing/duty.ts';
import { TargetSlots } from './sharing/slots.ts';
import type { ScrapeTeam } from './sharing/team.ts';
import { lookBackMs, type StoredScrapes } from './stored-scrapes.ts';
import type { ScrapeTarget } from './target.ts';

/** If the clock is set back by less, scraping waits for it: newer values at older times would make counters fall. */
const setBackMsMax = 5 * minuteMs;

export interface RunContext {
  readonly clock: Clock;
  readonly team: ScrapeTeam;
  readonly reader: ScrapeReader;
  readonly outbox: ScrapeOutbox;
  readonly stored: StoredScrapes;
  readonly rooms: Readonly<Record<'answers' | 'layouts', SharedRoom>>;
  readonly counts: Record<'up' | 'down' | 'missed' | 'takeovers' | 'samples' | 'underWay', number>;
  isStopping: boolean;
  /** Also those that have just gone. */
  twinsOf(run: TargetRun): TargetRun[];
}

export interface LastScrape extends Pick<ScrapeResult, 'failure' | 'samplesCount' | 'descriptionKey' | 'seriesHash'> {
  readonly slotMs: number;
  readonly durationMs: number;
  /** How far the target's clock is behind; NaN if it does not tell. */
  readonly behindMs: number;
  /** Of the latest write that has ended, as in ScrapeReceipt. */
  refused: { readonly slotMs: number; readonly reasons: readonly string[] } | undefined;
}

export class TargetRun {
  /** Is replaced when the settings of its job change. */
  target: ScrapeTarget;
  /** Its discovery has lost it. It may still come back. */
  isGone = false;
  /** Its job has a twin of it on this node, so both are meant to be scraped. */
  hasTwinInJob = false;
  /** If it is set, each scrape fails with it, and sends no request. */
  refusal = '';
  /** Undefined unless this node has scraped it lately. */
  last: LastScrape | undefined;
  layout = noLayout;
  /** From this time on, no twin writes its series, on this member or another. */
  aloneSinceMs: number;
  readonly slots: TargetSlots;
  readonly duty: SlotDuty;
  readonly #context: RunContext;
  readonly #layoutHolder: RoomHolder = { abort: () => (this.layout = noLayout) };
  /** Monotonic. */
  #foundMs = -Infinity;
  #wasCutShort = false;
  /** Resolves when the last scrape is stored; never if it is dropped. */
  #written = Promise.resolve();

  constructor(target: ScrapeTarget, context: RunContext) {
    this.target = target;
    this.#context = context;
    this.slots = new TargetSlots(target);
    this.duty = new SlotDuty(context.team, this.slots);
    this.aloneSinceMs = context.team.clock.nowMs();
  }

  /** Another member has already discovered its next address. */
  get #isReplaced(): boolean {
    return this.#context.team.heardClaims.hasReplaced(this.target, this.#foundMs);
  }

  /** Its discovery has found it, for the first time or again. */
  noteFound(): void {
    this.#foundMs = this.#context.clock.monotonicMs();
    this.#claim();
  }

  #claim(): void {
    if (!this.isGone && !this.hasTwinInJob) this.#context.team.claim(this.target, this.#foundMs);
  }

  /** Resolves when the target is gone for good, or the node stops. */
  async live(): Promise<void> {
    const { team, counts } = this.#context;
    const { slots } = this;
    const { intervalMs } = slots;
    // The members must first hear of each other.
    let slotMs = slots.from(team.clock.nowMs() + (team.isAlone ? 0 : 1.5 * slots.turnMs));
    let goneMs: number | undefined;
    team.note(this.target, 'ready', slotMs);
    for (; ; slotMs = Math.max(slotMs + intervalMs, slots.from(team.clock.nowMs() - intervalMs))) {
      for (let nowMs = team.clock.nowMs(); nowMs < slotMs; nowMs = team.clock.nowMs()) {
        if (slotMs - nowMs > 2 * intervalMs + setBackMsMax) slotMs = slots.from(nowMs);
        await team.clock.until(slotMs);
      }
      if (this.#context.isStopping) return;
      if (this.isGone) {
        // Each member discovers for itself, so another may still have it.
        goneMs = Math.min(slotMs, Math.max(goneMs ?? slotMs, this.duty.stored.slotMs + intervalMs));
        // After a restart, it may go before this node has had a slot of it.
        this.duty.rank ??= team.rankOf(this.target);
        if (slotMs > goneMs + (this.duty.rank ?? 0) * intervalMs) return this.#end(goneMs);
        continue;
      }
      goneMs = undefined;
      let verdict = await this.duty.decide(this.target, slotMs);
      if (this.#isReplaced) verdict = 'leave';
      if (verdict === 'missed') counts.missed++;
      else if (verdict === 'scrape' && !this.#context.isStopping) await this.#scrape(slotMs);
      else if (this.last && slotMs > this.last.slotMs + intervalMs) void this.#handOver(this.last);
    }
  }

  /** The next scraper may never have heard of this node's last scrape, as in a split. It then can't mark what only this node has seen. */
  async #handOver({ slotMs, seriesHash }: LastScrape): Promise<void> {
    const { outbox, stored } = this.#context;
    this.#forget();
    if (this.duty.stored.slotMs > slotMs && this.duty.stored.seriesHash === seriesHash) return;
    await this.#written;
    outbox.send(this.target.tenant, await stored.markersAfter(this.target, slotMs));
  }

  #forget(): void {
    this.#context.rooms.layouts.release(this.#layoutHolder);
    this.layout = noLayout;
    this.last = undefined;
  }

  async #scrape(slotMs: number): Promise<void> {
    const { rooms, counts, reader } = this.#context;
    const request = new ScrapeRequest(this.target, rooms.answers);
    counts.underWay++;
    try {
      if (!(await this.#request(request, slotMs))) return;
      const { layout } = this;
      const holder = this.#layoutHolder;
      const admit = (bytes: number): void => rooms.layouts.take(holder, bytes - rooms.layouts.heldBy(holder));
      const result = await reader.read({ request, layout, admit, timeMs: this.slots.timeOf(slotMs) });
      // A scrape that has failed may have forgotten its series.
      admit(Math.min(result.layout.length, rooms.layouts.heldBy(holder)));
      this.#store(request, slotMs, result);
    } finally {
      request.release();
      counts.underWay--;
    }
  }

  /** Resolves to whether its outcome is to be stored. */
  async #request(request: ScrapeRequest, slotMs: number): Promise<boolean> {
    const { clock, team, outbox, counts } = this.#context;
    const { target } = request;
    request.failure = this.refusal;
    if (this.refusal) return true;
    const leftMs = Math.floor(this.slots.endOf(slotMs) - team.clock.nowMs());
    const { stalledMs } = team;
    await request.send(clock, Math.min(target.timeoutMs, leftMs), () => {
      this.duty.noteReached(slotMs);
      if (!outbox.failureOf(target.tenant)) team.note(target, 'begun', slotMs);
    });
    // A target is not down because this node began late, or stood still. But the second time, the gap would hide one that is.
    const isCutShort = request.isTimedOut && request.durationMs - (team.stalledMs - stalledMs) < 0.9 * target.timeoutMs;
    const isVoid = request.isTimedOut ? isCutShort && !this.#wasCutShort : request.durationMs > leftMs;
    this.#wasCutShort = isCutShort;
    if (isVoid && this.duty.stored.slotMs !== slotMs) counts.missed++;
    if (isVoid) return false;
    return request.isSent || !request.failure || this.duty.confirmDown(target, slotMs, () => this.#context.isStopping);
  }

  #store(
    { target, durationMs, dateMs }: ScrapeRequest,
    slotMs: number,
    { batch, layout, ...outcome }: ScrapeResult,
  ): void {
    const { team, outbox, stored, counts, twinsOf } = this.#context;
    if (!this.#knowsSlot(slotMs - target.intervalMs, outcome.seriesHash)) {
      const twins = twinsOf(this).map((twin) => twin.target);
      const known = { layout, timesMs: this.#knownTimes(outcome.seriesHash) };
      void stored.markersFor(target, slotMs, known, twins).then((markers) => outbox.send(target.tenant, markers));
    }
    // As in Prometheus, a target that is down keeps the metadata of its last answer.
    const descriptionKey = outcome.descriptionKey || (this.last?.descriptionKey ?? '');
    const behindMs = slotMs - dateMs;
    const last = { ...outcome, descriptionKey, slotMs, durationMs, behindMs, refused: this.last?.refused };
    this.layout = layout;
    this.last = last;
    counts[outcome.failure ? 'down' : 'up']++;
    counts.samples += outcome.failure ? 0 : outcome.samplesCount;
    counts.takeovers += Number(this.duty.rank !== 0);
    if (!outcome.failure) this.#claim();
    const written = Promise.withResolvers<void>();
    this.#written = written.promise;
    outbox.send(target.tenant, batch, {
      onDelayed: () => team.note(target, 'failed', slotMs),
      onStored: (reasons) => {
        last.refused = reasons.length > 0 ? { slotMs, reasons } : undefined;
        team.note(target, 'stored', slotMs, last.seriesHash);
        written.resolve();
      },
    });
  }

  /** Whether each series of an earlier slot is in the old layout, or in the new answer. */
  #knowsSlot(slotMs: number, seriesHash: number | undefined): boolean {
    const { stored } = this.duty;
    const own = this.layout === noLayout ? undefined : this.last;
    if (stored.slotMs === slotMs) return stored.seriesHash === seriesHash || stored.seriesHash === own?.seriesHash;
    return own !== undefined && (own.slotMs === slotMs || this.#context.team.isAlone);
  }

  /** The scrapes that need not be read back after missed slots. Reading them would add to the overload that caused the gap. */
  #knownTimes(seriesHash: number | undefined): number[] {
    return [this.last?.slotMs ?? -Infinity, this.duty.stored.slotMs]
      .filter((slotMs) => this.#knowsSlot(slotMs, seriesHash))
      .map((slotMs) => this.slots.timeOf(slotMs));
  }

  #end(goneMs: number): void {
    const { team, twinsOf } = this.#context;
    const { rank, endedMs, stored } = this.duty;
    // Another member's markers may lack series that only this one has seen.
    const isOwed = this.last !== undefined || (rank !== undefined && endedMs <= stored.slotMs);
    // Other members may learn much later that it is gone.
    for (const twin of twinsOf(this)) twin.aloneSinceMs = team.clock.nowMs() + (team.isAlone ? 0 : lookBackMs);
    const isLayoutEnough = this.#knowsSlot(goneMs - this.slots.intervalMs, undefined);
    // A new interval replaces every target of a job. Nearly all keep their series, and storage need not be asked about those.
    const hasSameSeries = ({ isGone, last, duty }: TargetRun): boolean =>
      !isGone && (last ?? duty.stored).seriesHash === this.last?.seriesHash;
    if (isLayoutEnough && this.last && twinsOf(this).some(hasSameSeries)) team.note(this.target, 'ended', goneMs);
    else if (isOwed) void this.#markAll(goneMs, this.layout, isLayoutEnough);
    this.#forget();
  }

  async #markAll(goneMs: number, layout: Uint8Array, isLayoutEnough: boolean): Promise<void> {
    const { team, outbox, stored } = this.#context;
    const { target } = this;
    const endMs = this.slots.timeOf(goneMs);
    const knownMs = this.#knownTimes(undefined);
    const lastMs = team.isAlone && isLayoutEnough ? -Infinity : await stored.lastTime(target, team.clock.nowMs());
    // A member that has lost the whole job gets no notes about it.
    if (lastMs >= endMs) return;
    const twinsMs = await this.#timesOfTwins(endMs - target.intervalMs);
    if (!twinsMs) return;
    const timeMs = twinsMs.length > 0 ? Math.max(...twinsMs) : endMs;
    const ended = { layout, timesMs: isLayoutEnough || knownMs.includes(lastMs) ? [] : [lastMs] };
    const markers = await stored.markers(target, ended, { timesMs: twinsMs }, timeMs);
    outbox.send(target.tenant, markers, { onStored: () => team.note(target, 'ended', goneMs) });
  }

  /** Waits until each twin that is not gone has stored a later scrape. Undefined if markers no longer matter by then. */
  async #timesOfTwins(afterMs: number): Promise<number[] | undefined> {
    const { team, stored, twinsOf } = this.#context;
    for (;;) {
      const nowMs = team.clock.nowMs();
      const twins = twinsOf(this).filter(({ isGone }) => !isGone);
      const timesMs = await Promise.all(twins.map(({ target }) => stored.lastTime(target, nowMs)));
      const late = twins.find((_, index) => (timesMs[index] ?? 0) <= afterMs);
      if (!late) return timesMs;
      if (nowMs > afterMs + lookBackMs || this.#context.isStopping) return undefined;
      await team.clock.until(late.slots.from(nowMs) + late.slots.turnMs);
    }
  }
}
