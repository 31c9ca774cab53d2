// Two values at one timestamp leave a trace that leads to the series, on a single node and in a cluster. Nothing else does.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { freePorts } from '../support/ports.ts';
import type { Scrape } from './model.ts';
import { sentSeries, write } from './targets.ts';
import { minuteMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { clusterStatusOf, startTestNode, type TestNode, until } from '../fixtures/server/node.ts';

const firstMs = Date.now() - 30 * minuteMs;
const cluster = new TestCluster(await freePorts(3));

before(async () => {
  await cluster.start();
  await cluster.ready();
});

after(() => cluster.close());

/** One sample a minute, with these values. */
function scrapes(kind: Scrape['kind'], values: readonly number[], first = 0): Scrape[] {
  return values.map((value, i) => ({ timeMs: firstMs + (first + i) * minuteMs, kind, value, startMs: 0 }));
}

function send({ url }: TestNode, name: string, sent: readonly Scrape[]): Promise<void> {
  return write(url, [sentSeries({ __name__: name, job: 'shop' }, sent)]);
}

async function countOf({ url }: TestNode): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(/^timbala_conflicting_samples_total (\d+)$/m.exec(text)?.[1]);
}

function linesOf({ log }: TestNode): string[] {
  const lines = log.lines.filter(({ event }) => event === 'samples-conflict');
  return lines.map(
    ({ fields }) => `${fields['series']} ${(Number(fields['timestampMs']) - firstMs) / minuteMs} ${fields['values']}`,
  );
}

/** Writes that bring no second value, or replace a deleted one or the state of rules. */
async function sendHarmless(node: TestNode): Promise<void> {
  for (const kind of ['float', 'histogram'] as const) {
    const name = `harmless_${kind}`;
    for (let i = 0; i < 6; i++) await send(node, name, scrapes(kind, [1, 2, 3], 5));
    await send(node, name, scrapes(kind, [7, 8]));
    await send(node, name, scrapes('stale', [0], 6));
    const deleted = await fetch(`${node.url}/api/v1/admin/tsdb/delete_series?match[]=${name}`, { method: 'POST' });
    assert.equal(deleted.status, 204);
    await send(node, name, scrapes(kind, [4, 5, 6], 5));
  }
  for (const value of [-1000, 0.1]) await send(node, 'timbala_rule_group_slot', scrapes('float', [value]));
  const labels = ['__name__', 'with_exemplars'];
  for (const value of [1, 2]) {
    const exemplars = [{ labels: ['trace_id', String(value)], value, timestampMs: firstMs }];
    const starts = new Map([[firstMs, firstMs - value]]);
    await write(node.url, [{ labels, timestampsMs: [firstMs], values: Float64Array.of(1), starts, exemplars }]);
  }
}

test('a single node counts and logs second values, but not again when it replays them', async (t) => {
  let running = await startTestNode();
  t.after(() => running.node.close());
  await sendHarmless(running);
  assert.deepEqual([await countOf(running), linesOf(running)], [0, []]);

  for (const value of [30, 40]) await send(running, 'newest', scrapes('float', [value]));
  await send(running, 'lagging', scrapes('float', [1, 2, 3, 4]));
  await send(running, 'lagging', scrapes('float', [1, 9, 0]));
  await send(running, 'one_request', [...scrapes('float', [1]), ...scrapes('float', [2])]);
  for (const count of [5, 6]) await send(running, 'seconds', scrapes('histogram', [count]));
  assert.equal(await countOf(running), 5);
  assert.deepEqual(linesOf(running), [
    'newest{job="shop"} 0 30 and 40',
    'lagging{job="shop"} 1 2 and 9',
    'one_request{job="shop"} 0 1 and 2',
    'seconds{job="shop"} 0 two histograms',
  ]);

  await running.node.close();
  running = await startTestNode(running.disk);
  await running.node.ready;
  assert.deepEqual([await countOf(running), linesOf(running)], [0, []]);
});

test('the log gets one line for a metric, and ten in a minute', async (t) => {
  const running = await startTestNode();
  t.after(() => running.node.close());
  for (const value of [1, 2]) {
    const series = Array.from({ length: 300 }, (_, i) =>
      sentSeries({ __name__: `m${Math.floor(i / 10)}`, i: `${i}` }, scrapes('float', [value])),
    );
    await write(running.url, series);
  }
  assert.equal(await countOf(running), 300);
  assert.deepEqual(
    linesOf(running),
    Array.from({ length: 10 }, (_, i) => `m${i}{i="${10 * i}"} 0 1 and 2`),
  );
});

test('in a cluster, each owner reports values that were sent to different nodes, but not those that repair brings', async () => {
  await sendHarmless(cluster.at(0));
  for (const node of cluster.nodes) assert.equal(await countOf(node), 0);
  await send(cluster.at(0), 'both', scrapes('float', [30]));
  await send(cluster.at(1), 'both', scrapes('float', [40]));
  for (const node of cluster.nodes) {
    await until(async () => (await countOf(node)) === 1, 'each owner has counted the conflict');
    assert.match(String(linesOf(node)), /^both\{job="shop"\} 0 (30 and 40|40 and 30)$/);
  }

  await cluster.at(2).node.close();
  for (const value of [1, 2]) await send(cluster.at(0), 'meanwhile', scrapes('float', [value]));
  await cluster.startAgain(2);
  await cluster.ready();
  const isRepaired = async (): Promise<boolean> =>
    (await clusterStatusOf(cluster.at(2))).members.every(({ mayHoldAlone }) => !mayHoldAlone);
  await until(isRepaired, 'what was written meanwhile has its copies');
  assert.deepEqual(await Promise.all(cluster.nodes.map(countOf)), [2, 2, 0]);
});
