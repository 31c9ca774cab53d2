// A Kubernetes site as kube-prometheus scrapes it: cAdvisor, kube-state-metrics, node exporters, API servers, applications, and two
// recorded metrics. Each container has timestamps of its own, as cAdvisor gives them. Pods are replaced at every scrape, and their series
// end with stale markers.
import { SeededRandom, secondMs } from '../../src/base/index.ts';
import { Labels, staleMarkerHigh, staleMarkerLow } from '../../src/model/index.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import type { LoadBody } from './generator.ts';
import { encodeLabelFields, WriteRequestBuilder } from './write-request.ts';

export const siteIntervalMs = 30 * secondMs;
const podsCountUsual = 4000;
const workloadsCount = 400;
const podsPerNode = 40;
const namespacesCount = 20;
/** A third of the pods is replaced within an hour. */
const podLifeScrapes = 360;
const bodyBytes = 1 << 20;

const bounds = '0.005 0.025 0.05 0.1 0.2 0.4 0.6 0.8 1 1.25 1.5 2 3 4 5 8 15 30 60 +Inf'.split(' ');
const verbs = ['GET', 'LIST', 'POST', 'PUT', 'PATCH', 'DELETE'];
const modes = ['idle', 'iowait', 'irq', 'nice', 'softirq', 'steal', 'system', 'user'];
const phases = ['Failed', 'Pending', 'Running', 'Succeeded', 'Unknown'];

type LabelSet = Readonly<Record<string, string>>;
/** Gives the next value of a series. `load` is the same for all series of a source at one scrape, from 0 to 1. */
type Next = (before: number, load: number) => number;

const constant =
  (value: number): Next =>
  () =>
    value;
const counter =
  (stepMax: number): Next =>
  (before, load) =>
    before + Math.floor(load * stepMax);
const seconds =
  (stepMax: number): Next =>
  (before, load) =>
    Math.round(1e6 * (before + load * stepMax)) / 1e6;
const bytes: Next = (before, load) => Math.abs((before || 2 ** 28) + 4096 * Math.round(600 * (load - 0.5)));

interface SourceSeries {
  readonly name: string;
  readonly labels: LabelSet;
  readonly next: Next;
  value: number;
  fields?: Uint8Array;
}

/** Series that have the same timestamps. */
class Source {
  readonly series: SourceSeries[] = [];
  readonly phaseMs: number;
  readonly jitterMs: number;
  readonly #labels: LabelSet;

  constructor(labels: LabelSet, phaseMs: number, jitterMs = 0) {
    this.#labels = { cluster: 'production', ...labels };
    this.phaseMs = phaseMs;
    this.jitterMs = jitterMs;
  }

  add(name: string, next: Next, labels: LabelSet = {}): this {
    this.series.push({ name, labels, next, value: 0 });
    return this;
  }

