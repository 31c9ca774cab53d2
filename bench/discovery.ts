// K1 to K3: what it costs to find targets in a real API server of Kubernetes, with jobs such as the Prometheus Operator writes. The figures
// are of the whole process, from its start until it knows all targets. These all lead to one exporter, and are scraped once a day.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiServer } from '../test/install/api-server.ts';
import { generatedYaml, mountConfig, withPlaceholdersFilled } from '../test/operator/support.ts';
import { type Ending, eventually, serve, textType, withEnding } from '../test/scrape/support.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import type { Peer } from './peer.ts';
import { progress, type Row } from './report.ts';
import { type BenchOptions, Measurements, scaled, turns } from './run.ts';

const scenarios = [
  { name: '300 jobs over 1,500 endpoints', role: 'endpoints', appsCount: 300, podsPerApp: 5 },
  { name: '20,000 pods', role: 'pod', appsCount: 1000, podsPerApp: 20 },
];
type Scenario = (typeof scenarios)[number];

const meta = (...names: string[]) => ({ source_labels: names.map((name) => `__meta_kubernetes_${name}`) });

/** With `role: pod`, one job takes all pods. */
function jobOf(api: ApiServer, { role }: Scenario, app: string, address: string): object {
  const [owner, port, label, value] =
    role === 'pod' ? ['pod', 'pod_container', 'release', 'shop'] : ['service', 'endpoint', 'app', app];
  const ofAddress = meta('endpoint_address_target_kind', 'endpoint_address_target_name');
  return {
    job_name: `${owner}Monitor/${role}/${app}/0`,
    kubernetes_sd_configs: [
      { role, namespaces: { names: [role] }, ...api.clientSettings, tls_config: { insecure_skip_verify: true } },
    ],
    relabel_configs: [
      { source_labels: ['job'], target_label: '__tmp_prometheus_job_name' },
      {
        action: 'keep',
        ...meta(`${owner}_label_${label}`, `${owner}_labelpresent_${label}`),
        regex: `(${value});true`,
      },
      { action: 'keep', ...meta(`${port}_port_name`), regex: 'metrics' },
      ...['Node', 'Pod'].map((kind) => ({
        ...ofAddress,
        regex: `${kind};(.*)`,
        replacement: '$1',
        target_label: kind.toLowerCase(),
      })),
      ...Object.entries({
        namespace: 'namespace',
        service: 'service_name',
        pod: 'pod_name',
        container: 'pod_container_name',
        job: 'pod_label_app',
      }).map(([target, source]) => ({ ...meta(source), target_label: target })),
      { action: 'drop', ...meta('pod_phase'), regex: '(Failed|Succeeded)' },
      { target_label: 'endpoint', replacement: 'metrics' },
      { source_labels: ['__address__', '__tmp_hash'], target_label: '__tmp_hash', regex: '(.+);' },
      { action: 'hashmod', source_labels: ['__tmp_hash'], target_label: '__tmp_hash', modulus: 1 },
      { action: 'keep', source_labels: ['__tmp_hash', '__tmp_disable_sharding'], regex: '$(SHARD);|.+;.+' },
      { source_labels: ['__address__'], target_label: 'instance' },
      { target_label: '__address__', replacement: address },
    ],
  };
}

