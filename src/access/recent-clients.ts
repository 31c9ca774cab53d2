// The clients that have lately done something that an operator should know of. Anyone can add to the list, so it is short.
import { LRUCache } from 'lru-cache';
import { minuteMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';

/** Senders come several times a minute, so this long without a request shows that none is left. */
export const quietMinutes = 10;
export const quietMs = quietMinutes * minuteMs;
const listedCountMax = 20;

export class RecentClients {
  readonly #clock: Clock;
  readonly #keptMs: number;
  /** The description of each client, and the monotonic time of its last request. */
  readonly #clients = new LRUCache<string, { readonly text: string; readonly lastMs: number }>({
    max: listedCountMax + 1,
  });

  constructor(clock: Clock, keptMs = quietMs) {
    this.#clock = clock;
    this.#keptMs = keptMs;
  }

  note(text: string, key = text): void {
    this.#clients.set(key, { text, lastMs: this.#clock.monotonicMs() });
  }

  forget(key: string): void {
    this.#clients.delete(key);
  }

  /** Empty if none has come lately. */
  get listed(): string {
    const fromMs = this.#clock.monotonicMs() - this.#keptMs;
    const recent = [...this.#clients.values()].flatMap(({ text, lastMs }) => (lastMs > fromMs ? text : []));
    return recent.slice(0, listedCountMax).sort().join(', ') + (recent.length > listedCountMax ? ' and others' : '');
  }
}
