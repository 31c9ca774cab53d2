// Queries over a cluster of three whole nodes in one thread, over real sockets. Every node answers for the whole
// cluster: completely if one node is down, and with warnings if two are. Tests with random data and real processes are
// in test/cluster.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import {
  isReady,
  oneSample,
  postWrite,
  startTestNode,
  streamedSeries,
  type TestNode,
  until,
  writeBody,
} from '../fixtures/server/node.ts';
import { freeAddresses } from '../support/ports.ts';

const names = await freeAddresses(3);
const seriesCount = 30;
const stepsCount = 12;
const endMs = Math.floor(Date.now() / 15_000) * 15_000;
const startMs = endMs - (stepsCount - 1) * 15_000;
const nodes: TestNode[] = [];
const alone: TestNode[] = [];
// The clock's timers do not keep a process alive.
const keepAlive = setInterval(() => undefined, 100);

function nodeAt(index: number): TestNode {
  const node = nodes[index];
  assert.ok(node);
  return node;
}

before(async () => {
  const start = (name: string): Promise<TestNode> =>
    startTestNode(new SimDisk(), { 'gossip-bind-addr': name, peers: names.join() });
  nodes.push(...(await Promise.all(names.map(start))));
  alone.push(await startTestNode(new SimDisk()));
  await until(async () => (await Promise.all([...nodes, ...alone].map(isReady))).every(Boolean), 'all are ready');
  for (let step = 0; step < stepsCount; step++) {
    const timeMs = startMs + step * 15_000;
    const body = writeBody(
      Array.from({ length: seriesCount }, (_, i) =>
        oneSample({ __name__: 'asked', i: `${i}`, group: `${i % 4}` }, timeMs, step * i),
      ).concat(
        ['a', 'b'].flatMap((server, late) =>
          Array.from({ length: 5 }, (_, i) =>
            oneSample({ __name__: 'paired', __replica__: server, i: `${i}` }, timeMs + 50 * late, step * i),
          ),
        ),
      ),
    );
    for (const { url } of [nodeAt(step % 3), ...alone]) assert.equal((await postWrite(url, body)).status, 204);
  }
});

after(async () => {
  clearInterval(keepAlive);
  await Promise.all([...nodes, ...alone].map(({ node }) => node.close()));
});

const paths = [
  `query?query=asked&time=${endMs / 1000}`,
  `query?query=sum by (group) (rate(asked[1m]))&time=${endMs / 1000}`,
  `query?query=asked[2m]&time=${endMs / 1000}`,
  `query_range?query=sum by (group) (asked) / count by (group) (asked)&start=${startMs / 1000}&end=${endMs / 1000}&step=15`,
  `query_range?query=asked - asked offset 1m&start=${startMs / 1000}&end=${endMs / 1000}&step=30`,
  `query?query=sum(count_over_time(paired[1m]))&time=${endMs / 1000}`,
  `query_range?query=sum by (i) (rate(paired[1m]))&start=${startMs / 1000}&end=${endMs / 1000}&step=15`,
  `series?match[]=paired`,
  `series?match[]=asked{group="1"}&start=${startMs / 1000}&end=${endMs / 1000}`,
  `series?match[]=asked&limit=5&start=${startMs / 1000}&end=${endMs / 1000}`,
  `labels?match[]=asked`,
  `label/i/values?match[]=asked`,
  `label/i/values?match[]=asked&limit=3`,
  `label/none/values`,
  `cardinality?match[]=asked&start=${startMs / 1000}&end=${endMs / 1000}`,
  `admin/tsdb/delete_series/preview?match[]=asked{group="1"}&start=${startMs / 1000}&end=${endMs / 1000}`,
];

async function ask({ url }: TestNode, path: string): Promise<string> {
  return (await fetch(`${url}/api/v1/${encodeURI(path)}`)).text();
}

