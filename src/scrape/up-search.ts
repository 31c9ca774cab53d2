// The targets of a job that share one query for their recent `up` samples. In a rollout, every old and every new pod needs these, and a
// query for each would take minutes. Targets join while the query waits for its turn, so sharing delays none.
import { minuteMs } from '../base/index.ts';
import { type Labels, type Matcher, matchersFor, metricNameLabel } from '../model/index.ts';
import type { ScrapeTarget } from './target.ts';

const targetsCountMax = 100;
const samplesCountMax = 10_000;
/** The query covers the ranges of all its targets, so these must be close together, also after a step of the clock. */
const spreadMsMax = minuteMs;

export const upOf = ({ storedLabels }: ScrapeTarget): Labels => storedLabels.with(metricNameLabel, 'up');

export class UpSearch {
  readonly #series: Labels[];
  readonly #firstToMs: number;
  #fromMs: number;
  #toMs: number;
  #hasBegun = false;

  constructor(target: ScrapeTarget, fromMs: number, toMs: number) {
    this.#series = [upOf(target)];
    this.#fromMs = fromMs;
    this.#toMs = this.#firstToMs = toMs;
  }

  /** False if the target needs another search. */
  join(target: ScrapeTarget, fromMs: number, toMs: number): boolean {
    const countMax = Math.min(targetsCountMax, (samplesCountMax * target.intervalMs) / (toMs - fromMs));
    if (this.#hasBegun || this.#series.length >= countMax || Math.abs(toMs - this.#firstToMs) > spreadMsMax)
      return false;
    this.#series.push(upOf(target));
    this.#fromMs = Math.min(this.#fromMs, fromMs);
    this.#toMs = Math.max(this.#toMs, toMs);
    return true;
  }

  /** What to read. It can match more series than those of the targets. */
  begin(): [matchers: Matcher[], fromMs: number, toMs: number] {
    this.#hasBegun = true;
    return [matchersFor(this.#series), this.#fromMs, this.#toMs];
  }
}
