// Days that pass in a moment, for real nodes. Each node follows a clock file of its own, so that one of them can be wrong.
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dayMs, hourMs } from '../../src/base/index.ts';

/** A node looks at its file more often than this. */
const settleMs = 250;

export class Calendar {
  /** Counts from the first one. */
  day = 0;
  readonly #directory: string;
  readonly #errorsInDays = new Map<string, number>();
  /** The first day begins at noon, so that no midnight falls into a test. */
  readonly #firstShiftMs = 12 * hourMs - (Date.now() % dayMs);

  constructor(directory: string) {
    this.#directory = directory;
  }

  get nowMs(): number {
    return Date.now() + this.#firstShiftMs + this.day * dayMs;
  }

  environmentOf(name: string): Record<string, string> {
    this.setError(name, 0);
    return {
      TEST_CLOCK_FILE: this.#fileOf(name),
      NODE_OPTIONS: `--import=${import.meta.resolve('../capacity/following-clock.mjs')}`,
    };
  }

  setError(name: string, daysCount: number): void {
    this.#errorsInDays.set(name, daysCount);
    writeFileSync(`${this.#fileOf(name)}.new`, String(this.#firstShiftMs + (this.day + daysCount) * dayMs));
    renameSync(`${this.#fileOf(name)}.new`, this.#fileOf(name));
  }

  async next(): Promise<void> {
    this.day++;
    for (const [name, daysCount] of this.#errorsInDays) this.setError(name, daysCount);
    await sleep(settleMs);
  }

  #fileOf(name: string): string {
    return join(this.#directory, `clock-${name}`);
  }
}
