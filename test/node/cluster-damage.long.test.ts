// A query on a cluster member finds a damaged part. Setting the part aside takes as long as reading all of it. Until
// then, the node reads the samples from other nodes.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { hourMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import {
  clusterStatusOf,
  oneSample,
  postWrite,
  streamedSeries,
  type TestNode,
  until,
  writeBody,
} from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';

const cluster = new TestCluster(await freePorts(3));
const seriesCount = 300;
const atMs = Date.now() - 26 * hourMs;

before(async () => {
  await cluster.start();
  await cluster.ready();
});
after(() => cluster.close());

function damage({ disk }: TestNode): void {
  for (const { name } of disk.list('parts')) {
    const pages = disk.open(`parts/${name}/pages`, 'write');
    pages.write(new Uint8Array(32).fill(0xa5), Math.floor(pages.sizeBytes() / 2));
    pages.close();
  }
}

test('samples of a damaged part are read from other nodes', async () => {
  const series = Array.from({ length: seriesCount }, (_, i) => oneSample({ __name__: 'rot', i: `${i}` }, atMs, i / 7));
  assert.equal((await postWrite(cluster.at(0).url, writeBody(series))).status, 204);
  const holdTheSame = async (): Promise<boolean> =>
    (await Promise.all(cluster.nodes.map(clusterStatusOf))).every(({ marks }) => marks?.dueCount === 0);
  await until(holdTheSame, 'all hold the same');
  for (const { url } of cluster.nodes) await fetch(`${url}/internal/flush`, { method: 'POST' });

  const { url, log } = cluster.at(1);
  damage(cluster.at(1));
  const answer = await fetch(`${url}/api/v1/query?query=count(rot)&time=${atMs / 1000}`);
  const { data, warnings } = (await answer.json()) as { data: { result: { value: unknown[] }[] }; warnings?: string[] };
  assert.deepEqual([data.result[0]?.value[1], warnings], [`${seriesCount}`, undefined]);
  await until(() => log.lines.some(({ event }) => event === 'part-damaged'), 'the damage is told');
});

test('a stream that finds damage is cut off, and complete when it is requested again', async () => {
  damage(cluster.at(2));
  const read = (): Promise<string[]> => streamedSeries(cluster.at(2).url, 'rot', atMs, atMs);
  await assert.rejects(read(), /READ_INCOMPLETE: data file \d+ is damaged/);
  assert.equal((await read()).length, seriesCount);
});
