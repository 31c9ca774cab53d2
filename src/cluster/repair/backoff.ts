// Pauses for owners that did not answer, longer with each failure: a loop over thousands of marks must not wait for a dead node
// again and again. An owner that was heard again is asked at once.
import { hasCode } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';
import type { Liveness, NodeName } from '../contracts.ts';

/** Doubles with each failure in a row up to this many times. */
const doublingsMax = 4;
/** A failure that passes soon: the owner has answered, but could not do yet what it was asked. */
const passingCodes = [
  'PEER_BUSY',
  'STORE_BUSY',
  'PEER_CHANGED',
  'PEER_DROPPED',
  'PEER_REPLAYING',
  'PEER_STARTING',
] as const;
/** The pause is then shorter by this factor. */
const passingFactor = 20;

export const isBriefRefusal = (error: unknown): boolean => hasCode(error, ...passingCodes);

export class Backoff {
  readonly #clock: Clock;
  readonly #firstMs: number;
  readonly #isAlive: Liveness;
  readonly #failures = new Map<NodeName, { readonly count: number; readonly untilMs: number }>();

  constructor(clock: Clock, firstMs: number, isAlive: Liveness) {
    this.#clock = clock;
    this.#firstMs = firstMs;
    this.#isAlive = isAlive;
  }

  isWaiting(name: NodeName): boolean {
    return (this.#failures.get(name)?.untilMs ?? 0) > this.#clock.monotonicMs();
  }

  failed(name: NodeName, error: unknown): void {
    const count = (this.#failures.get(name)?.count ?? 0) + 1;
    const passes = isBriefRefusal(error);
    const doublings = this.#isAlive(name) === false ? doublingsMax : Math.min(count - 1, doublingsMax);
    const restMs = passes ? this.#firstMs / passingFactor : this.#firstMs * 2 ** doublings;
    this.#failures.set(name, { count: passes ? count - 1 : count, untilMs: this.#clock.monotonicMs() + restMs });
  }

  /** The owner has responded. Also called if it was heard in another way. */
  succeeded(name: NodeName): void {
    this.#failures.delete(name);
  }
}
