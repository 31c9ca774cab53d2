// The two pods of the Prometheus operator, before and after the node is told about their label.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import type { NodeStatusPage } from '../../src/api/index.ts';
import { startTestNode, type TestNode } from '../fixtures/server/node.ts';
import type { Scrape } from './model.ts';
import { ask } from './readers.ts';
import { sentSeries, write } from './targets.ts';

const nowMs = Date.now();

function scrapes(lateMs: number, ...kinds: Scrape['kind'][]): Scrape[] {
  return kinds.map((kind, i) => ({ timeMs: nowMs - (60 - 15 * i) * secondMs + lateMs, kind, value: 7, startMs: 0 }));
}

async function pairProblems({ url }: TestNode): Promise<string[]> {
  const { problems } = await ask<NodeStatusPage>(url, 'status/node');
  return problems.map(({ what, remedy }) => `${what} ${remedy}`).filter((text) => text.includes('--replica-labels'));
}

async function sumOf({ url }: TestNode, query: string): Promise<string | undefined> {
  return (await ask<{ result: { value: [number, string] }[] }>(url, 'query', { query })).result[0]?.value[1];
}

test('the status names the label of a pair, and the option unites what is stored already', async (t) => {
  let running = await startTestNode();
  t.after(() => running.node.close());
  await running.node.ready;
  const ofPod = (name: string, pod: number): Record<string, string> => ({
    __name__: name,
    job: 'api',
    instance: 'x',
    prometheus_replica: pod === 0 ? 'north' : 'south',
  });
  await write(running.url, [
    sentSeries(ofPod('queued', 0), scrapes(0, 'float', 'float', 'float')),
    sentSeries(ofPod('seconds', 0), scrapes(0, 'histogram', 'histogram', 'stale')),
  ]);
  assert.deepEqual(await pairProblems(running), [], 'one server is no pair');
  await write(running.url, [
    sentSeries(ofPod('queued', 1), scrapes(secondMs, 'float', 'float', 'float')),
    sentSeries(ofPod('seconds', 1), scrapes(secondMs, 'histogram', 'histogram')),
  ]);
  assert.equal(await sumOf(running, 'sum(queued)'), '14');
  assert.match(
    String(await pairProblems(running)),
    /only in the label prometheus_replica\..* --replica-labels=prometheus_replica\./,
  );

  await running.node.close();
  running = await startTestNode(running.disk, { 'replica-labels': 'replica, prometheus_replica' });
  await running.node.ready;
  assert.equal(await sumOf(running, 'sum(queued)'), '7');
  assert.equal(await sumOf(running, 'histogram_count(sum(seconds))'), '7');
  assert.equal(await sumOf(running, 'sum(queued{prometheus_replica!=""})'), '14');
  const federated = await (await fetch(`${running.url}/federate?match[]=queued`)).text();
  assert.equal(federated, `# TYPE queued untyped\nqueued{instance="x",job="api"} 7 ${nowMs - 30 * secondMs}\n`);
  await write(
    running.url,
    [0, 1].map((pod) => sentSeries(ofPod('later', pod), scrapes(0, 'float'))),
  );
  assert.deepEqual(await pairProblems(running), []);
});

test('a label `replica` that targets have themselves is no sign of a pair', async (t) => {
  const running = await startTestNode();
  t.after(() => running.node.close());
  await running.node.ready;
  const labelSets = [
    // Each replica of a database is a target.
    { __name__: 'connections', job: 'db', instance: 'a', replica: '0' },
    { __name__: 'connections', job: 'db', instance: 'b', replica: '1' },
    // One exporter reports on several replicas.
    { __name__: 'up', job: 'exporter', instance: 'c' },
    { __name__: 'lag', job: 'exporter', instance: 'c', replica: '0' },
    { __name__: 'lag', job: 'exporter', instance: 'c', replica: '1' },
  ];
  await write(
    running.url,
    labelSets.map((labels) => sentSeries(labels, scrapes(0, 'float'))),
  );
  assert.deepEqual(await pairProblems(running), []);
});
