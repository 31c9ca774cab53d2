// A cluster of real node processes on loopback, each with a directory and ports of its own: for the demo, benchmarks and
// tests that need no network faults. What a node says of its cluster is read from its status API.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterStatus } from '../../src/cluster/index.ts';
import { freePort, freePorts } from './ports.ts';
import { type LaunchOptions, ServerProcess } from './processes.ts';
import { timbalaLaunch } from './servers.ts';

const host = '127.0.0.1';
const statusTimeoutMs = 2000;
const pollMs = 50;
/** Nodes that start together share the processors. */
const startMsPerNode = 60_000;

export interface LocalNodeOptions {
  /** For people; the node's name in the cluster is its gossip address. */
  readonly label: string;
  readonly directory: string;
  readonly gossipPort: number;
  readonly peers: readonly string[];
  /** The checkout that the node runs from. Undefined: this one. */
  readonly checkout?: string | undefined;
  readonly extraArguments?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** For its status, if the node has a login. */
  readonly headers?: Readonly<Record<string, string>>;
}

export class LocalNode {
  readonly label: string;
  readonly directory: string;
  readonly gossipAddress: string;
  readonly url: string;
  readonly #launch: LaunchOptions;
  readonly #headers: Readonly<Record<string, string>>;
  #process: ServerProcess | undefined;

  private constructor(options: LocalNodeOptions, gossipAddress: string, launch: LaunchOptions) {
    this.label = options.label;
    this.directory = options.directory;
    this.gossipAddress = gossipAddress;
    this.url = launch.url;
    this.#launch = launch;
    this.#headers = options.headers ?? {};
  }

  /** A node that is not started yet. */
  static async prepare(options: LocalNodeOptions): Promise<LocalNode> {
    const gossipAddress = `${host}:${options.gossipPort}`;
    const launch = await timbalaLaunch(
      {
        directory: options.directory,
        port: await freePort(),
        environment: options.environment ?? {},
        extraArguments: [
          `--gossip-bind-addr=${gossipAddress}`,
          `--peers=${options.peers.join(',')}`,
          ...(options.extraArguments ?? []),
        ],
      },
      options.checkout,
    );
    return new LocalNode(options, gossipAddress, launch);
  }

  get isRunning(): boolean {
    return this.#process?.exited === false;
  }

  /** Throws where the node was never started. */
  get process(): ServerProcess {
    if (!this.#process) throw new Error(`node ${this.label} was not started`);
    return this.#process;
  }

  async spawn(): Promise<void> {
    this.#process = await ServerProcess.spawn(this.#launch);
  }

  /** Until its log is replayed and it is an active member. */
  async ready(timeoutMs?: number): Promise<void> {
    await this.process.ready(this.#launch.readyPath, timeoutMs);
  }

  async kill(): Promise<void> {
    await this.#process?.kill();
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
  }

  /** Undefined where the node does not answer, or has not found its cluster yet. */
  async status(): Promise<ClusterStatus | undefined> {
    try {
      const signal = AbortSignal.timeout(statusTimeoutMs);
      const response = await fetch(`${this.url}/api/v1/status/cluster`, { signal, headers: this.#headers });
      if (!response.ok) return undefined;
      const { data } = (await response.json()) as {
        data: ClusterStatus | (Partial<ClusterStatus> & { marks?: never });
      };
      return data.marks ? data : undefined;
    } catch {
      return undefined;
    }
  }
}

export interface LocalClusterOptions extends Pick<
  LocalNodeOptions,
  'checkout' | 'extraArguments' | 'environment' | 'headers'
> {
  /** Each node gets a directory below it. */
  readonly directory: string;
  readonly nodesCount: number;
  /** They name the nodes, and so decide what each owns. Undefined: any that are free. */
  readonly gossipPorts?: readonly number[];
}

/** Nodes are labelled A, B, C, … in the order in which they were added. */
export class LocalCluster {
  readonly nodes: LocalNode[] = [];
  readonly #options: LocalClusterOptions;

  private constructor(options: LocalClusterOptions) {
    this.#options = options;
  }

  /** Starts all nodes at once and waits until each is an active member. */
  static async start(options: LocalClusterOptions): Promise<LocalCluster> {
    const cluster = await LocalCluster.spawn(options);
    try {
      const timeoutMs = startMsPerNode * Math.max(3, options.nodesCount);
      await Promise.all(cluster.nodes.map((node) => node.ready(timeoutMs)));
    } catch (error) {
      await cluster.kill();
      throw error;
    }
    return cluster;
  }

  /** Starts all nodes at once. */
  static async spawn(options: LocalClusterOptions): Promise<LocalCluster> {
    const cluster = new LocalCluster(options);
    const ports = options.gossipPorts ?? (await freePorts(options.nodesCount));
    const peers = ports.map((port) => `${host}:${port}`);
    try {
      for (const port of ports) await cluster.#prepare(port, peers);
      await Promise.all(cluster.nodes.map((node) => node.spawn()));
    } catch (error) {
      await cluster.kill();
      throw error;
    }
    return cluster;
  }

  async #prepare(gossipPort: number, peers: readonly string[]): Promise<LocalNode> {
    const label = String.fromCodePoint('A'.charCodeAt(0) + this.nodes.length);
    const node = await LocalNode.prepare({
      ...this.#options,
      label,
      directory: join(this.#options.directory, label),
      gossipPort,
      peers,
    });
    this.nodes.push(node);
    return node;
  }

  /** Starts one more node; it joins through those that there are. Resolves when it is an active member. */
  async add(): Promise<LocalNode> {
    const node = await this.#prepare(
      await freePort(),
      this.nodes.map(({ gossipAddress }) => gossipAddress),
    );
    await node.spawn();
    await node.ready();
    return node;
  }

  get running(): LocalNode[] {
    return this.nodes.filter(({ isRunning }) => isRunning);
  }

  /** SIGKILL for all. */
  async kill(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
  }

  /** Until `condition` holds for what all running nodes say; false after `timeoutMs`. */
  async until(
    timeoutMs: number,
    condition: (statuses: readonly ClusterStatus[]) => boolean,
    intervalMs = pollMs,
  ): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      const statuses = await Promise.all(this.running.map((node) => node.status()));
      const heard = statuses.filter((status) => status !== undefined);
      if (heard.length === statuses.length && condition(heard)) return true;
      if (performance.now() > deadlineMs) return false;
      await sleep(intervalMs);
    }
  }
}

/** What these members have sent each other for reads so far. */
export async function readBytesSent(
  members: readonly { readonly url: string }[],
  headers: Readonly<Record<string, string>> = {},
): Promise<number> {
  const pages = await Promise.all(members.map(async ({ url }) => (await fetch(`${url}/metrics`, { headers })).text()));
  const values = pages.flatMap((page) => page.match(/(?<=^timbala_peer_bytes_sent_total\{.*"read".* )\S+$/gm) ?? []);
  return values.reduce((sum, value) => sum + Number(value), 0);
}
