// A real API server of Kubernetes with its etcd, both on loopback. It validates, admits and stores objects. There is no controller and no
// kubelet, so nothing acts on them.
import assert from 'node:assert/strict';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Agent, request } from 'undici';
import { freePort } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { findProgram } from '../support/servers.ts';

export const withoutApiServer =
  !(findProgram('kube-apiserver') && findProgram('etcd')) &&
  'SKIPPED, NOT PROVED: kube-apiserver or etcd is not on the PATH';

/** Only for a server that hangs. */
const startMsMax = 300_000;

export class ApiServer {
  readonly #folder = temporaryDirectory('kubernetes');
  readonly #token = randomUUID();
  readonly #processes: ServerProcess[] = [];
  /** The server makes it at its start. */
  readonly #certificate = join(this.#folder, 'apiserver.crt');
  /** For Helm and other clients. */
  readonly variables = { KUBECONFIG: join(this.#folder, 'kubeconfig'), KUBECACHEDIR: join(this.#folder, 'cache') };
  #url = '';
  #agent: Agent | undefined;
  #serverArguments: string[] = [];

  /** For `kubernetes_sd_configs`. */
  get clientSettings() {
    return {
      api_server: this.#url,
      authorization: { credentials: this.#token },
      tls_config: { ca_file: this.#certificate },
    };
  }

  /** Its own, with which a test's server passes for a part of the cluster. */
  get keyPair() {
    return { cert: readFileSync(this.#certificate), key: readFileSync(join(this.#folder, 'apiserver.key')) };
  }

  /** It then has forgotten the changes before, so a watch from an earlier version has expired. */
  async restart(): Promise<void> {
    await this.#processes.pop()?.kill();
    await this.#startServer();
  }

  async #startServer(): Promise<void> {
    const server = await this.#spawn('kube-apiserver', this.#url, this.#serverArguments);
    while (!(await this.ask('/readyz').catch(() => false))) {
      assert.ok(!server.exited && performance.now() - server.startedAtMs < startMsMax, server.logTail());
      await sleep(200);
    }
  }

  async start(): Promise<void> {
    const etcd = await this.#startEtcd();
    const port = await freePort();
    this.#url = `https://127.0.0.1:${port}`;
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    const key = this.#write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
    this.#serverArguments = [
      `--etcd-servers=${etcd}`,
      `--cert-dir=${this.#folder}`,
      `--secure-port=${port}`,
      '--authorization-mode=RBAC',
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      // It would refuse to publish an address of loopback.
      '--endpoint-reconciler-type=none',
      '--service-cluster-ip-range=192.0.2.0/24',
      `--token-auth-file=${this.#write('tokens.csv', `${this.#token},test,test,system:masters\n`)}`,
      `--service-account-issuer=${this.#url}`,
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
    ];
    await this.#startServer();
    const settings = {
      clusters: [{ name: 'test', cluster: { server: this.#url, 'certificate-authority': this.#certificate } }],
      users: [{ name: 'test', user: { token: this.#token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    };
    this.#write('kubeconfig', JSON.stringify(settings));
  }

  async #startEtcd(): Promise<string> {
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    const peerUrl = `http://127.0.0.1:${port + 1}`;
    const etcd = await this.#spawn('etcd', url, [
      `--data-dir=${join(this.#folder, 'etcd')}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=default=${peerUrl}`,
    ]);
    await etcd.ready('/health', startMsMax);
    return url;
  }

  async #spawn(name: string, url: string, commandArguments: string[]): Promise<ServerProcess> {
    const logFile = join(this.#folder, `${name}.log`);
    const server = await ServerProcess.spawn({ name, command: name, commandArguments, url, readyPath: '', logFile });
    this.#processes.push(server);
    return server;
  }

  #write(name: string, text: string | Buffer): string {
    const path = join(this.#folder, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  #newAgent(pipelining: number): Agent {
    return new Agent({ connect: { ca: readFileSync(this.#certificate) }, pipelining });
  }

  /** For thousands of requests. A test that blocks its thread or restarts the server would find them closed. */
  keepConnections(): void {
    this.#agent = this.#newAgent(1);
  }

  /** A running pod, as its controller and its kubelet would store it. Resolves to its entry for Endpoints. */
  async addPod(
    namespace: string,
    metadata: { readonly name: string; readonly [key: string]: unknown },
    containers: readonly object[],
    ip: string,
  ) {
    const path = `/api/v1/namespaces/${namespace}/pods`;
    const { name } = metadata;
    const nodeName = 'machine';
    await this.ask(path, { metadata, spec: { nodeName, containers } });
    const status = { podIP: ip, phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    await this.ask(`${path}/${name}/status`, { status }, 'PATCH');
    return { ip, nodeName, targetRef: { kind: 'Pod', namespace, name } };
  }

  /** Reads `path`, or sends an object there. Rejects with the server's refusal. */
  async ask(path: string, sent?: object, method = 'POST'): Promise<string> {
    const { statusCode, body } = await request(this.#url + path, {
      ...(sent && { method, body: JSON.stringify(sent) }),
      headers: {
        authorization: `Bearer ${this.#token}`,
        'content-type': `application/${method === 'PATCH' ? 'merge-patch+' : ''}json`,
      },
      dispatcher: this.#agent ?? this.#newAgent(0),
    });
    const text = await body.text();
    assert.ok(statusCode < 300, text);
    return text;
  }

  /** It admits only pods of the level `restricted`, and has the account that a controller would make. */
  async addNamespace(name: string): Promise<void> {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await this.ask('/api/v1/namespaces', { metadata: { name, labels } });
    await this.ask(`/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'default' } });
  }

  /** A kind of another project, whose objects may have any fields. */
  async addKind(group: string, kind: string): Promise<void> {
    const plural = `${kind.toLowerCase()}s`;
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const versions = [{ name: 'v1', served: true, storage: true, schema }];
    await this.ask('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
    });
    const endMs = performance.now() + startMsMax;
    while (!(await this.ask(`/apis/${group}/v1`).catch(() => '')).includes(plural)) {
      assert.ok(performance.now() < endMs, `${kind} is not served`);
      await sleep(100);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((each) => each.kill()));
    removeDirectory(this.#folder);
  }
}
