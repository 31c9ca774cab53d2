// Exemplars in a cluster of three whole nodes, over real sockets: written to any node and returned by all, also while
// one is down.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, minuteMs } from '../../src/base/index.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { clusterStatusOf, postWrite, until, writeHeaders } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const cluster = new TestCluster(await freePorts(3));
const seriesCount = 12;
const endMs = Math.floor(Date.now() / minuteMs) * minuteMs;
const headers = {
  ...writeHeaders,
  'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
};

before(async () => {
  await cluster.start();
  await cluster.ready();
});

after(() => cluster.close());

const timeOf = (scrape: number): number => endMs - (10 - scrape) * 1000;

/** One sample and one exemplar for each series. */
async function write(index: number, scrape: number): Promise<void> {
  const series = Array.from({ length: seriesCount }, (_, i) => ({
    labels: ['__name__', 'orders_total', 'host', String(i).padStart(2, '0')],
    timestampsMs: [timeOf(scrape)],
    values: Float64Array.of(scrape),
    exemplars: [{ labels: ['trace_id', `${i}-${scrape}`], value: scrape, timestampMs: timeOf(scrape) }],
  }));
  const response = await postWrite(cluster.at(index).url, wrapSnappy(encodeSymbolizedRequest(series)), headers);
  assert.equal(response.status, 204, await response.text());
  assert.equal(response.headers.get('x-prometheus-remote-write-exemplars-written'), String(seriesCount));
}

async function assertAnswers(index: number, scrapesCount: number): Promise<void> {
  const response = await fetch(`${cluster.at(index).url}/api/v1/query_exemplars?query=orders_total`);
  const expected = Array.from({ length: seriesCount }, (_, i) => ({
    seriesLabels: { __name__: 'orders_total', host: String(i).padStart(2, '0') },
    exemplars: Array.from({ length: scrapesCount }, (__, scrape) => ({
      labels: { trace_id: `${i}-${scrape}` },
      value: String(scrape),
      timestamp: timeOf(scrape) / 1000,
    })),
  }));
  assert.deepEqual(await response.json(), { status: 'success', data: expected }, `node ${index}`);
}

test('every node finds the exemplars that any node accepted, also while one is down', async () => {
  // No request may fail, not even the first one, for which all stores must get ready.
  for (let scrape = 0; scrape < 3; scrape++) await write(scrape, scrape);
  for (const index of [0, 1, 2]) await assertAnswers(index, 3);
  const mayAnyBeAway = async (): Promise<boolean> =>
    (await clusterStatusOf(cluster.at(0))).members.every(({ mayHoldAlone }) => !mayHoldAlone);
  await until(mayAnyBeAway, 'what was written has its copies');
  await cluster.at(2).node.close();
  for (const index of [0, 1]) await assertAnswers(index, 3);
  await write(0, 3);
  for (const index of [0, 1]) await assertAnswers(index, 4);
  await cluster.startAgain(2);
  await cluster.ready();
  await assertAnswers(2, 4);
});

test('too many exemplars are thinned out over the whole range, with a warning', async () => {
  const daysCount = 3;
  const scrapesPerDay = 3600;
  for (let day = 0; day < daysCount; day++) {
    const series = Array.from({ length: seriesCount }, (_, i) => ({
      labels: ['__name__', 'request_seconds_bucket', 'le', String(i)],
      timestampsMs: [],
      values: new Float64Array(0),
      exemplars: Array.from({ length: scrapesPerDay }, (__, scrape) => ({
        labels: ['trace_id', `${day}-${scrape}`.padStart(32, 'a')],
        value: i,
        timestampMs: endMs - (day + 1) * dayMs + (scrape * dayMs) / scrapesPerDay,
      })),
    }));
    const response = await postWrite(cluster.at(0).url, wrapSnappy(encodeSymbolizedRequest(series)), headers);
    assert.equal(response.status, 204, await response.text());
  }
  const response = await fetch(`${cluster.at(1).url}/api/v1/query_exemplars?query=request_seconds_bucket`);
  const { data, warnings } = (await response.json()) as {
    data: { exemplars: { timestamp: number }[] }[];
    warnings: string[];
  };
  assert.match(warnings.join(), /^EXEMPLARS_THINNED: /);
  assert.equal(data.length, seriesCount);
  for (const { exemplars } of data) {
    const days = Map.groupBy(exemplars, ({ timestamp }) => Math.ceil((endMs - timestamp * 1000) / dayMs));
    const counts = Array.from(days.values(), ({ length }) => length);
    assert.ok(counts.length === daysCount && counts.every((count) => count > 1300 && count < 2800), counts.join());
  }
});
