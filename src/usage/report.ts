// The answer of /api/v1/status/usage. A query worker makes it, because it reads parts, and tries every pattern on every name.
import type { BroadRead, MetricUsage, TenantUsage, UsageCosts, UsagePage } from '../api/index.ts';
import { type Check, dayMs } from '../base/index.ts';
import { compareUtf8, defaultTenant, hasTenant, type Tenants } from '../model/index.ts';
import type { Clock } from '../ports/index.ts';
import type { ByMetric, DailyBytes } from '../storage/index.ts';
import { BroadNeeds, type FindMetrics } from './broad-needs.ts';
import { countAfter, unreadDaysMin } from './days.ts';
import { type KnownBroadRead, lastReadsOf } from './last-reads.ts';
import { anyTenant, type LossCause, type PlainReads, type PlainRecord, type Stay } from './plain-record.ts';
import { isRecordable } from './record.ts';

/** Scrapes, rules and the nodes make them. */
const generatedName = /^(?:up|ALERTS(?:_FOR_STATE)?|timbala_.*)$/;
const scrapeReportName =
  /^scrape_(?:duration_seconds|timeout_seconds|samples_\w+|sample_limit|series_added|body_size_bytes)$/;

/** For an estimate without anything to compare with: a sample every 15 s, at half a byte. */
const usualSeriesBytes = 2880;

const lossTexts: Readonly<Record<LossCause, string>> = {
  release: 'an earlier release has run',
  member: 'a member has gone without handing over its reads',
  copy: 'the data directory was copied',
  patterns: 'queries had more patterns of metric names than the node keeps',
  size: 'queries had more metric names than the node keeps',
};

export interface ReportOrder extends Pick<UsagePage, 'lack' | 'areTenantsOn' | 'isScraping'> {
  readonly tenants: Tenants;
  readonly sort: 'disk' | 'series';
  /** 0: all metrics are listed. */
  readonly unreadDaysCount: number;
  /** Words that the name of a listed metric must contain, in any case. */
  readonly search: string;
  readonly limit: number;
  readonly today: number;
  readonly record: PlainRecord;
  readonly activeCounts: ByMetric;
  /** The names of the node's own metrics. */
  readonly ownNames: readonly string[];
  /** The fraction of the cluster's series that this node stores. */
  readonly ownedFraction: number;
}

export interface ReportSources {
  readonly clock: Clock;
  readonly check: Check;
  dailyBytes(): Promise<DailyBytes>;
  readonly findMetrics: FindMetrics;
}

type Row = Omit<MetricUsage, 'broadReadIndexes'>;

interface TenantReport {
  readonly sums: TenantUsage;
  readonly rows: readonly Row[];
  readonly broad: readonly KnownBroadRead[];
}

/** What is known of one tenant. */
interface TenantFacts {
  readonly tenant: string;
  readonly tables: readonly PlainReads[];
  readonly stays: ReadonlyMap<string, Stay>;
  /** Undefined if no day was measured. */
  readonly bytes: ReadonlyMap<string, number> | undefined;
}

const sumOf = (rows: readonly Row[], key: 'activeCount' | 'bytesPerDay'): number =>
  rows.reduce((sum, row) => sum + (row[key] ?? 0), 0);

/** A day is later than today if the clock has gone back. */
const shownMs = (day: number, { today }: ReportOrder): number => Math.min(day, today) * dayMs;

/** What a series costs in a day. It is the median of the metrics, because the series of some have multiplied since the measured day. */
function typicalSeriesBytes(
  bytes: ReadonlyMap<string, number>,
  activeCounts: ReadonlyMap<string, number>,
  ownedFraction: number,
): number {
  const sizes = [...activeCounts].flatMap(([metric, count]) => {
    const measured = bytes.get(metric);
    return measured && count > 0 ? measured / ownedFraction / count : [];
  });
  return sizes.sort((a, b) => a - b)[sizes.length >> 1] ?? usualSeriesBytes;
}

