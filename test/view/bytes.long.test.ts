// What five nodes send each other for sums over pairs and over native histograms, and that the answers are those of a single node.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { startTestNode, type TestNode } from '../fixtures/server/node.ts';
import type { SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { encodeHistogramMessage } from '../../src/wire/index.ts';
import { difference } from '../long-range/outcomes.ts';
import { freePorts } from '../support/ports.ts';
import { testRandom } from '../support/seeds.ts';
import type { Scrape } from './model.ts';
import { ask, ownTotal, untilOwnersAggregate } from './readers.ts';
import { histogramOf, sentSeries, write } from './targets.ts';

const fromMs = Math.floor(Date.now() / dayMs) * dayMs - 2 * dayMs;
const intervalMs = 15 * secondMs;
const scrapesCount = (2 * hourMs) / intervalMs - 1;
const podsCount = 120;
const bucketsCount = 12;
const cluster = new TestCluster(await freePorts(5));
const random = testRandom();
let single: TestNode;

/** A counter for each pod. `changed`: what happens to the scrapes of a pod. */
function counters(
  name: string,
  server: string,
  changed = (scrapes: Scrape[], _pod: number) => scrapes,
  replica: Record<string, string> = { __replica__: server },
): SymbolizedSeries[] {
  return Array.from({ length: podsCount }, (_, pod) => {
    const firstMs = fromMs + pod + (server === 'b' ? 7 * secondMs : 0);
    let value = 0;
    const scrapes = Array.from({ length: scrapesCount }, (_scrape, i): Scrape => {
      value += random.below(100);
      return { timeMs: firstMs + i * intervalMs, kind: 'float', value, startMs: 0 };
    });
    const labels = { __name__: name, ...replica, job: `job${pod % 4}`, pod: `10.0.0.${pod}:80` };
    return { ...sentSeries(labels, changed(scrapes, pod)), exemplars: [] };
  });
}

/** As the Operator labels the recorded series of one of its pods. */
const ofPod = (pod: string): SymbolizedSeries[] =>
  counters('recorded_total', pod.endsWith('0') ? 'a' : 'b', undefined, {
    prometheus: 'ns/main',
    prometheus_replica: `prometheus-${pod}`,
  });

/** An outage, a failed scrape, and a pod that only the second server reaches. */
function withGaps(scrapes: Scrape[], pod: number): Scrape[] {
  if (pod === 1) return scrapes.toSpliced(100, 60);
  if (pod === 2) return scrapes.with(200, { ...(scrapes[200] as Scrape), kind: 'stale' });
  return pod === 3 ? [] : scrapes;
}

/** The same observations as native histograms, of one server and of a pair, and as the buckets of classic ones. */
function latencies(): SymbolizedSeries[][] {
  const timestampsMs = Array.from({ length: 60 }, (_, i) => fromMs + i * 2 * minuteMs);
  const indexes = Array.from({ length: bucketsCount }, (_, i) => i);
  const pods = Array.from({ length: podsCount }, (_, pod) => {
    let counts = indexes.map(() => 1);
    return {
      pod: `${pod}`,
      scrapes: timestampsMs.map(() => (counts = counts.map((count) => count + random.below(50)))),
    };
  });
  const native = (...labels: string[]): SymbolizedSeries[] =>
    pods.map(({ pod, scrapes }) => ({
      labels: [...labels, 'pod', pod],
      timestampsMs: [],
      values: new Float64Array(),
      histograms: scrapes.map((counts, i) =>
        encodeHistogramMessage(
          { ...histogramOf(total(counts)), positive: { indexes, counts } },
          timestampsMs[i] as number,
        ),
      ),
    }));
  const classic = pods.flatMap(({ pod, scrapes }) =>
    indexes.map((index) => ({
      labels: ['__name__', 'latency_bucket', 'le', `${2 ** index}`, 'pod', pod],
      timestampsMs,
      values: Float64Array.from(scrapes, (counts) => total(counts.slice(0, index + 1))),
    })),
  );
  const paired = ['a', 'b'].flatMap((server) => native('__name__', 'paired_latency', '__replica__', server));
  return [native('__name__', 'latency'), paired, classic];
}

const total = (counts: readonly number[]): number => counts.reduce((a, b) => a + b);

before(async () => {
  single = await startTestNode();
  await Promise.all([single.node.ready, cluster.start()]);
  await cluster.ready();
  const all = [
    counters('plain_total', ''),
    counters('paired_total', 'a'),
    counters('paired_total', 'b'),
    counters('gaps_total', 'a', withGaps),
    counters('gaps_total', 'b'),
    ...['main-0', 'main-1', 'main-shard-1-0', 'main-shard-1-1'].map(ofPod),
    ...latencies(),
  ];
  for (const series of all) await Promise.all([single, cluster.at(0)].map(({ url }) => write(url, series)));
  await untilOwnersAggregate(cluster.at(0).url, fromMs + hourMs);
});

after(() => Promise.all([single.node.close(), cluster.close()]));

/** Requests and answers. */
const readBytes = (): Promise<number> =>
  ownTotal(cluster.at(0).url, /^timbala_peer_bytes_(?:sent|received)_total.*"read"/);

const troublesCount = (): Promise<number> =>
  ownTotal(cluster.at(0).url, /^timbala_cluster_read_(?:warned|stale|not_shared)_total/);

/** Compares the answer with that of the single node, and returns the bytes between the nodes. */
async function bytesFor(query: string, triesLeft = 5): Promise<number> {
  const range = { query, start: fromMs / 1000, end: (fromMs + 2 * hourMs) / 1000, step: `${minuteMs / 2}ms` };
  const numbers = async (url: string): Promise<unknown> =>
    JSON.parse(JSON.stringify(await ask(url, 'query_range', range)), (_, text) => Number(text) || text);
  const beforeBytes = await readBytes();
  const troublesBefore = await troublesCount();
  const found = await numbers(cluster.at(0).url);
  const bytes = (await readBytes()) - beforeBytes;
  assert.match(JSON.stringify(found), /"(?:values|histograms)"/);
  assert.equal(difference(found, await numbers(single.url), 1e-12), undefined, query);
  // Five nodes share one thread. On a busy machine they miss each other's deadlines, and then read again.
  return (await troublesCount()) === troublesBefore || triesLeft === 0 ? bytes : bytesFor(query, triesLeft - 1);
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

test("sums over the Operator's pods and shards are made by the owners", async () => {
  const all = await bytesFor(asSamples('rate(recorded_total[5m])'));
  for (const grouping of ['', 'by (prometheus_replica)', 'without (pod)'])
    assert.ok((await bytesFor(`sum ${grouping} (rate(recorded_total[5m]))`)) < all / 3, grouping);
});

test('only the series with gaps are read as samples', async (t) => {
  const some = await bytesFor('sum(rate(gaps_total[5m]))');
  const all = await bytesFor(asSamples('rate(gaps_total[5m])'));
  t.diagnostic(`with gaps ${some} bytes, all as samples ${all}`);
  assert.ok(some < all / 3);
});

test('sums over native histograms send no more than those over the same buckets as classic series', async (t) => {
  for (const inner of [(name: string) => `rate(${name}[10m])`, (name: string) => name]) {
    const classic = await bytesFor(`sum by (le) (${inner('latency_bucket')})`);
    const native = await bytesFor(`sum(${inner('latency')})`);
    const paired = await bytesFor(`sum(${inner('paired_latency')})`);
    const all = await bytesFor(asSamples(inner('latency')));
    t.diagnostic(
      `${inner('x')}: classic ${classic} bytes, native ${native}, of a pair ${paired}, native as samples ${all}`,
    );
    assert.ok(native <= classic && native < all && paired <= 3 * native);
  }
});

test('with a node away, the answers are the same', async () => {
  await cluster.at(4).node.close();
  await bytesFor('histogram_quantile(0.9, sum(rate(paired_latency[5m])))');
  for (const metric of ['paired_total', 'gaps_total']) {
    const all = await bytesFor(asSamples(`rate(${metric}[5m])`));
    assert.ok((await bytesFor(`sum(rate(${metric}[5m]))`)) < all / 3);
  }
});

test('without all owners of some series, a sum fails unless a partial one is asked for', async () => {
  await Promise.all([2, 3].map((index) => cluster.at(index).node.close()));
  const query = `${cluster.at(0).url}/api/v1/query?query=sum(plain_total)&time=${(fromMs + hourMs) / 1000}`;
  const refused = await fetch(query);
  const partial = await fetch(`${query}&partial_response=true`);
  assert.match(`${refused.status} ${await refused.text()}`, /^503 .*READ_INCOMPLETE/);
  assert.match(`${partial.status} ${await partial.text()}`, /^200 .*"warnings"/);
});
