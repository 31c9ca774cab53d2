// 120 days of readers of two tenants on real members, with imports, kills, a replaced disk, jumping clocks, reverts, and members that come
// and go. Every report is compared with what the readers have done.
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { MetricUsage, UsagePage } from '../../src/api/index.ts';
import { dayMs, present } from '../../src/base/index.ts';
import { encodeReadRequest, wrapSnappy } from '../../src/wire/index.ts';
import { oneSample, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { lastReleaseVersion, release, type ReleaseVersion } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { testRandom } from '../support/seeds.ts';
import { type Answer, Client, textOf, webConfig } from '../tenants/support.ts';
import { pick } from '../view/targets.ts';
import { Calendar } from './calendar.ts';

const scratch = new Scratch();
const calendar = new Calendar(scratch.directory);
const random = testRandom();
const tenantsOfReaders = { shop: ['shop'], search: ['search'], both: ['shop', 'search'] } as const;
type Reader = keyof typeof tenantsOfReaders;
const numbered = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, index) => `${prefix}${index}_total`);

/** The days between two reads by name. */
const periods = { daily: 1, weekly: 7, monthly: 31 };
/** The same for reads of the whole job of this name. */
const broadPeriods = { federated: 1, exported: 7 };
const asked = numbered('asked', 60);
const unneeded = numbered('unneeded', 10);
const needed = [...Object.keys(periods), 'errors'];

const waysToRead: readonly ((client: Client, metric: string) => Promise<Answer>)[] = [
  (client, metric) => client.get('query', { query: `${metric}{pod="none"}` }),
  (client, metric) => client.get('query', { query: `sum(rate(${metric}[1w]))` }),
  (client, metric) => client.get('query', { query: `count({__name__=~"${metric}.*"})` }),
  (client, metric) => client.get('query', { query: `info(absent_metric) or {__name__=~"${metric}|other"}` }),
  (client, metric) => client.get('query_exemplars', { query: metric }),
  (client, metric) => client.get('series', { 'match[]': metric }),
  (client, metric) => client.get('label/pod/values', { 'match[]': metric }),
  (client, metric) => client.send(`/federate?${textOf({ 'match[]': metric })}`),
  (client, value) => {
    const query = {
      startMs: 0,
      endMs: calendar.nowMs,
      matchers: [{ name: '__name__', operator: '=', value }],
    } as const;
    return client.send('/api/v1/read', {
      method: 'POST',
      headers: writeHeaders,
      body: wrapSnappy(encodeReadRequest([query], 'samples')),
    });
  },
];

