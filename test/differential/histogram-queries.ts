// Random PromQL over the series of histogram-data.ts: histograms where floats are expected, and the other way round, are part of it.
import type { SeededRandom } from '../../src/base/index.ts';

const names = ['latency', 'signed', 'resolution', 'sizes', 'queue', 'broken', 'changing', 'factor'];
const selectors = [
  ...names,
  ...names,
  '{__name__=~"latency|factor"}',
  '{__name__=~"latency|sizes",instance="a"}',
  '{__name__=~"signed|resolution"}',
];
const words = (text: string): string[] => text.split(' ');
const rangeFunctions = words(
  'rate rate rate increase delta irate idelta sum_over_time avg_over_time count_over_time last_over_time ' +
    'first_over_time present_over_time changes resets max_over_time stddev_over_time deriv absent_over_time ' +
    'ts_of_first_over_time ts_of_last_over_time',
);
const extendedFunctions = words('rate rate increase increase delta changes resets');
const toNumber = words('histogram_count histogram_sum histogram_avg histogram_stddev histogram_stdvar');
const instantFunctions = words('abs sort timestamp absent ceil');
const aggregations = words('sum sum sum avg avg count group min max stddev');
const operators = words('+ + - * / % ^ == != > </ >/');
const ranges = words('1m 90s 5m 20m');
const numbers = words('0 1 2 -1 0.5 3.7 -0.3 12 Inf');

export class HistogramQueries {
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  next(): string {
    const vector = this.#vector(1 + this.#random.below(3));
    // Not in an average: the order of the results is another one, which may change its last place.
    return this.#random.below(15) === 0 ? `histogram_quantiles(${vector}, "q", 0.5, 0, 0.9)` : vector;
  }

  /** An instant vector. 0: a selector. */
  ofDepth(depth: number): string {
    return this.#vector(depth);
  }

  #pick(choices: readonly string[]): string {
    return choices[this.#random.below(choices.length)] as string;
  }

  #range(depth: number): string {
    if (depth > 1 && this.#random.below(5) === 0) return `(${this.#vector(depth - 1)})[10m:1m]`;
    return `${this.#pick(selectors)}[${this.#pick(ranges)}]`;
  }

  #grouping(): string {
    return this.#pick(['', '', ' by (instance) ', ' without (instance) ', ' by (__name__) ']);
  }

  #vector(depth: number): string {
    if (depth <= 0) return `${this.#pick(selectors)}${this.#pick(['', '', '', '', '', ' smoothed'])}`;
    switch (this.#random.below(13)) {
      case 0:
        return `${this.#pick(instantFunctions)}(${this.#vector(depth - 1)})`;
      case 1:
      case 2:
        return `${this.#pick(toNumber)}(${this.#vector(depth - 1)})`;
      case 3:
        return `histogram_quantile(${this.#pick(['0', '0.1', '0.5', '0.9', '0.99', '1'])}, ${this.#vector(depth - 1)})`;
      case 4:
        return `histogram_fraction(${this.#pick(numbers)}, ${this.#pick(numbers)}, ${this.#vector(depth - 1)})`;
      case 5:
      case 6:
        return `${this.#pick(aggregations)}${this.#grouping()}(${this.#vector(depth - 1)})`;
      case 7:
        return `(${this.#vector(depth - 1)} ${this.#pick(operators)} ${this.#pick(numbers)})`;
      case 8:
        return this.#random.below(4) === 0
          ? `(${this.#pick(numbers)} ${this.#pick(operators)} ${this.#vector(depth - 1)})`
          : `-${this.#pick(selectors)}`;
      case 9:
        return `(${this.#vector(depth - 1)} ${this.#pick(operators)} on (instance) ${this.#vector(depth - 1)})`;
      case 10:
        return `(${this.#vector(depth - 1)} ${this.#pick(words('and or unless'))} on (instance) ${this.#vector(depth - 1)})`;
      case 11:
        return `${this.#pick(extendedFunctions)}(${this.#range(1)} ${this.#pick(['anchored', 'smoothed'])})`;
      default:
        return `${this.#pick(rangeFunctions)}(${this.#range(depth)})`;
    }
  }
}
