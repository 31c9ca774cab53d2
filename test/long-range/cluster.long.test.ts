// Long ranges over a cluster of whole nodes in one thread, over real sockets.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { dayMs, hourMs, secondMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { postWrite, writeBody } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const daysCount = 192;
const podsCount = 2;
const endMs = Math.floor(Date.now() / dayMs) * dayMs;
const cluster = new TestCluster(await freePorts(4));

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

/** Checks the answer of a query over all days. Its six stretches must not ask the other nodes for their dirty marks one by one. */
async function askAllDays(): Promise<void> {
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
  const toldCount = trace.data.spans.filter(({ name }) => name === 'marks-changed').length;
  // On a busy machine, a node may answer too late for a survey, or a read may need a second one.
  assert.ok(toldCount > 0 && toldCount <= 2 * (cluster.nodes.length - 1), `marks were told ${toldCount} times`);
}

test('the stretches of a query share a survey of the dirty marks', askAllDays);

test('with a node away, the answer is complete, and the stretches still share a survey', async () => {
  await cluster.at(3).node.close();
  await askAllDays();
});
