// What the parts of this node say of each metric: what it costs a day, and whether it existed at some time. Each result is kept until its
// parts change. A damaged part is left out.
import { type Check, checked, dayMs, mib, type Steps, windowMs } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import {
  bytesByMetric,
  isPartDamage,
  type MetricOfTenant,
  metricsOfPart,
  type Part,
  type TimeInterval,
} from '../part/index.ts';
import type { OpenStore } from './open-store.ts';

const readBytesMax = 256 * mib;

/** A number for each metric, by its tenant and its name. */
export type ByMetric = Map<string, Map<string, number>>;

export interface DailyBytes {
  /** The window that was measured. Undefined: no window of a day or more has ended. */
  readonly window: { readonly startMs: number; readonly endMs: number } | undefined;
  readonly bytes: ByMetric;
}

function addTo(all: ByMetric, { tenant, metric }: MetricOfTenant, amount: number): void {
  const ofTenant = all.get(tenant) ?? new Map<string, number>();
  all.set(tenant, ofTenant.set(metric, (ofTenant.get(metric) ?? 0) + amount));
}

export class StoredMetrics {
  readonly #store: OpenStore;
  readonly #kept = new Map<'bytes' | 'series', { readonly key: string; readonly result: ByMetric }>();

  constructor(store: OpenStore) {
    this.#store = store;
  }

  /** Of the newest ended window of a day or more. */
  dailyBytes(check: Check): Promise<DailyBytes> {
    return this.#withParts(async (all) => {
      const ended = all.filter(({ startMs, endMs }) => endMs - startMs >= dayMs && endMs <= this.#store.clock.nowMs());
      const [newest] = ended.sort((a, b) => b.endMs - a.endMs || a.startMs - b.startMs);
      if (!newest) return { window: undefined, bytes: new Map() };
      const { startMs, endMs } = newest;
      const parts = all.filter((entry) => entry.startMs >= startMs && entry.endMs <= endMs);
      // A node may have begun to get samples in the middle of the window.
      const filledMs =
        Math.max(...parts.map(({ maxTimeMs }) => maxTimeMs)) - Math.min(...parts.map(({ minTimeMs }) => minTimeMs));
      const daysCount = (Math.ceil((filledMs + 1) / windowMs) * windowMs) / dayMs;
      const readShare = readBytesMax / parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      const bytes = await this.#gathered('bytes', '', parts, check, function* (part, into) {
        const found = yield* metricsOfPart(part);
        // The frames of a moved part would have to be downloaded.
        const shares = yield* bytesByMetric(part, found, part.meta.moved ? 0 : readShare * part.sizeBytes);
        for (const [index, each] of shares) addTo(into, found.metrics[index] as MetricOfTenant, each / daysCount);
      });
      return { window: { startMs, endMs }, bytes };
    });
  }

  /** The metrics that have a sample in the range. */
  metricsWithin(range: TimeInterval, check: Check): Promise<ByMetric> {
    return this.#withParts((all) => {
      const parts = all.filter(({ minTimeMs, maxTimeMs }) => minTimeMs <= range.endMs && maxTimeMs >= range.startMs);
      return this.#gathered('series', JSON.stringify(range), parts, check, function* (part, into) {
        const { metrics, ofSeries } = yield* metricsOfPart(part);
        const isFound = new Uint8Array(metrics.length);
        for (let position = 0; position < ofSeries.length; position++) {
          const index = ofSeries[position] as number;
          if (position % 4096 === 0) yield;
          if (isFound[index] || !part.holds(position, range)) continue;
          isFound[index] = 1;
          addTo(into, metrics[index] as MetricOfTenant, 1);
        }
      });
    });
  }

  async #withParts<Result>(use: (parts: readonly PartEntry[]) => Promise<Result>): Promise<Result> {
    const catalog = await this.#store.enterCatalog(0);
    return use(catalog.parts).finally(() => this.#store.leaveCatalog(catalog));
  }

  async #gathered(
    kind: 'bytes' | 'series',
    asked: string,
    parts: readonly PartEntry[],
    check: Check,
    gather: (part: Part, into: ByMetric) => Steps<void>,
  ): Promise<ByMetric> {
    const [key, kept] = [`${asked} ${parts.map(({ id }) => id).join()}`, this.#kept.get(kind)];
    if (kept?.key === key) return kept.result;
    const result: ByMetric = new Map();
    for (const entry of parts) {
      try {
        for (const _ of checked(gather(this.#store.part(entry), result), check)) await this.#store.breathe();
      } catch (error) {
        if (!isPartDamage(error)) throw error;
      }
    }
    this.#kept.set(kind, { key, result });
    return result;
  }
}
