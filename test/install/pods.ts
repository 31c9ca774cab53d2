// Does with rendered StatefulSets what a kubelet would, without containers: each pod is a real node with its own network namespace,
// host name and folders, and with the arguments, variables, probes and hook as they are rendered. Only paths are replaced. The
// namespaces are connected to each other and to nothing else.
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { repositoryRoot } from '../support/servers.ts';
import { type Manifest, type PodSpec, type Probe, statefulSets } from './helm.ts';
import { failOnInternalErrors } from '../support/internal-errors.ts';

export const withoutNamespaces =
  spawnSync('unshare', ['--net', '--mount', '--uts', 'ip', 'link', 'add', 'pods', 'type', 'bridge']).status !== 0 &&
  'SKIPPED, NOT PROVED: network namespaces need root and the program ip';

type Files = Readonly<Record<string, string>>;

/** A process that keeps namespaces alive. It ends with its input, so at the latest with the test. */
async function holdNamespaces(...kinds: string[]): Promise<ChildProcess> {
  const holder = spawn('unshare', [...kinds, 'sh', '-c', 'echo; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
  await once(holder.stdout, 'data');
  return holder;
}

const within = ({ pid }: ChildProcess): string[] => [`--target=${pid}`, '--net', '--mount', '--uts'];

/** Like a kubelet: the files are links into a hidden folder, and one rename replaces them all. */
function writeVolume(folder: string, files: Files): void {
  fs.mkdirSync(folder, { recursive: true });
  const version = fs.mkdtempSync(join(folder, '..version-'));
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(version, name), text);
  fs.symlinkSync(version, join(folder, '..next'));
  fs.renameSync(join(folder, '..next'), join(folder, '..data'));
  for (const name of Object.keys(files)) {
    if (!fs.existsSync(join(folder, name))) fs.symlinkSync(join('..data', name), join(folder, name));
  }
}

export class Pod {
  readonly #name: string;
  readonly #folder: string;
  readonly #holder: ChildProcess;
  #spec: PodSpec | undefined;
  #node: { process: ChildProcess; ended: Promise<unknown> } | undefined;
  log = '';

  constructor(name: string, folder: string, holder: ChildProcess) {
    this.#name = name;
    this.#folder = folder;
    this.#holder = holder;
    // As deploy/Dockerfile puts it on the PATH.
    fs.mkdirSync(join(folder, 'bin'), { recursive: true });
    const program = `#!/bin/sh\nexec node '${join(repositoryRoot, 'scripts', 'timbala.mjs')}' "$@"\n`;
    fs.writeFileSync(join(folder, 'bin', 'timbala'), program, { mode: 0o755 });
  }

  get container(): PodSpec['containers'][0] {
    return this.#spec?.containers[0] ?? assert.fail('the pod has not started');
  }

  #expand(text: string): string {
    return text
      .replaceAll('$(POD_NAME)', this.#name)
      .replace(/\/(?:etc|var\/lib|opt)\/timbala/g, (path) =>
        path === '/opt/timbala' ? repositoryRoot : join(this.#folder, path),
      );
  }

  #launch(command: readonly string[]): [string, string[], { env: NodeJS.ProcessEnv }] {
    const variables = this.container.env.map(({ name, value = this.#name }) => [name, this.#expand(value)]);
    const env = {
      PATH: `${join(this.#folder, 'bin')}:${dirname(process.execPath)}:${process.env['PATH']}`,
      // As deploy/Dockerfile sets it.
      TIMBALA_DATA_DIRECTORY: this.#expand('/var/lib/timbala'),
      ...Object.fromEntries(variables),
    };
    const words = command.map((word) => this.#expand(word));
    return ['nsenter', [...within(this.#holder), `--wd=${repositoryRoot}`, ...words], { env }];
  }

  /** Brings the files up to date, and restarts the node only if the pod has changed. */
  async apply(spec: PodSpec, configMaps: Record<string, Files>, secrets: Record<string, Files>): Promise<void> {
    for (const volume of spec.volumes?.filter(({ emptyDir }) => !emptyDir) ?? []) {
      const mount =
        spec.containers[0].volumeMounts.find(({ name }) => name === volume.name) ?? assert.fail(volume.name);
      const files = (volume.projected?.sources ?? [volume]).flatMap(({ configMap, secret }) =>
        Object.entries(
          (configMap ? configMaps[configMap.name] : secrets[secret?.name ?? '']) ?? assert.fail(volume.name),
        ),
      );
      writeVolume(
        this.#expand(mount.mountPath),
        Object.fromEntries(files.map(([name, text]) => [name, this.#expand(text)])),
      );
    }
    if (this.#node && JSON.stringify(spec) === JSON.stringify(this.#spec)) return;
    await this.stop();
    this.#spec = spec;
    const node = spawn(...this.#launch(['node', '/opt/timbala/scripts/timbala.mjs', ...this.container.args]));
    for (const stream of [node.stdout, node.stderr]) stream.on('data', (data) => (this.log += String(data)));
    node.once('close', () => failOnInternalErrors('a pod', this.log));
    this.#node = { process: node, ended: once(node, 'close') };
  }

  /** Like `kubectl exec`. Rejects if the command fails. */
  async exec(...command: string[]): Promise<string> {
    return (await promisify(execFile)(...this.#launch(command))).stdout;
  }

  /** Like a kubelet, this does not check the certificate. */
  probe({ httpGet, exec }: Probe): Promise<string> {
    if (exec) return this.exec(...exec.command);
    return this.exec('curl', '-fsSk', `${httpGet?.scheme ?? 'HTTP'}://localhost:9080${httpGet?.path}`);
  }

  /** Repeats `attempt` until it succeeds. */
  async eventually(attempt: () => Promise<unknown>): Promise<void> {
    for (const endMs = performance.now() + 120_000; ; await sleep(500)) {
      try {
        await attempt();
        return;
      } catch (error) {
        assert.ok(this.#node?.process.exitCode === null && performance.now() < endMs, `${String(error)}\n${this.log}`);
      }
    }
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#node?.process.kill(signal);
    await this.#node?.ended;
    this.#node = undefined;
  }
}

export class Pods {
  readonly #folder = temporaryDirectory('pods');
  readonly #holders: ChildProcess[] = [];
  readonly #pods = new Map<string, Pod>();
  readonly #keySecret = { 'timbala-key': { 'timbala.key': randomBytes(32).toString('base64') } };

  /** Resolves when all pods are ready and alive by their probes. */
  async apply(manifests: Manifest[], secrets: Record<string, Files> = {}): Promise<Pod[]> {
    const configMaps = Object.fromEntries(
      manifests.filter(({ kind }) => kind === 'ConfigMap').map(({ metadata, data }) => [metadata.name, data ?? {}]),
    );
    const wanted: [Pod, PodSpec][] = [];
    for (const { metadata, spec } of statefulSets(manifests)) {
      for (let ordinal = 0; ordinal < spec.replicas; ordinal++) {
        const name = `${metadata.name}-${ordinal}`;
        wanted.push([this.#pods.get(name) ?? (await this.#add(name, spec.serviceName)), spec.template.spec]);
      }
    }
    for (const [pod, spec] of wanted) await pod.apply(spec, configMaps, { ...this.#keySecret, ...secrets });
    for (const [pod] of wanted) {
      await pod.eventually(() => pod.probe(pod.container.readinessProbe));
      await pod.probe(pod.container.livenessProbe);
    }
    return wanted.map(([pod]) => pod);
  }

  /** The pods lose their names, as with the end of their Service. A DNS that fails can't tell that. */
  deleteNames(dns: 'answers' | 'fails'): void {
    // Nothing listens at the name server of a pod.
    fs.writeFileSync(join(this.#folder, 'nsswitch.conf'), dns === 'fails' ? 'hosts: files dns\n' : 'hosts: files\n');
    fs.writeFileSync(join(this.#folder, 'hosts'), '127.0.0.1 localhost\n');
  }

  async #add(name: string, service: string): Promise<Pod> {
    const hosts = join(this.#folder, 'hosts');
    const hold = async (script: string): Promise<ChildProcess> => {
      const holder = await holdNamespaces('--net', '--mount', '--uts');
      this.#holders.push(holder);
      execFileSync('nsenter', [...within(holder), 'sh', '-ec', script]);
      return holder;
    };
    if (this.#holders.length === 0) {
      this.deleteNames('answers');
      fs.writeFileSync(join(this.#folder, 'resolv.conf'), 'nameserver 127.0.0.1\n');
      await hold('ip link add pods up type bridge');
    }
    const [bridge = assert.fail()] = this.#holders;
    const number = this.#holders.length;
    const address = `192.0.2.${number}`;
    fs.appendFileSync(hosts, `${address} ${name}.${service} ${name}\n`);
    const holder = await hold(`
      echo ${name} > /proc/sys/kernel/hostname
      for file in hosts nsswitch.conf resolv.conf; do mount --bind '${this.#folder}'/$file /etc/$file; done
      ip link set lo up
      ip link add eth0 type veth peer name pod${number} netns ${bridge.pid}
      ip address add ${address}/24 dev eth0
      ip link set eth0 up
      nsenter --target=${bridge.pid} --net ip link set pod${number} master pods up`);
    const pod = new Pod(name, join(this.#folder, name), holder);
    this.#pods.set(name, pod);
    return pod;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#pods.values()].map((pod) => pod.stop('SIGKILL')));
    for (const holder of this.#holders) holder.stdin?.end();
    removeDirectory(this.#folder);
  }
}
