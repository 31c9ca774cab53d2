// A whole node with a prometheus.yml and no further setting gives Prometheus's answer, or says what it does not do.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { run } from '../../test/config/support.ts';
import {
  oneSample,
  postWrite,
  startTestNode,
  until,
  writeBody,
  writeHeaders,
} from '../../test/fixtures/server/node.ts';
import { atMs, otlpJson } from '../../test/fixtures/wire/otlp-requests.ts';
import { Scratch, valuesAt } from '../../test/rules/support.ts';
import { dataAt, serve, textType } from '../../test/scrape/support.ts';
import type { NodeStatusPage } from '../api/index.ts';
import { dayMs, secondMs } from '../base/index.ts';
import { protocol, protocolHeader } from '../model/index.ts';

const scratch = new Scratch();

async function start(t: TestContext, file: object, options = {}, disk = new SimDisk()) {
  const started = await startTestNode(disk, { 'config-file': scratch.write('prometheus.yml', file), ...options });
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => (closed ??= started.node.close());
  t.after(close);
  await started.node.readyUrl;
  const { url } = started;
  return {
    ...started,
    close,
    values: (query: string) => valuesAt(url, query),
    shows: (query: string) => until(async () => (await valuesAt(url, query)).length > 0, query),
    problems: async () => JSON.stringify((await dataAt<NodeStatusPage>(url, 'status/node')).problems),
    reload: (next: object) => (scratch.write('prometheus.yml', next), started.node.reload()),
    async push(labels: Record<string, string>, timeMs: number, headers = {}): Promise<void> {
      assert.ok((await postWrite(url, writeBody([oneSample(labels, timeMs, 1)]), { ...writeHeaders, ...headers })).ok);
    },
    async sendOtlp(pod: string, asInt: number, timeMs = Date.now()): Promise<void> {
      const metrics = [{ name: 'shop.carts', gauge: { dataPoints: [{ ...atMs(timeMs), asInt }] } }];
      const body = otlpJson({ 'service.name': 'shop', 'k8s.pod.name': pod }, metrics);
      const headers = { 'content-type': 'application/json' };
      assert.ok((await fetch(`${url}/api/v1/otlp/v1/metrics`, { method: 'POST', headers, body })).ok);
    },
  };
}

const scraping = { scrape: 'on' };

async function fileWithJob(t: TestContext, global = {}) {
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end('load 9\n'));
  const job = { job_name: 'node', static_configs: [{ targets: [address] }] };
  return { global: { scrape_interval: '1s', ...global }, scrape_configs: [job] };
}

test('a subquery without a step follows the file, also after a reload, unless the flag is given', async (t) => {
  const steps = 'count_over_time(vector(1)[10m:])';
  const every = (text: string) => ({ global: { evaluation_interval: text } });
  const node = await start(t, every('15s'));
  assert.deepEqual(await node.values(steps), [40]);
  await node.reload(every('30s'));
  assert.deepEqual(await node.values(steps), [20]);
  assert.deepEqual(await (await start(t, every('15s'), { 'evaluation-interval': '1m' })).values(steps), [10]);
});

test('the section otlp keeps pods apart, a reload changes it, and a flag wins over its own key only', async (t) => {
  const otlp = { promote_resource_attributes: ['k8s.pod.name'] };
  const node = await start(t, { otlp });
  const nowMs = Date.now();
  await Promise.all([node.sendOtlp('a', 30, nowMs), node.sendOtlp('b', 70, nowMs)]);
  assert.deepEqual(await node.values('shop_carts'), [30, 70]);
  const untranslated = { otlp: { ...otlp, translation_strategy: 'NoTranslation' } };
  await node.reload(untranslated);
  await node.sendOtlp('a', 5);
  assert.deepEqual(await node.values('shop.carts{k8s.pod.name="a"}'), [5]);
  await assert.rejects(node.reload({ otlp: { ...otlp, promote_all_resource_attributes: true } }), /line 3/);

  const flagged = await start(t, untranslated, { 'otlp-translation-strategy': 'UnderscoreEscapingWithSuffixes' });
  await flagged.sendOtlp('a', 6);
  assert.deepEqual(await flagged.values('shop_carts{k8s_pod_name="a"}'), [6]);
});

test('a receiver that would get nothing stops every first start, and is a problem on an existing store', async (t) => {
  const file = { ...(await fileWithJob(t)), remote_write: [{ url: 'http://127.0.0.1:1/' }] };
  const disk = new SimDisk();
  for (let count = 0; count < 2; count++)
    await assert.rejects(
      start(t, file, scraping, disk),
      /remote_write gets no samples.*timbala\.forward.*forward: null/,
    );
  const first = await start(t, { ...file, timbala: { forward: null } }, scraping, disk);
  assert.equal(await first.problems(), '[]');
  await first.reload(file);
  assert.match(await first.problems(), /remote_write is not sent to/);
  await first.close();
  const others = { remote_read: [{ url: 'http://127.0.0.1:1/' }], storage: { tsdb: { retention: { time: '9y' } } } };
  const again = await start(t, { ...file, ...others }, scraping, disk);
  for (const text of [/is not sent to/, /remote_read has no effect/, /storage.tsdb.retention has no effect/])
    assert.match(await again.problems(), text);
  assert.equal(await (await start(t, { ...file, ...others })).problems(), '[]', 'Prometheus may still read this file');
});

