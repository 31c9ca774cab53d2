// Keeps what the other owners have told about one target, and waits through a slot until turns.ts has a verdict for this node.
import { assert } from '../../base/index.ts';
import type { ScrapeTarget } from '../target.ts';
import type { TargetSlots } from './slots.ts';
import type { ScrapeTeam, SlotNote } from './team.ts';
import { patienceMsOf, pollMsOf } from './timings.ts';
import { moveIfUnreached, nextMove, type SlotSituation, type SlotStage, type SlotVerdict } from './turns.ts';

export interface ScrapeSummary {
  readonly slotMs: number;
  /** It is equal on all members for equal sets of series. */
  readonly seriesHash: number;
}

export class SlotDuty {
  /** The latest slot that another member has stored. */
  stored: ScrapeSummary | undefined;
  /** The slot at which another member has marked all series. */
  endedMs: number | undefined;
  /** As of the latest slot at which this node had the target. It stays when the target is gone, even if an earlier owner dies. */
  rank: number | undefined;
  readonly #team: ScrapeTeam;
  readonly #slots: TargetSlots;
  /** By member: the scrape that it has under way, and which of its processes has begun it. */
  readonly #begun = new Map<string, { readonly slotMs: number; readonly life: string | undefined }>();
  /** The first slot of a member that has just found the target. */
  #readyMs: number | undefined;
  /** The latest slot at which this node has reached the target in place of an earlier owner. */
  #steppedInMs: number | undefined;

  constructor(team: ScrapeTeam, slots: TargetSlots) {
    this.#team = team;
    this.#slots = slots;
  }

  hear(from: string, [state, slotMs, seriesHash]: SlotNote): void {
    if (state === 'begun') this.#begun.set(from, { slotMs, life: this.#team.heard.get(from)?.life });
    else if (this.#begun.get(from)?.slotMs === slotMs) this.#begun.delete(from);
    if (state === 'ready') this.#readyMs = slotMs;
    if (state === 'ended') this.endedMs = slotMs;
    if (state === 'stored' && this.#isLatest(slotMs)) this.stored = { slotMs, seriesHash };
  }

  /** A stored slot in the future was told before the clocks were set back, so any other replaces it. */
  #isLatest(slotMs: number): boolean {
    return !this.stored || slotMs >= this.stored.slotMs || this.stored.slotMs > this.#team.clock.nowMs();
  }

  /** This node has connected to the target. */
  noteReached(slotMs: number): void {
    if (this.rank !== 0) this.#steppedInMs = slotMs;
  }

  /** To be called at the time of the slot. Resolves to `scrape` at the moment when this node is to begin. */
  async decide(target: ScrapeTarget, slotMs: number): Promise<SlotVerdict> {
    const { intervalMs, turnMs } = this.#slots;
    assert(this.#slots.from(slotMs) === slotMs, 'a target must be scraped at its slots');
    const isDeputy = this.#isDeputyAt(slotMs);
    for (;;) {
      this.rank = this.#team.rankOf(target);
      const move = nextMove(this.#situationOf(slotMs), isDeputy);
      if (move === 'wait-for-turn') await this.#nextTick(slotMs, turnMs);
      else if (move === 'wait-for-note') await this.#nextTick(slotMs, pollMsOf(intervalMs));
      else return move;
    }
  }

  /** To be called when this node could not connect. Resolves to whether it is to store `up` 0, and at once if `isHurried`. */
  async confirmDown(target: ScrapeTarget, slotMs: number, isHurried: () => boolean): Promise<boolean> {
    assert(this.rank !== undefined, 'only an owner may find a target down');
    const failedLateMs = this.#team.clock.nowMs() - slotMs;
    for (;;) {
      const move = moveIfUnreached(this.#situationOf(slotMs), failedLateMs);
      if (move !== 'wait-for-note') return move === 'store-down';
      if (isHurried() || this.#team.ownersOf(target).length <= 1) return true;
      await this.#nextTick(slotMs, pollMsOf(this.#slots.intervalMs));
    }
  }

  /** A node stays the deputy until another member stores a slot too, or says that it is ready for this one. */
  #isDeputyAt(slotMs: number): boolean {
    const previousMs = slotMs - this.#slots.intervalMs;
    return this.#steppedInMs === previousMs && this.stored?.slotMs !== previousMs && this.#readyMs !== slotMs;
  }

  #situationOf(slotMs: number): SlotSituation {
    const { intervalMs } = this.#slots;
    return { intervalMs, lateMs: this.#team.clock.nowMs() - slotMs, rank: this.rank, stage: this.#stageOf(slotMs) };
  }

  #stageOf(slotMs: number): SlotStage {
    if (this.stored?.slotMs === slotMs) return 'stored';
    const patienceMs = patienceMsOf(this.#slots.intervalMs, this.rank ?? 0);
    for (const [member, begun] of this.#begun) {
      const isAlive = this.#team.silentMs(member) < patienceMs && this.#team.heard.get(member)?.life === begun.life;
      if (begun.slotMs === slotMs && isAlive) return 'begun';
    }
    return 'open';
  }

  /** Waits for the next multiple of `stepMs` after the slot, so that targets with the same slot share their timers. */
  #nextTick(slotMs: number, stepMs: number): Promise<void> {
    const { clock } = this.#team;
    return clock.until(slotMs + stepMs * (Math.floor((clock.nowMs() - slotMs) / stepMs) + 1));
  }
}
