// The life of one target on one node: slot after slot, until it has ended and its series are marked. Every member has a run for every
// target, but only one that scrapes holds a layout. sharing/turns.ts decides who scrapes, and staleness.ts who marks.
//
// A failed assertion costs one slot of this target. The run forgets what it knows, and goes on as after a start of the node.
import { assert, AssertionFailure, reportIfBug } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';
import type { ScrapeOutbox } from './outbox.ts';
import { type ScrapeReader, noLayout, type ScrapeResult } from './reading/scrape-reader.ts';
import { ScrapeRequest } from './reading/request.ts';
import type { RoomHolder, SharedRoom } from './reading/room.ts';
import { SlotDuty } from './sharing/duty.ts';
import { TargetSlots } from './sharing/slots.ts';
import type { ScrapeTeam } from './sharing/team.ts';
import { introductionMsOf, slotAheadMsMaxOf } from './sharing/timings.ts';
import { isDiscarded, type RequestTiming, timingOf } from './sharing/turns.ts';
import {
  afterAbsence,
  endingOf,
  isContinued,
  type KnownScrapes,
  knownSlotsOf,
  knowsSeriesAt,
  type TargetAbsence,
  type TargetPresence,
} from './staleness.ts';
import { lookBackMs, type StoredScrapes } from './stored-scrapes.ts';
import type { ScrapeTarget } from './target.ts';

export interface RunContext {
  readonly clock: Clock;
  readonly team: ScrapeTeam;
  readonly reader: ScrapeReader;
  readonly outbox: ScrapeOutbox;
  readonly stored: StoredScrapes;
  readonly rooms: Readonly<Record<'answers' | 'layouts', SharedRoom>>;
  readonly counts: Record<'up' | 'down' | 'missed' | 'takeovers' | 'samples' | 'underWay' | 'ending', number>;
  isStopping: boolean;
  /** Also those that have just gone. For a run that has ended, also the next run of the same target. */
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

const discovered: TargetPresence = { state: 'discovered' };

export class TargetRun {
  /** Is replaced when the settings of its job change. */
  target: ScrapeTarget;
  /** Its discovery has lost it. The run notices that at the next slot. */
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
  duty: SlotDuty;
  readonly slots: TargetSlots;
  readonly #context: RunContext;
  readonly #layoutHolder: RoomHolder = { abort: () => (this.layout = noLayout) };
  #presence = discovered;
  /** When its discovery has last found it, by the monotonic clock. */
  #foundMs: number;
  #lastTiming: RequestTiming = 'fair';
  /** Resolves when the last scrape is stored; never if it is dropped. */
  #written = Promise.resolve();

  constructor(target: ScrapeTarget, context: RunContext) {
    this.target = target;
    this.#context = context;
    this.slots = new TargetSlots(target);
    this.duty = new SlotDuty(context.team, this.slots);
    this.aloneSinceMs = context.team.clock.nowMs();
    this.#foundMs = context.clock.monotonicMs();
  }

  get #known(): KnownScrapes {
    const own = this.layout === noLayout ? undefined : this.last;
    return { own, other: this.duty.stored, isAlone: this.#context.team.isAlone };
  }

  get #livingTwins(): TargetRun[] {
    return this.#context.twinsOf(this).filter(({ isGone }) => !isGone);
  }

  /** Its discovery has found it, for the first time or again. */
  noteFound(): void {
    this.#foundMs = this.#context.clock.monotonicMs();
    this.#claimLabels();
  }

