// Five real members and a single node that get the same requests, as a tenant. Their current window is half an hour old, so repair leaves
// alone what a member misses of the last samples.
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { minuteMs, present } from '../../src/base/index.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import { writeHeaders } from '../fixtures/server/node.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { sendUntilAccepted } from '../view/targets.ts';
import { AgedClock } from './aged-clock.ts';

const token = 'of-the-test';
const clock = new AgedClock(30 * minuteMs);

export const siteNowMs = (): number => clock.nowMs();

export function request(url: string, { headers, ...init }: RequestInit = {}, tenant = 'shop'): Promise<Response> {
  return fetch(url, {
    ...init,
    headers: { ...(headers as object), authorization: `Bearer ${token}`, 'x-scope-orgid': tenant },
  });
}

export class RecentSite {
  readonly cluster: LocalCluster;
  readonly single: ServerProcess;
  readonly #directory: string;

  private constructor(directory: string, cluster: LocalCluster, single: ServerProcess) {
    this.#directory = directory;
    this.cluster = cluster;
    this.single = single;
  }

  static async start(): Promise<RecentSite> {
    const directory = temporaryDirectory('recent');
    const sha256 = createHash('sha256').update(token).digest('hex');
    const tokens = [{ name: 'test', sha256, roles: ['admin'], tenants: ['*'] }];
    writeFileSync(join(directory, 'web.yml'), JSON.stringify({ timbala: { tokens } }));
    const settings = {
      extraArguments: [`--web-config-file=${join(directory, 'web.yml')}`, '--memory=1GiB'],
      environment: clock.environmentIn(directory),
    };
    const cluster = await LocalCluster.start({ ...settings, directory, nodesCount: 5 });
    const single = await ServerProcess.start(
      await timbalaLaunch({ ...settings, directory: join(directory, 'single') }),
    );
    await clock.leap();
    return new RecentSite(directory, cluster, single);
  }

  get memberUrl(): string {
    return present(this.cluster.running[0], 'a member').url;
  }

  async postToBoth(path: string, init: RequestInit = {}, tenant?: string): Promise<void> {
    for (const url of [this.single.url, this.memberUrl])
      await sendUntilAccepted(() => request(url + path, { ...init, method: 'POST' }, tenant));
  }

  write(series: readonly SymbolizedSeries[], tenant?: string): Promise<void> {
    const headers = { ...writeHeaders, 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' };
    return this.postToBoth('/api/v1/write', { headers, body: wrapSnappy(encodeSymbolizedRequest(series)) }, tenant);
  }

  /** By how much `work` raises each counter of reads, over the running members. */
  async counted(work: () => Promise<unknown>): Promise<(name: string) => number> {
    const pages = (): Promise<string[]> =>
      Promise.all(this.cluster.running.map(async ({ url }) => (await request(`${url}/metrics`)).text()));
    const before = await pages();
    await work();
    const after = await pages();
    return (name) => totalIn(after, name) - totalIn(before, name);
  }

  async close(): Promise<void> {
    await Promise.all([this.cluster.kill(), this.single.kill()]);
    removeDirectory(this.#directory);
  }
}

function totalIn(pages: readonly string[], name: string): number {
  const line = new RegExp(`^timbala_cluster_read_${name}_total (.*)$`, 'm');
  return pages.reduce((sum, page) => sum + Number(line.exec(page)?.[1]), 0);
}