class Site {
  readonly nodes = new Map<number, LocalNode>();
  readonly #ports: readonly number[];
  /** Each is one series of each tenant, so some members store nothing of it. */
  readonly #arrivalDays = new Map(
    [...needed, ...Object.keys(broadPeriods), ...asked, ...unneeded].map((name) => [name, 0]),
  );
  /** By tenant and metric. */
  readonly namedDays = new Map<string, number>();

  constructor(ports: readonly number[]) {
    this.#ports = ports;
  }

  at(index: number): LocalNode {
    return present(this.nodes.get(index), 'a member');
  }

  get running(): LocalNode[] {
    return [...this.nodes.values()].filter(({ isRunning }) => isRunning);
  }

  /** Stops the member first, if it runs. */
  async start(index: number, version?: ReleaseVersion): Promise<void> {
    if (this.nodes.get(index)?.isRunning) await this.at(index).stop();
    const node = await LocalNode.prepare({
      label: `${index}`,
      directory: join(scratch.directory, `${index}`),
      gossipPort: present(this.#ports[index], 'a port'),
      peers: this.#ports.slice(0, 3).map((port) => `127.0.0.1:${port}`),
      checkout: version && release(version),
      environment: calendar.environmentOf(`${index}`),
      extraArguments: [`--web-config-file=${scratch.write('web.yml', webConfig)}`, '--memory=1GiB'],
    });
    this.nodes.set(index, node);
    await node.spawn().then(() => node.ready(300_000));
  }

  async change(index: number, path: string, form = {}): Promise<void> {
    const client = new Client(this.at(index).url, 'operator');
    await until(async () => (await client.post(`admin/cluster/${path}`, form)).status === 204, `${path} is taken`);
  }

  async write(names: readonly string[], timeMs = calendar.nowMs): Promise<void> {
    const body = writeBody(names.map((name) => oneSample({ __name__: name, job: name }, timeMs, 1)));
    for (const tenant of ['shop', 'search'] as const) {
      const send = () =>
        new Client(this.at(0).url, tenant).send('/api/v1/write', { method: 'POST', headers: writeHeaders, body });
      await until(async () => (await send()).status === 204, 'a write is taken');
    }
  }

  async import(name: string): Promise<void> {
    for (const daysCount of [60, 40, 20]) await this.write([name], calendar.nowMs - daysCount * dayMs);
    this.#arrivalDays.set(name, calendar.day);
  }

  async read(metric: string, reader: Reader, node?: LocalNode): Promise<void> {
    const attempt = () =>
      pick(random, waysToRead)(new Client((node ?? pick(random, this.running)).url, reader), metric);
    await until(async () => (await attempt()).status === 200, `${metric} is read`);
    for (const tenant of tenantsOfReaders[reader]) this.namedDays.set(`${tenant} ${metric}`, calendar.day);
  }

  async passDay(): Promise<void> {
    await this.write([...this.#arrivalDays.keys()]);
    for (const [metric, period] of Object.entries(periods))
      if (calendar.day % period === 0) await this.read(metric, 'both');
    await this.read(pick(random, asked), pick(random, ['shop', 'search', 'both'] as const));
    const client = (): Client => new Client(pick(random, this.running).url, 'both');
    for (const [job, period] of Object.entries(broadPeriods))
      if (calendar.day % period === 0) await client().send(`/federate?${textOf({ 'match[]': `{job="${job}"}` })}`);
    await client().get('label/__name__/values', { 'match[]': `{__name__=~".*ed${calendar.day % 10}.*"}` });
  }

  /** Fails unless it is true to what has happened. */
  async report(index: number): Promise<UsagePage> {
    const page = await new Client(this.at(index).url, 'operator').data<UsagePage>('status/usage', { limit: 1000 });
    for (const row of page.metrics) {
      const { tenant, metric, unreadDaysCount } = row;
      if (unreadDaysCount === undefined) continue;
      const sinceDay = Math.max(this.namedDays.get(`${tenant} ${metric}`) ?? 0, this.#arrivalDays.get(metric) ?? 0);
      const what = `on day ${calendar.day}, ${metric} of ${tenant} is unread for ${unreadDaysCount} days`;
      assert.ok(unreadDaysCount >= 35 && unreadDaysCount <= calendar.day - sinceDay && !page.lack, what);
      assert.ok(!needed.includes(metric), what);
      assert.ok(!(metric in broadPeriods) || warningsOf(row, page).includes(`{job="${metric}"}`), what);
    }
    return page;
  }

  async fullReport(index: number): Promise<UsagePage> {
    let page: UsagePage | undefined;
    await until(async () => (page = await this.report(index)).lack === undefined, 'all members respond');
    return present(page, 'a report');
  }
}

const warningsOf = ({ broadReadIndexes }: MetricUsage, { broadReads }: UsagePage): unknown[] =>
  broadReadIndexes.map((index) => broadReads[index]?.selector);
const rowOf = ({ metrics }: UsagePage, name: string): MetricUsage | undefined =>
  metrics.find(({ tenant, metric }) => tenant === 'shop' && metric === name);
const isReadToday = (page: UsagePage, name: string): boolean =>
  (rowOf(page, name)?.lastReadMs ?? 0) > calendar.nowMs - dayMs;

/** By day. Those that make observation begin again come early, so that the later days have unread metrics. */
function eventsOf(site: Site): Readonly<Record<number, () => unknown>> {
  const restartReason = async (): Promise<string> => (await site.fullReport(0)).tenants[0]?.restart?.reason ?? '';
  return {
    0: () => site.start(3, lastReleaseVersion),
    1: async () => {
      await site.read('asked0_total', 'shop', site.at(3));
      await new Client(site.at(0).url, 'shop').get('query', { query: '{job="for_earlier"}' });
      const ofEarlier = new Client(site.at(3).url, 'operator');
      await until(
        async () => isReadToday(await site.fullReport(0), 'asked0_total'),
        'the read of the last release is known',
      );
      await until(
        async () => (await ofEarlier.get('status/usage')).text.includes('for_earlier'),
        'that release has the read',
      );
    },
    9: () => site.start(3),
    10: () => site.start(4),
    11: async () => {
      await site.read('asked1_total', 'shop', site.at(3));
      await site.change(3, 'decommission');
      const leaving = new Client(site.at(3).url, 'operator');
      const hasLeft = async () => (await leaving.data<{ state: string }>('status/cluster')).state === 'left';
      await until(hasLeft, 'the member has left');
      await site.at(3).stop();
      const page = await site.fullReport(0);
      assert.ok(isReadToday(page, 'asked1_total'));
      assert.doesNotMatch(await restartReason(), /member has gone/);
    },
    12: () => site.start(5),
    14: () => calendar.setError('2', 400),
    17: () => calendar.setError('2', 0),
    20: () => site.at(5).kill(),
    22: async () => {
      await site.change(0, 'remove', { node: site.at(5).gossipAddress });
      assert.match(await restartReason(), /member has gone/);
    },
    50: () => site.import('imported_early'),
    60: () => site.at(1).kill(),
    62: () => site.start(1),
    70: () => calendar.setError('4', -100),
    73: () => calendar.setError('4', 0),
    80: () => site.start(0),
    100: () => site.import('imported_late'),
    115: async () => {
      const client = new Client(site.at(1).url, 'shop');
      for (let host = 0; host < 25; host++) await client.get('query', { query: `count({host="${host}"})` });
    },
    105: async () => {
      await site.at(4).kill();
      rmSync(join(site.at(4).directory, 'data'), { recursive: true });
      await site.start(4);
    },
  };
}

test('in 120 days, only metrics that nobody needs are unread without a warning', async (t) => {
  const site = new Site(await freePorts(6));
  t.after(() => Promise.all(site.running.map((node) => node.kill())));
  await Promise.all([0, 1, 2, 3].map((index) => site.start(index)));
  const body = JSON.stringify({
    name: 'seldom',
    interval: '1y',
    rules: [{ alert: 'Fatal', expr: 'errors{level="fatal"} > 0' }],
  });
  for (const tenant of ['shop', 'search'] as const) {
    const setRule = () => new Client(site.at(0).url, tenant).send('/config/v1/rules/a', { method: 'POST', body });
    await until(async () => (await setRule()).status === 202, 'a rule is set');
  }
  const events = eventsOf(site);
  for (; calendar.day < 120; await calendar.next()) {
    await site.passDay();
    await site.report(0);
    await events[calendar.day]?.();
  }
  await site.passDay();
  for (const index of [0, 1, 2, 4]) {
    const page = await site.fullReport(index);
    for (const name of [...unneeded, ...Object.keys(broadPeriods), 'imported_early'])
      assert.ok(rowOf(page, name)?.unreadDaysCount, `member ${index} marks ${name}`);
    // On a busy machine, a report may run out of time for its lookups, and then warns of too much.
    const isUnwarned = (again: UsagePage): boolean =>
      unneeded.every((name) => rowOf(again, name)?.broadReadIndexes.length === 0);
    await until(async () => isUnwarned(await site.report(index)), 'unneeded metrics have no warning');
    assert.ok(page.metrics.some((row) => row.unreadDaysCount && site.namedDays.has(`${row.tenant} ${row.metric}`)));
    assert.ok(page.tenants.every(({ areBroadReadsIncomplete }) => !areBroadReadsIncomplete));
  }
});
