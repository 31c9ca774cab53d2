// The answer of GET /api/v1/status/limits, from the reports of all members. Each estimates the series of the whole cluster, but only the
// one that a sender writes to knows that sender and its refusals.
import type { LimitsPage, MetricStatus, SeriesStatus } from '../../api/index.ts';
import { compareUtf8 } from '../../model/index.ts';
import {
  isFlood,
  type MetricUse,
  reportedMetricsCount,
  type SeriesReport,
  type SeriesUse,
} from '../../storage/index.ts';

/** This node's report comes first. */
export function limitsPage(reports: readonly SeriesReport[]): LimitsPage {
  const byTenant = Map.groupBy(
    reports.flatMap(({ tenants }) => tenants),
    ({ tenant }) => tenant,
  );
  const byMetric = Map.groupBy(
    reports.flatMap(({ metrics }) => metrics),
    ({ tenant, metric }) => `${tenant} ${metric}`,
  );
  const metrics = Array.from(byMetric.values(), metricStatus);
  const highest = (valueOf: (metric: MetricStatus) => number): MetricStatus[] =>
    metrics
      .filter((metric) => valueOf(metric) > 0)
      .sort((a, b) => valueOf(b) - valueOf(a) || compareUtf8(a.metric, b.metric))
      .slice(0, reportedMetricsCount);
  return {
    isComplete: reports.every(({ isComplete }) => isComplete),
    tenants: Array.from(byTenant.values(), seriesStatus).sort((a, b) => b.activeCount - a.activeCount),
    largest: highest(({ activeCount }) => activeCount),
    growing: highest(({ gainedCount, refusedCount }) => gainedCount + refusedCount),
  };
}

/** The median leaves out a member that has just joined, to which all series are new. */
const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] ?? 0;

function seriesStatus(uses: readonly SeriesUse[]): SeriesStatus {
  return {
    tenant: uses[0]?.tenant ?? '',
    activeCount: median(uses.map(({ activeCount }) => activeCount)),
    limit: uses[0]?.limit,
    gainedCount: median(uses.map(({ gainedCount }) => gainedCount)),
    refusedCount: uses.reduce((sum, { refusedCount }) => sum + refusedCount, 0),
  };
}

function metricStatus(uses: readonly MetricUse[]): MetricStatus {
  const status = seriesStatus(uses);
  const causes = uses
    .toSorted(
      (a, b) => b.refusedCount - a.refusedCount || (b.cause?.examplesCount ?? 0) - (a.cause?.examplesCount ?? 0),
    )
    .flatMap((use) => use.cause ?? []);
  const [cause] = causes;
  return {
    ...status,
    metric: uses[0]?.metric ?? '',
    isClosed: uses.some(({ isClosed }) => isClosed),
    isFlood: isFlood(status),
    // A member that has met the flood late may have too few examples to tell.
    label: causes.find(({ label }) => label !== undefined)?.label,
    example: cause?.example,
    sender: cause?.sender,
  };
}
