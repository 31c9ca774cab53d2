// Start timestamps in a cluster of three whole nodes over real sockets. They have owners of their own, and every node
// finds them.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { freePorts } from '../support/ports.ts';

const cluster = new TestCluster(await freePorts(3));
const seriesCount = 12;
const endMs = Math.floor(Date.now() / minuteMs) * minuteMs;

before(async () => {
  await cluster.start();
  await cluster.ready();
});

after(() => cluster.close());

/** Ten scrapes of counters that restart before the last scrape, with higher values than before. */
function counters(): Uint8Array {
  const timestampsMs = Array.from({ length: 10 }, (_, i) => endMs - (9 - i) * 1000);
  const starts = new Map(timestampsMs.map((timeMs) => [timeMs, timeMs === endMs ? endMs - 500 : endMs - minuteMs]));
  const values = Float64Array.from(timestampsMs, (_, i) => 10 * i);
  const series = Array.from({ length: seriesCount }, (_, i) => {
    return { labels: ['__name__', 'orders_total', 'host', String(i)], timestampsMs, values, starts };
  });
  return wrapSnappy(encodeSymbolizedRequest(series));
}

async function valueOf(index: number, query: string, uses: string): Promise<string | undefined> {
  const parameters = new URLSearchParams({ query, time: String(endMs / 1000) });
  const headers = { 'x-prometheus-use-start-timestamps': uses };
  const response = await fetch(`${cluster.at(index).url}/api/v1/query?${parameters}`, { headers });
  const { data } = (await response.json()) as { data: { result: { value: [number, string] }[] } };
  return data.result[0]?.value[1];
}

test('every node finds the start timestamps that one node accepted', async () => {
  const response = await fetch(`${cluster.at(0).url}/api/v1/write`, {
    method: 'POST',
    headers: {
      'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
      'content-encoding': 'snappy',
    },
    body: Buffer.from(counters()),
  });
  assert.equal(response.status, 204, await response.text());
  assert.equal(response.headers.get('x-prometheus-remote-write-samples-written'), String(10 * seriesCount));
  for (const index of cluster.nodes.keys()) {
    assert.equal(await valueOf(index, 'sum(resets(orders_total[30s]))', 'true'), String(seriesCount));
    assert.equal(await valueOf(index, 'sum(resets(orders_total[30s]))', 'false'), '0');
    assert.equal(await valueOf(index, 'max(start_timestamp(orders_total))', 'true'), String((endMs - 500) / 1000));
    assert.equal(await valueOf(index, 'count({host!=""})', 'false'), String(seriesCount));
  }
});
