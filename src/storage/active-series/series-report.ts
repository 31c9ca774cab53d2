// What a node knows of the active series, for the page of limits and for its metrics. It is plain data, so that it can be sent to other
// threads and members.
import { hasTenant, type Tenants } from '../../model/index.ts';
import type { AdmissionContext } from './admission.ts';
import type { GrowthCause } from './examples.ts';
import type { MetricCount } from './series-counts.ts';

/** So many of the largest metrics are reported, and as many of those that grow fastest. */
export const reportedMetricsCount = 20;
const floodSeriesCountMin = 100_000;

export interface SeriesUse {
  readonly tenant: string;
  /** These two are estimates for the cluster. The second is of the last hour. */
  readonly activeCount: number;
  readonly gainedCount: number;
  /** How often this node has refused a series in the last hour. */
  readonly refusedCount: number;
  readonly limit: number | undefined;
}

export interface MetricUse extends SeriesUse {
  /** Empty for the metrics that are counted together, because there are too many names. */
  readonly metric: string;
  readonly isClosed: boolean;
  readonly cause: GrowthCause | undefined;
}

export interface SeriesReport {
  /** False if there are more active series than the node can count. */
  readonly isComplete: boolean;
  readonly tenants: readonly SeriesUse[];
  readonly metrics: readonly MetricUse[];
}

export interface SeriesTotals {
  readonly activeCount: number;
  readonly floodsCount: number;
  /** The highest fraction of its limit that a tenant or a metric uses. */
  readonly limitFractionMax: number;
  readonly refusedTotal: number;
}

/** A metric floods if it has gained 100,000 series within the last hour and has doubled by that. */
export function isFlood({ activeCount, gainedCount }: Pick<SeriesUse, 'activeCount' | 'gainedCount'>): boolean {
  return Math.min(activeCount, gainedCount) >= floodSeriesCountMin && 2 * gainedCount >= activeCount;
}

const finite = (limit: number): number | undefined => (Number.isFinite(limit) ? limit : undefined);

export function reportOf({ counts, rules, examples }: AdmissionContext, visible: Tenants): SeriesReport {
  const largest: MetricCount[] = [];
  const fastest: MetricCount[] = [];
  const tenants: SeriesUse[] = [];
  for (const tenant of counts.tenants.values()) {
    if (!hasTenant(visible, tenant.name)) continue;
    let gainedCount = 0;
    let refusedCount = 0;
    for (const metric of tenant.metrics.values()) {
      gainedCount += metric.gainedCount;
      refusedCount += metric.refusedCount;
      keepIfHigh(largest, metric, 'ownCount');
      keepIfHigh(fastest, metric, 'pressure');
    }
    const limit = finite(rules.limitOfTenant(tenant.name));
    const activeCount = counts.activeCountOf(tenant);
    tenants.push({ tenant: tenant.name, activeCount, gainedCount: Math.round(gainedCount), refusedCount, limit });
  }
  const metrics = Array.from(new Set([...fastest, ...largest]), (metric) => ({
    tenant: metric.tenant.name,
    metric: metric.name,
    activeCount: counts.activeCountOf(metric),
    gainedCount: Math.round(metric.gainedCount),
    refusedCount: metric.refusedCount,
    limit: finite(rules.limitOfMetric(metric)),
    isClosed: rules.reachedBy(metric, counts) !== undefined,
    cause: examples.causeOf(metric),
  }));
  return { isComplete: counts.isComplete, tenants, metrics };
}

/** The active series of each metric, by its tenant and its name. */
export function countsByMetric({ counts }: AdmissionContext, visible: Tenants): Map<string, Map<string, number>> {
  const tenants = counts.tenants.values().filter(({ name }) => hasTenant(visible, name));
  return new Map(
    tenants.map(({ name, metrics }) => [
      name,
      new Map(metrics.values().map((each) => [each.name, counts.activeCountOf(each)])),
    ]),
  );
}

/** `highest` is in descending order. Sorting all metrics would hold up writes. */
function keepIfHigh(highest: MetricCount[], metric: MetricCount, by: 'ownCount' | 'pressure'): void {
  if (metric[by] <= (highest[reportedMetricsCount - 1]?.[by] ?? 0)) return;
  highest.splice(highest.findLastIndex((other) => other[by] >= metric[by]) + 1, 0, metric);
  highest.splice(reportedMetricsCount);
}

export function totalsOf({ counts, rules }: AdmissionContext, refusedTotal: number): SeriesTotals {
  const totals = { activeCount: 0, floodsCount: 0, limitFractionMax: 0, refusedTotal };
  for (const tenant of counts.tenants.values()) {
    const ofTenant = counts.activeCountOf(tenant);
    totals.activeCount += ofTenant + counts.activeCountOf({ ownCount: tenant.ownOfRulesCount });
    totals.limitFractionMax = Math.max(totals.limitFractionMax, ofTenant / rules.limitOfTenant(tenant.name));
    for (const metric of tenant.metrics.values()) {
      const activeCount = counts.activeCountOf(metric);
      totals.limitFractionMax = Math.max(totals.limitFractionMax, activeCount / rules.limitOfMetric(metric));
      if (isFlood({ activeCount, gainedCount: metric.gainedCount })) totals.floodsCount++;
    }
  }
  return totals;
}
