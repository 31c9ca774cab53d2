// Aggregations of recent samples on five real members equal those of a single node: with pairs and histograms, across the edge of a window,
// by vouchers, and while copies differ. The tests build on each other.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import type { SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { difference } from '../long-range/outcomes.ts';
import { testRandom, testSeed } from '../support/seeds.ts';
import type { Scrape } from '../view/model.ts';
import { pick, sendUntilAccepted, sentSeries } from '../view/targets.ts';
import { RecentSite, request, siteNowMs } from './recent-site.ts';

const queriesCount = Number(process.env['TIMBALA_TEST_QUERIES'] ?? 12);
const podsCount = 1500;
const minutesCount = 45;
const firstMs = siteNowMs() - minutesCount * minuteMs;
const random = testRandom();
/** The scrapes that each of three members misses. */
const missedMinutes = [36, 38, 40];
const sources = [
  { labels: { __name__: 'plain_total' }, kind: 'float', phaseMs: 0 },
  { labels: { __name__: 'paired_total', __replica__: 'a' }, kind: 'float', phaseMs: 0 },
  { labels: { __name__: 'paired_total', __replica__: 'b' }, kind: 'float', phaseMs: 7 * secondMs },
  { labels: { __name__: 'latency' }, kind: 'histogram', phaseMs: 0 },
] as const;
const metrics = ['plain_total', 'paired_total', 'latency'];
let site: RecentSite;

/** The counters do not rise evenly, so a missing sample changes their rates. Floats have all digits, so that their frames stay large. */
function scraped(minutes: readonly number[], count = podsCount): SymbolizedSeries[] {
  return sources.flatMap(({ labels, kind, phaseMs }) =>
    Array.from({ length: count }, (_, pod) => {
      const scrapes = minutes.map((minute): Scrape => ({
        timeMs: firstMs + minute * minuteMs + phaseMs,
        kind,
        value: (pod + 1) * Math.round(1 + minute * minute) + (kind === 'float' ? Math.abs(Math.sin(pod + minute)) : 0),
        startMs: 0,
      }));
      return { ...sentSeries({ ...labels, team: `${pod % 5}`, pod: `${pod}` }, scrapes), exemplars: [] };
    }),
  );
}

interface Answer {
  readonly data: { readonly result: { readonly value: [number, number]; readonly values: [number, number][] }[] };
}

async function ask(url: string, parameters: Readonly<Record<string, string>>): Promise<Answer> {
  const path = `/api/v1/${'step' in parameters ? 'query_range' : 'query'}?partial_response=false&${new URLSearchParams(parameters)}`;
  const text = await sendUntilAccepted(() => request(url + path), 200);
  return JSON.parse(text, (_, value) => (typeof value === 'string' && Number(value)) || value) as Answer;
}

async function compare(parameters: Readonly<Record<string, string>>): Promise<void> {
  const found = await ask(pick(random, site.cluster.running).url, parameters);
  const expected = await ask(site.single.url, parameters);
  assert.equal(difference(found, expected, 1e-12), undefined, `${JSON.stringify(parameters)}, seed ${testSeed}`);
}

const at = (minute: number): string => String((firstMs + minute * minuteMs) / secondMs);
const panel = (query: string): Promise<void> => compare({ query, start: at(20), end: at(minutesCount), step: '30' });

async function compareRandomly(): Promise<void> {
  for (let i = 0; i < queriesCount; i++) {
    const metric = pick(random, metrics);
    const range = `${metric}[${pick(random, [3, 5, 20])}m]`;
    const inner = pick(random, [
      metric,
      `rate(${range})`,
      `count_over_time(${range} offset 1m)`,
      `2 * increase(${range})`,
    ]);
    const outer = pick(random, ['sum(', 'sum(', 'avg(', 'count(', 'max(', 'min(', 'group(', 'topk(2, ']);
    const query = `${outer}${inner}) ${pick(random, ['', 'by (team)', 'without (pod)'])}`;
    const end = at(minutesCount - random.below(10));
    await compare(
      i % 3 === 0
        ? { query, time: end }
        : { query, start: at(random.below(30)), end, step: `${20 + random.below(100)}` },
    );
  }
}

/** The bytes of the answers for a sum, as a fraction of those for its samples. */
async function bytesFractionOf(metric: string): Promise<number> {
  const ofSum = await site.counted(() => panel(`sum by (team) (rate(${metric}[3m]))`));
  const ofSamples = await site.counted(() => panel(`sum(rate(${metric}[3m]) unless vector(0))`));
  return ofSum('bytes') / ofSamples('bytes');
}

before(async () => {
  site = await RecentSite.start();
  const minutes = Array.from({ length: minutesCount }, (_, minute) => minute);
  await site.write(scraped(minutes.slice(0, missedMinutes[0])));
  await site.write(scraped(minutes, 100), 'search');
});

after(() => site.close());

test('owners aggregate the floats, pairs and histograms of the current window', async () => {
  for (const metric of metrics) {
    const share = await bytesFractionOf(metric);
    // Frames of samples are compressed, and digests cannot be.
    assert.ok(share < 1 / 3, `${metric}: ${share}`);
  }
  assert.ok((await site.counted(compareRandomly))('vouched') > 0);
});

test('a small aggregation is one read', async () => {
  const counted = await site.counted(() => panel('sum(rate(plain_total{pod=~"1."}[3m]))'));
  assert.deepEqual([counted('agreements'), counted('plans') - counted('stale')], [0, 1]);
});

