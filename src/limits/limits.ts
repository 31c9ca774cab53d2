// What the document `limits` says. It is plain data, so that it can be sent to other threads.
import type { PlainSelector } from '../model/index.ts';

export interface RetentionEntry {
  /** Empty: all series. */
  readonly match: PlainSelector;
  readonly keepMs: number;
}

/** A number is undefined if it is not set, and Infinity for `none`. */
export interface TenantLimits {
  readonly series: number | undefined;
  readonly seriesPerMetric: number | undefined;
  /** Older samples need the role `import`. */
  readonly sampleAgeMsMax: number | undefined;
  /** Limits of series by the name of a metric. */
  readonly metrics: ReadonlyMap<string, number>;
  readonly drop: readonly PlainSelector[];
  readonly retention: readonly RetentionEntry[];
}

/** Its own fields hold for each tenant. The numbers of a tenant replace them; its selectors apply as well. */
export interface Limits extends TenantLimits {
  readonly tenants: ReadonlyMap<string, TenantLimits>;
}
