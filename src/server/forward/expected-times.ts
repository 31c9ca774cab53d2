// The unusual times of the samples that are being pushed. An acknowledged request waits in memory for up to a second, and in the page cache
// for longer. The time of a crash tells the times of usual samples, but not those of a job that pushes yesterday's values. So these times
// are saved before such a request is acknowledged, and a crash's gap includes them. They are whole hours, so few requests wait.
import { hourMs, minuteMs } from '../../base/index.ts';
import { liesWithin, type SampleTimes, spanning } from '../../forward/index.ts';
import type { Clock, Timer } from '../../ports/index.ts';

/** Times that no request has had for so long are no longer expected. */
const keptMs = minuteMs;

export class ExpectedTimes {
  times: SampleTimes | undefined;
  readonly #clock: Clock;
  readonly #save: (isWider: boolean) => void;
  /** The times of the requests since the timer was set. */
  #recent: SampleTimes | undefined;
  #timer: Timer | undefined;

  /** `save` must put all earlier requests into the queue before it saves `times`, because those may have shrunk. */
  constructor(clock: Clock, save: (isWider: boolean) => void) {
    this.#clock = clock;
    this.#save = save;
  }

  note({ fromMs, toMs }: SampleTimes): void {
    const hours = { fromMs: Math.floor(fromMs / hourMs) * hourMs, toMs: (Math.floor(toMs / hourMs) + 1) * hourMs - 1 };
    this.#recent = spanning(this.#recent, hours);
    this.#timer ??= this.#clock.setTimer(keptMs, () => this.#shrink());
    if (liesWithin(hours, this.times)) return;
    this.times = spanning(this.times, hours);
    this.#save(true);
  }

  #shrink(): void {
    const isSame = this.times && liesWithin(this.times, this.#recent);
    this.times = this.#recent;
    this.#recent = undefined;
    this.#timer = this.times && this.#clock.setTimer(keptMs, () => this.#shrink());
    if (!isSame) this.#save(false);
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
