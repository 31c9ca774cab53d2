// Real processes of earlier releases beside this version: what the cluster state has gained since does not disturb them, and a
// release that can't read the cluster's samples does not get in.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import { countingHistograms } from '../fixtures/model/histograms.ts';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { encodeHistogramMessage, encodeLabelFields, WriteRequestBuilder, wrapSnappy } from '../../src/wire/index.ts';
import { countOf, limitsOf, many, problemsOf, setLimits, write as writeAccepted } from '../node/limits-support.ts';
import { release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';

const sampleMs = Date.now() - 5 * hourMs;

/** Nodes of these checkouts, which are not started yet; undefined is this one. The first three are the peers of all. */
async function prepare(t: TestContext, checkouts: readonly (string | undefined)[]): Promise<LocalNode[]> {
  const root = temporaryDirectory('older-members');
  const ports = await freePorts(checkouts.length);
  const peers = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const nodes = await Promise.all(
    ports.map((gossipPort, index) => {
      const label = `${index}`;
      return LocalNode.prepare({ label, directory: join(root, label), gossipPort, peers, checkout: checkouts[index] });
    }),
  );
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    removeDirectory(root);
  });
  return nodes;
}

async function start(...nodes: readonly LocalNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.spawn()));
  await Promise.all(nodes.map((node) => node.ready()));
}

async function valueOf({ url }: LocalNode, query: string): Promise<string | undefined> {
  const { data } = await new PrometheusApi(url).query({ query, timeMs: Date.now() });
  return data?.resultType === 'vector' ? data.result[0]?.value?.[1] : undefined;
}

const admin = async ({ url }: LocalNode, path: string): Promise<number> =>
  (await fetch(`${url}/api/v1/admin/${path}`, { method: 'POST' })).status;

async function agree(nodes: readonly LocalNode[]): Promise<void> {
  const hashes = async (): Promise<Set<string | undefined>> =>
    new Set(await Promise.all(nodes.map(async (node) => (await node.status())?.recordHash)));
  await until(async () => (await hashes()).size === 1, 'all have the same cluster state');
}

test('beside members of release 0.2.0, deletes work and a refused one does not return', async (t) => {
  const nodes = await prepare(t, [undefined, release('0.2.0'), release('0.2.0')]);
  const [a, b, c] = nodes as [LocalNode, LocalNode, LocalNode];
  await start(a, b, c);
  const write = (node: LocalNode, value: number): Promise<void> =>
    until(
      async () => (await postWrite(node.url, writeBody([oneSample({ __name__: 'meter' }, sampleMs, value)]))).ok,
      'the write is acknowledged',
    );
  const remove = (node: LocalNode): Promise<number> => admin(node, 'tsdb/delete_series?match[]=meter');
  const assertValue = async (value: string | undefined): Promise<void> => {
    await agree(nodes);
    for (const node of nodes) assert.equal(await valueOf(node, 'last_over_time(meter[6h])'), value);
  };
  await write(a, 9999);
  assert.equal(await remove(a), 204);
  await assertValue(undefined);

  await write(b, 999);
  await Promise.all([b.kill(), c.kill()]);
  assert.equal(await remove(a), 503);
  await a.kill();
  await start(b, c);
  await until(async () => (await remove(b)) === 204, 'the repeated delete is acknowledged');
  await write(b, 10);
  await start(a);
  await assertValue('10');

  await c.kill();
  assert.equal(await admin(a, 'cluster/decommission?force=true'), 204);
  assert.equal(await admin(a, 'cluster/recommission'), 204);
  await start(c);
  await assertValue('10');
});

