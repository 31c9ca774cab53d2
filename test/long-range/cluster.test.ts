// Long ranges over a cluster of whole nodes in one thread, over real sockets.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, hourMs, secondMs } from '../../src/base/index.ts';
import { TestCluster } from '../../src/server/test-cluster.ts';
import { postWrite, writeBody } from '../../src/server/test-node.ts';

const daysCount = 320;
const podsCount = 4;
const endMs = Math.floor(Date.now() / dayMs) * dayMs;
const cluster = new TestCluster([28_931, 28_933, 28_935, 28_937]);

before(async () => {
  await cluster.start();
  await cluster.ready();
  const series = Array.from({ length: daysCount * podsCount }, (_, pod) => ({
    labels: ['__name__', 'cpu_total', 'pod', `${pod}`],
    timestampsMs: [endMs - Math.floor(pod / podsCount) * dayMs - hourMs],
    values: Float64Array.of(1),
  }));
  assert.equal((await postWrite(cluster.at(0).url, writeBody(series))).status, 204);
});

after(() => cluster.close());

let tracesCount = 0;

/** Checks the answer of a query over all days. Returns how often the node has asked another one for its dirty marks. */
async function askAllDays(): Promise<number> {
  const { url } = cluster.at(0);
  const traceId = `${++tracesCount}`.padStart(32, '0');
  const [start, end] = [endMs - (daysCount - 1) * dayMs, endMs].map((timeMs) => timeMs / secondMs);
  const path = `/api/v1/query_range?query=sum(sum_over_time(cpu_total[1d]))&start=${start}&end=${end}&step=1d&explain=true`;
  const response = await fetch(url + path, { headers: { traceparent: `00-${traceId}-${'1'.repeat(16)}-00` } });
  const { data, warnings } = (await response.json()) as {
    data: { result: { values: string[][] }[] };
    warnings?: string[];
  };
  assert.equal(warnings, undefined);
  assert.deepEqual(
    data.result[0]?.values.map(([, value]) => value),
    Array(daysCount).fill(`${podsCount}`),
  );
  const trace = (await (await fetch(`${url}/api/v1/status/trace/${traceId}`)).json()) as {
    data: { spans: { name: string }[] };
  };
  return trace.data.spans.filter(({ name }) => name === 'marks').length;
}

test('the ten stretches of a query share one survey of the dirty marks', async () => {
  assert.equal(await askAllDays(), cluster.nodes.length - 1);
});

test('with a node away, the answer is complete, and one survey is still enough', async () => {
  await cluster.at(3).node.close();
  assert.equal(await askAllDays(), cluster.nodes.length - 2);
});
