// Several workers evaluate one large range query, with the same result as a single worker.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SimDisk } from '../../sim/disk.ts';
import { dayMs, hourMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { postWrite, startTestNode, until, writeBody } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const seriesCount = 30;
const rangeMs = 2 * dayMs;
/** Long ago, so that the nodes of a cluster soon know that their copies are equal. */
const endMs = Math.floor(Date.now() / hourMs) * hourMs - 3 * rangeMs;

/** One sample per hour for each series. */
function soldTotal(): Uint8Array<ArrayBuffer> {
  const timestampsMs = Float64Array.from({ length: rangeMs / hourMs + 1 }, (_, i) => endMs - rangeMs + i * hourMs);
  return writeBody(
    Array.from({ length: seriesCount }, (_, i) => ({
      labels: ['__name__', 'sold_total', 'shop', `${i}`],
      timestampsMs,
      values: timestampsMs.map((timeMs) => (i + 1) * ((timeMs - endMs + rangeMs) / hourMs)),
    })),
  );
}

interface Answer {
  readonly status: string;
  readonly warnings?: readonly string[];
}

async function askSince(url: string, startMs: number, untilMs = endMs): Promise<Answer> {
  const form = new URLSearchParams({
    query: 'sum(increase(sold_total[3h]))',
    start: `${startMs / 1000}`,
    end: `${untilMs / 1000}`,
    step: '3600',
    partial_response: 'true',
  });
  return (await (await fetch(`${url}/api/v1/query_range?${form}`)).json()) as Answer;
}

async function assertHelped(url: string): Promise<void> {
  assert.equal((await postWrite(url, soldTotal())).status, 204);
  const ask = (): Promise<Answer> => askSince(url, endMs - rangeMs);
  const partsShared = async (): Promise<number> => {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return Number(/^timbala_query_parts_shared_total (\d+)/m.exec(metrics)?.[1]);
  };
  assert.equal(await partsShared(), 0);
  // The first query has no other worker to help.
  const alone = await ask();
  assert.match(JSON.stringify(alone), /"status":"success".*"values":\[\[/);
  await until(async () => {
    assert.deepEqual(await ask(), alone);
    return (await partsShared()) > 0;
  }, 'another worker helps');
}

test('an idle worker of a cluster member helps, if no other node has to be read', async () => {
  const cluster = new TestCluster(await freePorts(3));
  try {
    await cluster.start();
    await cluster.ready();
    await assertHelped(cluster.at(0).url);
  } finally {
    await cluster.close();
  }
});

test('an idle worker evaluates some steps of a large query', async () => {
  const { node, url } = await startTestNode();
  try {
    await node.ready;
    await assertHelped(url);
  } finally {
    await node.close();
  }
});

test('warnings include what only the other worker could not read', async () => {
  const disk = new SimDisk();
  const before = await startTestNode(disk);
  await before.node.ready;
  assert.equal((await postWrite(before.url, soldTotal())).status, 204);
  await fetch(`${before.url}/internal/flush`, { method: 'POST' });
  await before.node.close();
  for (const { name } of disk.list('parts')) {
    const pages = disk.open(`parts/${name}/pages`, 'write');
    pages.write(new Uint8Array(32).fill(0xa5), Math.floor(pages.sizeBytes() / 2));
    pages.close();
  }
  const { node, url } = await startTestNode(disk);
  try {
    await node.ready;
    // The first query starts another worker, which can help with a later one.
    for (let question = 0; question < 10; question++) {
      // The worker that got the query evaluates the second half of the steps, which have no samples.
      const { status, warnings = [] } = await askSince(url, endMs - rangeMs, endMs + 2 * rangeMs);
      assert.equal(status, 'success');
      assert.match(warnings.join(), /data file \d+ is damaged/, `question ${question}`);
      await sleep(50);
    }
  } finally {
    await node.close();
  }
});
