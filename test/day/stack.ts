// The cluster for which the Prometheus Operator has written its recording: the services of kube-prometheus-stack in a real API server, with
// an exporter for each pod. All processes of the day become pods with the stack's account. This needs the namespaces of `runInside`.
import { execFileSync } from 'node:child_process';
import { type IncomingMessage, request as send, type ServerResponse } from 'node:http';
import { parseAllDocuments } from 'yaml';
import { present } from '../../src/base/index.ts';
import { accountFolder } from '../../src/targets/confined-files.ts';
import { ApiServer } from '../install/api-server.ts';
import { mountVolume, recorded } from '../operator/support.ts';
import type { Ending } from '../scrape/support.ts';
import { Exporter, exporterPort } from './exporter.ts';
import { nodeExporterText } from './ordinary-load.ts';

interface RecordedObject {
  readonly kind: string;
  readonly metadata: { readonly namespace: string; readonly name: string; readonly labels: object };
  readonly spec: { readonly ports: readonly { readonly name: string; readonly port: number }[] };
}

/** The API server refuses endpoints in 127.0.0.0/8, so this network becomes a part of the day's own loopback. */
const podNetwork = '198.51.100';

const service = (namespace: string, name: string, port: string, labels: object): RecordedObject => ({
  kind: 'Service',
  metadata: { namespace, name, labels },
  spec: { ports: [{ name: port, port: exporterPort }] },
});
/** The stack's chart does not make these. */
const furtherServices = [
  service('kube-system', 'kubelet', 'https-metrics', { 'app.kubernetes.io/name': 'kubelet', 'k8s-app': 'kubelet' }),
  service('default', 'apiserver', 'https', { component: 'apiserver', provider: 'kubernetes' }),
  service('shop', 'cart', 'metrics', { app: 'cart' }),
];

export class Stack {
  /** The one pod of each service, by the service's name. */
  readonly pods = new Map<string, Exporter>();
  readonly #api = new ApiServer();
  readonly #services = new Map<string, RecordedObject>();
  readonly #alertPortOf: (userAgent: string) => number;
  #nodeText = (_seconds: number): string => '';
  #token = '';
  #podsCount = 0;

  /** All servers find the same Alertmanager, whose pod passes their alerts on to a real one for each system. */
  constructor(alertPortOf: (userAgent: string) => number) {
    this.#alertPortOf = alertPortOf;
  }

  async start(t: Ending): Promise<void> {
    const api = this.#api;
    execFileSync('ip', ['route', 'add', 'local', `${podNetwork}.0/24`, 'dev', 'lo']);
    t.after(() => api.close());
    await api.start();
    this.#nodeText = await nodeExporterText(t);
    await api.ask('/api/v1/namespaces', { metadata: { name: 'shop' } });
    for (const namespace of ['default', 'kube-system', 'shop'])
      await api.ask(`/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name: 'default' } });
    const objects = parseAllDocuments(recorded('objects.yaml')).map((each) => each.toJS() as RecordedObject);
    await this.#becomePod(
      present(
        objects.find(({ kind }) => kind === 'ClusterRole'),
        'the role',
      ),
    );
    for (const object of [...objects.filter(({ kind }) => kind === 'Service'), ...furtherServices]) {
      const { metadata } = object;
      await api.ask(`/api/v1/namespaces/${metadata.namespace}/services`, object);
      await api.ask(`/api/v1/namespaces/${metadata.namespace}/endpoints`, { metadata });
      this.#services.set(metadata.name, object);
      await this.rollOut(metadata.name);
    }
  }

  async #becomePod(role: RecordedObject): Promise<void> {
    const api = this.#api;
    const { name } = role.metadata;
    const roles = '/apis/rbac.authorization.k8s.io/v1';
    const accounts = '/api/v1/namespaces/default/serviceaccounts';
    const subjects = [{ kind: 'ServiceAccount', namespace: 'default', name }];
    await api.ask(accounts, { metadata: { name } });
    await api.ask(`${roles}/clusterroles`, role);
    await api.ask(`${roles}/clusterrolebindings`, {
      metadata: { name },
      roleRef: { kind: 'ClusterRole', name },
      subjects,
    });
    this.#token = JSON.parse(await api.ask(`${accounts}/${name}/token`, { spec: {} })).status.token;
    execFileSync('mount', ['-t', 'tmpfs', 'none', '/var/run']);
    mountVolume(accountFolder, { token: this.#token, 'ca.crt': api.keyPair.cert, namespace: 'default' });
    const { hostname, port } = new URL(api.clientSettings.api_server);
    Object.assign(process.env, { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port });
  }

  #intercept(name: string, request: IncomingMessage, response: ServerResponse): boolean {
    const { method, headers } = request;
    if (method === 'POST') {
      const options = { host: '127.0.0.1', port: this.#alertPortOf(headers['user-agent'] ?? ''), method };
      request.pipe(
        send(options, (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 500))).on('error', () =>
          response.destroy(),
        ),
      );
      return true;
    }
    const wanted = { kubelet: `Bearer ${this.#token}`, cart: `Basic ${btoa('example:example')}` }[name];
    const isRefused = wanted !== undefined && headers.authorization !== wanted;
    if (isRefused) response.writeHead(401).end();
    return isRefused;
  }

  /** Gives the service a new pod. The old one goes on responding, as during its grace period. */
  async rollOut(name: string): Promise<void> {
    const {
      metadata: { namespace, labels },
      spec,
    } = present(this.#services.get(name), name);
    const api = this.#api;
    const old = this.pods.get(name);
    const number = ++this.#podsCount;
    const pod = await new Exporter({
      name: `${name}-${number}`,
      ip: `${podNetwork}.${number}`,
      style: 'usual',
      queuesCount: 2,
      moreText: name.endsWith('node-exporter') ? this.#nodeText : () => '',
      tls: /kubelet|apiserver|scheduler|controller|operator/.test(name) ? api.keyPair : undefined,
      intercept: (request, response) => this.#intercept(name, request, response),
    }).start();
    this.pods.set(name, pod);
    const containers = [{ name: 'main', image: 'any', ports: [{ name: 'metrics', containerPort: exporterPort }] }];
    const addresses = [await api.addPod(namespace, { name: pod.name, labels }, containers, pod.ip)];
    const ports = spec.ports.map((port) => ({ name: port.name, port: exporterPort }));
    await api.ask(`/api/v1/namespaces/${namespace}/endpoints/${name}`, { subsets: [{ addresses, ports }] }, 'PATCH');
    if (old) await api.ask(`/api/v1/namespaces/${namespace}/pods/${old.name}`, { gracePeriodSeconds: 0 }, 'DELETE');
  }
}
