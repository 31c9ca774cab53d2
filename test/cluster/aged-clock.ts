// The clock of real nodes that seem to have run for over an hour. Members vouch only for samples that are newer than their own first
// scrapes, so a new cluster would read a backfilled hour as if it had just restarted.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, present, secondMs, windowMs } from '../../src/base/index.ts';

const leapMs = 69 * minuteMs;

export class AgedClock {
  #shiftMs: number;
  #file: string | undefined;

  /** `windowAgeMs`: how much of the current window has passed at `nowMs()`. Repair does not compare its copies yet. */
  constructor(windowAgeMs: number) {
    this.#shiftMs = -((Date.now() - windowAgeMs) % windowMs);
  }

  /** The time of the nodes after `leap`. */
  nowMs(): number {
    return Date.now() + this.#shiftMs;
  }

  /** The environment of the nodes. Their clocks follow a file in `directory`. */
  environmentIn(directory: string): Record<string, string> {
    this.#file = join(directory, 'clock');
    writeFileSync(this.#file, `${this.#shiftMs - leapMs}`);
    const following = import.meta.resolve('../capacity/following-clock.mjs');
    return { NODE_OPTIONS: `--import=${following}`, TEST_CLOCK_FILE: this.#file };
  }

  /** To be called when all members are active. It first gives them time to learn that of each other, and to make their inquiries. */
  async leap(): Promise<void> {
    await sleep(5 * secondMs);
    await this.advance(0);
  }

  /** Sets the clocks of all nodes ahead, and waits until they have noticed. */
  async advance(byMs: number): Promise<void> {
    const file = present(this.#file, 'a clock file');
    this.#shiftMs += byMs;
    writeFileSync(`${file}.new`, `${this.#shiftMs}`);
    renameSync(`${file}.new`, file);
    await sleep(secondMs);
  }
}
