// What the benchmarks of clusters compare: a cluster of this repository's nodes, and VictoriaMetrics' cluster with as many storage
// nodes. Both keep three copies of each sample. All processes run on this machine.
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { secondMs, sumOf } from '../src/base/index.ts';
import { LocalCluster } from '../test/support/local-cluster.ts';
import { freeAddress } from '../test/support/ports.ts';
import { removeDirectory, ServerProcess } from '../test/support/processes.ts';
import { findProgram } from '../test/support/servers.ts';
import { threadsOf } from '../test/support/usage.ts';
import { metricOf } from './node-calls.ts';

const copiesCount = 3;
const quietTimeoutMs = 60 * secondMs;
/** Gossip and the record's exchange go on when nothing else does: some 3 % of a core. */
const quietCoreFraction = 0.08;
/** What a look at the nodes' marks costs must not count. */
const comparedPollMs = secondMs;

interface StartedStore {
  /** The one that answers queries comes first. */
  readonly processes: readonly ServerProcess[];
  readonly writeUrls: readonly string[];
  readonly queryUrl: string;
  /** Asked by POST, these make the nodes write out what they hold in memory. */
  readonly flushUrls: readonly string[];
  /** Whether work that is put off and takes no steady CPU time is done. */
  readonly isSettled?: () => Promise<boolean>;
}

export class Store {
  readonly writeUrls: readonly string[];
  readonly queryUrl: string;
  readonly #started: StartedStore;

  constructor(started: StartedStore) {
    this.#started = started;
    ({ writeUrls: this.writeUrls, queryUrl: this.queryUrl } = started);
  }

  cpuSeconds(): number {
    return sumOf(this.cpuSecondsOfEach(), (seconds) => seconds);
  }

  cpuSecondsOfEach(): number[] {
    return this.#started.processes.map((process) => process.cpuSeconds());
  }

