// What each metric costs a day in the parts of this node. The result is kept until its parts change. A damaged part is left out.
//
// It is the cost of the newest whole day. If a merge has put that day into a longer part, each metric is charged the share of its bytes
// that its samples of that day have.
import { type Check, checked, dayMs, mib, type Steps, windowMs } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import {
  bytesByMetric,
  isPartDamage,
  type MetricOfTenant,
  metricsOfPart,
  type Part,
  sampleSharesWithin,
  type TimeInterval,
} from '../part/index.ts';
import type { OpenStore } from './open-store.ts';

const readBytesMax = 256 * mib;

/** A number for each metric, by its tenant and its name. */
export type ByMetric = Map<string, Map<string, number>>;

export interface DailyBytes {
  /** The day that was measured. Undefined: no window of a day or more has ended. */
  readonly window: { readonly startMs: number; readonly endMs: number } | undefined;
  readonly bytes: ByMetric;
}

/** Adds the bytes that each metric has in `day`, times `scale`. It reads about `readFraction` of the part at most. */
function* addBytes(part: Part, day: TimeInterval, readFraction: number, scale: number, into: ByMetric): Steps<void> {
  const found = yield* metricsOfPart(part);
  // The frames of a moved part would have to be downloaded.
  const bytes = yield* bytesByMetric(part, found, part.meta.moved ? 0 : readFraction * part.sizeBytes);
  const shares = part.liesWithin(day) ? undefined : yield* sampleSharesWithin(part, found, day);
  for (const [index, each] of bytes) {
    const { tenant, metric } = found.metrics[index] as MetricOfTenant;
    const share = shares?.get(index) ?? 1;
    if (share === 0) continue;
    const ofTenant = into.get(tenant) ?? new Map<string, number>();
    into.set(tenant, ofTenant.set(metric, (ofTenant.get(metric) ?? 0) + each * share * scale));
  }
}

export class StoredMetrics {
  readonly #store: OpenStore;
  #kept: { readonly key: string; readonly bytes: ByMetric } | undefined;

  constructor(store: OpenStore) {
    this.#store = store;
  }

  async dailyBytes(check: Check): Promise<DailyBytes> {
    const catalog = await this.#store.enterCatalog();
    return this.#measure(catalog.parts, check).finally(() => this.#store.leaveCatalog(catalog));
  }

  async #measure(all: readonly PartEntry[], check: Check): Promise<DailyBytes> {
    const ended = all.filter(({ startMs, endMs }) => endMs - startMs >= dayMs && endMs <= this.#store.clock.nowMs());
    if (ended.length === 0) return { window: undefined, bytes: new Map() };
    const startMs = Math.floor(Math.max(...ended.map(({ maxTimeMs }) => maxTimeMs)) / dayMs) * dayMs;
    const window = { startMs, endMs: startMs + dayMs };
    const day = { startMs, endMs: startMs + dayMs - 1 };
    const parts = all.filter(({ minTimeMs, maxTimeMs }) => minTimeMs <= day.endMs && maxTimeMs >= startMs);
    const key = `${startMs} ${parts.map(({ id }) => id).join()}`;
    if (this.#kept?.key === key) return { window, bytes: this.#kept.bytes };
    // A node may have begun or ceased to get samples in the middle of the day.
    const firstMs = Math.max(startMs, Math.min(...parts.map(({ minTimeMs }) => minTimeMs)));
    const lastMs = Math.min(day.endMs, Math.max(...parts.map(({ maxTimeMs }) => maxTimeMs)));
    const scale = dayMs / (Math.ceil((lastMs - firstMs + 1) / windowMs) * windowMs);
    const readFraction = readBytesMax / parts.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const bytes: ByMetric = new Map();
    for (const entry of parts) {
      try {
        const steps = addBytes(this.#store.part(entry), day, readFraction, scale, bytes);
        for (const _ of checked(steps, check)) await this.#store.breathe();
      } catch (error) {
        if (!isPartDamage(error)) throw error;
      }
    }
    this.#kept = { key, bytes };
    return { window, bytes };
  }
}
