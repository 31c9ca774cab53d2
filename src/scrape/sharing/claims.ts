// Keeps two addresses of one target from being scraped in turn, which would look like a counter reset in every interval.
//
// Each member discovers for itself. When a target moves and keeps its labels, some members have the new address while others still have the
// old one. A member therefore claims the labels of a target towards those whose job differs, and the address that was found later wins.
// Only a successful scrape renews a claim, so the old address is scraped again if the new one is not.
import { hashText } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { ScrapeTarget } from '../target.ts';

/** `ageMs`: how long ago the sender found the target. Unlike a timestamp, an age does not depend on the members' clocks. */
export type Claim = readonly [id: string, labelsHash: string, ageMs: number, durationMs: number];

/** The first slot can be 1.3 intervals away, and its scrape can take another one. */
const claimIntervals = 2.5;

const labelsHashOf = ({ job, tenant, storedLabels }: ScrapeTarget): string =>
  hashText(JSON.stringify([job.name, tenant, storedLabels.pairs])).slice(0, 16);

export function claimOf(target: ScrapeTarget, ageMs: number): Claim {
  return [target.id, labelsHashOf(target), Math.round(ageMs), claimIntervals * target.intervalMs];
}

/** The claims of other members for targets that this node does not have. */
export class HeardClaims {
  readonly #clock: Clock;
  /** By the hash of the labels. The times are monotonic. */
  readonly #claims = new Map<string, { readonly id: string; readonly foundMs: number; readonly endMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  hear([id, labelsHash, ageMs, durationMs]: Claim): void {
    const nowMs = this.#clock.monotonicMs();
    this.#claims.set(labelsHash, { id, foundMs: nowMs - ageMs, endMs: nowMs + durationMs });
  }

  dropExpired(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [labelsHash, { endMs }] of this.#claims) if (endMs <= nowMs) this.#claims.delete(labelsHash);
  }

  /** Whether another member scrapes a newer target with these labels. `foundMs`: when this node found its own. */
  hasReplaced(target: ScrapeTarget, foundMs: number): boolean {
    const claim = this.#claims.size > 0 ? this.#claims.get(labelsHashOf(target)) : undefined;
    return claim !== undefined && claim.id !== target.id && claim.foundMs > foundMs;
  }
}