  /** Stops the members that still have an older address with these labels (sharing/claims.ts). */
  #claimLabels(): void {
    if (!this.isGone && !this.hasTwinInJob) this.#context.team.claim(this.target, this.#foundMs);
  }

  /** Resolves when the target has ended, or the node stops. */
  async live(): Promise<void> {
    const { team } = this.#context;
    const { intervalMs } = this.slots;
    let slotMs = this.slots.from(team.clock.nowMs() + (team.isAlone ? 0 : introductionMsOf(intervalMs)));
    team.note(this.target, 'ready', slotMs);
    while (this.#presence.state !== 'ended') {
      slotMs = await this.#waitFor(slotMs);
      if (this.#context.isStopping) return;
      try {
        if (this.isGone) this.#passAbsent(slotMs);
        else await this.#attend(slotMs);
      } catch (error) {
        reportIfBug(error);
        this.#restartAfter(error);
      }
      // After a pause, only the newest slot that has passed can still be scraped.
      slotMs = Math.max(slotMs + intervalMs, this.slots.from(team.clock.nowMs() - intervalMs));
    }
  }

  /** Resolves to the slot when it has come. That is an earlier one if the clock was set far back. */
  async #waitFor(plannedMs: number): Promise<number> {
    const { clock } = this.#context.team;
    let slotMs = plannedMs;
    for (let nowMs = clock.nowMs(); nowMs < slotMs; nowMs = clock.nowMs()) {
      if (slotMs - nowMs > slotAheadMsMaxOf(this.slots.intervalMs)) slotMs = this.slots.from(nowMs);
      await clock.until(slotMs);
    }
    return slotMs;
  }

  /** Any other error ends the worker, because it may have left the reader of all targets in a wrong state. */
  #restartAfter(error: unknown): void {
    if (!(error instanceof AssertionFailure)) throw error;
    this.#forgetScrape();
    this.duty = new SlotDuty(this.#context.team, this.slots);
  }

  /** Storage may take minutes to say which series need markers, and the slots must go on meanwhile. */
  #inBackground(marking: Promise<void>): void {
    marking.catch((error: unknown) => {
      reportIfBug(error);
      if (!(error instanceof AssertionFailure)) throw error;
    });
  }

  async #attend(slotMs: number): Promise<void> {
    const { team, counts } = this.#context;
    this.#presence = discovered;
    const byTurn = await this.duty.decide(this.target, slotMs);
    const hasMoved = team.heardClaims.hasReplaced(this.target, this.#foundMs);
    switch (hasMoved || this.#context.isStopping ? 'leave' : byTurn) {
      case 'scrape':
        return this.#scrape(slotMs);
      case 'missed':
        counts.missed++;
        return;
      case 'leave':
        // The handover waits for the second slot without a scrape, because by then another member has stored the first.
        if (this.last && slotMs > this.last.slotMs + this.slots.intervalMs)
          this.#inBackground(this.#handOver(this.last));
    }
  }

  /** The next scraper may never have heard of this node's last scrape, as in a split. It then can't mark what only this node has seen. */
  async #handOver(last: LastScrape): Promise<void> {
    const { outbox, stored } = this.#context;
    this.#forgetScrape();
    if (isContinued(last, this.duty.stored)) return;
    await this.#written;
    outbox.send(this.target.tenant, await stored.markersAfter(this.target, last.slotMs));
  }

  #forgetScrape(): void {
    this.#context.rooms.layouts.release(this.#layoutHolder);
    this.layout = noLayout;
    this.last = undefined;
  }

  async #scrape(slotMs: number): Promise<void> {
    assert(this.layout === noLayout || this.last, 'a layout must belong to a scrape');
    const { rooms, counts, reader } = this.#context;
    const request = new ScrapeRequest(this.target, rooms.answers);
    request.failure = this.refusal;
    counts.underWay++;
    try {
      if (!this.refusal && (await this.#send(request, slotMs)) === 'discard') return;
      const { layout } = this;
      const holder = this.#layoutHolder;
      const admit = (bytes: number): void => rooms.layouts.take(holder, bytes - rooms.layouts.heldBy(holder));
      const result = await reader.read({ request, layout, admit, timeMs: this.slots.timeOf(slotMs) });
      // A scrape that has failed may have forgotten its series.
      admit(Math.min(result.layout.length, rooms.layouts.heldBy(holder)));
      // The reader has marked the series of the old layout that the answer lacks. After a takeover, there may be others.
      if (!knowsSeriesAt(this.#known, slotMs - this.slots.intervalMs, result.seriesHash))
        this.#inBackground(this.#markFromStorage(slotMs, result.layout, result.seriesHash));
      this.#store(request, slotMs, result);
    } finally {
      request.release();
      counts.underWay--;
    }
  }

  async #send(request: ScrapeRequest, slotMs: number): Promise<'store' | 'discard'> {
    const { clock, team, outbox, counts } = this.#context;
    const { target } = request;
    const { timeoutMs } = target;
    const leftMs = Math.floor(this.slots.endOf(slotMs) - team.clock.nowMs());
    const stalledBeforeMs = team.stalledMs;
    await request.send(clock, Math.min(timeoutMs, leftMs), () => {
      this.duty.noteReached(slotMs);
      // A member that can't store says nothing, so that the next owner scrapes too.
      if (!outbox.failureOf(target.tenant)) team.note(target, 'begun', slotMs);
    });
    const { isTimedOut, durationMs } = request;
    const previous = this.#lastTiming;
    this.#lastTiming = timingOf({
      isTimedOut,
      durationMs,
      stalledMs: team.stalledMs - stalledBeforeMs,
      timeoutMs,
      leftMs,
    });
    if (isDiscarded(this.#lastTiming, previous)) {
      if (this.duty.stored?.slotMs !== slotMs) counts.missed++;
      return 'discard';
    }
    // A target that was reached would fail for any other member too.
    if (request.isSent || !request.failure) return 'store';
    return (await this.duty.confirmDown(target, slotMs, () => this.#context.isStopping)) ? 'store' : 'discard';
  }

  async #markFromStorage(slotMs: number, layout: Uint8Array, seriesHash: number): Promise<void> {
    const { outbox, stored, twinsOf } = this.#context;
    const { target } = this;
    const twins = twinsOf(this).map((twin) => twin.target);
    const timesMs = knownSlotsOf(this.#known, seriesHash).map((knownMs) => this.slots.timeOf(knownMs));
    outbox.send(target.tenant, await stored.markersFor(target, slotMs, { layout, timesMs }, twins));
  }

  #store(
    { target, durationMs, dateMs }: ScrapeRequest,
    slotMs: number,
    { batch, layout, ...outcome }: ScrapeResult,
  ): void {
    const { team, outbox, counts } = this.#context;
    // As in Prometheus, a target that is down keeps the metadata of its last answer.
    const descriptionKey = outcome.descriptionKey || (this.last?.descriptionKey ?? '');
    const behindMs = slotMs - dateMs;
    const last = { ...outcome, descriptionKey, slotMs, durationMs, behindMs, refused: this.last?.refused };
    this.layout = layout;
    this.last = last;
    counts[outcome.failure ? 'down' : 'up']++;
    counts.samples += outcome.failure ? 0 : outcome.samplesCount;
    counts.takeovers += Number(this.duty.rank !== 0);
    if (!outcome.failure) this.#claimLabels();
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

  #passAbsent(slotMs: number): void {
    this.#presence = this.#absenceAt(slotMs);
    if (this.#presence.state === 'ended') this.#end(this.#presence.goneMs);
  }

  /**
   * For a node that stops, if no member has the target any more. Its next process will not know the target, and in a rolling restart the
   * other owners may stop before their turns too. So it marks at once, if need be at a slot that is still to come.
   */
  endEarly(): void {
    if (this.#presence.state === 'ended') return;
    const nowMs = this.#context.team.clock.nowMs();
    const { goneMs } = this.#absenceAt(this.slots.from(nowMs));
    // By a later slot, queries no longer show the series anyway.
    if (goneMs < nowMs + lookBackMs) this.#end(goneMs);
  }

  #absenceAt(slotMs: number): TargetAbsence {
    const { duty, slots } = this;
    // After a restart, the target may go before this node has had a slot of it.
    duty.rank ??= this.#context.team.rankOf(this.target);
    const slot = { slotMs, intervalMs: slots.intervalMs, rank: duty.rank, storedMs: duty.stored?.slotMs };
    return afterAbsence(this.#presence, slot);
  }

  #end(goneMs: number): void {
    const { team, twinsOf, counts } = this.#context;
    // Other members may learn much later that the target is gone, and go on writing the series of its twins until then.
    for (const twin of twinsOf(this)) twin.aloneSinceMs = team.clock.nowMs() + (team.isAlone ? 0 : lookBackMs);
    const ending = endingOf({
      known: this.#known,
      lastSlotMs: goneMs - this.slots.intervalMs,
      hasScraped: this.last !== undefined,
      isOwner: this.duty.rank !== undefined,
      endedMs: this.duty.endedMs,
      twinHashes: this.#livingTwins.flatMap(({ last, duty }) => (last ?? duty.stored)?.seriesHash ?? []),
    });
    if (ending === 'continued-by-twin') team.note(this.target, 'ended', goneMs);
    if (ending === 'mark') {
      counts.ending++;
      this.#inBackground(this.#markAll(goneMs, this.#known, this.layout).finally(() => counts.ending--));
    }
    this.#forgetScrape();
  }

  /** With twins, the markers lie in one of their slots. There they lose against the twin's values, and leave no gap in a living series. */
  async #markAll(goneMs: number, known: KnownScrapes, layout: Uint8Array): Promise<void> {
    const { team, outbox, stored } = this.#context;
    const { target, slots } = this;
    const endMs = slots.timeOf(goneMs);
    const isLayoutEnough = knowsSeriesAt(known, goneMs - slots.intervalMs);
    const unknownMs: number[] = [];
    if (!known.isAlone || !isLayoutEnough) {
      const lastMs = await stored.lastTime(target, team.clock.nowMs());
      // A member that has lost the whole job gets no notes about it, so only storage shows that others still scrape the target.
      if (lastMs >= endMs) return;
      const isLastKnown = isLayoutEnough || knownSlotsOf(known).some((slotMs) => slots.timeOf(slotMs) === lastMs);
      if (!isLastKnown) unknownMs.push(lastMs);
    }
    const twinsMs = await this.#timesOfTwins(endMs - slots.intervalMs);
    if (!twinsMs) return;
    const timeMs = twinsMs.length > 0 ? Math.max(...twinsMs) : endMs;
    const markers = await stored.markers(target, { layout, timesMs: unknownMs }, { timesMs: twinsMs }, timeMs);
    outbox.send(target.tenant, markers, { onStored: () => team.note(target, 'ended', goneMs) });
  }

  /** Waits until each twin that is not gone has stored a later scrape. Undefined if markers no longer matter by then. */
  async #timesOfTwins(afterMs: number): Promise<number[] | undefined> {
    const { team, stored } = this.#context;
    for (;;) {
      const nowMs = team.clock.nowMs();
      const twins = this.#livingTwins;
      const timesMs = await Promise.all(twins.map(({ target }) => stored.lastTime(target, nowMs)));
      const late = twins.find((_, index) => (timesMs[index] ?? 0) <= afterMs);
      if (!late) return timesMs;
      if (nowMs > afterMs + lookBackMs || this.#context.isStopping) return undefined;
      // A scrape is usually stored within a turn of its slot.
      await team.clock.until(late.slots.from(nowMs) + late.slots.turnMs);
    }
  }
}
