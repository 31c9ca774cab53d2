// The node's own metrics as JSON for /api/v1/status/self_metrics: the messages of Prometheus's protobuf format in
// proto3's JSON mapping, which writes 64-bit integers as strings.
import type { MetricFamily, MetricSample } from '../common/metric-registry.ts';

/** Families are sorted by name. Those without series are left out. */
export function selfMetrics(families: readonly MetricFamily[], isChosen: (name: string) => boolean): object[] {
  return families
    .filter(({ name, samples }) => samples.length > 0 && isChosen(name))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, help, samples }) => ({
      name,
      help,
      type: type.toUpperCase(),
      metric: type === 'histogram' ? histograms(samples) : samples.map((sample) => plain(type, sample)),
    }));
}

function plain(type: 'counter' | 'gauge', { labels, value }: MetricSample): object {
  return { ...labelsOf(labels), [type]: { value: numberOf(value) } };
}

/** Expects the samples of each histogram together: its buckets, then `_sum` and `_count`. */
function histograms(samples: readonly MetricSample[]): object[] {
  const metrics: object[] = [];
  let bucket: object[] = [];
  let sampleSum: number | string = 0;
  for (const { suffix, labels, value } of samples) {
    if (suffix === '_bucket') {
      const upperBound = Number(labels.at(-1));
      // The bucket of +Inf equals the count and is left out.
      if (Number.isFinite(upperBound)) bucket.push({ cumulativeCount: String(value), upperBound });
    } else if (suffix === '_sum') sampleSum = numberOf(value);
    else {
      metrics.push({ ...labelsOf(labels), histogram: { sampleCount: String(value), sampleSum, bucket } });
      bucket = [];
    }
  }
  return metrics;
}

function labelsOf(labels: readonly string[]): { readonly label?: readonly object[] } {
  const label = labels.flatMap((name, i) => (i % 2 === 0 ? [{ name, value: labels[i + 1] }] : []));
  return label.length > 0 ? { label } : {};
}

/** JSON can't hold infinities and NaN as numbers. */
const numberOf = (value: number): number | string => (Number.isFinite(value) ? value : String(value));
