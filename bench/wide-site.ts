// A single node or a cluster for `bench wide`, and what it spends.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, present, secondMs } from '../src/base/index.ts';
import type { ClusterStatus } from '../src/cluster/index.ts';
import { AgedClock } from '../test/cluster/aged-clock.ts';
import { type Server, ServerRoom, startAll } from '../test/day/servers.ts';
import type { Ending } from '../test/scrape/support.ts';
import { removeDirectory } from '../test/support/processes.ts';
import { metricsAt } from './node-calls.ts';
import type { BenchOptions, Version } from './run.ts';
import { Store, type StoreKind } from './stores.ts';

/** Costs depend on the age of the current window. The last hour and the five minutes before it fit into one of this age. */
const windowAgeMs = 70 * minuteMs;

export interface Spent {
  /** Of each process. The one that is asked comes first. */
  readonly cpuMs: readonly number[];
  readonly elapsedMs: number;
  /** Between the processes, without writes and repair. */
  readonly bytes: number;
  readonly requestsCount: number;
}

/** `usual`: what the site has spent in a time without such work. What it spends at that rate is not counted. */
export function beyond({ cpuMs, elapsedMs, bytes, requestsCount }: Spent, usual: Spent): Spent {
  const less = (total: number, ofUsual = 0): number => total - (ofUsual * elapsedMs) / usual.elapsedMs;
  return {
    cpuMs: cpuMs.map((each, i) => less(each, usual.cpuMs[i])),
    elapsedMs,
    bytes: less(bytes, usual.bytes),
    requestsCount: less(requestsCount, usual.requestsCount),
  };
}

export interface Trial {
  readonly site: WideSite;
  readonly options: BenchOptions;
  readonly t: Ending;
  add(what: string, unit: string, value: number): void;
}

/** Reports the cost of one of `repeatsCount` equal pieces of work. Returns the CPU time of them all. */
export function report({ add }: Pick<Trial, 'add'>, { cpuMs, bytes, requestsCount }: Spent, repeatsCount = 1): number {
  const totalMs = cpuMs.reduce((sum, each) => sum + each);
  add('CPU time of all', 'ms', totalMs / repeatsCount);
  add('CPU time of the busiest', 'ms', Math.max(...cpuMs) / repeatsCount);
  add('bytes between members', 'kB', bytes / 1e3 / repeatsCount);
  add('requests between members', 'requests', requestsCount / repeatsCount);
  return totalMs;
}

export class WideSite {
  readonly store: Store;
  /** None for a peer. */
  readonly servers: readonly Server[];
  readonly #clock: AgedClock | undefined;

  private constructor(store: Store, servers: readonly Server[], clock?: AgedClock) {
    this.#clock = clock;
    this.store = store;
    this.servers = servers;
  }

  static async start(t: Ending, directory: string, of: Version | StoreKind, size: number): Promise<WideSite> {
    if (!('checkout' in of)) {
      const store = await of.start(directory, size);
      t.after(() => store.kill());
      return new WideSite(store, []);
    }
    const folder = join(directory, of.name);
    removeDirectory(folder);
    mkdirSync(folder, { recursive: true });
    const room = new ServerRoom(t, folder);
    const clock = new AgedClock(windowAgeMs);
    // With 2 GiB, eight members of release 0.5.0 refuse the panel of the last hour.
    const settings = { checkout: of.checkout, memory: '8GiB', environment: clock.environmentIn(folder) };
    const servers = size === 1 ? [await room.singleNode(settings)] : await room.cluster(settings, size);
    await startAll(servers, { files: () => ({ 'prometheus.yml': {} }) });
    const urls = servers.map(({ url }) => url);
    const store = new Store({
      processes: servers.map(({ process }) => process),
      writeUrls: urls,
      queryUrl: present(urls[0], 'a server'),
      flushUrls: urls.map((url) => `${url}/internal/flush`),
      isSettled: async () => size === 1 || (await Promise.all(urls.map(hasNoBacklog))).every(Boolean),
    });
    await store.quiet();
    await clock.leap();
    return new WideSite(store, servers, clock);
  }

  nowMs(): number {
    return this.#clock?.nowMs() ?? Date.now();
  }

  async spent(work: () => Promise<unknown>): Promise<Spent> {
    const traffic = await this.#traffic();
    const before = this.store.cpuSecondsOfEach();
    const startMs = performance.now();
    await work();
    const elapsedMs = performance.now() - startMs;
    const cpuMs = this.store.cpuSecondsOfEach().map((seconds, i) => secondMs * (seconds - (before[i] ?? 0)));
    const { bytes, requestsCount } = await this.#traffic();
    return { cpuMs, elapsedMs, bytes: bytes - traffic.bytes, requestsCount: requestsCount - traffic.requestsCount };
  }

  async #traffic(): Promise<Pick<Spent, 'bytes' | 'requestsCount'>> {
    if (this.servers.length === 0) {
      // VictoriaMetrics caches its page of metrics for a second.
      const page = await sleep(1.1 * secondMs).then(() => metricsAt(new URL(this.store.queryUrl).origin));
      const bytes = page('vm_tcpdialer_read_bytes_total') + page('vm_tcpdialer_written_bytes_total');
      return { bytes, requestsCount: page('vm_requests_total', '"search"') };
    }
    const pages = await Promise.all(this.store.writeUrls.map(metricsAt));
    const total = (name: string): number =>
      pages.reduce((sum, page) => sum + page(name, '"read"') + page(name, '"control"'), 0);
    return {
      bytes: total('timbala_peer_bytes_sent_total'),
      requestsCount: total('timbala_peer_requests_sent_total'),
    };
  }
}

async function hasNoBacklog(url: string): Promise<boolean> {
  const { data } = (await (await fetch(`${url}/api/v1/status/cluster`)).json()) as { data?: Partial<ClusterStatus> };
  return data?.marks?.dueCount === 0;
}
