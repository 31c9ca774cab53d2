// Real nodes that are planned for many CPUs copy and check parts in several threads, in a fill and in a restore.
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { gib, minuteMs, secondMs } from '../../src/base/index.ts';
import { NodeDisk } from '../../src/node/index.ts';
import { openPart, PartCaches } from '../../src/storage/index.ts';
import { PagesKernel } from '../../src/wasm/index.ts';
import { post, timbala } from '../backups/support.ts';
import { loadTestModule } from '../fixtures/wasm/modules.ts';
import { bucketStatusOf } from '../support/bucket-gate.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startTimbala } from '../support/servers.ts';
import { threadsOf } from '../support/usage.ts';
import { writeHistory } from '../support/written-history.ts';

const history = temporaryDirectory('history');
after(() => removeDirectory(history));
/** Each part has enough samples for six threads. */
const written = writeHistory(history, { windowsCount: 3, seriesCount: 140, intervalMs: 15 * secondMs });
const historyEndMs = Math.max(...written.map(({ meta }) => meta.endMs));

/** The digests of the old samples in a data directory, from parts that pass their check. */
function digestsIn(directory: string): string[] {
  const disk = new NodeDisk(directory);
  const kernel = new PagesKernel(loadTestModule('pages'));
  const digests = readdirSync(join(directory, 'parts')).flatMap((name) => {
    using part = openPart(disk, `parts/${name}`, kernel, new PartCaches());
    if (part.meta.startMs >= historyEndMs) return [];
    assert.deepEqual(part.verify(), { derived: undefined, lacking: undefined });
    return part.digests().map(({ partition, count, sum }) => `${part.meta.minTimeMs} ${partition} ${count} ${sum}`);
  });
  return digests.sort();
}

/** A helper starts only while all threads before it have a job. So with five, the node has had six jobs at once. */
const helpersCount = ({ pid }: ServerProcess): number =>
  [...threadsOf(pid).values()].filter(({ name }) => name === 'piece-helper').length;

/** A cluster of one node that has the history. */
async function founded(t: TestContext, memory: string, ...more: string[]): Promise<LocalCluster> {
  const directory = temporaryDirectory('fill');
  cpSync(history, join(directory, 'A', 'data'), { recursive: true });
  const extraArguments = ['--processors=16', `--memory=${memory}`, ...more];
  const cluster = await LocalCluster.start({ directory, nodesCount: 1, extraArguments });
  t.after(() => cluster.kill().then(() => removeDirectory(directory)));
  return cluster;
}

async function untilFilled(cluster: LocalCluster, node: LocalNode): Promise<void> {
  const isFilled = await cluster.until(
    5 * minuteMs,
    (statuses) => statuses.every(({ marks, fill }) => marks.partitionsCount === 0 && !fill),
    500,
  );
  assert.ok(isFilled, node.process.logTail());
  const log = readFileSync(node.process.logFile, 'utf8');
  assert.doesNotMatch(log, /piece-worker-died|derived-data-wrong/);
  for (const { meta } of written) assert.match(log, new RegExp(`"fromMs":${meta.startMs}.*"window-filled"`));
}

test('a large node checks in six threads at once, and a kill meanwhile loses nothing', async (t) => {
  const cluster = await founded(t, '16GiB');
  const node = await cluster.add();
  const data = join(node.directory, 'data');
  const isChecking = (): boolean => helpersCount(node.process) >= 5;
  while (!isChecking() && (await node.status())?.fill?.windowsDoneCount !== written.length)
    await sleep(20, undefined, { signal: t.signal });
  assert.ok(isChecking(), `${helpersCount(node.process)} helpers`);
  await node.kill();
  assert.ok(readdirSync(join(data, 'parts')).some((name) => name.endsWith('.tmp')));

  await node.spawn();
  await node.ready();
  await untilFilled(cluster, node);
  const { peakBytes } = node.process.memory();
  t.diagnostic(`${helpersCount(node.process)} helpers, ${Math.round(peakBytes / 1e6)} MB`);
  // This is what the plan allows for an idle member, its piece worker and six helpers.
  assert.ok(peakBytes < gib, `${peakBytes} bytes`);
  assert.equal((await node.process.stop()).code, 0);
  assert.deepEqual(digestsIn(data), digestsIn(history));
});

test('a node with a GiB starts no helper', async (t) => {
  const cluster = await founded(t, '1GiB');
  const node = await cluster.add();
  await untilFilled(cluster, node);
  assert.equal(helpersCount(node.process), 0);
});

test('the helpers of a sender read from the bucket, and leave out what is deleted', async (t) => {
  const directory = temporaryDirectory('bucket');
  const url = join(directory, 'bucket');
  const configFile = join(directory, 'timbala.yml');
  mkdirSync(url);
  writeFileSync(configFile, JSON.stringify({ timbala: { bucket: { url, after: '1d' } } }));
  const cluster = await founded(t, '16GiB', `--config-file=${configFile}`);
  t.after(() => removeDirectory(directory));
  const [sender] = cluster.nodes as [LocalNode];
  await post(sender.url, '/internal/compact');
  while ((await bucketStatusOf(sender.url))?.partsCount !== written.length)
    await sleep(200, undefined, { signal: t.signal });
  await post(sender.url, `/api/v1/admin/tsdb/delete_series?match[]=history_000001{instance="host-1"}`);
  const node = await cluster.add();
  let helpersCountMax = 0;
  const watching = setInterval(() => (helpersCountMax = Math.max(helpersCountMax, helpersCount(sender.process))), 200);
  await untilFilled(cluster, node).finally(() => clearInterval(watching));
  assert.ok(helpersCountMax > 0);
  await sender.kill();
  const query = 'sum by (instance) (count_over_time(history_000001[1y]))';
  const { data } = await new PrometheusApi(node.url).call<{ result: { value: unknown[] }[] }>('query', { query });
  assert.deepEqual(
    data?.result.map(({ value }) => value[1]),
    Array<string>(9).fill(`${3 * 32 * 5760}`),
  );
});

test('a restore checks the one part of a day in several threads', async (t) => {
  const directory = temporaryDirectory('restore');
  const [from, to, place] = ['from', 'to', 'backups'].map((name) => join(directory, name)) as [string, string, string];
  mkdirSync(join(from, 'data'), { recursive: true });
  writeHistory(join(from, 'data'), { windowsCount: 1, seriesCount: 2200, intervalMs: 15 * secondMs, daysCount: 1 });
  const extraArguments = ['--processors=16', '--memory=16GiB'];
  const origin = await startTimbala({ directory: from });
  const node = await startTimbala({ directory: to, extraArguments });
  t.after(() => Promise.all([origin.kill(), node.kill()]).then(() => removeDirectory(directory)));
  await timbala(['backup', `--to=${place}`, `--http-addr=${origin.url}`]);
  await timbala(['restore', `--from=${place}`, `--http-addr=${node.url}`]);
  assert.equal(helpersCount(node), 2);
  await node.stop();
  assert.deepEqual(digestsIn(join(to, 'data')), digestsIn(join(from, 'data')));
});
