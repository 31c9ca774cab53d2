// Three whole nodes in one thread, over real sockets. They find each other, accept writes at any node, show their
// state, and work without one of them. Tests that need processes, faults or load are in test/cluster.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { atMs, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import type { ClusterStatusPage } from '../../src/server/cluster/status.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import {
  clusterStatusOf as status,
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
} from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const gossipPorts = await freePorts(3);
const cluster = new TestCluster(gossipPorts);
const { names, nodes } = cluster;

before(() => cluster.start());
after(() => cluster.close());

async function metric({ url }: TestNode, name: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(
    text
      .split('\n')
      .find((line) => line.startsWith(`${name} `))
      ?.slice(name.length),
  );
}

async function post({ url }: TestNode, path: string): Promise<[number, string]> {
  const response = await fetch(url + path, { method: 'POST' });
  return [response.status, await response.text()];
}

test('nodes that know of each other form one cluster, and are ready when they are active', async () => {
  await cluster.ready();
  const know = async (): Promise<number[]> =>
    (await Promise.all(nodes.map(status))).map(({ members }) => members.length);
  await until(async () => (await know()).every((count) => count === 3), 'all know all');
  const pages = await Promise.all(nodes.map(status));
  assert.equal(new Set(pages.map(({ clusterId }) => clusterId)).size, 1);
  for (const [index, page] of pages.entries()) {
    assert.equal(page.name, names[index]);
    assert.deepEqual(
      page.members.map(({ name, address, isSelf }) => [name, address, isSelf]),
      names.map((name, i) => [name, `127.0.0.1:${(gossipPorts[i] ?? 0) + 1}`, i === index]),
    );
  }
});

test('any node accepts a write, and after 204 at least two nodes have it', async () => {
  const nowMs = Date.now();
  const ingested = (): Promise<number[]> =>
    Promise.all(nodes.map((node) => metric(node, 'timbala_cluster_writes_acknowledged_total')));
  const before = await ingested();
  for (const [index, { url }] of nodes.entries()) {
    const body = writeBody([oneSample({ __name__: 'a', node: `${index}` }, nowMs, index)]);
    assert.equal((await postWrite(url, body)).status, 204);
  }
  for (const [index, count] of (await ingested()).entries()) assert.ok(count > (before[index] ?? 0));
});

test('the node that accepts a write skips and counts its invalid samples', async () => {
  const nowMs = Date.now();
  const good = oneSample({ __name__: 'good' }, nowMs, 1);
  const early = oneSample({ __name__: 'early' }, nowMs + 3_600_000, 1);
  const response = await postWrite(cluster.at(1).url, writeBody([good, early]));
  assert.equal(response.status, 204);
  assert.equal(response.headers.get('x-timbala-skipped-samples'), '1');
  const skipped = cluster.at(1).log.lines.filter(({ event }) => event === 'samples-skipped');
  assert.match(JSON.stringify(skipped), /OUT_OF_BOUNDS_FUTURE.*early/);
});

test('OTLP works like all writes: another node returns what one has accepted', async () => {
  const metric = { name: 'from.otlp', gauge: { dataPoints: [{ ...atMs(Date.now()), asInt: 7 }] } };
  const response = await fetch(`${cluster.at(0).url}/api/v1/otlp/v1/metrics`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: otlpJson({ 'service.name': 'shop' }, [metric]),
  });
  assert.deepEqual([response.status, await response.text()], [200, '{}']);
  const answer = await fetch(`${cluster.at(2).url}/api/v1/query?query=from_otlp`);
  assert.match(await answer.text(), /"job":"shop".*"7"/);
});

test('text over HTTP works like all writes, and every reader keeps a U+FEFF at the begin of a label', async () => {
  const body = 'from_text{marked="\ufeffa"} 7';
  assert.equal((await fetch(`${cluster.at(0).url}/api/v1/import/prometheus`, { method: 'POST', body })).status, 204);
  const asked = async (path: string): Promise<string> => (await fetch(`${cluster.at(2).url}/api/v1/${path}`)).text();
  assert.match(await asked('query?query=from_text'), /"marked":"\ufeffa".*"7"/);
  assert.match(await asked('label/marked/values'), /"data":\["\ufeffa"\]/);
  await until(async () => (await asked('status/tsdb?limit=10000')).includes('marked=\ufeffa'), 'the label is counted');
});

