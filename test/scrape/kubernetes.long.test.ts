// A node and a real Prometheus watch one real API server in all six roles, while objects come, change and go, and after their watches have
// expired. Relabeling drops every target, so that no request goes to the addresses of these objects.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { ApiServer, withoutApiServer } from '../install/api-server.ts';
import {
  comparableTargets,
  dataAt,
  type Ending,
  eventually,
  sameTargets,
  startBoth,
  withoutPrometheus,
} from './support.ts';

/** Longer than a node's longest pause between two watches. */
const joinPatienceMs = 45_000;
const touchIntervalMs = 3000;

const ipOf = (index: number): string => `198.51.100.${index}`;
const tagged = (name: string, more = {}) => ({
  name,
  labels: { 'app.kubernetes.io/name': name, tier: 'web' },
  annotations: { 'a/b': 'ü', empty: '' },
  ...more,
});
const ownedBy = (apiVersion: string, kind: string, name: string) => ({
  ownerReferences: [{ apiVersion, kind, name, uid: name, controller: true }],
});

async function addNode(api: ApiServer, name: string): Promise<void> {
  const status = {
    addresses: [
      { type: 'Hostname', address: name },
      { type: 'InternalIP', address: name === 'n0' ? '2001:db8::1' : ipOf(200) },
    ],
    conditions: [{ type: 'MemoryPressure', status: 'False' }],
    daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
  };
  await api.ask('/api/v1/nodes', { metadata: tagged(name), spec: { providerID: 'own://1' }, status });
}

/** A pod with its controller, service, endpoints, slice and ingress. */
async function addApplication(api: ApiServer, namespace: string, index: number): Promise<void> {
  const name = `app${index}`;
  const nodeName = `n${index % 3}`;
  const ip = ipOf(index);
  const add = (group: string, plural: string, object: object) =>
    api.ask(`/${group}/namespaces/${namespace}/${plural}`, { metadata: tagged(name), ...object });
  const containers = [
    {
      name: 'main',
      image: 'main:1',
      ports: [
        { name: 'web', containerPort: 80 },
        { containerPort: 53, protocol: 'UDP' },
      ],
    },
    { name: 'side', image: 'side:2' },
  ];
  const template = { metadata: { labels: { name } }, spec: { containers } };
  const isJob = index % 2 === 0;
  await (isJob
    ? add('apis/batch/v1', 'jobs', {
        metadata: tagged(name, ownedBy('batch/v1', 'CronJob', 'nightly')),
        spec: { template: { spec: { containers, restartPolicy: 'Never' } } },
      })
    : add('apis/apps/v1', 'replicasets', {
        metadata: tagged(name, ownedBy('apps/v1', 'Deployment', 'shop')),
        spec: { selector: { matchLabels: { name } }, template },
      }));
  await add('api/v1', 'pods', {
    metadata: tagged(name, isJob ? ownedBy('batch/v1', 'Job', name) : ownedBy('apps/v1', 'ReplicaSet', name)),
    spec: {
      nodeName,
      containers,
      initContainers: [{ name: 'first', image: 'first:3', ports: [{ containerPort: 81 }] }],
    },
  });
  const containerStatuses = [
    { name: 'main', containerID: `own://${index}`, image: 'main:1', imageID: '', ready: true, restartCount: 0 },
  ];
  const status = {
    podIP: ip,
    hostIP: ipOf(200),
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'True' }],
    containerStatuses,
  };
  if (index !== 4) await api.ask(`/api/v1/namespaces/${namespace}/pods/${name}/status`, { status }, 'PATCH');
  const ports = [
    { name: 'web', port: 80, appProtocol: 'http' },
    { name: 'other', port: 90 },
  ];
  const kind = [
    {},
    { type: 'ExternalName', externalName: 'far.example' },
    { type: 'LoadBalancer', loadBalancerIP: ipOf(201) },
  ][index % 3];
  await add('api/v1', 'services', { spec: { ports, ...kind } });
  const endpoint = { hostname: name, nodeName, targetRef: { kind: 'Pod', namespace, name } };
  const ofNode = { targetRef: { kind: 'Node', name: 'n1' } };
  await add('api/v1', 'endpoints', {
    subsets: [{ ports, addresses: [{ ip, ...endpoint }], notReadyAddresses: [{ ip: ipOf(202), ...ofNode }] }],
  });
  await add('apis/discovery.k8s.io/v1', 'endpointslices', {
    metadata: { name, labels: { 'kubernetes.io/service-name': name } },
    addressType: 'IPv4',
    ports,
    endpoints: [
      { addresses: [ip], zone: 'a', conditions: { ready: true, terminating: false }, ...endpoint },
      { addresses: [ipOf(202)], ...ofNode },
    ],
  });
  const paths = [{ path: '/shop', pathType: 'Prefix', backend: { service: { name, port: { number: 80 } } } }];
  const rules = [{ host: `${name}.shop.example`, http: { paths } }, { host: 'plain.example' }];
  await add('apis/networking.k8s.io/v1', 'ingresses', {
    spec: { ingressClassName: 'outer', tls: [{ hosts: ['*.shop.example'] }], rules },
  });
}

/** Passes connections on while it is open. */
async function gateTo(t: Ending, port: number) {
  const sockets = new Set<Socket>();
  let isOpen = true;
  const server = createServer((near) => {
    if (!isOpen) return void near.destroy();
    const far = connect(port, '127.0.0.1');
    for (const socket of [near, far]) sockets.add(socket.on('error', () => [near.destroy(), far.destroy()]));
    near.pipe(far).pipe(near);
  }).listen(0, '127.0.0.1');
  const setOpen = (opens: boolean): void => {
    isOpen = opens;
    for (const socket of sockets) socket.destroy();
  };
  t.after(() => [server.close(), setOpen(false)]);
  await once(server, 'listening');
  return { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, setOpen };
}

