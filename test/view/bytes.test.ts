// What five nodes send each other for sums over pairs, and that the answers are those of a single node.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, hourMs, minuteMs, secondMs, SeededRandom } from '../../src/base/index.ts';
import { TestCluster } from '../../src/server/test-cluster.ts';
import { clusterStatusOf, startTestNode, type TestNode, until } from '../../src/server/test-node.ts';
import type { SymbolizedSeries } from '../../src/wasm/test-wire-symbols.ts';
import { difference } from '../long-range/outcomes.ts';
import type { Scrape } from './model.ts';
import { ask, ownTotal, untilOwnersAggregate } from './readers.ts';
import { sentSeries, write } from './targets.ts';

const fromMs = Math.floor(Date.now() / dayMs) * dayMs - 2 * dayMs;
const intervalMs = 15 * secondMs;
const scrapesCount = (2 * hourMs) / intervalMs - 1;
const podsCount = 120;
const cluster = new TestCluster([27_451, 27_453, 27_455, 27_457, 27_459]);
const random = new SeededRandom(1);
let single: TestNode;

/** A counter for each pod. `changed`: what happens to the scrapes of a pod. */
function counters(
  name: string,
  server: string,
  changed = (scrapes: Scrape[], _pod: number) => scrapes,
): SymbolizedSeries[] {
  return Array.from({ length: podsCount }, (_, pod) => {
    const firstMs = fromMs + pod + (server === 'b' ? 7 * secondMs : 0);
    let value = 0;
    const scrapes = Array.from({ length: scrapesCount }, (_scrape, i): Scrape => {
      value += random.below(100);
      return { timeMs: firstMs + i * intervalMs, kind: 'float', value, startMs: 0 };
    });
    const labels = { __name__: name, __replica__: server, job: `job${pod % 4}`, pod: `10.0.0.${pod}:80` };
    return { ...sentSeries(labels, changed(scrapes, pod)), exemplars: [] };
  });
}

/** An outage, a failed scrape, and a pod that only the second server reaches. */
function withGaps(scrapes: Scrape[], pod: number): Scrape[] {
  if (pod === 1) return scrapes.toSpliced(100, 60);
  if (pod === 2) return scrapes.with(200, { ...(scrapes[200] as Scrape), kind: 'stale' });
  return pod === 3 ? [] : scrapes;
}

before(async () => {
  single = await startTestNode();
  await Promise.all([single.node.ready, cluster.start()]);
  await cluster.ready();
  await until(
    async () => (await clusterStatusOf(cluster.at(0))).formats?.['census'] === 1,
    'all members take a census',
  );
  const all = [
    counters('plain_total', ''),
    counters('paired_total', 'a'),
    counters('paired_total', 'b'),
    counters('gaps_total', 'a', withGaps),
    counters('gaps_total', 'b'),
  ];
  for (const series of all) await Promise.all([single, cluster.at(0)].map(({ url }) => write(url, series)));
  await untilOwnersAggregate(cluster.at(0).url, fromMs + hourMs);
});

after(() => Promise.all([single.node.close(), cluster.close()]));

/** Requests and answers. */
const readBytes = (): Promise<number> =>
  ownTotal(cluster.at(0).url, /^timbala_peer_bytes_(?:sent|received)_total.*"read"/);

/** Compares the answer with that of the single node, and returns the bytes between the nodes. */
async function bytesFor(query: string): Promise<number> {
  const range = { query, start: fromMs / 1000, end: (fromMs + 2 * hourMs) / 1000, step: `${minuteMs / 2}ms` };
  const numbers = async (url: string): Promise<unknown> =>
    JSON.parse(JSON.stringify(await ask(url, 'query_range', range)), (_, text) => Number(text) || text);
  const beforeBytes = await readBytes();
  const found = await numbers(cluster.at(0).url);
  const bytes = (await readBytes()) - beforeBytes;
  assert.match(JSON.stringify(found), /"(?:values|histograms)"/);
  assert.equal(difference(found, await numbers(single.url), 1e-12), undefined, query);
  return bytes;
}

/** Adding a vector keeps the owners from aggregating. */
const asSamples = (inner: string): string => `sum(${inner} or on (none) vector(0))`;

test('sums over pairs send at most three times the bytes of sums over plain series', async (t) => {
  for (const grouping of ['', 'by (job)']) {
    const plain = await bytesFor(`sum ${grouping} (rate(plain_total[5m]))`);
    const first = await bytesFor(`sum ${grouping} (rate(paired_total[5m]))`);
    const again = await bytesFor(`sum ${grouping} (rate(paired_total[5m]))`);
    t.diagnostic(`sum ${grouping}: plain ${plain} bytes, pairs ${first}, and the next time ${again}`);
    assert.ok(first <= 3 * plain && again <= 2 * plain);
  }
});

test('only the series with gaps are read as samples', async (t) => {
  const [some, all] = [await bytesFor('sum(rate(gaps_total[5m]))'), await bytesFor(asSamples('rate(gaps_total[5m])'))];
  t.diagnostic(`with gaps ${some} bytes, all as samples ${all}`);
  assert.ok(some < all / 3);
});

test('with a node away, the answers are the same', async () => {
  await cluster.at(4).node.close();
  for (const metric of ['paired_total', 'gaps_total']) {
    const all = await bytesFor(asSamples(`rate(${metric}[5m])`));
    assert.ok((await bytesFor(`sum(rate(${metric}[5m]))`)) < all / 3);
  }
});