async function assertAnswersEqual(asked: readonly TestNode[]): Promise<void> {
  const [reference] = alone;
  assert.ok(reference);
  for (const path of paths) {
    const expected = await ask(reference, path);
    assert.match(expected, /^\{"status":"success"/);
    for (const node of asked) assert.equal(await ask(node, path), expected, path);
  }
}

test('every node answers like a single node that has all data', () => assertAnswersEqual(nodes));

test('every node streams the series of the whole cluster in order, like a single node', async () => {
  const [reference] = alone;
  assert.ok(reference);
  for (const metric of ['asked', 'paired']) {
    const expected = await streamedSeries(reference.url, metric, startMs, endMs);
    assert.equal(expected.length, metric === 'asked' ? seriesCount : 5);
    for (const { url } of nodes) assert.deepEqual(await streamedSeries(url, metric, startMs, endMs), expected);
  }
});

test('targets that two servers scrape count once, at every node', async () => {
  for (const node of [...nodes, ...alone]) {
    const answer = await ask(node, `query?query=sum(count_over_time(paired[1m]))&time=${endMs / 1000}`);
    assert.match(answer, /"20"/);
  }
});

test('every node reports the owners of series, and a single node reports none', async () => {
  const path = 'series/nodes?match[]=asked{i="5"}';
  const placed = async (node: TestNode): Promise<unknown> => JSON.parse(await ask(node, path)).data;
  const labels = { __name__: 'asked', i: '5', group: '1' };
  for (const node of nodes) {
    const [{ nodes: owners, ...series }] = (await placed(node)) as [{ nodes: string[]; labels: unknown }];
    assert.deepEqual(series, { labels });
    assert.deepEqual(owners.toSorted(), names);
  }
  assert.deepEqual(await placed(alone[0] as TestNode), [{ labels, nodes: [] }]);
});

test('a delete at any node applies to all, and so do later writes into its range', async () => {
  const range = `start=${(startMs + 30_000) / 1000}&end=${(startMs + 60_000) / 1000}`;
  const late = writeBody([oneSample({ __name__: 'asked', i: '7', group: '3' }, startMs + 45_001, 7)]);
  for (const { url } of [nodeAt(1), ...alone]) {
    const path = `${url}/api/v1/admin/tsdb/delete_series?match[]=asked{group="3"}&match[]=asked{i="8"}&${range}`;
    assert.equal((await fetch(encodeURI(path), { method: 'POST' })).status, 204);
  }
  for (const { url } of [nodeAt(2), ...alone]) assert.equal((await postWrite(url, late)).status, 204);
  const [reference] = alone;
  assert.ok(reference);
  const remaining = await ask(
    reference,
    `query?query=count(count_over_time(asked[31s]))&time=${(startMs + 60_000) / 1000}`,
  );
  assert.match(remaining, /"23"/);
  // The others learn of the delete with the next exchange of cluster states.
  await until(async () => {
    const answers = await Promise.all(nodes.map((node) => ask(node, `query?query=asked[10m]&time=${endMs / 1000}`)));
    const expected = await ask(reference, `query?query=asked[10m]&time=${endMs / 1000}`);
    return answers.every((answer) => answer === expected);
  }, 'all have the delete');
  await assertAnswersEqual(nodes);
});

test('a query that reaches its time limit ends with a timeout', async () => {
  const text = await ask(nodeAt(0), `query?query=asked&timeout=0.000001`);
  assert.match(text, /"errorType":"timeout"/);
});

test('without one node, answers are complete; without two, they warn of missing samples', async () => {
  await nodeAt(2).node.close();
  await assertAnswersEqual([nodeAt(0), nodeAt(1)]);
  await nodeAt(1).node.close();
  for (const path of paths) {
    const answer = JSON.parse(await ask(nodeAt(0), path));
    assert.equal(answer.status, 'success', path);
    assert.ok(
      answer.warnings.some((text: string) => text.includes(names[1] ?? '')),
      `${path}: ${answer.warnings}`,
    );
    const strictPath = `${path}${path.includes('?') ? '&' : '?'}partial_response=false`;
    const strict = await fetch(`${nodeAt(0).url}/api/v1/${encodeURI(strictPath)}`);
    assert.equal(strict.status, 503, path);
    assert.match(await strict.text(), /READ_INCOMPLETE/);
  }
});
