// What a site must hold, while retention hides samples and its bucket loses some.
import { dayMs, hourMs } from '../../src/base/index.ts';
import type { Clock } from '../../src/ports/index.ts';
import { absent, type Choice, type Contents, either, Holding, keyOf, type Sample } from './model.ts';
import { Violation } from './surroundings.ts';

/** Hidden samples can be had back for a day. The operator of a life does not rely on the last hours of it. */
const undoMs = 20 * hourMs;
/** Horizons move in steps. */
const horizonSlackMs = 3 * hourMs;
const windowMs = 32 * dayMs;

export interface Reading {
  readonly samples: readonly Sample[];
  readonly warnings: readonly string[];
  /** The samples that were asked for. */
  readonly asked: Choice;
}

export class Expectation {
  readonly #clock: Clock;
  readonly #keepMsOf: (series: string) => number;
  #contents: Contents = { samples: new Holding(), applied: new Set(), known: new Set() };
  #sinceStepBegan = this.#contents;
  /** Samples that the bucket may have lost. They may be missing, but not in silence, until the operator gives them up. */
  readonly #lost = new Set<string>();
  readonly #hiddenSinceMs = new Map<string, number>();

  constructor(clock: Clock, keepMsOf: (series: string) => number) {
    this.#clock = clock;
    this.#keepMsOf = keepMsOf;
  }

  get contents(): Contents {
    return this.#contents;
  }

  /** Covers every moment of this step. */
  get sinceStepBegan(): Contents {
    const { samples, ...others } = this.#sinceStepBegan;
    return {
      ...others,
      samples: samples.givingUp((cell) => this.isHidden(cell) || this.#hiddenSinceMs.has(keyOf(cell))),
    };
  }

  get hasLosses(): boolean {
    return this.#lost.size > 0;
  }

  /** Whether this step has lengthened the retention. */
  get mayBeReturning(): boolean {
    return this.#contents.samples.cells.some((cell) => this.#hiddenSinceMs.has(keyOf(cell)) && !this.isHidden(cell));
  }

  readonly isLost: Choice = (cell) => this.#lost.has(keyOf(cell));

  readonly isHidden: Choice = ({ series, timeMs }) =>
    timeMs < this.#clock.nowMs() - this.#keepMsOf(series) + horizonSlackMs;

  /** Whether the sample is old enough for the bucket. */
  readonly mayHaveMoved: Choice = ({ timeMs }) =>
    timeMs < Math.floor((this.#clock.nowMs() - dayMs) / windowMs) * windowMs;

  change(changed: Partial<Contents>): void {
    this.#contents = { ...this.#contents, ...changed };
    this.#sinceStepBegan = either(this.#sinceStepBegan, this.#contents);
  }

  /** Does work that stores these samples. If it gives false, any of them may have been stored. */
  async storing(stored: Holding, work: () => Promise<boolean>): Promise<void> {
    const before = this.#contents.samples;
    this.change({ samples: before.or(before.plus(stored)) });
    if (!(await work())) return;
    const certain = stored.givingUp(this.isHidden);
    this.change({ samples: before.plus(certain) });
    for (const cell of certain.cells) if (!cell.values.has(absent)) this.#lost.delete(keyOf(cell));
  }

  async deleting(choice: Choice, work: () => Promise<void>): Promise<void> {
    this.#giveUp(choice);
    await work();
    this.change({ samples: this.#contents.samples.without(choice) });
  }

  loseMoved(): void {
    const { samples } = this.#contents;
    for (const cell of samples.only(this.mayHaveMoved).cells) if (!cell.values.has(absent)) this.#lost.add(keyOf(cell));
    this.change({ samples: samples.givingUp(this.mayHaveMoved) });
  }

  giveUpLosses(): void {
    this.#lost.clear();
  }

  #giveUp(choice: Choice): void {
    for (const cell of this.#contents.samples.only(choice).cells) this.#lost.delete(keyOf(cell));
    this.change({ samples: this.#contents.samples.givingUp(choice) });
  }

  /** Gives up what has been hidden for too long. `fromMs`: when the time began that has just passed. */
  noteTime(fromMs: number): void {
    for (const cell of this.#contents.samples.cells) {
      const key = keyOf(cell);
      if (this.isHidden(cell) && !this.#hiddenSinceMs.has(key)) this.#hiddenSinceMs.set(key, fromMs);
    }
    this.#giveUp((cell) => (this.#hiddenSinceMs.get(keyOf(cell)) ?? Infinity) < this.#clock.nowMs() - undoMs);
  }

  endStep(): void {
    this.#sinceStepBegan = this.#contents;
    const hidden = new Set(this.#contents.samples.only(this.isHidden).cells.map(keyOf));
    for (const key of this.#hiddenSinceMs.keys()) if (!hidden.has(key)) this.#hiddenSinceMs.delete(key);
  }

  /** Throws if the answer has a wrong sample. Returns what it lacks: some samples come back only after seconds. */
  judge({ samples, warnings, asked }: Reading, isTroubled: boolean): Violation | undefined {
    const held = this.#contents.samples;
    const answered = Holding.of(samples);
    const hasWarned = warnings.length > 0;
    if (answered.cells.length < samples.length) throw new Violation('answer', 'a series is shown twice');
    for (const sample of samples) {
      const values = [...held.valuesAt(sample)].filter((value) => value !== absent);
      // Beside a warning, an older and smaller value may show where the larger one is out of reach.
      if (values.includes(sample.value) || (hasWarned && sample.value < Math.max(...values))) continue;
      const what = `${keyOf(sample)} is ${sample.value}, and should be ${values.join(' or ') || 'deleted'}`;
      throw new Violation(sample.value > Math.max(...values) ? 'delete' : 'answer', what);
    }
    const lacking = held.cells.filter((cell) => {
      if (!asked(cell) || this.isHidden(cell) || !answered.valuesAt(cell).has(absent)) return false;
      if (this.isLost(cell)) return !hasWarned;
      return !cell.values.has(absent) && !(hasWarned && isTroubled && this.mayHaveMoved(cell));
    });
    if (!lacking[0]) return undefined;
    const what = `${lacking.length} samples are missing, such as ${keyOf(lacking[0])}`;
    return hasWarned
      ? new Violation('recovery', `${what}: ${warnings.join('; ')}`)
      : new Violation('answer', `${what}, without a warning`);
  }
}
