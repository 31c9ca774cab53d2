// Random queries as dashboards ask them of long ranges. Most have steps on whole hours, and windows of whole hours, or of a step and one
// scrape interval as Grafana makes them.
import { dayMs, hourMs, minuteMs, secondMs, type SeededRandom } from '../../src/base/index.ts';
import type { InstantQuery, RangeQuery } from '../../src/promql/index.ts';
import { pick } from '../view/targets.ts';
import { firstMs, type Metric, metrics } from './history.ts';

const ofCounters = ['rate', 'rate', 'increase', 'increase', 'resets', 'delta', 'irate', 'changes'];
const overTime = ['min', 'max', 'sum', 'avg', 'count', 'last', 'first', 'present'].map((name) => `${name}_over_time`);
const ofHistograms = ['rate', 'rate', 'increase', 'increase', 'delta', 'resets', 'count_over_time', 'last_over_time'];
const filters = ['', '', '', 'job="job0"', 'job!="job1"', 'every="15s"', 'every=~"60s|300s"', 'pod=~"pod[0-4]"'];
const subqueries = ['6h:1h', '1d:2h', '2h:30m', '3d:1d'];
const stepsMs = [0.5, 1, 1, 1, 2, 3, 6, 6, 12, 24, 48].map((hours) => hours * hourMs);
const oddStepsMs = [5 * minuteMs, 47 * minuteMs + 1, 100 * minuteMs];

class Expressions {
  readonly #random: SeededRandom;
  readonly #stepMs: number;
  readonly #metric: Metric;

  constructor(random: SeededRandom, stepMs: number) {
    this.#random = random;
    this.#stepMs = stepMs;
    // Histograms take much longer, and so are asked less often.
    this.#metric = pick(random, [...metrics, ...metrics.filter(({ kind }) => kind !== 'histogram')]);
  }

  #sometimes(oneIn: number, ...texts: readonly string[]): string {
    return this.#random.below(oneIn) === 0 ? pick(this.#random, texts) : '';
  }

  #selector(): string {
    const server = this.#metric.isPaired ? this.#sometimes(8, '__replica__="b"') : '';
    return `${this.#metric.name}{${[pick(this.#random, filters), server].filter(Boolean).join()}}`;
  }

  #modifiers(): string {
    const offset = this.#sometimes(5, '1h', '1d', '7d', '-2h', '30m', '15s', '1ms');
    return `${this.#sometimes(25, ' @ start()', ' @ end()')}${offset && ` offset ${offset}`}`;
  }

  #window(): string {
    const ofStep = [0, 0, 15 * secondMs, 15 * secondMs, minuteMs].map((moreMs) => `${this.#stepMs + moreMs}ms`);
    return pick(this.#random, [...ofStep, '1h', '1h', '2h', '5h', '90m', '5m', '1d', '3d', '10d']);
  }

  #function(): string {
    if (this.#metric.kind === 'histogram') return pick(this.#random, ofHistograms);
    return pick(this.#random, this.#random.below(2) === 0 ? ofCounters : overTime);
  }

  #ofSeries(): string {
    if (this.#random.below(7) === 0) return `${this.#selector()}${this.#modifiers()}`;
    return `${this.#function()}(${this.#selector()}[${this.#window()}]${this.#modifiers()})`;
  }

  #aggregated(): string {
    const inner = this.#ofSeries();
    const grouping = pick(this.#random, ['', ' by (job)', ' by (every)', ' without (pod)']);
    const operator = this.#sometimes(2, 'sum', 'sum', 'sum', 'avg', 'min', 'max', 'count', 'quantile');
    return operator ? `${operator}${grouping} (${operator === 'quantile' ? '0.9, ' : ''}${inner})` : inner;
  }

  next(): string {
    const inner = this.#aggregated();
    switch (this.#random.below(16)) {
      case 0:
      case 1:
        return `${pick(this.#random, overTime)}((${inner})[${pick(this.#random, subqueries)}]${this.#modifiers()})`;
      case 2:
        return `${inner} ${pick(this.#random, ['*', 'or', 'and', 'unless'])} ${this.#aggregated()}`;
      case 3:
        return this.#metric.kind === 'histogram' ? `histogram_count(${inner})` : `absent(${inner})`;
      case 4:
        // Many values are equal here, so the order of the series decides.
        return `${pick(this.#random, ['topk', 'bottomk', 'limitk'])}(2, count_over_time(${this.#selector()}[${this.#window()}]))`;
      default:
        return inner;
    }
  }
}

/** Most queries are about a time near one of `eventsMs`. One in six is an instant query. */
export function randomQuery(random: SeededRandom, eventsMs: readonly number[]): InstantQuery | RangeQuery {
  const stepMs = pick(random, random.below(8) === 0 ? oddStepsMs : stepsMs);
  const text = new Expressions(random, stepMs).next();
  const middleMs = random.below(5) === 0 ? firstMs + random.below(57) * dayMs : pick(random, eventsMs);
  // On whole hours, on India's whole hours, or anywhere.
  const shiftMs = pick(random, [0, 0, 0, 0, 0, 30 * minuteMs, random.below(hourMs)]);
  const timeMs = (Math.floor(middleMs / hourMs) + random.below(8) - 2) * hourMs + shiftMs;
  if (random.below(6) === 0) return { text, timeMs };
  const stepsCount = 1 + random.below(pick(random, [8, 40, 40, 200]));
  const startMs = timeMs - random.below(stepsCount + 1) * stepMs;
  return { text, startMs, endMs: startMs + stepsCount * stepMs, stepMs };
}
