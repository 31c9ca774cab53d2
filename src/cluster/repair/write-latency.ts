// Tells whether writes are slower than they are without copies. It compares the mean latency of each period with the usual one, which it
// learns while no copies flow. Like the timeout of TCP (RFC 6298), it allows for four times the usual deviation.
//
// Until it has learnt anything, it expects fast writes. If they are always slow, copies thus fall to their lowest rate for a moment, at
// which they count as none.
import { secondMs } from '../../base/index.ts';
import type { Clock } from '../../ports/index.ts';

const periodMs = secondMs;
/** The weight of a new period in what is usual. The first periods count equally. */
const gainMin = 1 / 16;
const deviationsMax = 4;
/** So many periods in a row must be slow. A single stall has many causes, and a lower rate mends few of them. */
const slowCountMin = 2;
/** Writes may always be slower by this share, and by this time. No client notices less, and the threads of copies alone cause as much. */
const toleratedFraction = 0.5;
const toleratedMs = 20;

export class WriteLatency {
  readonly #clock: Clock;
  readonly #hasCopiedSince: (monotonicMs: number) => boolean;
  /** It begins with its first write. */
  #period = { startMs: 0, sumMs: 0, writesCount: 0 };
  #usualMs = 0;
  #deviationMs = 0;
  #learntCount = 0;
  #slowCount = 0;
  #slowedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, hasCopiedSince: (monotonicMs: number) => boolean) {
    this.#clock = clock;
    this.#hasCopiedSince = hasCopiedSince;
  }

  get isSlowed(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#judge(nowMs);
    return nowMs < this.#slowedUntilMs;
  }

  /** To be called when a write has succeeded that began at this monotonic time. */
  note(startedMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#judge(nowMs);
    if (this.#period.writesCount++ === 0) this.#period.startMs = nowMs;
    this.#period.sumMs += nowMs - startedMs;
  }

  #judge(nowMs: number): void {
    const { startMs, sumMs, writesCount } = this.#period;
    if (writesCount === 0 || nowMs < startMs + periodMs) return;
    this.#period = { startMs: 0, sumMs: 0, writesCount: 0 };
    const meanMs = sumMs / writesCount;
    const marginMs = Math.max(deviationsMax * this.#deviationMs, toleratedFraction * this.#usualMs, toleratedMs);
    const hasCopied = this.#hasCopiedSince(startMs - meanMs);
    this.#slowCount = hasCopied && meanMs > this.#usualMs + marginMs ? this.#slowCount + 1 : 0;
    if (this.#slowCount >= slowCountMin) this.#slowedUntilMs = startMs + 2 * periodMs;
    // A node that has just started learns from writes that are slow for that reason, and its copies may then go on for days.
    if (!hasCopied || meanMs < this.#usualMs / 2) this.#learn(meanMs);
  }

  #learn(meanMs: number): void {
    const gain = Math.max(gainMin, 1 / ++this.#learntCount);
    if (this.#learntCount > 1) this.#deviationMs += gain * (Math.abs(meanMs - this.#usualMs) - this.#deviationMs);
    this.#usualMs += gain * (meanMs - this.#usualMs);
  }
}
