// What is asked of the site of load/kubernetes-site.ts: each way out, and each family of PromQL.
import { exported, federation, fetchedExport, instant, list, panel, type Read, remoteRead, status } from './read.ts';

const cadvisor = '{job="kubelet"}';
const memory = 'container_memory_rss';
const cpu = 'container_cpu_usage_seconds_total';
const limits = 'kube_pod_container_resource_limits{resource="memory"}';

const alternatives = (count: number, textOf: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => textOf(index)).join('|');

/** At full size, these are a million samples. */
const gauges = '{__name__=~"container_memory_.*"}';

/** Federation comes first, because it finds only samples of the last five minutes. */
const waysOut: readonly Read[] = [
  federation('federation of a job', cadvisor),
  list('series of a job', 'series', { 'match[]': cadvisor }),
  list('series of a metric', 'series', { 'match[]': memory }),
  list('series with a limit', 'series', { 'match[]': cadvisor, limit: '100' }),
  // A node also stores metrics of itself, so the names differ.
  status('label names', 'labels'),
  list('label names of a job', 'labels', { 'match[]': cadvisor }),
  list('all values of a label', 'label/id/values'),
  list('values of a label in a job', 'label/pod/values', { 'match[]': cadvisor }),
  status('TSDB status', 'status/tsdb'),
  remoteRead('remote read of samples', memory, 'samples'),
  remoteRead('remote read of chunks', memory, 'chunks'),
  exported('jsonl', gauges),
  fetchedExport(gauges),
  // These formats repeat the labels for each sample.
  exported('openmetrics', memory),
  exported('csv', memory),
];

const patterns: readonly Read[] = [
  instant(
    'pattern of 350 names',
    `count(kube_pod_info{pod=~"(${alternatives(350, (at) => `service-${at * 3}-5c8b`)}).*"})`,
  ),
  instant(
    'pattern of 333 addresses',
    `count(http_requests_total{code="500", instance=~"${alternatives(333, (at) => `10.8.${at >> 6}.${(at & 63) * 4}:8000`)}"})`,
  ),
  instant('pattern that is new', (number) => `count(${memory}{id=~".*${(0xabc + number).toString(16)}.*"})`),
  instant('pattern without case', 'count(kube_pod_info{pod=~"(?i).*SERVICE-1.*"})'),
];

const families = {
  selector: `${memory}{namespace="team-1"}`,
  'selector without a name': 'count by (__name__) ({namespace="team-1"})',
  rate: `sum by (namespace) (rate(${cpu}[5m]))`,
  'offset and @': `sum(${memory} offset 5m) / sum(${memory} @ end())`,
  quantile_over_time: `max(quantile_over_time(0.9, ${memory}[10m]))`,
  stddev_over_time: `max(stddev_over_time(${memory}[10m]))`,
  predict_linear: `max(predict_linear(${memory}[10m], 3600))`,
  subquery: `max(max_over_time(rate(${cpu}[2m])[10m:1m]))`,
  topk: `topk(5, ${memory})`,
  quantile: `quantile by (namespace) (0.9, ${memory})`,
  count_values: 'count_values("restarts", kube_pod_container_status_restarts_total)',
  join: `sum by (namespace) (${memory} / on (pod, container) group_left ${limits})`,
  'set operators': `count(${memory} unless on (pod) kube_pod_status_phase{phase="Pending"} == 1)`,
  arithmetic: `sum(clamp_max(ln(${memory} + 1), 19.5))`,
  label_replace: `count by (app) (label_replace(${memory}, "app", "$1", "pod", "(service-.).*"))`,
  histogram_quantile:
    'histogram_quantile(0.99, sum by (le, verb) (rate(apiserver_request_duration_seconds_bucket{verb="GET"}[5m])))',
};

export const siteReads: readonly Read[] = [
  ...waysOut,
  ...patterns,
  instant('query that finds nothing', 'absent(no_such_metric)'),
  instant('sort', `sort_desc(${memory})`),
  instant('range vector', `${memory}[5m]`),
  { ...instant('limit_ratio', `count(limit_ratio(0.5, ${memory}))`), lackedBy: ['victoriametrics'] },
  ...Object.entries(families).flatMap(([name, text]) => [
    instant(`${name}, instant`, text),
    panel(`${name}, panel`, text),
  ]),
];

/** The series of kube-state-metrics share their timestamps. Those of cAdvisor have their own, at uneven distances. */
export const pairReads: readonly Read[] = [
  instant('HA pair, instant sum of a job', 'sum({job="kube-state-metrics"})'),
  panel('HA pair, sum of a job as a panel', 'sum({job="kube-state-metrics"})'),
  instant('HA pair, instant sum of cAdvisor', `sum(${cadvisor})`),
  panel('HA pair, rates of cAdvisor as a panel', `sum by (namespace) (rate(${cpu}[5m]))`),
  list('HA pair, series of a job', 'series', { 'match[]': cadvisor }),
  list('HA pair, series with a limit', 'series', { 'match[]': cadvisor, limit: '100' }),
];