const north = { external_labels: { site: 'north' } };

test('a new store scrapes without the external labels, also when series with them have come later', async (t) => {
  const file = await fileWithJob(t, north);
  const first = await start(t, file, scraping);
  await first.shows('load > count by (job, instance) (up)');
  await first.push({ __name__: 'old', site: 'north' }, Date.now() - dayMs);
  await first.close();
  const again = await start(t, file, scraping, first.disk);
  const sinceMs = Date.now();
  await again.shows(`timestamp(load{site=""}) > ${sinceMs / secondMs}`);
  assert.deepEqual(await again.values('load{site="north"}'), []);
});

test('a store with series that have the external labels continues them, and so does one that gets its backup', async (t) => {
  const file = await fileWithJob(t, north);
  const pushed = await start(t, {});
  await pushed.push({ __name__: 'load', site: 'north' }, Date.now() - 3 * dayMs);
  await pushed.close();
  const node = await start(t, file, scraping, pushed.disk);
  await node.shows('up{job="node", site="north"}');
  assert.deepEqual(await node.values('up{job="node", site=""}'), []);
  assert.doesNotMatch(await run('config list', node), /facts/);
  assert.match(await run(`backup --to=${scratch.directory}/backups`, node), /is complete/);

  const restored = await start(t, file, scraping);
  await restored.shows('up{job="node", site=""}');
  assert.doesNotMatch(await run(`restore --from=${scratch.directory}/backups`, restored), /failed|facts/);
  await restored.shows(`timestamp(up{job="node", site="north"}) > ${Date.now() / secondMs}`);
});

for (const way of ['remote write', 'OTLP']) {
  test(`rules wait 5 s while all is scraped, and 30 s for good after a current sample by ${way}`, async (t) => {
    const rules = scratch.write('rules.yml', {
      groups: [{ name: 'g', rules: [{ record: 'at', expr: 'vector(time())' }] }],
    });
    const file = { ...(await fileWithJob(t, { evaluation_interval: '1s' })), rule_files: [rules] };
    const node = await start(t, file, scraping);
    const isRecent = 'time() - at < 8';
    await node.shows(isRecent);
    await node.push({ __name__: 'history' }, Date.now() - dayMs);
    await node.push({ __name__: 'imported' }, Date.now(), { [protocolHeader]: String(protocol.own) });
    assert.equal(await node.problems(), '[]');
    for (const name of ['namespace', 'group']) assert.deepEqual(await dataAt(node.url, `label/${name}/values`), []);

    await (way === 'OTLP' ? node.sendOtlp('a', 1) : node.push({ __name__: 'pushed' }, Date.now()));
    assert.match(await node.problems(), /30 seconds ago/);
    await node.close();
    const again = await start(t, file, scraping, node.disk);
    await until(async () => /30 seconds ago/.test(await again.problems()), 'the problem is back');
    await again.reload({ ...file, global: { ...file.global, rule_query_offset: '30s' } });
    assert.equal(await again.problems(), '[]');
  });
}

test("the Operator's pods count once, and its shards each", async (t) => {
  const node = await start(t, {});
  const pods = ['main-0', 'main-1', 'main-shard-1-0', 'main-shard-1-1', 'main-shard-2-0'];
  for (const pod of pods)
    await node.push({ __name__: 'job:up', prometheus: 'ns/main', prometheus_replica: `prometheus-${pod}` }, Date.now());
  assert.deepEqual(await node.values('sum(job:up)'), [3]);
  assert.deepEqual(await node.values('count(sum by (prometheus_replica) (job:up))'), [3]);
  const series = await dataAt<Record<string, string>[]>(node.url, 'series?match[]=job:up');
  const shown = series.map((labels) => labels['prometheus_replica']);
  assert.deepEqual(shown, [undefined, 'prometheus-main-shard-1-', 'prometheus-main-shard-2-']);
  await node.close();
  for (const [flag, sum] of [
    ['', 5],
    ['replica', 3],
    ['prometheus_replica', 1],
  ] as const) {
    const flagged = await start(t, {}, { 'replica-labels': flag }, node.disk);
    assert.deepEqual(await flagged.values('sum(job:up)'), [sum], flag);
    await flagged.close();
  }
});

test('answers from a damaged file fail unless a partial one is asked for, and lists keep their warning', async (t) => {
  const first = await start(t, {});
  const oldMs = Date.now() - 3 * dayMs;
  await first.push({ __name__: 'invoice' }, oldMs);
  await fetch(`${first.url}/internal/flush`, { method: 'POST' });
  await first.close();
  const { disk } = first;
  for (const { name } of disk.list('parts')) disk.open(`parts/${name}/index`, 'write').write(new Uint8Array(200), 0);
  const { url } = await start(t, {}, {}, disk);
  const ask = async (path: string): Promise<string> => {
    const response = await fetch(`${url}/api/v1/${path}`);
    return `${response.status} ${await response.text()}`;
  };
  const sum = 'query?query=sum_over_time(invoice[1y])';
  assert.match(
    await ask(sum),
    new RegExp(`^503 .*READ_INCOMPLETE.*${new Date(oldMs).toISOString()}.*partial_response=true`),
  );
  assert.match(await ask(`${sum}&partial_response=true`), /^200 .*is damaged/);
  assert.match(await ask('labels'), /^200 .*is damaged/);
  assert.match(await ask('query?query=vector(1)'), /^200 /);
});
