// The nodes of a cluster as processes: started, killed, stopped, wiped, cut off, stuck, and what the test may expect of each
// meanwhile. Expectations change before a fault begins and only after it has ended, so that what is asked in between is judged
// leniently, and everything else strictly.
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { ClusterStatus } from '../../src/cluster/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { nextLanesOption } from '../support/lanes.ts';
import { type LaunchOptions, ServerProcess } from '../support/processes.ts';
import { openToAll, programOf, repositoryRoot } from '../support/servers.ts';
import type { Journal } from './journal.ts';
import type { Cut, Machine, MachineRoom } from './machines.ts';

const httpPort = 9080;
const gossipPort = 7946;
const statusTimeoutMs = 5_000;
const pollMs = 200;
/** Between two words about what is waited for. */
const tellingMs = 15_000;

/** serving: all is promised. full: it answers and hears, but stores nothing. isolated: reached by the test only. out: nothing. */
export type Condition = 'serving' | 'full' | 'isolated' | 'out';

/**
 * members: all are active under one record, and none may hold anything alone. moved: and every partition is where it belongs.
 * mended: and there is nothing left to be compared or made up for, which can't be while the load goes on.
 */
export type Goal = 'members' | 'moved' | 'mended';

export class FleetNode {
  readonly index: number;
  readonly machine: Machine;
  readonly name: string;
  readonly url: string;
  readonly zone: string | undefined;
  /** Changes with every change of the condition: what began before one is not judged. */
  epoch = 0;
  /** Since it was first ready, until it has left. */
  isMember = false;
  /** It takes writes until it has left, which may be before the test knows. */
  isLeaving = false;
  #condition: Condition = 'out';
  #process: ServerProcess | undefined;
  /** The checkout that it is started from next. */
  program = repositoryRoot;
  /** Its option `--lanes`. */
  readonly lanes = nextLanesOption().lanes;
  readonly #options: readonly string[];

  /** `options`: those that all nodes share, as they are at each start. */
  constructor(index: number, machine: Machine, options: readonly string[], zone: string | undefined) {
    this.index = index;
    this.zone = zone;
    this.machine = machine;
    this.name = `${machine.address}:${gossipPort}`;
    this.url = `http://${machine.address}:${httpPort}`;
    this.#options = options;
  }

  get condition(): Condition {
    return this.#condition;
  }

  set condition(condition: Condition) {
    this.#condition = condition;
    this.epoch++;
  }

  get answers(): boolean {
    return this.#condition !== 'out';
  }

  get dataDirectory(): string {
    return join(this.machine.directory, 'data');
  }

  get process(): ServerProcess {
    if (!this.#process) throw new Error(`${this.name} is not running`);
    return this.#process;
  }

  #launch(): LaunchOptions {
    const { address, prefix, directory } = this.machine;
    const node = [
      ...programOf(this.program),
      `--data-directory=${this.dataDirectory}`,
      `--http-bind-addr=${address}:${httpPort}`,
      `--gossip-bind-addr=${address}:${gossipPort}`,
      ...this.#options,
      '--retention=100y',
      ...(this.zone ? [`--zone=${this.zone}`] : []),
      ...(this.lanes ? [`--lanes=${this.lanes}`] : []),
    ];
    const [command = '', ...commandArguments] = [...prefix, ...node];
    // The log must not go to a disk that is full.
    const logFile = `${directory}.log`;
    const environment = openToAll;
    return { name: this.name, command, commandArguments, environment, url: this.url, readyPath: '/-/ready', logFile };
  }

  /** Starts the process; `ready` says when it may be asked. */
  async spawn(): Promise<void> {
    this.#process = await ServerProcess.spawn(this.#launch());
  }

  /** Long enough for a busy machine that starts all nodes at once, and compiles them first. */
  async ready(timeoutMs = 300_000): Promise<void> {
    await this.process.ready('/-/ready', timeoutMs);
    this.condition = 'serving';
    this.isMember = true;
  }

  async start(timeoutMs?: number): Promise<void> {
    await this.spawn();
    await this.ready(timeoutMs);
  }

  async kill(): Promise<void> {
    this.condition = 'out';
    await this.process.kill();
  }

  /** SIGTERM; the exit has to be orderly. */
  async stop(): Promise<void> {
    this.condition = 'out';
    const { code, signal } = await this.process.stop();
    if (code !== 0) throw new Error(`${this.name} ended with ${code ?? signal}:\n${this.process.logTail()}`);
  }

  wipe(): void {
    rmSync(this.dataDirectory, { recursive: true, force: true });
  }

  pause(): void {
    this.condition = 'out';
    process.kill(this.process.pid, 'SIGSTOP');
  }

  resume(): void {
    process.kill(this.process.pid, 'SIGCONT');
  }

  cut(how: Cut): void {
    this.condition = 'isolated';
    this.machine.cut(how);
  }

  fillDisk(): void {
    this.condition = 'full';
    this.machine.fillDisk();
  }

