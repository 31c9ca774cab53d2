// Bounds the rate of log lines that clients can cause, and loses no count. The first event of a key is logged at once, because the process
// may end at any time. Further ones are joined into one line a minute.
import { minuteMs } from '../../base/index.ts';
import type { Clock, Timer } from '../../ports/index.ts';

export interface Joining<Event> {
  join(earlier: Event, later: Event): Event;
  write(event: Event): void;
}

export class JoinedLines<Event> {
  readonly #clock: Clock;
  readonly #joining: Joining<Event>;
  /** The keys that have had a line in the last minute. */
  readonly #held = new Map<string, { event: Event | undefined; readonly timer: Timer }>();

  constructor(clock: Clock, joining: Joining<Event>) {
    this.#clock = clock;
    this.#joining = joining;
  }

  /** Whether the key would keep the number of lines in a minute below `linesMax`. If not, the caller uses a coarser key. */
  hasRoomFor(key: string, linesMax: number): boolean {
    return this.#held.size < linesMax || this.#held.has(key);
  }

  add(key: string, event: Event): void {
    const held = this.#held.get(key);
    if (held) return void (held.event = held.event ? this.#joining.join(held.event, event) : event);
    this.#joining.write(event);
    const timer = this.#clock.setTimer(minuteMs, () => {
      const joined = this.#held.get(key)?.event;
      this.#held.delete(key);
      if (joined) this.add(key, joined);
    });
    this.#held.set(key, { event: undefined, timer });
  }

  /** Writes what is held back. */
  close(): void {
    for (const { event, timer } of this.#held.values()) {
      timer.cancel();
      if (event) this.#joining.write(event);
    }
    this.#held.clear();
  }
}