/** The ways that an instant query takes at the first member. */
async function waysOf(query: string): Promise<string[]> {
  const parameters = new URLSearchParams({ query, time: at(30), explain: 'true' });
  const { data } = (await (await request(`${site.memberUrl}/api/v1/query?${parameters}`)).json()) as {
    data: { explain: { reads: Record<string, string>[] } };
  };
  return data.explain.reads.map(({ way, outcome, reason, member }) => [way, outcome, reason, member].join(' ').trim());
}

test('an explanation names the ways, and the metric counts a fallback but no choice', async () => {
  const without = (ways: string[]): string[] => ways.filter((way) => !/retried|recent$|backlog/.test(way));
  assert.deepEqual(without(await waysOf('plain_total{pod="1"}')), [
    'one_owner declined few_samples',
    'samples complete',
  ]);
  assert.deepEqual(without(await waysOf('sum(rate(plain_total[20m]))')), ['one_owner complete', 'push_down complete']);
  assert.deepEqual(without(await waysOf('sum(plain_total{pod="1"} offset -14m)')), [
    'comparison declined few_samples',
    'one_owner declined few_samples',
    'samples complete',
  ]);
  const tied = without(await waysOf('topk(1, 0 * rate(plain_total[20m]))'));
  assert.deepEqual(tied.slice(-2), ['push_down declined inexact', 'samples complete']);
  const metrics = await (await request(`${site.memberUrl}/metrics`)).text();
  assert.match(metrics, /^timbala_cluster_read_fallbacks_total\{reason="inexact"\} [1-9]/m);
  assert.doesNotMatch(metrics, /reason="few_samples"|fallbacks_total\{reason="bug"\} [1-9]/);
});

test('members that were killed in turn have different gaps, and the results stay right', async () => {
  for (const [index, minute] of missedMinutes.entries()) {
    const member = site.cluster.nodes[index + 1];
    await member?.kill();
    await site.write(scraped([minute]));
    if (index === 0) await compareRandomly();
    // A coordinator that lived on would send the member what it has missed.
    await site.cluster.nodes[0]?.kill();
    await Promise.all([member?.spawn(), site.cluster.nodes[0]?.spawn()]);
    await Promise.all([member?.ready(), site.cluster.nodes[0]?.ready()]);
    await site.write(scraped([minute + 1]));
  }
  await site.write(scraped([42, 43, 44]));
  for (const metric of metrics) {
    const counted = await site.counted(() => panel(`sum by (team) (count_over_time(${metric}[3m]))`));
    assert.ok(counted('disputed') > 0, metric);
  }
  await compareRandomly();
});

test('steps that read no gap need no samples', async () => {
  const asked = { query: 'sum(rate(plain_total[3m]))', start: at(20), end: at(35), step: '30' };
  const counted = await site.counted(() => compare(asked));
  assert.deepEqual([counted('agreements') > 0, counted('vouched'), counted('disputed')], [true, 0, 0]);
  assert.match((await waysOf('sum(rate(plain_total[20m]))')).join(), /one_owner declined .*,comparison complete/);
});

test('late samples, a delete and a new member change nothing', async () => {
  await site.write(scraped([5.5, 25.5], 200));
  await site.postToBoth(`/api/v1/admin/tsdb/delete_series?match[]={pod=~".*7"}&start=${at(10)}&end=${at(30)}`);
  await compareRandomly();
  await site.cluster.add();
  await compareRandomly();
});

test('ten years of a few series take a few reads', async () => {
  const days = Array.from({ length: 365 }, (_, index) => (-10 * (365 - index) * dayMs) / minuteMs);
  await site.write(scraped(days, 5).slice(0, 5), 'shop');
  // Two owners acknowledge a write. Until the third has it too, a query also reads the copies that differ.
  const areCopiesEqual = async (): Promise<boolean> =>
    !(await waysOf('sum(count_over_time(plain_total[11y] offset 1d))')).join().includes('samples');
  await until(areCopiesEqual, 'all owners have the ten years');
  for (const query of ['sum(max_over_time(plain_total{pod=~"."}[5d]))', 'last_over_time(plain_total{pod=~"."}[5d])']) {
    const counted = await site.counted(() => compare({ query, start: at(days[0] ?? 0), end: at(0), step: '4d' }));
    assert.ok(counted('plans') - counted('stale') < 30, `${counted('plans')} reads for ${query}`);
  }
});

// The rule goes on reading, so the tests that count reads come before it.
test('a large rule is aggregated by the owners, and records what a single node answers', async () => {
  // A rule that would fetch less than 16 MiB stays in the read of its batch.
  const expr = 'sum(sum_over_time(plain_total[6h]))';
  const body = JSON.stringify({
    name: 'sums',
    interval: '5s',
    query_offset: '0s',
    rules: [{ record: 'all:sum', expr }],
  });
  const recorded = async (): Promise<[number, number][]> =>
    (await ask(site.memberUrl, { query: 'all:sum[5m]' })).data.result[0]?.values ?? [];
  const counted = await site.counted(async () => {
    await sendUntilAccepted(() => request(`${site.memberUrl}/config/v1/rules/test`, { method: 'POST', body }), 202);
    await until(async () => (await recorded()).length >= 2, 'the rule has been evaluated twice');
  });
  assert.ok(counted('agreements') >= 2);
  for (const sample of await recorded())
    assert.deepEqual(sample, (await ask(site.single.url, { query: expr, time: `${sample[0]}` })).data.result[0]?.value);
});

test('an explanation names the member that has failed', async () => {
  await site.cluster.nodes[2]?.kill();
  assert.match((await waysOf('plain_total')).at(-1) ?? '', /^samples complete member_failed \S+$/);
});
