// Restricted users on five real members: with recent samples, and after a restart.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { minuteMs, present, secondMs } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { aggregations, answerOf, api, headersOf, Oracles, type Question, questions, webConfig } from './teams.ts';

const scratch = new Scratch();
const argumentsFor = (name: string, file: object): string[] => [
  `--web-config-file=${scratch.write(name, file)}`,
  '--replica-labels=prometheus_replica',
  '--memory=1GiB',
];
const cluster = await LocalCluster.start({
  directory: scratch.directory,
  nodesCount: 5,
  extraArguments: argumentsFor('web.yml', webConfig),
});
const oracles = new Oracles();
const urls = cluster.nodes.map(({ url }) => url);
const [asked = ''] = urls;

const endMs = Date.now();
const timestampsMs = Array.from({ length: 120 }, (_, index) => endMs - (119 - index) * 15 * secondMs);
/** Enough for the members to compare their copies and aggregate them, instead of sending samples. */
const recentSeries = Array.from({ length: 3000 }, (_, index) => ({
  labels: [
    '__name__',
    'busy_total',
    'job',
    index % 5 === 0 ? 'node' : 'api',
    'namespace',
    ['shop', 'axb'][index % 2] ?? '',
    'pod',
    `${index}`,
  ],
  timestampsMs,
  values: Float64Array.from(timestampsMs, (_each, at) => ((index + 1) * (at + 7919) ** 2) % 1_000_003),
}));
const panel = (matchers = ''): Question =>
  api('query_range', {
    query: `sum by (job) (max_over_time(busy_total{${matchers}}[2m]))`,
    start: (endMs - 25 * minuteMs) / 1000,
    end: endMs / 1000,
    step: 60,
  });

before(async () => {
  await oracles.start();
  await oracles.fill(asked);
  for (let first = 0; first < recentSeries.length; first += 100)
    await oracles.write(asked, recentSeries.slice(first, first + 100));
  for (const url of urls)
    for (const user of ['root', 'east'])
      await until(
        async () => (await answerOf(url, user, api('metadata', {}))).includes('m_recent'),
        'the metadata has spread',
      );
});
after(() => Promise.all([oracles.close(), cluster.kill()]));

async function counterOf(pattern: RegExp, of = urls): Promise<number> {
  const pages = await Promise.all(
    of.map(async (url) => (await fetch(`${url}/metrics`, { headers: headersOf('root') })).text()),
  );
  return pages
    .flatMap((page) => page.split('\n'))
    .reduce((sum, line) => sum + (pattern.test(line) ? Number(line.split(' ').at(-1)) : 0), 0);
}

/** The least of some tries, because a slow member causes further requests. */
async function bytesOf(user: string, question: Question): Promise<number> {
  const sent = /^timbala_peer_bytes_sent_total\{.*"read"/;
  let leastBytes = Infinity;
  for (let count = 0; count < 8; count++) {
    const earlier = await counterOf(sent);
    await answerOf(asked, user, question);
    leastBytes = Math.min(leastBytes, (await counterOf(sent)) - earlier);
  }
  return leastBytes;
}

test('every answer is that of a node with only the permitted series', () =>
  oracles.assertAlike(urls, [panel(), ...questions]));

test('owners aggregate for restricted users, so their queries move no more bytes than others', async (t) => {
  const one = await bytesOf('shop', panel());
  const typed = await bytesOf('root', panel('namespace="shop"'));
  const several = await bytesOf('overlapping', panel());
  const unrestricted = await bytesOf('root', panel());
  const samples = await bytesOf('shop', api('query', { query: 'busy_total[27m]', time: endMs / 1000 }));
  t.diagnostic(JSON.stringify({ one, typed, several, unrestricted, samples }));
  assert.ok(one < samples / 5, `${one} bytes, and ${samples} as samples`);
  assert.ok(one <= 1.05 * typed, `${one} bytes, and ${typed} with typed matchers`);
  assert.ok(several <= 1.2 * unrestricted, `${several} bytes, and ${unrestricted} without a restriction`);
});

test('hidden series change neither what Explain tells a user with two selectors, nor what their query moves', async () => {
  const ofMetric = (name: string): Question =>
    api('query', { query: `sum(max_over_time(${name}[25m]))`, time: endMs / 1000 });
  const readsOf = async (user: string, name: string): Promise<string> => {
    const form = new URLSearchParams({ query: `sum(max_over_time(${name}[25m]))`, explain: 'true' });
    const response = await fetch(`${asked}/api/v1/query?${form}`, { headers: headersOf(user) });
    return JSON.stringify(((await response.json()) as { data: { explain: { reads: unknown } } }).data.explain.reads);
  };
  await until(
    async () => (await readsOf('root', 'busy_total')) !== (await readsOf('root', 'idle_total')),
    'the series count for others',
  );
  await until(
    async () => (await readsOf('one-server', 'busy_total')) === (await readsOf('one-server', 'idle_total')),
    'they do not count for this user',
  );
  const hidden = await bytesOf('one-server', ofMetric('busy_total'));
  const absent = await bytesOf('one-server', ofMetric('idle_total'));
  assert.ok(hidden <= 1.1 * absent, `${hidden} bytes, and ${absent} for a metric that nobody has`);
});

test('a member that has missed samples, and has restarted, changes no answer', async () => {
  const member = present(cluster.nodes[3], 'a member');
  await member.kill();
  const late = recentSeries
    .slice(0, 40)
    .map(({ labels }) => ({ labels, timestampsMs: [endMs - 7 * secondMs], values: Float64Array.of(2e6) }));
  await oracles.write(asked, late);
  await oracles.assertAlike([asked], [panel(), ...aggregations.slice(0, 4)]);
  await member.spawn();
  await member.ready();
  await oracles.assertAlike([member.url, asked], [panel(), panel(), ...aggregations]);
});
