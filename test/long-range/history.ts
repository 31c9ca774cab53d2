// Two months of random series, with everything that makes long ranges hard: pods that come and go, counter resets, stale markers, NaN and
// infinities, pairs with gaps, and histograms that are reset or change their schema. Dense series live around the borders of parts.
import { dayMs, hourMs, minuteMs, secondMs, type SeededRandom } from '../../src/base/index.ts';
import { Labels, type NativeHistogram } from '../../src/model/index.ts';
import { pick } from '../view/targets.ts';

/** The start of a window of 32 days. */
const originMs = 640 * 32 * dayMs;
export const firstMs = originMs - 38 * dayMs;
export const todayMs = originMs + 19 * dayMs;
export const nowMs = todayMs + 9 * hourMs + 17 * minuteMs;
/** Where parts end: of 32 d, of 32 d and 8 d, of 8 d, of 8 d and 1 d, of 1 d and 2 h. */
export const bordersMs = [-32, 0, 8, 16, 19].map((days) => originMs + days * dayMs);

export interface Point {
  readonly timeMs: number;
  readonly value: number | 'stale' | NativeHistogram;
}

export interface SeriesHistory {
  readonly labels: Labels;
  readonly points: readonly Point[];
}

export const metrics = [
  { name: 'requests_total', kind: 'counter', isPaired: false },
  { name: 'temperature', kind: 'gauge', isPaired: false },
  { name: 'paired_total', kind: 'counter', isPaired: true },
  { name: 'latency', kind: 'histogram', isPaired: false },
  { name: 'paired_latency', kind: 'histogram', isPaired: true },
] as const;

export type Metric = (typeof metrics)[number];

interface Life {
  readonly intervalMs: number;
  readonly fromMs: number;
  readonly toMs: number;
}

function livesOf(random: SeededRandom, { kind, isPaired }: Metric): Life[] {
  const around = (intervalMs: number, lengthMs: number, middlesMs: readonly number[]): Life[] =>
    middlesMs.map((middleMs) => {
      const fromMs = middleMs - lengthMs / 4 - random.below(lengthMs / 2);
      return { intervalMs, fromMs: Math.max(firstMs, fromMs), toMs: Math.min(nowMs, fromMs + lengthMs) };
    });
  const some = (count: number): number[] => Array.from({ length: count }, () => pick(random, bordersMs));
  if (kind === 'histogram') {
    const daily = isPaired ? [] : around(hourMs, 3 * dayMs, some(4));
    return [...around(minuteMs, 12 * hourMs, some(2)), ...around(5 * minuteMs, 2 * dayMs, bordersMs), ...daily];
  }
  const days = Array.from({ length: (todayMs - firstMs) / dayMs + 1 }, (_, day) => firstMs + day * dayMs);
  return [
    ...around(15 * secondMs, 2 * dayMs, bordersMs),
    ...around(minuteMs, 8 * dayMs, some(isPaired ? 1 : 3)),
    ...around(hourMs, dayMs, days),
    // Eight samples an hour, and more.
    ...[7.5, 5].map((minutes) => ({ intervalMs: minutes * minuteMs, fromMs: firstMs, toMs: nowMs })),
  ];
}

/** Half of the series are scraped exactly on the borders of hours. Troubles come a few times a day, whatever the interval. */
function scrapes(random: SeededRandom, { intervalMs, fromMs, toMs }: Life, next: () => Point['value']): Point[] {
  const isOnBorders = random.below(2) === 0;
  const phaseMs = isOnBorders ? 0 : random.below(intervalMs);
  const jitterMs = isOnBorders ? 1 : pick(random, [1, 200]);
  const points: Point[] = [];
  for (let dueMs = Math.ceil(fromMs / intervalMs) * intervalMs + phaseMs; dueMs < toMs; dueMs += intervalMs) {
    const timeMs = dueMs + random.below(jitterMs);
    const isTroubled = happens(random, intervalMs, 16 * hourMs) || (timeMs % hourMs === 0 && random.below(60) === 0);
    if (!isTroubled) {
      points.push({ timeMs, value: next() });
      continue;
    }
    // A failed scrape leaves a stale marker, a server that is down leaves nothing.
    if (random.below(2) === 0) points.push({ timeMs, value: 'stale' });
    dueMs += Math.floor(pick(random, [0, 4 * minuteMs, 20 * minuteMs, 3 * hourMs]) / intervalMs) * intervalMs;
  }
  const last = points.at(-1);
  if (last && toMs < nowMs && random.below(2) === 0) points.push({ timeMs: last.timeMs + intervalMs, value: 'stale' });
  return points;
}

