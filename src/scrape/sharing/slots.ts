// When a target is due. A sample has the time of its slot, whichever member scrapes it and however late, so two scrapes of one slot give
// one sample. All members must compute the same slots, also those of other versions.
import type { ScrapeTarget } from '../target.ts';
import { turnMsOf } from './timings.ts';

/** Scrapes begin together, four times a second, because they then share a write and a sync. */
const gridMsUsual = 250;

export class TargetSlots {
  readonly intervalMs: number;
  readonly turnMs: number;
  readonly #offsetMs: number;
  readonly #earlyMs: number;

  constructor({ id, intervalMs }: Pick<ScrapeTarget, 'id' | 'intervalMs'>) {
    const gridMs = Math.min(gridMsUsual, intervalMs);
    const hash = Number.parseInt(id.slice(8), 16);
    this.intervalMs = intervalMs;
    this.turnMs = turnMsOf(intervalMs);
    this.#offsetMs = ((hash >>> 6) % Math.floor(intervalMs / gridMs)) * gridMs;
    this.#earlyMs = 1 + (hash & 63);
  }

  /** The first slot that is not before this time. */
  from(timeMs: number): number {
    return Math.ceil((timeMs - this.#offsetMs) / this.intervalMs) * this.intervalMs + this.#offsetMs;
  }

  /** The time of its samples. Some milliseconds tell them from those of other targets, and from the results of rules. */
  timeOf(slotMs: number): number {
    return slotMs - this.#earlyMs;
  }

  /** Undefined if a sample with this time is of no slot. */
  slotOf(timeMs: number): number | undefined {
    const slotMs = timeMs + this.#earlyMs;
    return this.from(slotMs) === slotMs ? slotMs : undefined;
  }

  /** A later answer could be newer than that of the next slot, and a counter would fall. The margin is for the members' clocks. */
  endOf(slotMs: number): number {
    return slotMs + 0.98 * this.intervalMs;
  }
}
