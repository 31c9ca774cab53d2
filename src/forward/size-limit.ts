// How many points a request may have: `max_samples_per_send`, or fewer if the receiver has accepted the parts of a request that it refused.
import { minuteMs } from '../base/index.ts';
import type { Clock } from '../ports/index.ts';

/** A receiver's limit may be raised, so larger requests are tried again after this time. */
const keptMs = 10 * minuteMs;
/** A smaller request has more likely failed by chance than for its size, and a limit that is too low multiplies the requests. */
const guessedPointsMin = 100;
/** A receiver may recover just when a request is halved, but hardly twice within this time. */
const repeatedWithinMs = minuteMs;

/** `named`: the response has blamed the size. `proven`: the whole request would have been dropped. `guessed`: it has merely failed. */
type SizeFinding = 'named' | 'proven' | 'guessed';

export class SizeLimit {
  readonly #configuredMax: number;
  readonly #clock: Clock;
  #learnt = { pointsCount: Infinity, untilMs: -Infinity };
  #provenMs = -Infinity;

  constructor(configuredMax: number, clock: Clock) {
    this.#configuredMax = configuredMax;
    this.#clock = clock;
  }

  get pointsMax(): number {
    const { pointsCount, untilMs } = this.#learnt;
    return this.#clock.monotonicMs() < untilMs ? pointsCount : this.#configuredMax;
  }

  /** The receiver has accepted so many points of a request that it had refused. */
  noteFit(pointsCount: number, finding: SizeFinding): void {
    const nowMs = this.#clock.monotonicMs();
    const isRepeated = finding === 'proven' && nowMs - this.#provenMs < repeatedWithinMs;
    if (finding === 'proven') this.#provenMs = nowMs;
    if (finding === 'named' || isRepeated || pointsCount >= guessedPointsMin)
      this.#learnt = { pointsCount, untilMs: nowMs + keptMs };
  }
}
