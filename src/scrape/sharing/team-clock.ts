// The members' median clock, which the slots follow. It is held as a distance from the monotonic clock, so a step of this node's wall
// clock moves nothing until the median has been taken again.
import { type Clock, sleep } from '../../ports/index.ts';

export class TeamClock {
  readonly #clock: Clock;
  /** Targets with the same slot share a timer. */
  readonly #wakings = new Map<number, Promise<void>>();
  #distanceMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.set(0);
  }

  /** `aheadMs`: of this node's wall clock. */
  set(aheadMs: number): void {
    this.#distanceMs = this.#clock.nowMs() - aheadMs - this.#clock.monotonicMs();
  }

  /** Whole milliseconds, like every time that storage takes. */
  nowMs(): number {
    return Math.floor(this.#clock.monotonicMs() + this.#distanceMs);
  }

  /** If the clock is set meanwhile, it resolves early or late. */
  until(timeMs: number): Promise<void> {
    let waking = this.#wakings.get(timeMs);
    if (!waking) {
      // A timer of Node can fire a millisecond early, and holds at most 24 days.
      const delayMs = Math.min(2 ** 30, Math.ceil(timeMs - this.nowMs()) + 1);
      waking = sleep(this.#clock, delayMs).then(() => void this.#wakings.delete(timeMs));
      this.#wakings.set(timeMs, waking);
    }
    return waking;
  }
}
