// Three whole nodes in one process, with nothing simulated: real storage on disk, peer connections on sockets, the real clock.
// The promises are the simulator's to prove; this shows that the real parts fit together.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { windowMs } from '../../src/base/index.ts';
import { allOf, type ClusterNode } from '../../src/cluster/index.ts';
import { Matcher, SampleBuffer } from '../../src/model/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { AnswerUnion } from '../../src/distributed/read/answer-union.ts';
import { encodeWanted } from '../../src/distributed/read/wanted.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { freePorts } from '../support/ports.ts';
import { startMachine, until } from './socket-machines.ts';

const seriesCount = 60;
const names = ['a', 'b', 'c'];
const intervalMs = 1_000;
// In a window that has ended, so that its replicas are compared.
const startMs = Math.floor(Date.now() / windowMs) * windowMs - 1.5 * windowMs;
const root = mkdtempSync(join(tmpdir(), 'timbala-cluster-'));
const start = (name: string, port: number, peers: readonly string[]) =>
  startMachine({ name, port, peers, disk: new NodeDisk(join(root, name)) });

/** One sample of each series. */
function bodyAt(step: number): Uint8Array {
  const series = Array.from({ length: seriesCount }, (_, i) => ({
    labels: ['__name__', 'sample', 'series', `${i}`],
    timestampsMs: [startMs + step * intervalMs],
    values: Float64Array.of(step * 1_000 + i),
  }));
  return wrapSnappy(encodeWriteRequest(series));
}

async function write(node: ClusterNode, step: number): Promise<void> {
  const decoded = await node.state.store.decode(bodyAt(step));
  try {
    await node.write(decoded);
  } finally {
    decoded.release();
  }
}

/** How many samples of these steps a query at the node sees; all of them must be right, and nothing may be missing. */
async function samplesSeen(node: ClusterNode, stepsCount: number): Promise<number> {
  const fromMs = startMs;
  const toMs = startMs + stepsCount * intervalMs;
  const matchers = [new Matcher('__name__', '=', 'sample')];
  const wanted = encodeWanted({ kind: 'samples', requests: [{ matchers, startMs: fromMs, endMs: toMs }] });
  const { frames, warnings } = await node.read({ fromMs, toMs, wanted });
  assert.deepEqual(warnings, []);
  let count = 0;
  const union = new AnswerUnion(1);
  for (const { from, overlapsOwn, frame } of frames) union.add(`${from} ${overlapsOwn}`, frame);
  for (const series of union.series(0, [])) {
    const buffer = new SampleBuffer();
    series.read(buffer);
    const index = Number(series.labels.get('series'));
    for (let i = 0; i < buffer.count; i++) {
      const step = ((buffer.timestampsMs[i] ?? 0) - startMs) / intervalMs;
      assert.equal(buffer.values[i], step * 1_000 + index);
    }
    count += buffer.count;
  }
  return count;
}

test('three nodes replicate, do without one, and fill it in when it comes back', async () => {
  const ports = await freePorts(3);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const startAll = names.map((name, i) => start(name, ports[i] ?? 0, addresses));
  const machines = new Map((await Promise.all(startAll)).map((machine) => [machine.name, machine]));
  const keepAlive = setInterval(() => undefined, 100); // the clock's timers do not keep a process alive
  after(() => {
    clearInterval(keepAlive);
    for (const { links } of machines.values()) links.close();
    rmSync(root, { recursive: true });
  });
  const nodes = new Map(
    await Promise.all([...machines.values()].map(async ({ name, found }) => [name, await found()] as const)),
  );
  const nodeOf = (name: string): ClusterNode => {
    const node = nodes.get(name);
    assert.ok(node);
    return node;
  };
  const actives = (): number[] => [...nodes.values()].map(({ state }) => state.clusterState.actives.length);
  await until(
    () => actives().every((count) => count === 3),
    () => `active members: ${actives().join()}`,
  );

  for (let step = 0; step < 12; step++) await write(nodeOf(names[step % 3] ?? ''), step);
  for (const node of nodes.values()) assert.equal(await samplesSeen(node, 12), 12 * seriesCount);

  await machines.get('c')?.stop(nodeOf('c'));
  for (let step = 12; step < 20; step++) await write(nodeOf(names[step % 2] ?? ''), step);
  for (const name of ['a', 'b']) assert.equal(await samplesSeen(nodeOf(name), 20), 20 * seriesCount);

  machines.set('c', await start('c', ports[2] ?? 0, addresses));
  nodes.set('c', (await machines.get('c')?.found()) ?? assert.fail());
  const marks = (): number[] => [...nodes.values()].map(({ state }) => state.marks.count);
  await until(
    () => marks().every((count) => count === 0),
    () => `marked cells: ${marks().join()}`,
  );
  const held = await Promise.all(
    [...nodes.values()].map(async ({ state: { store } }) => {
      const partitions = await store.heldPartitions();
      const digests = await store.digests(allOf(partitions));
      return digests.flat().reduce((sum, { samplesCount }) => sum + samplesCount, 0);
    }),
  );
  assert.deepEqual(
    held,
    [20, 20, 20].map((steps) => steps * seriesCount),
  );
  assert.equal(await samplesSeen(nodeOf('c'), 20), 20 * seriesCount);
  for (const { name, stop } of machines.values()) await stop(nodeOf(name));
});