function tenantReport({ tenant, tables, stays, bytes }: TenantFacts, order: ReportOrder, check: Check): TenantReport {
  const activeCounts = order.activeCounts.get(tenant) ?? new Map<string, number>();
  const names = [...new Set([...activeCounts.keys(), ...(bytes?.keys() ?? [])])];
  const { lostDay, lostCause, cutDay, dayOf, broad } = lastReadsOf(tables, names, check);
  const ageOf = (day: number): number => countAfter(order.record.observedDays, day);
  const isExempt = (metric: string): boolean =>
    generatedName.test(metric) ||
    scrapeReportName.test(metric) ||
    (tenant === defaultTenant && order.ownNames.includes(metric));
  const seriesBytes = bytes ? typicalSeriesBytes(bytes, activeCounts, order.ownedFraction) : 0;
  const rows = names.map((metric): Row => {
    const readDay = dayOf.get(metric);
    const arrivalDay = stays.get(metric)?.[0];
    const daysCount = ageOf(Math.max(lostDay, readDay ?? 0, arrivalDay ?? Infinity));
    const isUnread = order.lack === undefined && daysCount >= unreadDaysMin && !isExempt(metric);
    const activeCount = activeCounts.get(metric) ?? 0;
    const measured = bytes?.get(metric);
    return {
      tenant,
      metric,
      activeCount,
      bytesPerDay:
        bytes && Math.round(measured === undefined ? activeCount * seriesBytes : measured / order.ownedFraction),
      isEstimated: bytes !== undefined && measured === undefined,
      arrivedMs: arrivalDay && shownMs(arrivalDay, order),
      lastReadMs: readDay && shownMs(readDay, order),
      unreadDaysCount: isUnread ? daysCount : undefined,
    };
  });
  const unread = rows.filter(({ unreadDaysCount }) => unreadDaysCount !== undefined);
  // A request for a longer time without reads also gets the broad reads of that time.
  const isRecent = (day: number): boolean => day > 0 && ageOf(day) < Math.max(unreadDaysMin, order.unreadDaysCount);
  const reason = (lostCause && lossTexts[lostCause]) ?? 'some reads were not recorded';
  // On an observed day, the service has offered all active metrics to the record.
  const offered = order.record.observedDays.includes(order.today) ? [...activeCounts.keys()] : [];
  const sums = {
    tenant,
    activeCount: sumOf(rows, 'activeCount'),
    bytesPerDay: bytes && sumOf(rows, 'bytesPerDay'),
    estimatedCount: rows.filter(({ isEstimated }) => isEstimated).length,
    observedDaysCount: ageOf(lostDay),
    restart: isRecent(lostDay) ? { dayMs: shownMs(lostDay, order), reason } : undefined,
    untrackedCount: offered.filter((metric) => isRecordable(metric) && !stays.has(metric)).length,
    unreadCount: unread.length,
    unreadBytesPerDay: bytes && sumOf(unread, 'bytesPerDay'),
    areBroadReadsIncomplete: isRecent(cutDay),
  };
  return { sums, rows, broad: broad.filter(({ day }) => isRecent(day)) };
}

export async function usageReport(order: ReportOrder, sources: ReportSources): Promise<UsagePage> {
  const { record, lack, areTenantsOn, isScraping } = order;
  const { window, bytes }: DailyBytes =
    order.ownedFraction > 0 ? await sources.dailyBytes() : { window: undefined, bytes: new Map() };
  const reads = new Map(record.tenants);
  const arrivals = new Map(record.arrivals);
  const tenants = new Set(
    [...order.activeCounts.keys(), ...bytes.keys()].filter((name) => hasTenant(order.tenants, name)),
  );
  const reports = Array.from(tenants, (tenant) => {
    const tables = [tenant, anyTenant].flatMap((name) => reads.get(name) ?? []);
    const own = window && (bytes.get(tenant) ?? new Map<string, number>());
    return tenantReport({ tenant, tables, stays: new Map(arrivals.get(tenant)), bytes: own }, order, sources.check);
  });
  const costOf = ({ bytesPerDay = 0 }: UsageCosts): number => (order.sort === 'disk' ? bytesPerDay : 0);
  const costliestFirst = (a: UsageCosts, b: UsageCosts): number =>
    costOf(b) - costOf(a) || b.activeCount - a.activeCount || (b.bytesPerDay ?? 0) - (a.bytesPerDay ?? 0);
  const words = order.search.toLowerCase().split(/\s+/);
  const rows = reports
    .flatMap((report) => report.rows)
    .filter(({ metric, unreadDaysCount = 0 }) => metric !== '' && unreadDaysCount >= order.unreadDaysCount)
    .filter(({ metric }) => words.every((word) => metric.toLowerCase().includes(word)))
    .sort((a, b) => costliestFirst(a, b) || compareUtf8(a.metric, b.metric))
    .slice(0, order.limit);
  return {
    window,
    lack,
    areTenantsOn,
    isScraping,
    tenants: reports.map(({ sums }) => sums).sort(costliestFirst),
    ...(await withBroadReads(rows, reports, order, sources)),
  };
}

async function withBroadReads(
  rows: readonly Row[],
  reports: readonly TenantReport[],
  order: ReportOrder,
  { clock, check, findMetrics }: ReportSources,
): Promise<Pick<UsagePage, 'metrics' | 'broadReads'>> {
  const metrics = rows.map((row) => ({ ...row, broadReadIndexes: [] as number[] }));
  const byTenant = Map.groupBy(metrics, ({ tenant }) => tenant);
  // After downtime, or with a clock that is ahead, the last five weeks of the calendar have no series.
  const sinceDay = Math.min(order.today - unreadDaysMin, ...order.record.observedDays.slice(-unreadDaysMin));
  const needs = new BroadNeeds(clock, findMetrics, sinceDay * dayMs);
  const broadReads: BroadRead[] = [];
  for (const { sums, broad } of reports) {
    const { tenant } = sums;
    const listed = byTenant.get(tenant) ?? [];
    for (const read of broad) {
      check();
      const needed = listed.length > 0 ? await needs.of(tenant, read) : 'any';
      for (const row of listed)
        if (needed === 'any' || needed.has(row.metric)) row.broadReadIndexes.push(broadReads.length);
      const { selector, user } = read.isShared && order.tenants !== 'all' ? { selector: '', user: '' } : read;
      broadReads.push({
        tenant,
        selector,
        user,
        lastReadMs: shownMs(read.day, order),
        isRepeated: Boolean(read.repeats),
      });
    }
  }
  return { metrics, broadReads };
}
