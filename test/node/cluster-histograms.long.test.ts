// Native histograms in a cluster of three whole nodes, over real sockets: written to one node and returned by all, also
// while one is down, and repaired on that one afterwards.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { minuteMs, SeededRandom } from '../../src/base/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { bytesField } from '../fixtures/wasm/wire-requests.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy } from '../../src/wire/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { clusterStatusOf, postWrite, until } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const cluster = new TestCluster(await freePorts(3));
const { nodes } = cluster;
const seriesCount = 12;
const scrapesCount = 20;
const endMs = Math.floor(Date.now() / minuteMs) * minuteMs;
const histograms = Array.from({ length: seriesCount }, (_, series) =>
  countingHistograms(new SeededRandom(series), 2 * scrapesCount, 50),
);

before(async () => {
  await cluster.start();
  await cluster.ready();
});

after(() => cluster.close());

const timeOf = (scrape: number): number => endMs - (2 * scrapesCount - scrape) * (minuteMs / 4);

async function write(index: number, scrape: number): Promise<void> {
  const series = histograms.map((ofSeries, number) => {
    const labels = encodeLabelFields([
      ['__name__', 'latency_seconds'],
      ['host', String(number)],
    ]);
    const histogram = ofSeries[scrape];
    assert.ok(histogram);
    return bytesField(1, Buffer.concat([labels, bytesField(4, encodeHistogramMessage(histogram, timeOf(scrape)))]));
  });
  const response = await postWrite(cluster.at(index).url, wrapSnappy(Buffer.concat(series)));
  assert.equal(response.status, 204, await response.text());
  assert.equal(response.headers.get('x-timbala-skipped-samples'), null);
}

async function valuesOf(index: number, query: string, scrape: number): Promise<[string, number][]> {
  const parameters = new URLSearchParams({ query, time: String(timeOf(scrape) / 1000) });
  const response = await fetch(`${cluster.at(index).url}/api/v1/query?${parameters}`);
  const { data, warnings } = (await response.json()) as {
    data: { result: { metric: { host?: string }; value: [number, string] }[] };
    warnings?: string[];
  };
  assert.equal(warnings, undefined);
  return data.result.map(({ metric, value }) => [metric.host ?? '', Number(value[1])]);
}

async function assertAnswers(index: number, scrape: number): Promise<void> {
  const counts = histograms.map((ofSeries, number): [string, number] => [
    String(number),
    ofSeries[scrape]?.count ?? -1,
  ]);
  const found = await valuesOf(index, 'histogram_count(latency_seconds)', scrape);
  assert.deepEqual(found.sort(), counts.sort(), `node ${index}, scrape ${scrape}`);
  const total = counts.reduce((sum, [, count]) => sum + count, 0);
  assert.deepEqual(await valuesOf(index, 'histogram_count(sum(latency_seconds))', scrape), [['', total]]);
  assert.deepEqual(await valuesOf(index, 'count(latency_seconds)', scrape), [['', seriesCount]]);
}

test('every node returns the histograms that any node accepted', async () => {
  for (let scrape = 0; scrape < scrapesCount; scrape++) await write(scrape % nodes.length, scrape);
  for (const index of nodes.keys()) for (const scrape of [0, scrapesCount - 1]) await assertAnswers(index, scrape);
});

test('a node that was down gets the histograms that it missed', async () => {
  await cluster.at(2).node.close();
  for (let scrape = scrapesCount; scrape < 2 * scrapesCount; scrape++) await write(scrape % 2, scrape);
  for (const index of [0, 1]) await assertAnswers(index, 2 * scrapesCount - 1);
  await cluster.startAgain(2);
  await cluster.ready();
  await assertAnswers(2, 2 * scrapesCount - 1);
  const mayAnyBeAway = async (): Promise<boolean> =>
    (await clusterStatusOf(cluster.at(2))).members.every(({ mayHoldAlone }) => !mayHoldAlone);
  await until(mayAnyBeAway, 'what was written meanwhile has its copies');
  // Now the third node answers in place of one that accepted the writes.
  await cluster.at(0).node.close();
  for (const index of [1, 2]) {
    for (const scrape of [0, scrapesCount, 2 * scrapesCount - 1]) await assertAnswers(index, scrape);
  }
  await cluster.startAgain(0);
  await cluster.ready();
  await assertAnswers(0, 2 * scrapesCount - 1);
});