/** True about once in `everyMs`. */
function happens(random: SeededRandom, intervalMs: number, everyMs: number): boolean {
  return random.below(Math.ceil(everyMs / intervalMs)) === 0;
}

/** A third of the series have tenths, whose sums are not exact. */
export function floats(random: SeededRandom, kind: 'counter' | 'gauge', intervalMs: number): () => number {
  const divisor = pick(random, [1, 4, 10]);
  const resetEveryMs = pick(random, [2 * hourMs, dayMs, 20 * dayMs]);
  const hasOddValues = random.below(3) === 0;
  let value = random.below(1000);
  return () => {
    if (hasOddValues && happens(random, intervalMs, 2 * dayMs)) return pick(random, [NaN, Infinity, -Infinity, -0]);
    if (kind === 'gauge') value += random.below(21) - 10;
    else value = happens(random, intervalMs, resetEveryMs) ? random.below(20) : value + random.below(40);
    return value / divisor;
  };
}

export function histograms(random: SeededRandom, intervalMs: number): () => NativeHistogram {
  let schema = 2;
  let counts = new Map<number, number>();
  let sum = 0;
  return () => {
    if (happens(random, intervalMs, 10 * hourMs)) [schema, counts, sum] = [pick(random, [1, 2]), new Map(), 0];
    // A client lowers the resolution if it has too many buckets. That is no reset.
    if (schema > 0 && happens(random, intervalMs, 10 * hourMs)) {
      const coarser = new Map<number, number>();
      for (const [index, count] of counts) coarser.set((index + 1) >> 1, (coarser.get((index + 1) >> 1) ?? 0) + count);
      schema = schema - 1;
      counts = coarser;
    }
    for (let left = random.below(4); left > 0; left--) {
      const value = (1 + random.below(16)) / 4;
      const index = Math.ceil(Math.log2(value) * 2 ** schema) || 0;
      counts.set(index, (counts.get(index) ?? 0) + 1);
      sum += value;
    }
    const buckets = [...counts].sort(([a], [b]) => a - b);
    return {
      schema,
      hasFloatCounts: false,
      isGauge: false,
      isReset: false,
      count: buckets.reduce((total, [, count]) => total + count, 0),
      sum,
      zeroThreshold: 0,
      zeroCount: 0,
      customBounds: [],
      positive: { indexes: buckets.map(([index]) => index), counts: buckets.map(([, count]) => count) },
      negative: { indexes: [], counts: [] },
    };
  };
}

export function randomHistory(random: SeededRandom): SeriesHistory[] {
  return metrics.flatMap((metric) =>
    livesOf(random, metric).flatMap((life, pod) =>
      (metric.isPaired ? ['a', 'b'] : [undefined]).map((server) => {
        const { name, kind } = metric;
        const { intervalMs } = life;
        const next = kind === 'histogram' ? histograms(random, intervalMs) : floats(random, kind, intervalMs);
        const own = { __name__: name, job: `job${pod % 3}`, pod: `pod${pod}`, every: `${intervalMs / secondMs}s` };
        const labels = Labels.of({ ...own, ...(server && { __replica__: server }) });
        return { labels, points: scrapes(random, life, next).filter(({ timeMs }) => timeMs <= nowMs) };
      }),
    ),
  );
}
