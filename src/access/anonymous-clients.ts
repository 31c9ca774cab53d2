// The addresses from which programs have lately come without a credential. They tell an operator when --allow-anonymous can go.
import { LRUCache } from 'lru-cache';
import type { Problem } from '../api/index.ts';
import { minuteMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';
import type { Role } from './roles.ts';

/** Senders come several times a minute, so this long without a request shows that none is left. */
const quietMinutes = 10;
const quietMs = quietMinutes * minuteMs;
const listedCountMax = 20;

export class AnonymousClients {
  readonly #clock: Clock;
  readonly #startMs: number;
  /** The monotonic time of the last request, by address and role. */
  readonly #lastMs = new LRUCache<string, number>({ max: listedCountMax + 1 });

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
  }

  note(address: string, needed: Role): void {
    this.#lastMs.set(`${address} (${needed})`, this.#clock.monotonicMs());
  }

  problem(): Problem {
    const fromMs = this.#clock.monotonicMs() - quietMs;
    const recent = [...this.#lastMs].flatMap(([client, lastMs]) => (lastMs > fromMs ? client : []));
    if (recent.length > 0) {
      const listed =
        recent.slice(0, listedCountMax).sort().join(', ') + (recent.length > listedCountMax ? ' and others' : '');
      return {
        level: 'warning',
        what: `In the last ${quietMinutes} minutes, programs came without a credential from ${listed}.`,
        remedy: 'Give each a token from timbala token create. Keep --allow-anonymous until no member lists any.',
      };
    }
    const what = 'Clients need no credential, although the node has a key.';
    if (this.#startMs > fromMs)
      return {
        level: 'warning',
        what,
        remedy: `Wait ${quietMinutes} minutes after its start, to see who still has none.`,
      };
    return {
      level: 'warning',
      what: `${what} No program has come without one for ${quietMinutes} minutes.`,
      remedy:
        'If all members say so, and rarer clients such as nightly jobs have tokens, it is safe to remove --allow-anonymous.',
    };
  }
}
