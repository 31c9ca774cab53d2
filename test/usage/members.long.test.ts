// Ten weeks of random reads by several tenants on five real members, with kills, a replaced disk, a jumping clock and an older member.
// The days pass faster than members save and merge their records, so a report, which merges too, precedes each fault.
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { UsagePage } from '../../src/api/index.ts';
import { dayMs, present, SeededRandom } from '../../src/base/index.ts';
import { encodeReadRequest, wrapSnappy } from '../../src/wire/index.ts';
import { oneSample, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { type Answer, Client, textOf, webConfig } from '../tenants/support.ts';
import { pick } from '../view/targets.ts';
import { Calendar } from './calendar.ts';

const scratch = new Scratch();
const calendar = new Calendar(scratch.directory);
const random = new SeededRandom(1);
const tenantsOfReaders = { shop: ['shop'], search: ['search'], both: ['shop', 'search'] } as const;
const metrics = Array.from({ length: 100 }, (_, index) => `m${index}_total`);
const asked = metrics.slice(0, 90);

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

test('no metric that was named appears as unread', async (t) => {
  const ports = await freePorts(5);
  const prepare = (index: number, checkout?: string): Promise<LocalNode> =>
    LocalNode.prepare({
      label: `${index}`,
      directory: join(scratch.directory, `${index}`),
      gossipPort: present(ports[index], 'a port'),
      peers: ports.map((port) => `127.0.0.1:${port}`),
      checkout,
      environment: calendar.environmentOf(`${index}`),
      extraArguments: [`--web-config-file=${scratch.write('web.yml', webConfig)}`, '--memory=1GiB'],
    });
  const nodes: LocalNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  for (const index of ports.keys()) nodes.push(await prepare(index));
  const nodeAt = (index: number): LocalNode => present(nodes[index], 'a member');
  const start = (node: LocalNode): Promise<void> => node.spawn().then(() => node.ready(300_000));
  await Promise.all(nodes.map(start));

  const namedDays = new Map<string, number>();
  const report = async (index: number): Promise<UsagePage> => {
    const page = await new Client(nodeAt(index).url, 'operator').data<UsagePage>('status/usage', { limit: 1000 });
    for (const { tenant, metric, unreadDaysCount = 0 } of page.metrics) {
      const daysCount = calendar.day - (namedDays.get(`${tenant} ${metric}`) ?? -1);
      assert.ok(
        unreadDaysCount <= daysCount,
        `on day ${calendar.day}, ${metric} of ${tenant} was named ${daysCount} days ago`,
      );
    }
    return page;
  };
  const fullReport = async (index: number): Promise<UsagePage> => {
    let page: UsagePage | undefined;
    await until(async () => (page = await report(index)).lack === undefined, 'all members respond');
    return present(page, 'a report');
  };
  const scrape = async (): Promise<void> => {
    const series = [...metrics, 'errors'].flatMap((__name__) =>
      ['a', 'b', 'c', 'd'].map((pod) => oneSample({ __name__, pod }, calendar.nowMs, 1)),
    );
    const request = { method: 'POST', headers: writeHeaders, body: writeBody(series) };
    for (const tenant of ['shop', 'search'] as const)
      await until(
        async () => (await new Client(nodeAt(0).url, tenant).send('/api/v1/write', request)).status === 204,
        'a write is taken',
      );
    for (const { url, isRunning } of nodes)
      if (isRunning) await new Client(url, 'operator').send('/internal/flush', { method: 'POST' });
  };
  const hasRuleRun = async (): Promise<boolean> => {
    const row = (await report(0)).metrics.find(({ tenant, metric }) => tenant === 'shop' && metric === 'errors');
    return (row?.lastReadMs ?? 0) > calendar.nowMs - dayMs;
  };
  const kill = async (index: number): Promise<void> => {
    await fullReport(0);
    await nodeAt(index).kill();
  };
  const faults: Readonly<Record<number, () => unknown>> = {
    8: () => calendar.setError('2', 400),
    11: () => calendar.setError('2', 0),
    22: () => kill(1),
    24: () => start(nodeAt(1)),
    43: () => calendar.setError('4', -100),
    46: () => calendar.setError('4', 0),
    52: () => kill(3).then(() => start(nodeAt(3))),
    58: async () => {
      await kill(4);
      rmSync(join(nodeAt(4).directory, 'data'), { recursive: true });
      await start(nodeAt(4));
    },
  };

  await scrape();
  while (calendar.day < 70) {
    await faults[calendar.day]?.();
    await calendar.next();
    if (calendar.day % 7 === 0) {
      await scrape();
      // An older group would take the jumps of the clock for outages, and pause.
      const body = JSON.stringify(
        quickGroup([{ alert: 'Fatal', expr: 'errors{level="fatal"} > 0' }], `day ${calendar.day}`),
      );
      const setRule = () => new Client(nodeAt(0).url, 'shop').send('/config/v1/rules/a', { method: 'POST', body });
      await until(async () => (await setRule()).status === 202, 'a rule is set');
      await until(hasRuleRun, 'the rule has been evaluated');
      namedDays.set('shop errors', calendar.day);
    }
    for (let count = 0; count < 3; count++) {
      const [reader, metric] = [pick(random, ['shop', 'search', 'both'] as const), pick(random, asked)];
      const { url } = pick(
        random,
        nodes.filter(({ isRunning }) => isRunning),
      );
      const { status } = await pick(random, waysToRead)(new Client(url, reader), metric);
      for (const tenant of status === 200 ? tenantsOfReaders[reader] : [])
        namedDays.set(`${tenant} ${metric}`, calendar.day);
    }
    await new Client(nodeAt(0).url, 'both').get('query', { query: 'count({pod="a"})' });
    const { lack, metrics: rows } = await report(0);
    if (!nodeAt(1).isRunning) assert.ok(lack && rows.every(({ unreadDaysCount }) => unreadDaysCount === undefined));
  }
  assert.ok(namedDays.size > 100, `only ${namedDays.size} metrics were named`);
  for (const index of ports.keys()) {
    const unread = (await fullReport(index)).metrics.filter(({ unreadDaysCount }) => unreadDaysCount !== undefined);
    assert.ok(
      unread.filter(({ metric }) => !asked.includes(metric)).length >= 18,
      `member ${index} marks what nobody has named`,
    );
    assert.ok(unread.some(({ tenant, metric }) => namedDays.has(`${tenant} ${metric}`)));
  }

  const replace = async (checkout?: string): Promise<void> => {
    await nodeAt(3).stop();
    await start((nodes[3] = await prepare(3, checkout)));
  };
  await replace(release('0.6.0'));
  assert.equal((await new Client(nodeAt(3).url, 'shop').get('query', { query: 'm99_total' })).status, 200);
  namedDays.set('shop m99_total', calendar.day);
  await until(
    async () => /must be upgraded/.test((await new Client(nodeAt(0).url, 'operator').get('status/usage')).text),
    'the older member is known',
  );
  assert.ok((await report(0)).metrics.some(({ activeCount }) => activeCount > 0));
  await replace();
  await calendar.next();
  for (const index of [3, 0])
    assert.ok((await fullReport(index)).tenants.every(({ unreadCount }) => unreadCount === 0));
});
