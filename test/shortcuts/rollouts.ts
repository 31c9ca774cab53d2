// Random pods that are scraped every 15 s and replaced, with floats, histograms, pairs and late samples, and expressions about them.
import { type SeededRandom, secondMs } from '../../src/base/index.ts';
import type { SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import type { Scrape } from '../view/model.ts';
import { pick, sentSeries } from '../view/targets.ts';

export const intervalMs = 15 * secondMs;

/** Several share a selector, and differ in what they make of its labels. */
export const expressions = [
  'sum by (zone) (rate(orders_total[5m]))',
  'sum without (zone) (rate(orders_total[5m]))',
  'sum by (pod) (rate(orders_total[5m]))',
  'count by (__name__, zone) (last_over_time(orders_total[5m]))',
  'count by (__name__, zone) (rate(orders_total[5m]))',
  'count by (__replica__) (orders_total{__replica__=~".*"})',
  'max by (zone) (max_over_time(orders_total[1h]))',
  'sum by (zone) (count_over_time(orders_total[6h]))',
  'sum by (zone) (orders_total offset 15m)',
  'orders_total',
  'topk(1, orders_total)',
  'orders_total / on (pod) group_left histogram_count(latency)',
  'sum by (zone) (rate(latency[2m]))',
  'count by (zone) (count_over_time({__name__=~"latency|orders_total"}[1m]))',
  'count by (zone) (label_replace(orders_total, "zone", "$1", "pod", "(.).*"))',
  'absent(rare)',
  'sum(rare) or vector(0)',
];

interface Pod {
  readonly labels: Readonly<Record<string, string>>;
  /** The values of the replica label. */
  readonly servers: readonly string[];
  readonly metrics: readonly string[];
  count: number;
}

export class Rollouts {
  timeMs: number;
  readonly #random: SeededRandom;
  readonly #pods: Pod[] = [];
  readonly #late: SymbolizedSeries[] = [];
  #podsCount = 0;

  constructor(random: SeededRandom, startMs: number) {
    this.#random = random;
    this.timeMs = startMs;
    while (this.#pods.length < 4) this.#pods.push(this.#newPod());
  }

  #newPod(): Pod {
    const random = this.#random;
    return {
      labels: { pod: `${random.below(10)}-${this.#podsCount++}`, zone: pick(random, ['', 'east', 'west']) },
      servers: pick(random, [[''], [''], ['a', 'b']]),
      metrics: ['orders_total', ...pick(random, [[], ['latency'], ['latency', 'rare']])],
      count: 0,
    };
  }

  /** What arrives during the next scrapes. */
  advance(scrapesCount: number): SymbolizedSeries[] {
    const random = this.#random;
    const timesMs = Array.from({ length: scrapesCount }, () => (this.timeMs += intervalMs));
    const ending = this.#pods[random.below(3 * this.#pods.length)];
    const all = this.#pods.flatMap((pod) => {
      const counts = timesMs.map(() => (pod.count += random.below(9)));
      const scrapesOf = (metric: string, earlyMs: number): Scrape[] =>
        timesMs.map((timeMs, index) => ({
          timeMs: timeMs - earlyMs,
          kind: pod === ending && timeMs === this.timeMs ? 'stale' : metric === 'latency' ? 'histogram' : 'float',
          value: counts[index] as number,
          startMs: 0,
        }));
      return pod.metrics.flatMap((metric) =>
        pod.servers.map((server, rank) =>
          sentSeries({ __name__: metric, __replica__: server, ...pod.labels }, scrapesOf(metric, rank * secondMs)),
        ),
      );
    });
    if (ending) this.#pods[this.#pods.indexOf(ending)] = this.#newPod();
    const { now = [], late = [] } = Object.groupBy(all, () => (random.below(40) === 0 ? 'late' : 'now'));
    return [...now, ...this.#late.splice(0, Infinity, ...late)];
  }
}
