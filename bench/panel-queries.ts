// Requests of the kinds that Kubernetes dashboards and rules make, for the site of load/kubernetes-site.ts.
import { hourMs, secondMs } from '../src/base/index.ts';
import { siteIntervalMs } from './load/kubernetes-site.ts';
import { pathOf } from './query.ts';

export interface PanelQuery {
  readonly name: string;
  readonly pathAt: (endMs: number) => string;
}

const panel = (name: string, text: string): PanelQuery => ({
  name: `panel: ${name}`,
  pathAt: (endMs) => pathOf({ text, rangeMs: hourMs, stepMs: siteIntervalMs }, endMs),
});

const rule = (name: string, text: string): PanelQuery => ({
  name: `rule: ${name}`,
  pathAt: (endMs) => pathOf({ text, rangeMs: 0, stepMs: 0 }, endMs),
});

const variable = (label: string, selector: string): PanelQuery => ({
  name: `values of ${label}`,
  pathAt(endMs) {
    const range = { start: String((endMs - hourMs) / secondMs), end: String(endMs / secondMs) };
    return `/api/v1/label/${label}/values?${new URLSearchParams({ 'match[]': selector, ...range }).toString()}`;
  },
});

const cadvisor = 'job="kubelet", metrics_path="/metrics/cadvisor", image!=""';
const state = 'job="kube-state-metrics"';
const pod = 'cluster, namespace, pod';
const recordedCpu = 'node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate';

export const panelQueries: readonly PanelQuery[] = [
  panel('sum of rates', `sum by (namespace) (rate(container_cpu_usage_seconds_total{${cadvisor}}[5m]))`),
  panel('sum of gauges', `sum by (namespace) (container_memory_rss{${cadvisor}, container!=""})`),
  panel(
    '`group_left` with `topk`',
    `sum by (namespace) (rate(container_network_receive_bytes_total{${cadvisor}}[5m]) * on (${pod}) group_left ` +
      `topk by (${pod}) (1, max by (${pod}) (kube_pod_info{host_network="false"})))`,
  ),
  panel(
    'workloads of a namespace',
    `sum by (workload, workload_type) (${recordedCpu}{namespace="team-3"} * on (namespace, pod) ` +
      'group_left (workload, workload_type) namespace_workload_pod:kube_pod_owner:relabel{namespace="team-3"})',
  ),
  panel('pods of a namespace', `sum by (pod) (container_memory_working_set_bytes{${cadvisor}, namespace="team-7"})`),
  panel(
    '`histogram_quantile`',
    'histogram_quantile(0.99, sum by (le, verb) (rate(apiserver_request_duration_seconds_bucket{job="apiserver"}[5m])))',
  ),
  panel('`topk`', `topk(10, sum by (namespace, pod) (irate(container_fs_writes_total{${cadvisor}}[5m])))`),
  panel(
    'ratio of two sums',
    'sum by (job) (rate(http_requests_total{code=~"5.."}[5m])) / sum by (job) (rate(http_requests_total[5m]))',
  ),
  panel('CPUs of nodes', '1 - avg without (cpu, mode) (rate(node_cpu_seconds_total{mode="idle"}[5m]))'),
  rule(
    'CPU of containers',
    `sum by (${pod}, container) (irate(container_cpu_usage_seconds_total{${cadvisor}}[5m])) * on (${pod}) ` +
      `group_left (node) topk by (${pod}) (1, max by (${pod}, node) (kube_pod_info{node!=""}))`,
  ),
  rule(
    'pods not ready',
    `sum by (${pod}) (max by (${pod}) (kube_pod_status_phase{${state}, phase=~"Pending|Unknown|Failed"}) * on (${pod}) ` +
      `group_left (owner_kind) topk by (${pod}) (1, max by (${pod}, owner_kind) (kube_pod_owner{owner_kind!="Job"}))) > 0`,
  ),
  rule(
    'throttled containers',
    `sum without (id, name, image) (increase(container_cpu_cfs_throttled_periods_total{${cadvisor}}[5m])) / ` +
      `sum without (id, name, image) (increase(container_cpu_cfs_periods_total{${cadvisor}}[5m])) > 0.13`,
  ),
  rule(
    'requests of active pods',
    `sum by (cluster, namespace) (max by (${pod}, container) (kube_pod_container_resource_requests{${state}, resource="memory"}) ` +
      `* on (${pod}) group_left max by (${pod}) (kube_pod_status_phase{phase=~"Pending|Running"} == 1))`,
  ),
  rule(
    'owners of pods',
    `max by (${pod}, workload) (label_replace(kube_pod_owner{${state}, owner_kind="ReplicaSet"}, ` +
      '"workload", "$1", "owner_name", "(.*)-[^-]+"))',
  ),
  variable('namespace', `kube_pod_status_phase{${state}}`),
  variable('pod', `kube_pod_info{${state}, cluster="production"}`),
];
