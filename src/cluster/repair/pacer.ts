// Limits the bytes per second of copies between nodes, because clients go first. The limit is halved whenever this node's
// storage or a peer is busy, and recovers slowly.
import { mib, secondMs } from '../../base/index.ts';
import { type Clock, sleep } from '../../ports/index.ts';

const fastestBytesPerSecond = 64 * mib;
const slowestBytesPerSecond = mib;
/** How much the limit grows in a second without a refusal. */
const growth = 1.25;
/** Refusals in many places at once count as one. */
const complaintMs = secondMs;

export class Pacer {
  readonly #clock: Clock;
  #bytesPerSecond = fastestBytesPerSecond;
  /** When the limit has room again, after the bytes that were let through so far. */
  #paidMs = 0;
  #changedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  /** A node that should take or give copies is busy with clients. */
  slowDown(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#changedMs < complaintMs) return;
    this.#changedMs = nowMs;
    this.#bytesPerSecond = Math.max(slowestBytesPerSecond, this.#bytesPerSecond / 2);
  }

  /** Resolves when this many more bytes may be sent. */
  async take(bytesCount: number): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#changedMs >= secondMs) {
      this.#changedMs = nowMs;
      this.#bytesPerSecond = Math.min(fastestBytesPerSecond, this.#bytesPerSecond * growth);
    }
    const waitMs = this.#paidMs - nowMs;
    this.#paidMs = Math.max(this.#paidMs, nowMs) + (bytesCount / this.#bytesPerSecond) * secondMs;
    if (waitMs > 0) await sleep(this.#clock, waitMs);
  }
}
