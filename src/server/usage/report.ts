// The answer of /api/v1/status/usage. A query worker makes it, because it reads parts, and tries every pattern on every name.
import type { BroadRead, MetricUsage, TenantUsage, UsagePage } from '../../api/index.ts';
import { type Check, dayMs, weekMs } from '../../base/index.ts';
import {
  compareUtf8,
  defaultTenant,
  hasTenant,
  matchersOf,
  type PlainSelector,
  type Tenants,
} from '../../model/index.ts';
import type { ByMetric, StoredMetrics } from '../../storage/index.ts';
import { anyTenant, nameLengthMax, type PlainRecord, type SelectorRead } from './record.ts';

export const unreadDaysMin = 30;
/** Of a tenant with fewer metrics, even a narrow pattern may match most. */
const broadMatchesMin = 10;
/** Scrapes, rules and the nodes make them. */
const generatedName = /^(?:up|ALERTS(?:_FOR_STATE)?|timbala_.*)$/;
const scrapeReportName =
  /^scrape_(?:duration_seconds|timeout_seconds|samples_\w+|sample_limit|series_added|body_size_bytes)$/;

export interface ReportOrder extends Pick<UsagePage, 'lack' | 'areTenantsOn'> {
  readonly tenants: Tenants;
  readonly sort: 'disk' | 'series';
  /** 0: all metrics are listed. */
  readonly unreadDaysCount: number;
  readonly limit: number;
  readonly today: number;
  readonly record: PlainRecord;
  readonly activeCounts: ByMetric;
  /** The names of the node's own metrics. */
  readonly ownNames: readonly string[];
  /** The share of the cluster's series that this node stores. */
  readonly ownedShare: number;
}

type ReadsByTenant = ReadonlyMap<string, PlainRecord['tenants'][number][1]>;

/** What the record says of the metrics of one tenant. */
interface LastReads {
  readonly lostDay: number;
  readonly dayOf: ReadonlyMap<string, number>;
  readonly broad: readonly SelectorRead[];
}

function lastReadsOf(tenant: string, metrics: readonly string[], all: ReadsByTenant, check: Check): LastReads {
  const own = [tenant, anyTenant].flatMap((name) => all.get(name) ?? []);
  const dayOf = new Map<string, number>();
  const mark = (metric: string, day: number): void => void dayOf.set(metric, Math.max(day, dayOf.get(metric) ?? 0));
  const broad = own.flatMap((reads) => reads.broad.map(([, read]) => read));
  for (const { names, patterns } of own) {
    for (const [name, day] of names) mark(name, day);
    for (const [key, read] of patterns) {
      const matchers = matchersOf(JSON.parse(key) as PlainSelector);
      const matching = metrics.filter((metric) => (check(), matchers.every((matcher) => matcher.matches(metric))));
      if (matching.length > Math.max(broadMatchesMin, metrics.length / 2)) broad.push(read);
      else for (const metric of matching) mark(metric, read.day);
    }
  }
  return { lostDay: Math.max(0, ...own.map(({ lostDay }) => lostDay)), dayOf, broad };
}

/** `days` are ascending. */
function countAfter(days: readonly number[], day: number): number {
  let [low, high] = [0, days.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((days[middle] as number) <= day) low = middle + 1;
    else high = middle;
  }
  return days.length - low;
}

const sumOf = <Row>(rows: readonly Row[], valueOf: (row: Row) => number | undefined): number =>
  rows.reduce((sum, row) => sum + (valueOf(row) ?? 0), 0);

export async function usageReport(
  order: ReportOrder,
  stored: Pick<StoredMetrics, 'dailyBytes' | 'metricsWithin'>,
  check: Check,
): Promise<UsagePage> {
  const { record, today, activeCounts, ownedShare, lack, areTenantsOn } = order;
  const { window, bytes } =
    ownedShare > 0 ? await stored.dailyBytes(check) : { window: undefined, bytes: new Map() as ByMetric };
  const mayMark = lack === undefined && record.observedDays.length >= unreadDaysMin;
  const endMs = (today - unreadDaysMin + 1) * dayMs - 1;
  const old = mayMark ? await stored.metricsWithin({ startMs: endMs - weekMs, endMs }, check) : undefined;
  const reads: ReadsByTenant = new Map(record.tenants);
  const page = { tenants: [] as TenantUsage[], metrics: [] as MetricUsage[][], broadReads: [] as BroadRead[] };
  const shownMs = (day: number): number => Math.min(day, today) * dayMs;
  for (const tenant of new Set(
    [...activeCounts.keys(), ...bytes.keys()].filter((name) => hasTenant(order.tenants, name)),
  )) {
    // The metrics that a node counts together have the empty name.
    const names = [...new Set([activeCounts, bytes].flatMap((all) => [...(all.get(tenant)?.keys() ?? [])]))];
    const { lostDay, dayOf, broad } = lastReadsOf(tenant, names, reads, check);
    const isExempt = (metric: string): boolean =>
      metric.length > nameLengthMax ||
      generatedName.test(metric) ||
      scrapeReportName.test(metric) ||
      (tenant === defaultTenant && order.ownNames.includes(metric));
    const rows = names.map((metric): MetricUsage => {
      const day = dayOf.get(metric);
      const daysCount = countAfter(record.observedDays, Math.max(lostDay, day ?? 0));
      const isUnread =
        daysCount >= unreadDaysMin && old?.get(tenant)?.has(metric) && metric !== '' && !isExempt(metric);
      return {
        tenant,
        metric,
        activeCount: activeCounts.get(tenant)?.get(metric) ?? 0,
        bytesPerDay: window && Math.round((bytes.get(tenant)?.get(metric) ?? 0) / ownedShare),
        lastReadMs: day === undefined ? undefined : shownMs(day),
        unreadDaysCount: isUnread ? daysCount : undefined,
      };
    });
    const unread = rows.filter(({ unreadDaysCount }) => unreadDaysCount !== undefined);
    page.metrics.push(rows);
    page.tenants.push({
      tenant,
      activeCount: sumOf(rows, ({ activeCount }) => activeCount),
      bytesPerDay: window && sumOf(rows, ({ bytesPerDay }) => bytesPerDay),
      observedDaysCount: countAfter(record.observedDays, lostDay),
      unreadCount: unread.length,
      unreadBytesPerDay: window && sumOf(unread, ({ bytesPerDay }) => bytesPerDay),
    });
    for (const { day, isShared, selector, user } of broad.toSorted((a, b) => b.day - a.day)) {
      const shown = isShared && order.tenants !== 'all' ? { selector: '', user: '' } : { selector, user };
      page.broadReads.push({ tenant, ...shown, lastReadMs: shownMs(day) });
    }
  }
  const costOf = (row: TenantUsage | MetricUsage): number => (order.sort === 'disk' ? (row.bytesPerDay ?? 0) : 0);
  const costliestFirst = (a: TenantUsage | MetricUsage, b: typeof a): number =>
    costOf(b) - costOf(a) || b.activeCount - a.activeCount || (b.bytesPerDay ?? 0) - (a.bytesPerDay ?? 0);
  const metrics = page.metrics
    .flat()
    .filter(({ metric, unreadDaysCount = 0 }) => metric !== '' && unreadDaysCount >= order.unreadDaysCount)
    .sort((a, b) => costliestFirst(a, b) || compareUtf8(a.metric, b.metric))
    .slice(0, order.limit);
  return {
    window,
    lack,
    areTenantsOn,
    tenants: page.tenants.sort(costliestFirst),
    metrics,
    broadReads: page.broadReads,
  };
}
