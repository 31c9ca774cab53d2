// A *round* is what an entry sends at once: some batches, relabeled, and divided by series into *shards* that are sent in parallel. The
// next round begins when all shards have ended, so each series arrives in order.
//
// Prometheus rejects a whole request for one sample that is out of order or out of its range. So such samples are left out here.
import { discardIfLarge } from '../base/index.ts';
import { type SampleTimes, spanning } from './gaps.ts';
import { type OutgoingPoint, PointReader } from './points.ts';
import type { OutgoingCache } from './series-cache.ts';
import type { ForwardEntry } from './settings/index.ts';

const shardsMax = 16;
/** Shards are not quite equal. With this slack, each still fits into one request. */
const shardFill = 0.85;

/** Samples by their outcome, which docs/operating/metrics.md explains. */
export const newSampleCounts = () => ({
  sent: 0,
  rejected: 0,
  filtered: 0,
  invalid: 0,
  duplicate: 0,
  out_of_order: 0,
  out_of_bounds: 0,
  too_old: 0,
});
export type SampleCounts = ReturnType<typeof newSampleCounts>;

export class SendRound {
  readonly #entry: ForwardEntry;
  readonly #cache: OutgoingCache;
  readonly #counts: SampleCounts;
  readonly #batches: Uint8Array[] = [];
  readonly #points: OutgoingPoint[] = [];
  readonly #metadata: OutgoingPoint[] = [];
  #bytesLeft: number;

  constructor(entry: ForwardEntry, cache: OutgoingCache, counts: SampleCounts, bytesMax: number) {
    this.#entry = entry;
    this.#cache = cache;
    this.#counts = counts;
    this.#bytesLeft = bytesMax;
  }

  get #requestsCount(): number {
    return Math.ceil(this.#points.length / shardFill / this.#entry.queue_config.max_samples_per_send);
  }

  get isFull(): boolean {
    return this.#bytesLeft <= 0 || this.#requestsCount > shardsMax;
  }

  /** Takes over a WriteRequest. Returns the times of the values that were left out because they are out of order or of `bounds`. */
  add(batch: Uint8Array, bounds: SampleTimes): SampleTimes | undefined {
    this.#batches.push(batch);
    this.#bytesLeft -= batch.length;
    let late: SampleTimes | undefined;
    for (const point = new PointReader(batch); point.next();) {
      const { kind, timeMs } = point;
      if (kind === 'metadata') {
        if (this.#entry.metadata_config.send) this.#metadata.push(point.as(undefined));
      } else if (kind === 'exemplar') {
        if (this.#entry.send_exemplars) this.#addExemplar(point);
      } else {
        const outcome = this.#addSample(point, timeMs >= bounds.fromMs && timeMs <= bounds.toMs);
        if (outcome) this.#counts[outcome]++;
        if (kind !== 'stale' && (outcome === 'out_of_order' || outcome === 'out_of_bounds'))
          late = spanning(late, { fromMs: timeMs, toMs: timeMs });
      }
    }
    return late;
  }

  #addExemplar(point: PointReader): void {
    const series = this.#cache.fateOf(point.view, point.labelsStart, point.start);
    if (typeof series === 'object') this.#points.push(point.as(series));
  }

  /** Returns why it is left out. */
  #addSample(point: PointReader, isInBounds: boolean): keyof SampleCounts | undefined {
    const { kind, timeMs } = point;
    const series = this.#cache.fateOf(point.view, point.labelsStart, point.start);
    if (typeof series === 'string') return series;
    // Remote write 1.0 has no custom buckets.
    if (kind === 'custom' || (kind === 'histogram' && !this.#entry.send_native_histograms)) return 'filtered';
    if (!isInBounds) return 'out_of_bounds';
    if (timeMs <= series.newestMs) return timeMs === series.newestMs ? 'duplicate' : 'out_of_order';
    series.newestMs = timeMs;
    this.#points.push(point.as(series));
    return undefined;
  }

  /** Metadata has a shard of its own, because some receivers ignore it beside samples. */
  shards(): OutgoingPoint[][] {
    const shards = Array.from({ length: Math.min(shardsMax, this.#requestsCount) }, (): OutgoingPoint[] => []);
    for (const point of this.#points) shards[(point.series?.shardKey ?? 0) % shards.length]?.push(point);
    return [...shards, this.#metadata];
  }

  [Symbol.dispose](): void {
    for (const batch of this.#batches) discardIfLarge(batch);
  }
}