async function fill(api: ApiServer, { role: namespace, podsPerApp }: Scenario, apps: readonly string[]): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}`;
  await api.ask('/api/v1/namespaces', { metadata: { name: namespace } });
  await api.ask(`${path}/serviceaccounts`, { metadata: { name: 'default' } });
  for (const [number, app] of apps.entries()) {
    const labels = {
      app,
      release: 'shop',
      'app.kubernetes.io/version': '1.2.3',
      'app.kubernetes.io/managed-by': 'Helm',
    };
    const annotations = { 'checksum/config': app.padEnd(64, 'f') };
    const containers = [
      { name: 'main', image: `registry.example/${app}:1.2.3`, ports: [{ name: 'metrics', containerPort: 80 }] },
    ];
    const addPod = (_: unknown, index: number) =>
      api.addPod(
        namespace,
        { name: `${app}-${index}`, labels, annotations },
        containers,
        `2001:db8::${number + 1}:${index + 1}`,
      );
    const addresses = await Promise.all(Array.from({ length: podsPerApp }, addPod));
    if (namespace === 'pod') continue;
    const metadata = { name: app, labels };
    const ports = [{ name: 'metrics', port: 80 }];
    await api.ask(`${path}/services`, { metadata, spec: { clusterIP: 'None', ports } });
    await api.ask(`${path}/endpoints`, { metadata, subsets: [{ addresses, ports }] });
  }
}

async function sumAt({ url }: ServerProcess, series: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return text.matchAll(new RegExp(`^(?:${series}) (\\S+)$`, 'gm')).reduce((sum, [, value]) => sum + Number(value), 0);
}

/** It asks only when the server is quiet, because the metrics of 300 jobs cost CPU time too. */
const untilKnown = (server: ServerProcess, targetsCount: number): Promise<void> =>
  eventually(async () => {
    await server.quiet(10_000, 0.2);
    const count = await sumAt(
      server,
      'prometheus_target_scrape_pool_targets{.*|timbala_scrape_targets{.*"(?:own|other)"}',
    );
    if (count !== targetsCount) throw new Error(`${count} of ${targetsCount} targets are known`);
  });

async function measure(t: Ending, peer: Peer, directory: string, jobs: readonly object[], targetsCount: number) {
  const yamlOf = (all: readonly object[]): string =>
    generatedYaml({ global: { scrape_interval: '1d' }, scrape_configs: all });
  const isGenerated = peer.name === 'timbala';
  removeDirectory(directory);
  mountConfig(directory, yamlOf(jobs));
  const config = isGenerated ? `timbala: {prometheus_operator: ${directory}}` : withPlaceholdersFilled(yamlOf(jobs));
  const server = await ServerProcess.start(
    await peer.launch({ directory, config, extraArguments: peer.isOurs ? ['--scrape=on'] : [] }),
  );
  t.after(() => server.kill());
  // Prometheus passes on what it has found every five seconds.
  await sleep(5000);
  await untilKnown(server, targetsCount);
  const figures: [id: string, what: string, unit: string, value: number][] = [
    ['K1', 'CPU time until all targets are known', 's', server.cpuSeconds()],
    ['K2', 'highest memory', 'MB', server.memory().peakBytes / 1e6],
  ];
  if (!isGenerated || jobs.length === 1) return figures;
  mountConfig(directory, yamlOf([{ ...jobs[0], job_name: 'inserted' }, ...jobs]));
  await untilKnown(server, targetsCount + targetsCount / jobs.length);
  figures.push([
    'K3',
    'other jobs rebuilt when one is inserted',
    'jobs',
    (await sumAt(server, 'timbala_scrape_jobs_built_total')) - jobs.length - 1,
  ]);
  return figures;
}

export const benchDiscovery = (options: BenchOptions, names: RegExp): Promise<Row[]> =>
  withEnding(async (t) => {
    const api = new ApiServer();
    const into = new Measurements();
    t.after(() => api.close());
    await api.start();
    api.keepConnections();
    const address = await serve(t, (_, response) => response.writeHead(200, textType).end('m 1\n'));
    for (const scenario of scenarios.filter(({ name }) => names.test(name))) {
      const apps = Array.from({ length: scaled(scenario.appsCount, options.scale) }, (_, index) => `app${index}`);
      progress(`discovery, ${scenario.name}: filling the API server`);
      await fill(api, scenario, apps);
      const jobs = (scenario.role === 'pod' ? ['all'] : apps).map((app) => jobOf(api, scenario, app, address));
      for (const peer of turns(
        scenario.name,
        options.rounds,
        options.peers.filter(({ name }) => name !== 'victoriametrics'),
      )) {
        const figures = await withEnding((own) =>
          measure(own, peer, join(options.workDirectory, peer.name), jobs, apps.length * scenario.podsPerApp),
        );
        for (const [id, what, unit, value] of figures)
          into.add(`${id} ${scenario.name}: ${what}`, unit, peer.name, value);
      }
    }
    return into.rows();
  });
