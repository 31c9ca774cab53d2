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
  'limit_ratio(0.5, orders_total)',
  'limit_ratio(0.5, rate(orders_total[5m]))',
  'absent(rare)',
  'sum(rare) or vector(0)',
];

/** As Kubernetes' dashboards have them: joins, groups of one series, and buckets that seldom change. */
export const panels = [
  'sum by (pod) (irate(orders_total[1m])) * on (pod) group_left (node) topk by (pod) (1, pod_info)',
  'sum by (node) (increase(orders_total[2m]) * on (pod) group_left (node) max by (pod, node) (pod_info))',
  'rate(orders_total[1m]) / ignoring (node) pod_info',
  'avg by (zone) (orders_total) unless on (zone) min by (zone) (pod_info{node="n1"})',
  'bottomk by (zone) (1, rate(orders_total[3m] offset 1m))',
  'histogram_quantile(0.9, sum by (le, zone) (rate(wait_bucket[2m])))',
  'sum by (zone) (orders_total)',
  'increase(wait_bucket{zone!="west"}[1m])',
  // Whether such a window has two samples depends on the timestamps of the pod.
  'rate(wait_bucket[20s])',
  'label_replace(pod_info, "host", "host-$1", "node", "n([01])")',
  'count by (host) (label_replace(pod_info, "host", "$1", "node", "(.*)"))',
  'label_join(pod_info{pod=~"[0-5].*"}, "zone", "/", "zone", "node")',
  'quantile_over_time(0.5, orders_total[2m]) > bool on (pod) orders_total offset 40s',
];

/** The labels of the series of a metric, besides those of their pod. */
function seriesOf(metric: string, { node }: Pod): Record<string, string>[] {
  // Neighbours with the same timestamps share their windows.
  if (metric === 'wait_bucket') return ['1', '2', '4', '8', '16', '32', '64', '128', '+Inf'].map((le) => ({ le }));
  return [metric === 'pod_info' ? { node } : {}];
}

interface Pod {
  readonly node: string;
  /** Some pods share their timestamps with no other. */
  readonly earlyMs: number;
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
      node: `n${random.below(3)}`,
      earlyMs: random.below(2) * random.below(5 * secondMs),
      servers: pick(random, [[''], [''], ['a', 'b']]),
      metrics: ['orders_total', 'pod_info', 'wait_bucket', ...pick(random, [[], ['latency'], ['latency', 'rare']])],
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
      const scrapesOf = (metric: string, earlyMs: number, isIdle: boolean): Scrape[] =>
        timesMs.map((timeMs, index) => ({
          timeMs: timeMs - earlyMs,
          kind: pod === ending && timeMs === this.timeMs ? 'stale' : metric === 'latency' ? 'histogram' : 'float',
          value: isIdle ? 1 : (counts[index] as number),
          startMs: 0,
        }));
      return pod.metrics.flatMap((metric) =>
        seriesOf(metric, pod).flatMap((own) =>
          pod.servers.map((server, rank) =>
            sentSeries(
              { __name__: metric, __replica__: server, ...pod.labels, ...own },
              scrapesOf(
                metric,
                pod.earlyMs + rank * secondMs,
                Object.values(own).some((value) => value !== '+Inf'),
              ),
            ),
          ),
        ),
      );
    });
    if (ending) this.#pods[this.#pods.indexOf(ending)] = this.#newPod();
    const { now = [], late = [] } = Object.groupBy(all, () => (random.below(40) === 0 ? 'late' : 'now'));
    return [...now, ...this.#late.splice(0, Infinity, ...late)];
  }
}
