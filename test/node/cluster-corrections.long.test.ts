// Correcting a wrong value in a cluster of three whole nodes, over real sockets. A client deletes the range and writes
// it again with ordinary requests, at any node. This also works while a node that has the wrong value is down.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { minuteMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { clusterStatusOf, oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const cluster = new TestCluster(await freePorts(3));
const { nodes } = cluster;
const atMs = Math.floor(Date.now() / minuteMs) * minuteMs - 30 * minuteMs;

before(async () => {
  await cluster.start();
  await cluster.ready();
});

after(() => cluster.close());

type Values = Readonly<Record<string, number>>;

async function write(index: number, metric: string, values: Values): Promise<void> {
  const series = Object.entries(values).map(([sensor, value]) => oneSample({ __name__: metric, sensor }, atMs, value));
  const response = await postWrite(cluster.at(index).url, writeBody(series));
  assert.equal(response.status, 204, await response.text());
  assert.equal(response.headers.get('x-timbala-skipped-samples'), null);
}

async function remove(index: number, metric: string): Promise<void> {
  const range = `start=${atMs / 1000 - 60}&end=${atMs / 1000 + 60}`;
  const path = `${cluster.at(index).url}/api/v1/admin/tsdb/delete_series?match[]=${metric}&${range}`;
  assert.equal((await fetch(path, { method: 'POST' })).status, 204);
}

async function read(index: number, metric: string): Promise<Values> {
  const response = await fetch(`${cluster.at(index).url}/api/v1/query?query=${metric}&time=${atMs / 1000 + 1}`);
  const { data, warnings } = (await response.json()) as {
    data: { result: { metric: { sensor: string }; value: [number, string] }[] };
    warnings?: string[];
  };
  assert.equal(warnings, undefined);
  return Object.fromEntries(data.result.map(({ metric: { sensor }, value }) => [sensor, Number(value[1])]));
}

const wrong = { kitchen: 9999, cellar: 10, attic: 1, hall: 4 };
/** Two values are wrong and one is right. The attic is only deleted. */
const right = { kitchen: 10, cellar: 9999, hall: 4 };

test('after a delete and a new write of the range, every node returns the new values', async () => {
  await write(0, 'energy', wrong);
  await remove(1, 'energy');
  for (const index of nodes.keys()) assert.deepEqual(await read(index, 'energy'), {});
  await write(2, 'energy', right);
  for (const index of nodes.keys()) assert.deepEqual(await read(index, 'energy'), right);
});

test('a node that was down during the correction returns the new values after its restart', async () => {
  await write(0, 'power', wrong);
  const mayAnyBeAway = async (): Promise<boolean> =>
    (await clusterStatusOf(cluster.at(0))).members.every(({ mayHoldAlone }) => !mayHoldAlone);
  await until(mayAnyBeAway, 'others have what the founder held alone');
  await cluster.at(2).node.close();
  await remove(0, 'power');
  await write(1, 'power', right);
  for (const index of [0, 1]) assert.deepEqual(await read(index, 'power'), right);
  await cluster.startAgain(2);
  await cluster.ready();
  for (const index of nodes.keys()) assert.deepEqual(await read(index, 'power'), right);
  // Restarts the two nodes that accepted the new values, one after the other.
  for (const index of [0, 1]) {
    await cluster.at(index).node.close();
    assert.deepEqual(await read(2, 'power'), right);
    await cluster.startAgain(index);
    await cluster.ready();
  }
  for (const index of nodes.keys()) {
    assert.deepEqual(await read(index, 'power'), right);
    assert.deepEqual(await read(index, 'energy'), right);
  }
});

test('a delete at a member whose clock is behind covers the samples that others have just accepted', async (t) => {
  const skewed = new TestCluster(await freePorts(3), [-60 * minuteMs]);
  t.after(() => skewed.close());
  await skewed.start();
  await skewed.ready();
  const behind = skewed.at(0).url;
  const usual = skewed.at(1).url;
  const timeMs = Date.now() + 5 * minuteMs;
  assert.equal((await postWrite(usual, writeBody([oneSample({ __name__: 'door' }, timeMs, 1)]))).status, 204);
  const answer = async (): Promise<string> =>
    (await fetch(`${usual}/api/v1/query?query=door&time=${timeMs / 1000}`)).text();
  assert.match(await answer(), /"door"/);
  assert.equal((await fetch(`${behind}/api/v1/admin/tsdb/delete_series?match[]=door`, { method: 'POST' })).status, 204);
  assert.doesNotMatch(await answer(), /"door"/);
});
