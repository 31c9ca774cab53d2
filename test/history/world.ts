// What was true of some services over three weeks, as a seeded function of time. Servers sample it at their own moments, so a test knows
// the right sums, increases, peaks and availability without asking any store.
import { hash } from 'node:crypto';
import { dayMs, hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { testSeed } from '../support/seeds.ts';

export type LabelSet = Readonly<Record<string, string>>;

export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

export interface WorldSeries {
  readonly labels: LabelSet;
  /** Undefined while the series does not exist. */
  readonly at: (timeMs: number) => number | undefined;
}

export const intervalMs = minuteMs;
export const beganMs = Date.now();
/** A multiple of six hours, and at least an hour ago. */
export const anchorMs = Math.floor((beganMs - hourMs) / (6 * hourMs)) * 6 * hourMs;
export const daysAgoMs = (count: number): number => anchorMs - count * dayMs;
export const wholePast: Span = { startMs: daysAgoMs(22), endMs: anchorMs };

/** Below `bound`, and the same for the same seed and words. */
export const draw = (bound: number, ...words: readonly (string | number)[]): number =>
  hash('sha256', [testSeed, ...words].join(), 'buffer').readUInt32BE() % bound;

const burstPerSecond = 400;
export const increaseMax = (burstPerSecond * intervalMs) / secondMs;
export const memoryUsualMax = 1060;

/** Each day, a target has a burst of requests, a peak of memory, and an outage after which its counters begin again. */
export class Target {
  readonly instance: string;
  readonly #labels: LabelSet;
  readonly #events = new Map<string, Span>();

  constructor(instance: string) {
    this.instance = instance;
    this.#labels = { instance, job: 'shop' };
  }

  isUp(timeMs: number): boolean {
    const { startMs, endMs } = this.#event('outage', this.#dayOf(timeMs));
    return timeMs < startMs || timeMs >= endMs;
  }

  requestsAt(timeMs: number): number {
    const day = this.#dayOf(timeMs);
    const lastStart = [day, day - 1].map((each) => this.#event('outage', each).endMs).find((each) => each <= timeMs);
    const sinceMs = lastStart ?? timeMs;
    const burstsMs = [day - 1, day].map((each) => {
      const { startMs, endMs } = this.#event('burst', each);
      return Math.max(0, Math.min(endMs, timeMs) - Math.max(startMs, sinceMs));
    });
    const burstMs = (burstsMs[0] ?? 0) + (burstsMs[1] ?? 0);
    return Math.floor((10 * (timeMs - sinceMs) + (burstPerSecond - 10) * burstMs) / secondMs);
  }

  memoryAt(timeMs: number): number {
    const day = this.#dayOf(timeMs);
    const { startMs } = this.#event('peak', day);
    const isPeak = timeMs >= startMs && timeMs < startMs + intervalMs;
    return isPeak ? 5000 + draw(1000, this.instance, day) : 1000.25 + (Math.floor(timeMs / minuteMs) % 59);
  }

  /** All but `up`, by family. */
  families(): (readonly [name: string, type: string, series: WorldSeries[]])[] {
    const of = (name: string, at: (timeMs: number) => number, more: LabelSet = {}): WorldSeries => ({
      labels: { __name__: name, ...this.#labels, ...more },
      at: (timeMs) => (this.isUp(timeMs) ? at(timeMs) : undefined),
    });
    const requests = (timeMs: number): number => this.requestsAt(timeMs);
    const pause = (timeMs: number): number => (Math.floor(timeMs / hourMs) % 8 === 0 ? NaN : 0.25);
    const buckets = [
      of('latency_bucket', (timeMs) => Math.floor(requests(timeMs) / 2), { le: '1' }),
      of('latency_bucket', requests, { le: '+Inf' }),
    ];
    return [
      ['requests', 'counter', [of('requests_total', requests)]],
      ['memory_bytes', 'gauge', [of('memory_bytes', (timeMs) => this.memoryAt(timeMs))]],
      ['latency', 'histogram', buckets],
      ['pause_seconds', 'summary', [of('pause_seconds', pause, { quantile: '0.5' })]],
      // Replicas of a database are no copies of each other.
      ['connections', 'gauge', [1, 2].map((n) => of('connections', () => n, { db_replica: `db-${n}` }))],
    ];
  }

  get up(): WorldSeries {
    return { labels: { __name__: 'up', ...this.#labels }, at: (timeMs) => Number(this.isUp(timeMs)) };
  }

  #dayOf(timeMs: number): number {
    return Math.floor((timeMs - anchorMs) / dayMs);
  }

  /** Whole minutes. Outages come after the other events, and never while the test runs. */
  #event(kind: 'burst' | 'peak' | 'outage', day: number): Span {
    return this.#events.getOrInsertComputed(`${kind} ${day}`, () => {
      const minute = (kind === 'outage' ? 800 : 20) + draw(500, this.instance, kind, day);
      const startMs = anchorMs + day * dayMs + minute * minuteMs;
      return { startMs, endMs: startMs + (2 + draw(90, this.instance, kind, day, 'length')) * minuteMs };
    });
  }
}

export const timesIn = ({ startMs, endMs }: Span, offsetMs = 0): number[] =>
  Array.from(
    { length: Math.ceil((endMs - startMs - offsetMs) / intervalMs) },
    (_, i) => startMs + offsetMs + i * intervalMs,
  );

/** What the function says about a target in a span of whole minutes. */
export function truthOf(target: Target, span: Span) {
  const all = timesIn(span);
  const timesMs = all.filter((timeMs) => target.isUp(timeMs));
  const counts = timesMs.map((timeMs) => target.requestsAt(timeMs));
  const steps = counts.slice(1).map((value, at) => value - (counts[at] as number));
  const memory = timesMs.map((timeMs) => target.memoryAt(timeMs));
  return {
    downCount: all.length - timesMs.length,
    upCount: timesMs.length,
    resetsCount: steps.filter((step) => step < 0).length,
    increase: steps.reduce((sum, step, at) => sum + (step < 0 ? (counts[at + 1] as number) : step), 0),
    peak: memory.reduce((most, value) => Math.max(most, value)),
    memorySum: memory.reduce((sum, value) => sum + value),
  };
}