  fieldsOf(series: SourceSeries, external: LabelSet): Uint8Array {
    return (series.fields ??= encodeLabelFields(
      Labels.of({ __name__: series.name, ...external, ...this.#labels, ...series.labels }).entries(),
    ));
  }
}

const addressOf = (node: number, port: number): string => `10.8.${node >> 8}.${node & 255}:${port}`;
const phaseOf = (target: number): number => (7919 * target) % (siteIntervalMs / 2);

function nodeSource(node: number, cpusCount: number): Source {
  const source = new Source({ job: 'node-exporter', instance: addressOf(node, 9100) }, phaseOf(node));
  for (let cpu = 0; cpu < cpusCount; cpu++) {
    for (const [rank, mode] of modes.entries())
      source.add('node_cpu_seconds_total', seconds(rank % 2 === 0 ? 8 : 0.1), { cpu: String(cpu), mode });
  }
  return source.add('node_memory_MemAvailable_bytes', bytes).add('node_memory_MemTotal_bytes', constant(2 ** 36));
}

/** Most verbs of most resources are never used, so their buckets stand still. */
function apiServerSource(server: number, resourcesCount: number): Source {
  const source = new Source({ job: 'apiserver', instance: addressOf(server, 6443) }, phaseOf(server + 1));
  for (let number = 0; number < resourcesCount; number++) {
    for (const [rank, verb] of verbs.entries()) {
      const labels = { resource: `resource${number}`, verb, scope: 'namespace', component: 'apiserver' };
      const stepMax = (number + rank) % 4 === 0 ? 50 : 0;
      source.add('apiserver_request_total', counter(stepMax), { ...labels, code: '200' });
      for (const [at, le] of bounds.entries()) {
        const next = counter(Math.min(stepMax, 5 * (at + 1)));
        source.add('apiserver_request_duration_seconds_bucket', next, { ...labels, le });
      }
    }
  }
  return source;
}

interface Pod {
  readonly node: number;
  readonly workload: string;
  readonly uid: string;
  readonly named: { readonly namespace: string; readonly pod: string };
}

const containers = ['server', 'proxy'];

function cadvisorSources({ node, workload, uid, named }: Pod, random: SeededRandom): Source[] {
  const target = { job: 'kubelet', metrics_path: '/metrics/cadvisor', instance: addressOf(node, 10_250) };
  const of = (container: string): Source => {
    const name = `${uid.slice(0, 8)}${random.uint32().toString(16)}`;
    const id = `/kubepods/burstable/pod${uid}/${name}`;
    const image = `registry.example/${workload}/${container}:2.7.1`;
    const labels = { ...target, ...named, node: `node-${node}`, container, id, image, name };
    return new Source(labels, random.below(siteIntervalMs / 2), siteIntervalMs / 3);
  };
  const sandbox = of('')
    .add('container_network_receive_bytes_total', counter(900_000), { interface: 'eth0' })
    .add('container_network_transmit_bytes_total', counter(400_000), { interface: 'eth0' });
  const running = containers.map((container) =>
    of(container)
      .add('container_cpu_usage_seconds_total', seconds(12), { cpu: 'total' })
      .add('container_cpu_cfs_periods_total', counter(300))
      .add('container_cpu_cfs_throttled_periods_total', counter(random.below(3) * 20))
      .add('container_memory_working_set_bytes', bytes)
      .add('container_memory_rss', bytes)
      .add('container_memory_cache', constant(4096 * random.below(9000)))
      .add('container_fs_reads_total', counter(random.below(2) * 9), { device: '/dev/sda' })
      .add('container_fs_writes_total', counter(40), { device: '/dev/sda' }),
  );
  return [sandbox, ...running];
}

function stateSource({ node, workload, uid, named }: Pod, random: SeededRandom, names = containers): Source {
  const source = new Source({ job: 'kube-state-metrics', instance: addressOf(0, 8080), ...named, uid }, 4000);
  source.add('kube_pod_info', constant(1), { node: `node-${node}`, host_network: 'false', created_by_name: workload });
  source.add('kube_pod_owner', constant(1), { owner_kind: 'ReplicaSet', owner_name: `${workload}-5c8b7f9d64` });
  const current = random.below(50) === 0 ? 'Pending' : 'Running';
  for (const phase of phases) source.add('kube_pod_status_phase', constant(Number(phase === current)), { phase });
  for (const container of names) {
    source.add('kube_pod_container_status_restarts_total', counter(random.below(40) === 0 ? 1.05 : 0), { container });
    source.add('kube_pod_container_status_ready', constant(1), { container });
    for (const [resource, amount] of Object.entries({ cpu: 0.25, memory: 2 ** 29 })) {
      const labels = { container, resource, node: `node-${node}` };
      source.add('kube_pod_container_resource_requests', constant(amount), labels);
      source.add('kube_pod_container_resource_limits', constant(2 * amount), labels);
    }
  }
  return source;
}

const namespaceOf = (workload: number): string => `team-${workload % namespacesCount}`;

function newPod(place: number, random: SeededRandom): Pod {
  const number = place % workloadsCount;
  const workload = `service-${number}`;
  const uid = Array.from({ length: 4 }, () => random.uint32().toString(16).padStart(8, '0')).join('-');
  // With only hexadecimal digits, two pods would soon have the same name, and Prometheus would refuse the samples of the second.
  const suffix = Number.parseInt(uid.slice(0, 8), 16).toString(36).padStart(5, '0').slice(-5);
  const named = { namespace: namespaceOf(number), pod: `${workload}-5c8b7f9d64-${suffix}` };
  return { node: Math.floor(place / podsPerNode), workload, uid, named };
}

function podSources(place: number, random: SeededRandom): Source[] {
  const pod = newPod(place, random);
  const { node, workload, named } = pod;
  const recorded = new Source(named, 9000);
  recorded.add('namespace_workload_pod:kube_pod_owner:relabel', constant(1), { workload, workload_type: 'deployment' });
  for (const container of containers) {
    const name = 'node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate';
    recorded.add(name, (_, load) => load / 3, { container, node: `node-${node}` });
  }
  const application = new Source({ job: workload, instance: addressOf(place, 8000), ...named }, phaseOf(place));
  for (const [code, stepMax] of Object.entries({ 200: 900, 404: 12, 500: 2 }))
    application.add('http_requests_total', counter(stepMax), { code });
  return [...cadvisorSources(pod, random), stateSource(pod, random), recorded, application];
}

/** Pods with one container, and only the series that the rules of kube-prometheus read. */
function leanPodSources(place: number, random: SeededRandom): Source[] {
  const { node, workload, uid, named } = newPod(place, random);
  const container = { container: 'server' };
  const on = { node: `node-${node}` };
  const target = { job: 'kubelet', metrics_path: '/metrics/cadvisor', instance: addressOf(node, 10_250) };
  const labels = { ...target, ...named, ...on, ...container, image: `registry.example/${workload}:2.7.1` };
  const cadvisor = new Source(labels, random.below(siteIntervalMs / 2), siteIntervalMs / 3)
    .add('container_cpu_usage_seconds_total', seconds(12))
    .add('container_cpu_cfs_periods_total', counter(300))
    .add('container_cpu_cfs_throttled_periods_total', counter(20));
  for (const kind of ['working_set_bytes', 'rss', 'cache', 'swap']) cadvisor.add(`container_memory_${kind}`, bytes);
  return [cadvisor, stateSource({ node, workload, uid, named }, random, [container.container])];
}

function workloadsSource(): Source {
  const source = new Source({ job: 'kube-state-metrics', instance: addressOf(0, 8080) }, 4000);
  for (let number = 0; number < workloadsCount; number++) {
    const namespace = namespaceOf(number);
    const owner_name = `service-${number}`;
    const labels = { namespace, replicaset: `${owner_name}-5c8b7f9d64`, owner_kind: 'Deployment', owner_name };
    source.add('kube_replicaset_owner', constant(1), labels);
  }
  return source;
}

export interface SiteLayout {
  readonly podsCount: number;
  readonly sourcesOfPod: (place: number, random: SeededRandom) => Source[];
  readonly lasting: readonly Source[];
  /** Undefined: `siteIntervalMs`. */
  readonly intervalMs?: number;
}

const nodeSources = (podsCount: number, cpusCount: number): Source[] =>
  Array.from({ length: Math.ceil(podsCount / podsPerNode) }, (_, node) => nodeSource(node, cpusCount));

/** At scale 1, it has about 208,000 series. */
export function dashboardsLayout(scale: number): SiteLayout {
  const podsCount = Math.ceil(podsCountUsual * scale);
  const apiServers = [0, 1, 2].map((server) => apiServerSource(server, Math.ceil(61 * scale)));
  return { podsCount, sourcesOfPod: podSources, lasting: [...nodeSources(podsCount, 16), ...apiServers] };
}

/** At scale 1, it has 1,000 pods in about 21,000 series. */
export function rulesLayout(scale: number): SiteLayout {
  const podsCount = Math.ceil(1000 * scale);
  return { podsCount, sourcesOfPod: leanPodSources, lasting: [...nodeSources(podsCount, 2), workloadsSource()] };
}

export class KubernetesSite {
  /** No sample so far is later. */
  timeMs: number;
  readonly #random: SeededRandom;
  readonly #sourcesOfPod: SiteLayout['sourcesOfPod'];
  readonly #lasting: readonly Source[];
  readonly #pods: Source[][];
  readonly #builder = new WriteRequestBuilder();
  readonly #externalLabels: LabelSet;
  readonly #intervalMs: number;
  #dueCount = 0;

  constructor(
    seed: number,
    { podsCount, sourcesOfPod, lasting, intervalMs = siteIntervalMs }: SiteLayout,
    startMs: number,
    externalLabels: LabelSet = {},
  ) {
    this.timeMs = startMs;
    this.#intervalMs = intervalMs;
    this.#externalLabels = externalLabels;
    this.#random = new SeededRandom(seed);
    this.#sourcesOfPod = sourcesOfPod;
    this.#pods = Array.from({ length: podsCount }, (_, place) => sourcesOfPod(place, this.#random));
    this.#lasting = lasting;
  }

  get seriesCount(): number {
    return [...this.#lasting, ...this.#pods.flat()].reduce((sum, { series }) => sum + series.length, 0);
  }

  /** The next scrapes of all targets. The bodies are not compressed, so that making them takes little from the servers. */
  advance(scrapesCount: number): LoadBody[] {
    const ending = new Map<number, number>();
    for (let scrape = 0; scrape < scrapesCount; scrape++) {
      for (this.#dueCount += this.#pods.length / podLifeScrapes; this.#dueCount > 0; this.#dueCount--)
        ending.set(this.#random.below(this.#pods.length), scrape);
    }
    const bodies: LoadBody[] = [];
    const scrape = (sources: readonly Source[], first: number, end: number, isLast = false): void => {
      for (const source of sources) this.#scrape(source, first, end, isLast);
      if (this.#builder.sizeBytes > bodyBytes) bodies.push(this.#takeBody());
    };
    for (const source of this.#lasting) scrape([source], 0, scrapesCount);
    for (const [place, sources] of this.#pods.entries()) {
      const last = ending.get(place);
      scrape(sources, 0, (last ?? scrapesCount - 1) + 1, last !== undefined);
      if (last !== undefined) scrape((this.#pods[place] = this.#sourcesOfPod(place, this.#random)), last, scrapesCount);
    }
    this.timeMs += scrapesCount * this.#intervalMs;
    return [...bodies, this.#takeBody()];
  }

  #takeBody(): LoadBody {
    return { shard: 0, samplesCount: this.#builder.samplesCount, body: wrapSnappy(this.#builder.take()) };
  }

  /** Adds the scrapes from `first` to before `end`. `isLast`: the last of them has stale markers. */
  #scrape(source: Source, first: number, end: number, isLast: boolean): void {
    const { series, phaseMs, jitterMs } = source;
    const timesMs: number[] = [];
    const loads: number[] = [];
    for (let scrape = first; scrape < end; scrape++) {
      const offsetMs = Math.floor(((phaseMs + this.#random.below(jitterMs + 1)) * this.#intervalMs) / siteIntervalMs);
      timesMs.push(this.timeMs + 1 + scrape * this.#intervalMs + offsetMs);
      loads.push(this.#random.float());
    }
    const values = new Float64Array(loads.length);
    for (const each of series) {
      for (let at = 0; at < values.length; at++) values[at] = each.value = each.next(each.value, loads[at] as number);
      if (isLast) new Uint32Array(values.buffer).set([staleMarkerLow, staleMarkerHigh], 2 * values.length - 2);
      this.#builder.addSeries(source.fieldsOf(each, this.#externalLabels), timesMs, values);
    }
  }
}