  async status(): Promise<ClusterStatus> {
    const signal = AbortSignal.timeout(statusTimeoutMs);
    const response = await fetch(`${this.url}/api/v1/status/cluster`, { signal });
    const text = await response.text();
    if (response.status !== 200) throw new Error(`${this.name}: status answered ${response.status}: ${text}`);
    return (JSON.parse(text) as { data: ClusterStatus }).data;
  }

  async #post(path: string, body?: Uint8Array<ArrayBuffer>): Promise<void> {
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
    const response = await fetch(`${this.url}${path}`, { method: 'POST', ...(body ? { headers, body } : {}) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${this.name}: ${path} was answered by ${response.status}: ${text}`);
  }

  /** Throws where it is not acknowledged. */
  write(body: Uint8Array<ArrayBuffer>): Promise<void> {
    return this.#post('/api/v1/write', body);
  }

  deleteSeries(selector: string): Promise<void> {
    return this.#post(`/api/v1/admin/tsdb/delete_series?match[]=${encodeURIComponent(selector)}`);
  }

  /** Writes to parts what is in memory. */
  flush(): Promise<void> {
    return this.#post('/internal/flush');
  }

  decommission(): Promise<void> {
    this.isLeaving = true;
    return this.#post('/api/v1/admin/cluster/decommission');
  }
}

export class Fleet {
  /** All that were ever made, those that left too. */
  readonly nodes: FleetNode[] = [];
  /** Of all nodes. */
  readonly options: string[];
  /** While it is, members may refuse writes at the door. */
  isOverloaded = false;
  readonly #zones: readonly string[];
  readonly #room: MachineRoom;
  readonly #journal: Journal;
  /** Stores given up and not made good for yet: each may hold what is nowhere else. */
  #unhealedCount = 0;

  /** The first three machines are everybody's `--peers`. Nodes are dealt to the zones in turn. */
  constructor(room: MachineRoom, journal: Journal, machines: readonly Machine[], zones: readonly string[] = []) {
    this.#zones = zones;
    this.#room = room;
    this.#journal = journal;
    const peers = machines.slice(0, 3).map(({ address }) => `${address}:${gossipPort}`);
    this.options = [`--peers=${peers.join(',')}`];
    for (const machine of machines) this.add(machine);
  }

  node(index: number): FleetNode {
    const node = this.nodes[index];
    if (!node) throw new Error(`there is no node ${index}`);
    return node;
  }

  /** A further machine with a node that is not started. */
  add(machine = this.#room.machine(this.nodes.length)): FleetNode {
    const index = this.nodes.length;
    const node = new FleetNode(index, machine, this.options, this.#zones[index % this.#zones.length]);
    this.nodes.push(node);
    return node;
  }

  get members(): readonly FleetNode[] {
    return this.nodes.filter(({ isMember }) => isMember);
  }

  /** The sum over all members of a metric without labels. */
  async total(metric: string): Promise<number> {
    const texts = await Promise.all(this.members.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
    const total = texts.reduce((sum, text) => sum + Number(new RegExp(`^${metric} (.*)$`, 'm').exec(text)?.[1]), 0);
    if (Number.isNaN(total)) throw new Error(`a member has no ${metric}`);
    return total;
  }

  /** A store was given up: queries do without it until `whole` finds that it is made up for. */
  noteLostStore(): void {
    this.#unhealedCount++;
  }

  /** Runs `timbala cluster may-stop`. After its yes, no query may warn while this one node is away. */
  async mayStop(node: FleetNode, timeoutMs: number): Promise<void> {
    const options = [`--http-addr=${node.url}`, `--wait=${timeoutMs}ms`];
    await promisify(execFile)(process.execPath, [
      join(repositoryRoot, 'scripts', 'timbala.mjs'),
      'cluster',
      'may-stop',
      ...options,
    ]);
    this.#unhealedCount = 0;
  }

  /** Whether the node has to acknowledge what it is sent: it can sync on two members, itself included. */
  promisesWrites(node: FleetNode): boolean {
    return node.condition === 'serving' && this.members.filter(({ condition }) => condition === 'serving').length > 1;
  }

  /** Whether the node may answer a query with a warning: more than one store may be out of its reach. */
  mayWarn(node: FleetNode): boolean {
    if (node.condition === 'isolated') return true;
    const unheard = this.members.filter((other) => other !== node && !isHeard(other));
    return unheard.length + this.#unhealedCount > 1;
  }

  /**
   * Waits until the cluster is as far as `goal` says, which all members have to confirm. Resolves with the milliseconds that it
   * took; throws, with what is missing, after `timeoutMs`.
   */
  async whole(goal: Goal, timeoutMs: number): Promise<number> {
    const startedMs = performance.now();
    // For its status a member asks all others, so a round costs as the square of their number.
    const pauseMs = pollMs * Math.max(1, (this.members.length / 4) ** 2);
    for (let toldMs = startedMs; ; await sleep(pauseMs)) {
      const statuses = await Promise.all(
        this.members.map((node) => node.status().catch((error: unknown) => `${node.name}: ${String(error)}`)),
      );
      const missing = this.#missing(statuses, goal);
      const nowMs = performance.now();
      if (missing === undefined) return nowMs - startedMs;
      const isTooLate = nowMs - startedMs > timeoutMs;
      if (isTooLate || nowMs - toldMs > tellingMs) {
        toldMs = nowMs;
        const said = statuses.map((status) =>
          typeof status === 'string' ? status : [status.name, ...status.underWay].join('\n    '),
        );
        const text = `not ${goal} after ${Math.round(nowMs - startedMs)} ms: ${missing}\n  ${said.join('\n  ')}`;
        if (isTooLate) throw new Error(text);
        this.#journal.note(text);
      }
    }
  }

  /** Waits until a node that could not be heard for a while and its peers hear each other again, and expects all of it then. */
  async reconnected(node: FleetNode, timeoutMs: number): Promise<void> {
    const others = this.members.filter((other) => other !== node && isHeard(other));
    await this.#until(timeoutMs, `${node.name} is not among the others again`, async () => {
      const statuses = await Promise.all([node, ...others].map((each) => each.status()));
      const [own, ...theirs] = statuses.map(({ members }) => new Map(members.map((each) => [each.name, each.isAlive])));
      return others.every(({ name }) => own?.get(name)) && theirs.every((alive) => alive.get(node.name));
    });
    node.condition = 'serving';
  }

  /** Waits until a node whose disk was full stores again what is written to it. */
  async storing(node: FleetNode, timeoutMs: number): Promise<void> {
    const series = { labels: ['__name__', 'cluster_test_probe', 'node', node.name], timestampsMs: [Date.now()] };
    const probe = wrapSnappy(encodeWriteRequest([{ ...series, values: Float64Array.of(1) }]));
    await this.#until(timeoutMs, `${node.name} stores nothing again`, async () => {
      await node.write(probe);
      return true;
    });
    node.condition = 'serving';
  }

  /** Waits until a new node has stored pieces, and lacks no more. */
  async filled(node: FleetNode, timeoutMs: number): Promise<void> {
    await this.#until(
      timeoutMs,
      `${node.name} was not filled with pieces`,
      async () => node.process.logTail(100_000).includes('"window-filled"') && !(await node.status()).fill,
    );
  }

  /** Waits until a node that was decommissioned holds nothing any more; resolves with the milliseconds that it took. */
  async left(node: FleetNode, timeoutMs: number): Promise<number> {
    const startedMs = performance.now();
    await this.#until(timeoutMs, `${node.name} has not left`, async () => (await node.status()).state === 'left');
    node.isMember = false;
    return performance.now() - startedMs;
  }

  /** Hints that were delivered stay until the next flush. Causes one, and waits until they are gone. */
  async hintsDropped(node: FleetNode, timeoutMs: number): Promise<void> {
    const areGone = async (): Promise<boolean> => !(await node.status()).partitions.delivered;
    if (await areGone()) return;
    await node.flush();
    await this.#until(timeoutMs, `${node.name} keeps delivered hints after a flush`, areGone);
  }

  async #until(timeoutMs: number, otherwise: string, condition: () => Promise<boolean>): Promise<void> {
    const startedMs = performance.now();
    while (!(await condition().catch(() => false))) {
      if (performance.now() - startedMs > timeoutMs) throw new Error(`${otherwise} after ${timeoutMs} ms`);
      await sleep(pollMs);
    }
  }

  #missing(statuses: readonly (ClusterStatus | string)[], goal: Goal): string | undefined {
    let first: ClusterStatus | undefined;
    for (const status of statuses) {
      if (typeof status === 'string') return status;
      first ??= status;
      const { name, marks, partitions, losses, recordHash, isReady, members } = status;
      const active = members.filter(({ state, isAlive }) => state === 'active' && isAlive);
      if (!isReady) return `${name} is not ready`;
      if (recordHash !== first.recordHash) return `${name} has another cluster state than ${first.name}`;
      if (active.length !== this.members.length) return `${name} sees ${active.length} active members alive`;
      const alone = members.find(({ mayHoldAlone }) => mayHoldAlone);
      if (alone) return `${alone.name} may hold what no other does`;
      if (goal === 'members') continue;
      if (marks.partitionsCount > 0) return `${name} has ${marks.partitionsCount} partitions marked`;
      if (partitions.foreign > 0) return `${name} holds ${partitions.foreign} partitions of others`;
      if (goal === 'moved') continue;
      if (marks.dueCount > 0) return `${name} has ${marks.dueCount} marks that could be cleared`;
      const unhealed = losses.find(({ isHealed }) => !isHealed);
      if (unhealed) return `a loss waits for ${unhealed.waitsFor.join(', ')}`;
    }
    if (goal === 'mended') this.#unhealedCount = 0;
    return undefined;
  }
}

function isHeard({ condition }: FleetNode): boolean {
  return condition === 'serving' || condition === 'full';
}
