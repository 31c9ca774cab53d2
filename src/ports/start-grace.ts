// Members never start at the same moment, and one that restarts is away for a while. Until then, a member that is missing is no task for an
// operator, so the log tells of it without a warning.
import { minuteMs } from '../base/index.ts';
import type { Clock } from './clock.ts';

export const startGraceMs = minuteMs;

/** Begins when it is made. */
export class StartGrace {
  readonly #clock: Clock;
  readonly #endMs: number;
  #loggedLevel: 'info' | 'warn' | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endMs = clock.monotonicMs() + startGraceMs;
  }

  /** For a line that is logged now. */
  get level(): 'info' | 'warn' {
    return this.#clock.monotonicMs() < this.#endMs ? 'info' : 'warn';
  }

  /** For a failure that repeats, and gets at most one line of each level. Undefined: no line. */
  newLevel(level = this.level): 'info' | 'warn' | undefined {
    if (this.#loggedLevel === level || this.#loggedLevel === 'warn') return undefined;
    return (this.#loggedLevel = level);
  }
}