/** Changes all endpoints and slices of the applications, but none of their labels. */
async function touchEndpoints(api: ApiServer): Promise<void> {
  const change = { metadata: { generateName: `at${Date.now()}` } };
  for (const [group, plural] of [
    ['api/v1', 'endpoints'],
    ['apis/discovery.k8s.io/v1', 'endpointslices'],
  ]) {
    const list = JSON.parse(await api.ask(`/${group}/${plural}`)) as {
      items: { metadata: { namespace: string; name: string } }[];
    };
    for (const { namespace, name } of list.items.map(({ metadata }) => metadata))
      if (name.startsWith('app')) await api.ask(`/${group}/namespaces/${namespace}/${plural}/${name}`, change, 'PATCH');
  }
}

/**
 * If Prometheus learns of endpoints before their pod, or before its replica set or job, it joins them only at their next change. So they
 * are touched when the lists differ for long. The node must not need that: its list has to be right before.
 */
async function sameTargetsAfterJoins(
  api: ApiServer,
  both: { ours: string; theirs: string },
  holds: (text: string) => boolean,
): Promise<number> {
  let touchAtMs = performance.now() + joinPatienceMs;
  let untouched: string[] | undefined;
  const count = await sameTargets(both, holds, async () => {
    if (performance.now() < touchAtMs) return;
    untouched ??= await comparableTargets(both.ours);
    await touchEndpoints(api);
    touchAtMs = performance.now() + touchIntervalMs;
  });
  if (untouched) assert.deepEqual(await comparableTargets(both.ours), untouched);
  return count;
}

test(
  'the targets from Kubernetes are those of Prometheus',
  { skip: withoutPrometheus || withoutApiServer },
  async (t) => {
    const api = new ApiServer();
    t.after(() => api.close());
    await api.start();
    for (const name of ['shop', 'bank']) {
      await api.ask('/api/v1/namespaces', { metadata: tagged(name) });
      await api.ask(`/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'default' } });
    }
    for (const name of ['n0', 'n1']) await addNode(api, name);
    for (const index of [1, 2, 3, 4]) await addApplication(api, index < 3 ? 'shop' : 'bank', index);
    // More than one page of a list.
    for (let index = 0; index < 260; index++)
      await api.ask('/api/v1/namespaces/bank/endpoints', { metadata: { name: `empty${index}` } });
    const gate = await gateTo(t, Number(new URL(api.clientSettings.api_server).port));
    const jobs = ['node', 'pod', 'service', 'endpoints', 'endpointslice', 'ingress'].flatMap((role) =>
      [
        {},
        { attach_metadata: { node: true, namespace: true, deployment: true, job: true, cronjob: true } },
        { namespaces: { names: ['shop'] }, selectors: [{ role, label: 'tier!=db', field: 'metadata.name!=app2' }] },
      ].map((settings, index) => ({
        job_name: `${role}${index}`,
        kubernetes_sd_configs: [{ role, ...api.clientSettings, api_server: gate.url, ...settings }],
        relabel_configs: [{ action: 'drop' }],
      })),
    );
    const both = await startBoth(t, { scrape_configs: jobs });
    const agree = (holds: (text: string) => boolean) => sameTargetsAfterJoins(api, both, holds);
    const firstCount = await agree(
      (text) => jobs.every(({ job_name: name }) => text.includes(`"${name}"`)) && /cronjob_name/.test(text),
    );

    await addApplication(api, 'shop', 6);
    // Not n1: Prometheus misses the change of a node that only unready addresses name.
    for (const path of ['namespaces/shop/pods/app1', 'namespaces/bank/services/app3', 'nodes/n0', 'namespaces/bank'])
      await api.ask(`/api/v1/${path}`, { metadata: { labels: { tier: 'db' } } }, 'PATCH');
    const removeEndpoints = async (namespace: string, name: string): Promise<void> => {
      await api.ask(`/api/v1/namespaces/${namespace}/endpoints/${name}`, {}, 'DELETE');
      await api.ask(`/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices/${name}`, {}, 'DELETE');
    };
    // Prometheus does not make endpoints again for every change of their pod.
    await removeEndpoints('shop', 'app1');
    await agree(
      (text) => /app6/.test(text) && /namespace_label_tier":"db/.test(text) && !/endpointslice_name":"app1/.test(text),
    );

    gate.setOpen(false);
    const { metadata } = JSON.parse(await api.ask('/api/v1/pods')) as { metadata: { resourceVersion: string } };
    await addApplication(api, 'shop', 7);
    await removeEndpoints('shop', 'app6');
    await api.ask('/api/v1/namespaces/shop/pods/app6', { gracePeriodSeconds: 0 }, 'DELETE');
    await api.restart();
    assert.match(
      await api.ask(`/api/v1/pods?watch=true&timeoutSeconds=5&resourceVersion=${metadata.resourceVersion}`),
      /Expired/,
    );
    await agree((text) => /pod_name":"app6/.test(text));
    gate.setOpen(true);
    await eventually(async () =>
      assert.match(JSON.stringify(await dataAt(both.ours, 'targets?scrapePool=endpoints2')), /pod_name":"app7/),
    );
    const lastCount = await agree((text) => /ingress_name":"app7/.test(text) && !/pod_name":"app6/.test(text));
    t.diagnostic(`${firstCount} targets at first, ${lastCount} at last`);
  },
);
