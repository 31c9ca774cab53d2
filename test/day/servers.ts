// The servers of a day, all real processes: a Prometheus, a single node, and a cluster of three. Each of these three systems has its own
// Alertmanager. Each process has its own copy of the files, so that a change can reach it at its own moment.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../src/base/index.ts';
import type { Ending } from '../scrape/support.ts';
import { freeAddresses } from '../support/ports.ts';
import { type LaunchOptions, ServerProcess } from '../support/processes.ts';
import { findPrometheus, prometheusLaunch, timbalaLaunch } from '../support/servers.ts';
import { type DayAlertmanager, startAlertmanager } from './alertmanager.ts';
import type { Files } from './load.ts';

export const prometheusProgram = findPrometheus(3, false)?.path;

/** Long enough for a busy machine that starts all servers at once. */
const readyTimeoutMs = 180_000;

export interface FileSource {
  files(alertmanagerPort: number, isPrometheus: boolean): Files;
}

export interface NodeSettings {
  /** The checkout that the nodes run from. */
  readonly checkout: string;
  /** How far the nodes' clocks are ahead. */
  readonly shiftMs?: number;
  /** As for `--memory`. */
  readonly memory?: string;
  readonly extraArguments?: readonly string[];
  /** Options of Node.js. */
  readonly nodeOptions?: readonly string[];
  /** Takes the place of the variables that `shiftMs` and `nodeOptions` set. */
  readonly environment?: Readonly<Record<string, string>>;
}

export class Server {
  readonly name: string;
  readonly url: string;
  readonly folder: string;
  readonly shiftMs: number;
  readonly alertmanager: DayAlertmanager;
  readonly isPrometheus: boolean;
  /** False while an event has stopped or paused it. */
  isExpectedUp = false;
  readonly #launch: LaunchOptions;
  readonly #written = new Map<string, string>();
  #process: ServerProcess | undefined;

  constructor(name: string, folder: string, launch: LaunchOptions, alertmanager: DayAlertmanager, shiftMs: number) {
    this.name = name;
    this.url = launch.url;
    this.folder = folder;
    this.shiftMs = shiftMs;
    this.alertmanager = alertmanager;
    this.isPrometheus = launch.name === 'prometheus';
    this.#launch = launch;
  }

  get process(): ServerProcess {
    return present(this.#process, `a process of ${this.name}`);
  }

  nowMs(): number {
    return Date.now() + this.shiftMs;
  }

  logLines(): string[] {
    return readFileSync(this.#launch.logFile, 'utf8').split('\n').slice(0, -1);
  }

  /** Replaces the files that have changed, each in one step. A node notices that by itself; Prometheus does so only for discovery. */
  takeFiles(source: FileSource): void {
    let needsReload = false;
    for (const [name, content] of Object.entries(source.files(this.alertmanager.port, this.isPrometheus))) {
      const path = join(this.folder, name);
      const text = typeof content === 'string' ? content : JSON.stringify(content, undefined, 1);
      if (this.#written.get(name) === text) continue;
      this.#written.set(name, text);
      writeFileSync(`${path}.new`, text);
      renameSync(`${path}.new`, path);
      needsReload ||= name.endsWith('.yml');
    }
    if (needsReload && this.isPrometheus && this.isExpectedUp) process.kill(this.process.pid, 'SIGHUP');
  }

  async post(path: string): Promise<void> {
    const response = await fetch(this.url + path, { method: 'POST' });
    assert.ok(response.ok, `${this.name} responds to ${path} with ${response.status}: ${await response.text()}`);
  }

  async start(): Promise<void> {
    this.#process = await ServerProcess.start({ ...this.#launch, readyTimeoutMs });
    this.isExpectedUp = true;
  }

  async stop(): Promise<void> {
    this.isExpectedUp = false;
    const { code, signal } = await this.process.stop();
    assert.equal(code ?? signal, 0, `${this.name} has ended with ${code ?? signal} after SIGTERM`);
  }

  async kill(): Promise<void> {
    this.isExpectedUp = false;
    await this.#process?.kill();
  }

  pause(): void {
    this.isExpectedUp = false;
    process.kill(this.process.pid, 'SIGSTOP');
  }

  resume(): void {
    process.kill(this.process.pid, 'SIGCONT');
    this.isExpectedUp = true;
  }
}

/** Makes servers below a folder. They are not started yet, and are killed at the end. */
export class ServerRoom {
  readonly #t: Ending;
  readonly #folder: string;

  constructor(t: Ending, folder: string) {
    this.#t = t;
    this.#folder = folder;
  }

  #folderOf(name: string): string {
    const folder = join(this.#folder, name);
    mkdirSync(folder, { recursive: true });
    return folder;
  }

  #server(name: string, launch: LaunchOptions, alertmanager: DayAlertmanager, shiftMs: number): Server {
    const server = new Server(name, this.#folderOf(name), launch, alertmanager, shiftMs);
    this.#t.after(() => server.kill());
    return server;
  }

  async prometheus(extraArguments: readonly string[] = [], program = prometheusProgram): Promise<Server> {
    const directory = this.#folderOf('prometheus');
    const launch = await prometheusLaunch({
      directory,
      binary: present(program, 'Prometheus 3'),
      extraArguments,
    });
    return this.#server('prometheus', launch, await startAlertmanager(this.#t, directory, 0), 0);
  }

  async singleNode(settings: NodeSettings): Promise<Server> {
    const alertmanager = await startAlertmanager(this.#t, this.#folderOf('single'), settings.shiftMs ?? 0);
    return await this.#node('single', settings, alertmanager, []);
  }

  async cluster(settings: NodeSettings, membersCount = 3): Promise<Server[]> {
    const alertmanager = await startAlertmanager(this.#t, this.#folderOf('cluster'), settings.shiftMs ?? 0);
    const peers = await freeAddresses(membersCount);
    return await Promise.all(
      peers.map((address, index) =>
        this.#node(`member${index + 1}`, settings, alertmanager, [
          `--gossip-bind-addr=${address}`,
          `--peers=${peers.join()}`,
        ]),
      ),
    );
  }

  async #node(
    name: string,
    settings: NodeSettings,
    alertmanager: DayAlertmanager,
    ofMember: readonly string[],
  ): Promise<Server> {
    const { checkout, shiftMs = 0, memory = '2GiB', extraArguments = [], nodeOptions = [] } = settings;
    const directory = this.#folderOf(name);
    const shifting = shiftMs === 0 ? [] : [`--import=${import.meta.resolve('./shifted-clock.mjs')}`];
    const launch = await timbalaLaunch(
      {
        directory,
        extraArguments: [
          `--config-file=${join(directory, 'prometheus.yml')}`,
          '--scrape=on',
          `--memory=${memory}`,
          ...ofMember,
          ...extraArguments,
        ],
        environment: settings.environment ?? {
          NODE_OPTIONS: [...shifting, ...nodeOptions].join(' '),
          TEST_CLOCK_SHIFT_MS: String(shiftMs),
        },
      },
      checkout,
    );
    return this.#server(name, launch, alertmanager, shiftMs);
  }
}

export async function startAll(servers: readonly Server[], source: FileSource): Promise<void> {
  for (const server of servers) server.takeFiles(source);
  await Promise.all(servers.map((server) => server.start()));
}
