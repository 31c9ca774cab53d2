// /api/v1/export of real processes: its memory on a node and in a cluster, and a real VictoriaMetrics as its reader.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { mib } from '../../src/base/index.ts';
import { setStale } from '../../src/promql/memory-queryable.ts';
import { postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { countsOf, startMs, writeLoad } from '../node/export-support.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { findProgram, startTimbala, victoriaMetricsLaunch } from '../support/servers.ts';

const victoria = findProgram('victoria-metrics');

/** Reads with pauses, and asks a query in each. Returns the highest resident size of the node. */
async function readSlowly(node: ServerProcess, metric: string, samplesCount: number): Promise<number> {
  const [response] = (await once(get(`${node.url}/api/v1/export?match[]=${metric}`), 'response')) as [IncomingMessage];
  const pieces: Buffer[] = [];
  let peakBytes = 0;
  for await (const piece of response) {
    if (pieces.push(piece) % 40 !== 1) continue;
    await sleep(50);
    assert.equal((await fetch(`${node.url}/api/v1/query?query=count(up)&timeout=20s`)).status, 200);
    peakBytes = Math.max(peakBytes, node.memory().residentBytes);
  }
  assert.equal(countsOf(Buffer.concat(pieces).toString()).samplesCount, samplesCount);
  return peakBytes;
}

async function startNodes(t: TestContext, count: number): Promise<[ServerProcess, ...ServerProcess[]]> {
  const directory = temporaryDirectory('export');
  const names = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const start = (name: string): Promise<ServerProcess> =>
    startTimbala({
      directory: join(directory, name),
      extraArguments: [
        '--memory=768MiB',
        ...(count > 1 ? [`--gossip-bind-addr=${name}`, `--peers=${names.join()}`] : []),
      ],
    });
  const nodes = await Promise.all(names.map(start));
  t.after(() => Promise.all(nodes.map((node) => node.stop())).finally(() => removeDirectory(directory)));
  return nodes as [ServerProcess];
}

for (const [where, nodesCount] of Object.entries({ 'a node': 1, 'a cluster': 4 })) {
  test(`on ${where}, ten times the samples to a slow client take no more memory, and queries go on`, async (t) => {
    const nodes = await startNodes(t, nodesCount);
    const [node] = nodes;
    await writeLoad(node.url, 100, 5000, 'small');
    await writeLoad(node.url, 100, 50_000, 'large');
    for (const { url } of nodes) assert.ok((await fetch(`${url}/internal/flush`, { method: 'POST' })).ok);
    // The heaps of its threads first grow to their usual size.
    let smallBytes = 0;
    for (let round = 0; round < 5; round++) smallBytes = Math.max(smallBytes, await readSlowly(node, 'small', 500_000));
    const largeBytes = await readSlowly(node, 'large', 5_000_000);
    t.diagnostic(
      `resident: ${Math.round(smallBytes / mib)} MiB, and ${Math.round(largeBytes / mib)} MiB for ten times the samples`,
    );
    // The further samples have 72 MB, and their text 100 MB. The margin is for caches and garbage.
    assert.ok(largeBytes < smallBytes + 40 * mib);
  });
}

test(
  'VictoriaMetrics imports an export, and then answers the same request with the same series and times',
  { skip: !victoria && 'SKIPPED, NOT PROVED: victoria-metrics is not on the PATH' },
  async (t) => {
    const [node] = await startNodes(t, 1);
    const directory = temporaryDirectory('export');
    const peer = await ServerProcess.start(await victoriaMetricsLaunch({ binary: victoria ?? '', directory }));
    t.after(() => peer.stop().finally(() => removeDirectory(directory)));
    await writeLoad(node.url, 3, 120_000);
    const values = Float64Array.of(Infinity, -Infinity, 1e-7, 0);
    setStale(values, 3);
    const timestampsMs = Array.from(values, (_, step) => startMs + 2000 * step);
    const labelsOf = (server: string) => ['__name__', 'load', '__replica__', server, 'text', 'a "b"\\\n é'];
    await postWrite(
      node.url,
      writeBody(['a', 'b'].map((server) => ({ labels: labelsOf(server), timestampsMs, values }))),
    );

    const textOf = async ({ url }: ServerProcess, form = ''): Promise<string> =>
      (await fetch(`${url}/api/v1/export?match[]=load&${form}`)).text();
    const timesOf = async (server: ServerProcess, form?: string): Promise<Map<string, number[]>> => {
      const times = new Map<string, number[]>();
      for (const line of (await textOf(server, form)).split('\n').slice(0, -1)) {
        const parsed = JSON.parse(line) as { metric: object; values: unknown[]; timestamps: number[] };
        // VictoriaMetrics accepts a line with stale markers, but does not export them.
        const timestamps = parsed.timestamps.filter((_, at) => parsed.values[at] !== null);
        const key = Object.entries(parsed.metric).map(String).sort().join();
        times.set(key, (times.get(key) ?? []).concat(timestamps));
      }
      return times;
    };
    assert.ok((await fetch(`${peer.url}/api/v1/import`, { method: 'POST', body: await textOf(node) })).ok);
    await until(async () => {
      await fetch(`${peer.url}/internal/force_flush`, { method: 'POST' });
      return [...(await timesOf(peer)).values()].flat().length >= 360_006;
    }, 'VictoriaMetrics shows all samples');
    const day = new Date(startMs).toISOString().slice(0, 10);
    for (const form of [
      '',
      `start=${startMs + 1000}&end=${startMs / 1000 + 4}&max_rows_per_line=2`,
      `end=${day}T01Z`,
    ]) {
      const ours = await timesOf(node, form);
      assert.equal(ours.size, 5);
      assert.deepEqual(await timesOf(peer, form), ours, form);
    }
  },
);