test('release 0.1.0 does not join a cluster that stores histograms, and the status names it', async (t) => {
  const nodes = await prepare(t, [undefined, undefined, undefined, release('0.1.0')]);
  const [a, b, c, older] = nodes as [LocalNode, LocalNode, LocalNode, LocalNode];
  await start(a, b, c);
  const histograms = countingHistograms(new SeededRandom(1), 4, 9);
  const write = async (node: LocalNode, index: number): Promise<void> => {
    const builder = new WriteRequestBuilder();
    const message = encodeHistogramMessage(histograms[index] ?? assert.fail(), sampleMs + index);
    builder.addSeries(encodeLabelFields([['__name__', 'latency']]), [], new Float64Array(0), 0, 0, [message]);
    assert.equal((await postWrite(node.url, wrapSnappy(builder.take().slice()))).status, 204);
  };
  await write(a, 0);
  await agree([a, b, c]);
  await older.spawn();
  const note = `${older.gossipAddress} can't join`;
  await until(async () => (await a.status())?.underWay.join().includes(note) ?? false, 'the status names the node');
  for (const [index, node] of [a, b, c].entries()) await write(node, index + 1);
  assert.equal(await valueOf(b, 'count_over_time(latency[6h])'), '4');
  assert.equal((await a.status())?.members.length, 3);
});

for (const away of ['release 0.2.0', 'this version']) {
  test(`a member of ${away} that has missed many windows is repaired by members of the other`, async (t) => {
    const [ofAway, ofOthers] = away === 'this version' ? [undefined, release('0.2.0')] : [release('0.2.0'), undefined];
    const nodes = await prepare(t, [ofOthers, ofOthers, ofAway]);
    const [a, b, c] = nodes as [LocalNode, LocalNode, LocalNode];
    /** In more windows than a node keeps marks of, and in several windows of parts. */
    const write = async (offsetMs: number): Promise<void> => {
      for (let index = 0; index < 40; index++) {
        const body = writeBody([oneSample({ __name__: 'meter' }, sampleMs - index * 50 * hourMs - offsetMs, 1)]);
        await until(async () => (await postWrite(a.url, body)).ok, 'the write is acknowledged');
      }
    };
    /** After an owner was away, repair may pause for a minute. */
    const repaired = async (): Promise<void> => {
      for (const endMs = Date.now() + 2 * minuteMs; ; await sleep(200)) {
        const statuses = await Promise.all(nodes.map((node) => node.status()));
        if (statuses.every((status) => status?.marks.dueCount === 0)) return;
        assert.ok(Date.now() < endMs, 'marks are left');
      }
    };
    await start(a, b, c);
    await write(0);
    await repaired();
    await c.kill();
    await write(1);
    assert.ok(((await a.status())?.marks.partitionsCount ?? 0) > 0);
    await start(c);
    await repaired();
    await Promise.all([a.kill(), b.kill()]);
    assert.equal(await valueOf(c, 'count_over_time(meter[100d])'), '80');
  });
}

test('beside a member that is set back to release 0.2.0, the others hold their limits, and name it', async (t) => {
  const [a, b, c] = (await prepare(t, [undefined, undefined, undefined])) as [LocalNode, LocalNode, LocalNode];
  await start(a, b, c);
  await setLimits([a, b, c], 'series_per_metric: 30', 30);
  await c.stop();
  const gossipPort = Number(c.gossipAddress.split(':')[1]);
  const { label, directory } = c;
  const old = await LocalNode.prepare({
    label,
    directory,
    gossipPort,
    peers: [a.gossipAddress],
    checkout: release('0.2.0'),
  });
  t.after(() => old.kill());
  await start(old);
  assert.equal(await writeAccepted(old, many('flood', 40)), 40);
  for (const node of [a, b]) {
    await until(async () => (await limitsOf(node)).largest[0]?.activeCount === 40, 'the node has them');
    assert.equal(await writeAccepted(node, many('flood', 100)), 40);
  }
  assert.equal(await countOf(old, 'flood'), 40);
  const named = `${old.gossipAddress} runs an earlier version, which neither drops nor limits`;
  assert((await problemsOf(a)).some(({ what }) => what.startsWith(named)));
  await old.kill();
});
