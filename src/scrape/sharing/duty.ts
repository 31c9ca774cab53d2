// Decides for each slot of one target whether this node scrapes it. The owner of rank r looks r turns after the slot:
//
//   it has heard             it
//   nothing, or `failed`     scrapes
//   `begun`                  waits, and scrapes if that member is not heard for a turn
//   `stored`                 does nothing
//
// A member that can't reach the target says nothing, so the next one tries. A scrape begins within half an interval of its slot.
import type { ScrapeTarget } from '../target.ts';
import type { TargetSlots } from './slots.ts';
import type { ScrapeTeam, SlotNote } from './team.ts';

export class SlotDuty {
  /** The latest slot that another member has stored. */
  stored: { readonly slotMs: number; readonly seriesHash: number | undefined } = {
    slotMs: -Infinity,
    seriesHash: undefined,
  };
  /** The slot at which another member has marked all series. */
  endedMs = -Infinity;
  /** As of the latest slot. */
  rank: number | undefined;
  readonly #team: ScrapeTeam;
  readonly #slots: TargetSlots;
  readonly #begun = new Map<string, { readonly slotMs: number; readonly life: string | undefined }>();
  #readyMs = -Infinity;
  #steppedInMs = -Infinity;

  constructor(team: ScrapeTeam, slots: TargetSlots) {
    this.#team = team;
    this.#slots = slots;
  }

  hear(from: string, [state, slotMs, seriesHash]: SlotNote): void {
    if (state === 'begun') this.#begun.set(from, { slotMs, life: this.#team.heard.get(from)?.life });
    else if (this.#begun.get(from)?.slotMs === slotMs) this.#begun.delete(from);
    if (state === 'ready') this.#readyMs = slotMs;
    if (state === 'ended') this.endedMs = slotMs;
    // A slot in the future was told before the clocks were set back.
    const isNewer = slotMs >= this.stored.slotMs || this.stored.slotMs > this.#team.clock.nowMs();
    if (state === 'stored' && isNewer) this.stored = { slotMs, seriesHash };
  }

  /** This node has reached the target. */
  noteReached(slotMs: number): void {
    if (this.rank !== 0) this.#steppedInMs = slotMs;
  }

  #isTaken(slotMs: number, rank: number): boolean {
    const patienceMs = Math.max(1, rank) * this.#slots.turnMs;
    for (const [member, begun] of this.#begun) {
      const isAlive = this.#team.silentMs(member) < patienceMs && this.#team.heard.get(member)?.life === begun.life;
      if (begun.slotMs === slotMs && isAlive) return true;
    }
    return false;
  }

  /** Until a later time on a grid, so that targets share timers. */
  #pause(slotMs: number): Promise<void> {
    const { clock } = this.#team;
    const stepMs = this.#slots.turnMs / 4;
    return clock.until(slotMs + stepMs * (Math.floor((clock.nowMs() - slotMs) / stepMs) + 1));
  }

  /** `missed`: it was this node's turn, but it comes too late. */
  async decide(target: ScrapeTarget, slotMs: number): Promise<'scrape' | 'leave' | 'missed'> {
    const { clock } = this.#team;
    const { intervalMs, turnMs } = this.#slots;
    const beforeMs = slotMs - intervalMs;
    const wasNeeded = this.#steppedInMs === beforeMs && this.stored.slotMs !== beforeMs && this.#readyMs !== slotMs;
    for (;;) {
      const rank = (this.rank = this.#team.rankOf(target));
      const lateMs = clock.nowMs() - slotMs;
      if (rank === undefined || this.stored.slotMs === slotMs || lateMs < -turnMs) return 'leave';
      const isTaken = this.#isTaken(slotMs, rank);
      if (lateMs > intervalMs / 2) return rank === 0 && !isTaken ? 'missed' : 'leave';
      if (!wasNeeded && lateMs < rank * turnMs) await clock.until(slotMs + turnMs * (Math.floor(lateMs / turnMs) + 1));
      else if (isTaken) await this.#pause(slotMs);
      else return 'scrape';
    }
  }

  /**
   * After this node could not connect: waits until the other owners have tried, or until `isHurried`. Resolves to false if one has stored
   * the slot. So a broken network of one member shows no target as down, not even for a moment.
   */
  async confirmDown(target: ScrapeTarget, slotMs: number, isHurried: () => boolean): Promise<boolean> {
    const { clock } = this.#team;
    const { turnMs, intervalMs } = this.#slots;
    const { rank = 0 } = this;
    const dueMs = Math.max(clock.nowMs(), slotMs + 3 * turnMs) + 0.75 * rank * turnMs;
    const isOpen = (nowMs: number): boolean =>
      nowMs >= slotMs && nowMs < slotMs + intervalMs - turnMs / 4 && (nowMs < dueMs || this.#isTaken(slotMs, rank));
    while (
      this.stored.slotMs !== slotMs &&
      !isHurried() &&
      this.#team.ownersOf(target).length > 1 &&
      isOpen(clock.nowMs())
    )
      await this.#pause(slotMs);
    return this.stored.slotMs !== slotMs;
  }
}