test('every node shows all members, and the failure that the cluster can survive', async () => {
  const told = async (): Promise<ClusterStatusPage> => status(cluster.at(1));
  // The founder of the cluster was alone for a moment.
  await until(async () => (await told()).tolerance?.level === 'full', 'nobody holds anything alone');
  await until(async () => (await told()).members.every(({ report }) => report?.vitals?.diskFreeBytes), 'all report');
  const { tolerance, events, members } = await told();
  assert.equal(tolerance?.text, 'The cluster survives the loss of one node.');
  assert.deepEqual(
    events?.filter(({ level }) => level !== 'info'),
    [],
  );
  for (const [index, { presence, report }] of members.entries()) {
    assert.equal(presence, 'here');
    assert.equal(report?.vitals?.version, '1.2.3');
    assert.equal(report.vitals.webUrl, 'http://test:1/');
    assert.ok(report.vitals.startedMs <= Date.now() && report.isReplayed, names[index]);
  }
});

test('a living node, the node itself and unknown names can’t be removed, and three nodes stay three unless forced', async () => {
  const refusals: [string, number, RegExp][] = [
    [`remove?node=${names[1]}`, 422, /CLUSTER_ALIVE/],
    [`remove?node=${names[0]}`, 400, /CLUSTER_REMOVE_SELF/],
    ['remove?node=nobody', 404, /CLUSTER_UNKNOWN_NODE/],
    ['remove', 400, /node is missing/],
    ['decommission', 422, /CLUSTER_TOO_SMALL/],
  ];
  for (const [path, expected, text] of refusals) {
    const [code, body] = await post(cluster.at(0), `/api/v1/admin/cluster/${path}`);
    assert.equal(code, expected, path);
    assert.match(body, text);
  }
});

test('writes continue while one node is down, and it returns with its name and store', async () => {
  const { name, store } = await status(cluster.at(2));
  await cluster.at(2).node.close();
  const nowMs = Date.now();
  for (const { url } of nodes.slice(0, 2)) {
    const body = writeBody(Array.from({ length: 20 }, (_, i) => oneSample({ __name__: 'b', i: `${i}` }, nowMs, i)));
    assert.equal((await postWrite(url, body)).status, 204);
  }
  await until(async () => (await status(cluster.at(0))).tolerance?.level === 'none', 'the failure is told');
  const { tolerance, events, members } = await status(cluster.at(0));
  assert.equal(tolerance?.text, `The cluster cannot lose another node: ${name} does not respond.`);
  assert.deepEqual([events?.[0]?.node, events?.[0]?.level], [name, 'warning']);
  assert.match(events?.[0]?.risk ?? '', /^Nothing is lost.*If one more node fails, writes are refused/);
  assert.deepEqual(
    members.map(({ presence }) => presence),
    ['here', 'here', 'away'],
  );
  await cluster.startAgain(2);
  await cluster.ready();
  await until(async () => (await status(cluster.at(0))).tolerance?.level === 'full', 'it is whole again');
  const page = await status(cluster.at(2));
  assert.deepEqual([page.name, page.store, page.state], [name, store, 'active']);
  assert.deepEqual(page.losses, []);
});

test('the directory of a member can’t be started as a single node by mistake', async () => {
  const { node, disk } = cluster.at(2);
  await node.close();
  await assert.rejects(startTestNode(disk), /CLUSTER_EXPECTED: .*--peers/);
  await cluster.startAgain(2);
});

test('a single node says so, and refuses cluster operations', async () => {
  const alone = await startTestNode();
  try {
    const { state, tolerance, vitals } = await status(alone);
    assert.deepEqual([state, tolerance?.level, vitals?.version], ['standalone', 'none', '1.2.3']);
    const [code, body] = await post(alone, '/api/v1/admin/cluster/decommission');
    assert.equal(code, 400);
    assert.match(body, /CLUSTER_STANDALONE/);
  } finally {
    await alone.node.close();
  }
});
