// A *round* is what an entry sends at once: some batches, relabeled, and divided by series into *shards* that are sent in parallel. The
// next round begins when all shards have ended, so each series arrives in order.
//
// Prometheus rejects a whole request for one sample that is out of order or out of its range. So such samples are left out here.
import { discard, discardIfLarge } from '../base/index.ts';
import { type SampleTimes, spanning } from './gaps.ts';
import { PointList, type Points } from './point-list.ts';
import { PointReader } from './point-reader.ts';
import type { OutgoingCache } from './series-cache.ts';
import type { ForwardEntry } from './settings/index.ts';

const shardsMax = 16;
/** Shards are not quite equal. With this slack, each still fits into one request. */
const shardFill = 0.95;
/** Two series with the same slot go to the same shard. That costs only some compression. */
const slotsPerPoint = 8;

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
  readonly list = new PointList();
  readonly #entry: ForwardEntry;
  readonly #cache: OutgoingCache;
  readonly #counts: SampleCounts;
  readonly #bytesMax: number;
  #points: number[] = [];
  #metadata: number[] = [];
  /** Of all batches so far, so it also tells them apart. */
  #readBytes = 0;

  constructor(entry: ForwardEntry, cache: OutgoingCache, counts: SampleCounts, bytesMax: number) {
    this.#entry = entry;
    this.#cache = cache;
    this.#counts = counts;
    this.#bytesMax = bytesMax;
  }

  /** Begins the next round. */
  clear(): void {
    this.list.clear();
    [this.#points, this.#metadata, this.#readBytes] = [[], [], 0];
  }

  get #requestsCount(): number {
    return Math.ceil(this.#points.length / shardFill / this.#entry.queue_config.max_samples_per_send);
  }

  get isFull(): boolean {
    return Math.max(this.#readBytes, this.list.sizeBytes) >= this.#bytesMax || this.#requestsCount > shardsMax;
  }

  /** Takes over a WriteRequest. Returns the times of the values that were left out because they are out of order or of `bounds`. */
  add(batch: Uint8Array, bounds: SampleTimes): SampleTimes | undefined {
    this.#readBytes += batch.length;
    let late: SampleTimes | undefined;
    for (const point = new PointReader(batch); point.next();) {
      const { kind, timeMs } = point;
      if (kind === 'metadata') {
        if (this.#entry.metadata_config.send) this.#metadata.push(this.list.add(point, undefined, this.#readBytes));
      } else if (kind === 'exemplar') {
        if (this.#entry.send_exemplars) this.#addExemplar(point);
      } else {
        const outcome = this.#addSample(point, timeMs >= bounds.fromMs && timeMs <= bounds.toMs);
        if (outcome) this.#counts[outcome]++;
        if (kind !== 'stale' && (outcome === 'out_of_order' || outcome === 'out_of_bounds'))
          late = spanning(late, { fromMs: timeMs, toMs: timeMs });
      }
    }
    discardIfLarge(batch);
    return late;
  }

  #addExemplar(point: PointReader): void {
    const series = this.#cache.find(point.view, point.labelsStart, point.start);
    if (typeof series === 'object') this.#points.push(this.list.add(point, series, this.#readBytes));
  }

  /** Returns why it is left out. */
  #addSample(point: PointReader, isInBounds: boolean): keyof SampleCounts | undefined {
    const { kind, timeMs } = point;
    const series = this.#cache.find(point.view, point.labelsStart, point.start);
    if (typeof series === 'string') return series;
    // Remote write 1.0 has no custom buckets.
    if (kind === 'custom' || (kind === 'histogram' && !this.#entry.send_native_histograms)) return 'filtered';
    if (!isInBounds) return 'out_of_bounds';
    if (timeMs <= series.newestMs) return timeMs === series.newestMs ? 'duplicate' : 'out_of_order';
    series.newestMs = timeMs;
    this.#points.push(this.list.add(point, series, this.#readBytes));
    return undefined;
  }

  /**
   * Series fill one shard after the other, in the order in which they first appear, because neighbours compress best together. So a round
   * that is repeated has the same requests. Metadata has a shard of its own, because some receivers ignore it beside samples.
   */
  shards(): Points[] {
    const [{ list }, points] = [this, this.#points];
    const shards = Array.from({ length: Math.min(shardsMax, this.#requestsCount) }, (): number[] => []);
    // A slot has the negated number of its points, until it gets the number of its shard.
    const slots = new Int32Array(slotsPerPoint * points.length);
    const slotOf = (point: number): number => (list.shardKeyOf(point) >>> 2) % slots.length;
    for (const point of points) (slots[slotOf(point)] as number)--;
    let placedCount = 0;
    for (const point of points) {
      const slot = slotOf(point);
      const count = -(slots[slot] as number);
      if (count > 0) {
        slots[slot] = Math.floor((placedCount * shards.length) / points.length);
        placedCount += count;
      }
      shards[slots[slot] as number]?.push(point);
    }
    discard(slots);
    return [...shards, this.#metadata];
  }
}