  /** Of the first thread of each process. */
  mainCpuSeconds(): number {
    return sumOf(this.#started.processes, ({ pid }) => threadsOf(pid).get(String(pid))?.cpuSeconds ?? 0);
  }

  residentBytes(): number {
    return sumOf(this.#started.processes, (process) => process.memory().residentBytes);
  }

  /** The sum of a counter of Timbala, over all nodes and labels. */
  counter(name: string): Promise<number> {
    return metricOf(this.writeUrls, name);
  }

  async flush(): Promise<void> {
    for (const url of this.#started.flushUrls) await fetch(url, { method: 'POST' });
  }

  async #isSettled(): Promise<boolean> {
    return (await this.#started.isSettled?.()) ?? true;
  }

  async quiet(): Promise<void> {
    const { processes } = this.#started;
    const deadlineMs = performance.now() + quietTimeoutMs;
    while (performance.now() < deadlineMs && !(await this.#isSettled())) await sleep(comparedPollMs);
    await Promise.all(processes.map((process) => process.quiet(quietTimeoutMs, quietCoreFraction)));
  }

  async kill(): Promise<void> {
    await Promise.all(this.#started.processes.map((process) => process.kill()));
  }
}

type Launch = (directory: string, nodesCount: number) => Promise<StartedStore>;

export class StoreKind {
  readonly name: string;
  readonly #launch: Launch;

  constructor(name: string, launch: Launch) {
    this.name = name;
    this.#launch = launch;
  }

  get isOurs(): boolean {
    return this.name !== 'victoriametrics';
  }

  /** Starts one on a fresh directory below `workDirectory`. */
  async start(workDirectory: string, nodesCount: number): Promise<Store> {
    const directory = join(workDirectory, this.name);
    removeDirectory(directory);
    mkdirSync(directory, { recursive: true });
    return new Store(await this.#launch(directory, nodesCount));
  }
}

const timbalaCluster = (name: string, checkout?: string, hasKey = false): StoreKind =>
  new StoreKind(name, async (directory, nodesCount) => {
    const keyFile = join(directory, 'key');
    writeFileSync(keyFile, randomBytes(32).toString('base64'), { mode: 0o600 });
    // Clients stay anonymous, so that only the protection of the peer port differs.
    const extraArguments = hasKey ? [`--key-file=${keyFile}`, '--allow-anonymous=admin'] : [];
    const cluster = await LocalCluster.start({ directory, nodesCount, checkout, extraArguments });
    const urls = cluster.nodes.map(({ url }) => url);
    return {
      processes: cluster.nodes.map(({ process }) => process),
      writeUrls: urls,
      queryUrl: urls[0] ?? '',
      flushUrls: urls.map((url) => `${url}/internal/flush`),
      // All nodes know each other, and all copies that are due were compared.
      isSettled: () =>
        cluster.until(0, (statuses) =>
          statuses.every(({ marks, recordHash }) => marks.dueCount === 0 && recordHash === statuses[0]?.recordHash),
        ),
    };
  });

/** For `--key`: the same cluster with a key, and without one. */
export const storesByKey = [timbalaCluster('key', undefined, true), timbalaCluster('timbala')];

const loopback = async (): Promise<string> => await freeAddress();

/** Programs of VictoriaMetrics' cluster, each by path or name on PATH. */
export interface VictoriaMetricsPrograms {
  readonly vminsert: string;
  readonly vmstorage: string;
  readonly vmselect: string;
}

function victoriaMetricsCluster(programs: VictoriaMetricsPrograms): StoreKind {
  return new StoreKind('victoriametrics', async (directory, nodesCount) => {
    const start = async (name: string, command: string, ...more: readonly string[]): Promise<ServerProcess> => {
      const address = await loopback();
      return ServerProcess.start({
        name,
        command,
        commandArguments: [`-httpListenAddr=${address}`, ...more],
        url: `http://${address}`,
        readyPath: '/health',
        logFile: join(directory, `${name}.log`),
      });
    };
    const storages: { readonly process: ServerProcess; readonly insertAt: string; readonly selectAt: string }[] = [];
    for (let index = 0; index < nodesCount; index++) {
      const insertAt = await loopback();
      const selectAt = await loopback();
      const process = await start(
        `vmstorage-${index}`,
        programs.vmstorage,
        `-storageDataPath=${join(directory, `data-${index}`)}`,
        `-vminsertAddr=${insertAt}`,
        `-vmselectAddr=${selectAt}`,
        '-retentionPeriod=100y',
      );
      storages.push({ process, insertAt, selectAt });
    }
    const copies = `-replicationFactor=${Math.min(copiesCount, nodesCount)}`;
    const insertNodes = `-storageNode=${storages.map(({ insertAt }) => insertAt).join()}`;
    const selectNodes = `-storageNode=${storages.map(({ selectAt }) => selectAt).join()}`;
    const insert = await start('vminsert', programs.vminsert, insertNodes, copies);
    const select = await start(
      'vmselect',
      programs.vmselect,
      selectNodes,
      copies,
      // Drops the other copies.
      '-dedup.minScrapeInterval=1ms',
      '-search.disableCache',
      '-search.latencyOffset=0s',
      `-cacheDataPath=${join(directory, 'cache')}`,
    );
    return {
      processes: [select, insert, ...storages.map(({ process }) => process)],
      writeUrls: [`${insert.url}/insert/0/prometheus`],
      queryUrl: `${select.url}/select/0/prometheus`,
      flushUrls: storages.map(({ process }) => `${process.url}/internal/force_flush`),
    };
  });
}

/** The stores of this repository, and VictoriaMetrics' cluster if all its programs are found; a missing one is named. */
export function findStores(programs: VictoriaMetricsPrograms, before: string | undefined): StoreKind[] {
  const ours = [timbalaCluster('timbala'), ...(before === undefined ? [] : [timbalaCluster('before', before)])];
  const found = Object.entries(programs).map(([name, program]) => [name, findProgram(program)] as const);
  const missing = found.filter(([, path]) => path === undefined).map(([name]) => name);
  if (missing.length === 0) {
    return [...ours, victoriaMetricsCluster(Object.fromEntries(found) as unknown as VictoriaMetricsPrograms)];
  }
  console.error(
    `SKIPPED: VictoriaMetrics' cluster: no program ${missing.join(', ')}; put them on PATH or name them by --vminsert=PATH and so on`,
  );
  return ours;
}
