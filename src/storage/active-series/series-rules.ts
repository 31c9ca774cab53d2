// What the document `limits` means for a new series: whether it is dropped, and whether its metric is *closed*, so that it is refused.
import type { Limits, TenantLimits } from '../../limits/index.ts';
import { decodeLabels, Matcher, metricNameLabel } from '../../model/index.ts';
import { isSelected } from '../selectors.ts';
import { ageMax } from './active-table.ts';
import type { MetricCount, SeriesCounts } from './series-counts.ts';
import type { SeriesName } from './series-name.ts';

/** At this multiple of a tenant's limit, all its metrics are closed. */
const allClosedFactor = 1.2;
/** If no metric floods, the fastest is taken to have grown by this fraction of the limit, so that small metrics stay open. */
const pressureFractionMin = 0.05;

/** The series of alerts may be this multiple of a tenant's limit, beside it. An alert has three, and a fourth when it begins to fire. */
const ofAlertsFactor = 4;

/** The limit that closes a metric: its own, that of its tenant, or that for the series of its tenant's alerts. */
export type ReachedLimit = 'metric' | 'tenant' | 'alerts';

type Selector = readonly Matcher[];

export class SeriesRules {
  readonly hasDrops: boolean;
  readonly limitsSeries: boolean;
  readonly #limits: Limits | undefined;
  readonly #drops: readonly Selector[];
  readonly #dropsOfTenants: ReadonlyMap<string, readonly Selector[]>;
  /** For the metric that was asked about last: the selectors that match its name, with their other matchers. */
  #last: { readonly tenant: string; readonly metric: string; readonly selectors: readonly Selector[] } | undefined;

  constructor(limits?: Limits) {
    const all = limits ? [limits, ...limits.tenants.values()] : [];
    this.#limits = limits;
    this.hasDrops = all.some(({ drop }) => drop.length > 0);
    this.limitsSeries = all.some(({ series, seriesPerMetric, metrics }) =>
      [series, seriesPerMetric, ...metrics.values()].some((limit) => Number.isFinite(limit)),
    );
    this.#drops = limits ? dropsOf(limits) : [];
    this.#dropsOfTenants = new Map(Array.from(limits?.tenants ?? [], ([name, own]) => [name, dropsOf(own)]));
  }

  /** Dropped series are in no cache, so this runs for each of their samples. */
  isDropped({ tenant, metric }: SeriesName, labels: Uint8Array): boolean {
    if (this.#last?.metric !== metric || this.#last.tenant !== tenant) {
      const selectors = [...this.#drops, ...(this.#dropsOfTenants.get(tenant) ?? [])]
        .filter((matchers) => matchers.every((each) => each.name !== metricNameLabel || each.matches(metric)))
        .map((matchers) => matchers.filter(({ name }) => name !== metricNameLabel));
      this.#last = { tenant, metric, selectors };
    }
    const { selectors } = this.#last;
    if (selectors.length === 0) return false;
    return selectors.some(({ length }) => length === 0) || isSelected(selectors, decodeLabels(labels));
  }

  /** Infinity: none. */
  limitOfTenant(tenant: string): number {
    return this.#limits?.tenants.get(tenant)?.series ?? this.#limits?.series ?? Infinity;
  }

  /** A limit that names the metric comes before one for each metric. Metrics that are counted together have none. */
  limitOfMetric({ tenant, name }: MetricCount): number {
    const limits = this.#limits;
    if (!limits || name === '') return Infinity;
    const own = limits.tenants.get(tenant.name);
    return (
      own?.metrics.get(name) ?? limits.metrics.get(name) ?? own?.seriesPerMetric ?? limits.seriesPerMetric ?? Infinity
    );
  }

  /**
   * Undefined if the metric is open. At a tenant's limit, a metric is closed if it has grown by a fifth as much as the fastest. This bar
   * sinks to nothing at 120 %. So a second flood is stopped at 110 %, long before it could overtake the first.
   */
  reachedBy(metric: MetricCount, counts: SeriesCounts): ReachedLimit | undefined {
    if (!this.limitsSeries) return undefined;
    if (counts.activeCountOf(metric) >= this.limitOfMetric(metric)) return 'metric';
    const { tenant } = metric;
    const limit = this.limitOfTenant(tenant.name);
    const scaled = (ownCount: number): number => counts.activeCountOf({ ownCount });
    // A higher usual count stems from a time with a higher limit, or with none.
    const isUsualKept = scaled(tenant.ownUsualCount) <= allClosedFactor * limit;
    if (isUsualKept && metric.ownCount < metric.ownUsualCount) return undefined;
    // A metric that was refused lately must not take the places of missing series. After a start, that holds for all metrics.
    const keptCount = isUsualKept && (metric.refusedCount > 0 || counts.round <= ageMax) ? tenant.ownMissingCount : 0;
    const ownCount = tenant.ownCount + (metric.isOfRules ? tenant.ownOfRulesCount : 0);
    if (scaled(ownCount + keptCount) < limit) return undefined;
    const activeCount = Math.max(limit, scaled(ownCount));
    const fastestFraction = Math.min(1, Math.max(pressureFractionMin, tenant.pressureMax / limit));
    return metric.pressure >= fastestFraction * (allClosedFactor * limit - activeCount) ? 'tenant' : undefined;
  }

  limitOfAlerts(tenant: string): number {
    return ofAlertsFactor * this.limitOfTenant(tenant);
  }

  /** Like `reachedBy`, for the series that the node's own rules write for alerts. */
  reachedByAlerts({ tenant }: MetricCount, counts: SeriesCounts): ReachedLimit | undefined {
    const activeCount = counts.activeCountOf({ ownCount: tenant.ownOfRulesCount });
    return activeCount >= this.limitOfAlerts(tenant.name) ? 'alerts' : undefined;
  }
}

function dropsOf({ drop }: TenantLimits): Selector[] {
  return drop.map((matchers) => matchers.map(([name, operator, value]) => new Matcher(name, operator, value)));
}
