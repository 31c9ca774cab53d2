// Collects type, help and unit of the metrics of one answer, within a bound. Further ones are left out, and fail no scrape.
import { kib, mib } from '../../base/index.ts';
import type { MetricMetadata } from '../../wasm/index.ts';

/** A node keeps less of a help. */
export const descriptionBytesMax = 16 * kib;
const allBytesMax = 8 * mib;
const familyBytes = 100;

export class ExposedMetadata {
  readonly byName = new Map<string, MetricMetadata>();
  sizeBytes = 0;

  /** Returns all that is known of the metric now. */
  describe(metric: string, given: Partial<MetricMetadata>): MetricMetadata {
    const family = { metric, type: 'unknown', help: '', unit: '', ...this.byName.get(metric), ...given };
    if (this.sizeBytes > allBytesMax) return family;
    this.sizeBytes += familyBytes + metric.length + (given.help?.length ?? 0) + (given.unit?.length ?? 0);
    this.byName.set(metric, family);
    return family;
  }
}
