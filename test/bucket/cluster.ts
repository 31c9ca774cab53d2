// Three real nodes with SeaweedFS as their bucket, beside one node whose parts stay on its disk. All get the same history, and must give
// the same answers to random queries, whatever happens to the cluster and to the bucket.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs, minuteMs, SeededRandom } from '../../src/base/index.ts';
import type { InstantQuery, RangeQuery } from '../../src/promql/index.ts';
import type { ListedStore } from '../../src/server/index.ts';
import { postWrite } from '../fixtures/server/node.ts';
import { post, repaired, timbala, urlOf } from '../backups/support.ts';
import { bordersMs, nowMs, randomHistory, type SeriesHistory } from '../long-range/history.ts';
import { difference } from '../long-range/outcomes.ts';
import { randomQuery } from '../long-range/queries.ts';
import { bodiesOf } from '../long-range/store.ts';
import { BucketGate, bucketStatusOf } from '../support/bucket-gate.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startS3Server } from '../support/s3-server.ts';
import { startTimbala } from '../support/servers.ts';

type Query = InstantQuery | RangeQuery;

const seconds = (timeMs: number): string => String(timeMs / 1000);
const isOfStorage = (warning: string): boolean => !warning.startsWith('PromQL ');

export async function answerOf(url: string, query: Query, more = {}) {
  const times =
    'timeMs' in query
      ? { time: seconds(query.timeMs) }
      : { start: seconds(query.startMs), end: seconds(query.endMs), step: `${query.stepMs}ms` };
  const path = 'timeMs' in query ? 'query' : 'query_range';
  const {
    data,
    errorType,
    warnings = [],
  } = await new PrometheusApi(url).call<{ result: object[] }>(path, {
    query: query.text,
    partial_response: 'true',
    ...times,
    ...more,
  });
  // Nodes may add in another order, so values are compared as numbers. Series of a vector have no order.
  const texts = (data?.result ?? []).map((series) => JSON.stringify(series)).sort();
  const asNumber = (_key: string, value: unknown): unknown =>
    typeof value === 'string' && /^-?\d/.test(value) && !Number.isNaN(Number(value)) ? Number(value) : value;
  return {
    errorType,
    series: texts.map((text) => JSON.parse(text, asNumber) as object),
    warnings: warnings.filter(isOfStorage),
  };
}

async function eventually(what: string, holds: () => Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + 3 * minuteMs; !(await holds()); await sleep(200))
    assert.ok(performance.now() < endMs, what);
}

export async function send(url: string, history: readonly SeriesHistory[]): Promise<void> {
  for (const body of bodiesOf(history))
    await eventually('a write', async () => (await postWrite(url, body.slice())).ok);
}

export async function moveAll(nodes: readonly LocalNode[]): Promise<void> {
  for (const { url, label, directory } of nodes) {
    await eventually(`${label} has moved its parts`, async () => {
      for (const action of ['flush', 'compact']) await post(url, `/internal/${action}`);
      await sleep(300);
      const { partsCount = 0, leavingBytes } = (await bucketStatusOf(url)) ?? {};
      return partsCount > 0 && leavingBytes === 0;
    });
    removeDirectory(join(directory, 'data', 'cache'));
  }
}

export async function takenOverCount({ url }: LocalNode): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(/^timbala_cluster_windows_taken_over_total (\d+)/m.exec(metrics)?.[1]);
}

/** Of a store that was removed, the bucket has only what another has taken over. Resolves with the size of that. */
export async function assertOnlyNeededLeft(url: string, removed: string): Promise<number> {
  const answer = await fetch(`${url}/api/v1/admin/bucket/stores`, { method: 'POST' });
  const left = ((await answer.json()) as { data: ListedStore[] }).data.find(({ store }) => store === removed);
  if (left)
    assert.ok(left.isGivenUp && left.sizeBytes > 0 && left.sizeBytes === left.neededBytes, JSON.stringify(left));
  return left?.sizeBytes ?? 0;
}

/** Three nodes and their bucket. `checkout`: by default this one. */
export async function startOnBucket(stack: AsyncDisposableStack, checkout?: string) {
  const directory = stack.adopt(temporaryDirectory('bucket'), removeDirectory);
  const gate = await BucketGate.before(stack.adopt(await startS3Server(), (s3) => s3.stop()));
  stack.defer(() => gate.close());
  writeFileSync(join(directory, 'keys'), gate.keysText);
  writeFileSync(join(directory, 'timbala.yml'), gate.configText('64d'));
  const extraArguments = [`--config-file=${join(directory, 'timbala.yml')}`];
  const cluster = stack.adopt(
    await LocalCluster.start({ directory, nodesCount: 3, checkout, extraArguments }),
    (each) => each.kill(),
  );
  return { directory, gate, cluster, extraArguments };
}

/** `tell` gets a line for each step that has passed. */
export async function runBucketCluster(queriesCount: number, tell: (line: string) => void): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const { directory, gate, cluster } = await startOnBucket(stack);
  const shell = stack.adopt(new Shell(), (each) => each.close());
  const local = stack.adopt(
    await startTimbala({ directory: join(directory, 'local') }),
    async (each) => void (await each.kill()),
  );

  const random = new SeededRandom(1);
  const history = randomHistory(random);
  const isLate = (timeMs: number): boolean =>
    bordersMs.some((borderMs) => Math.abs(timeMs - borderMs - hourMs) < 10 * minuteMs);
  const arriving = (late: boolean): SeriesHistory[] =>
    history.map(({ labels, points }) => ({ labels, points: points.filter(({ timeMs }) => isLate(timeMs) === late) }));
  const urls = [local.url, urlOf(cluster)];
  await Promise.all(urls.map((url) => send(url, arriving(false))));
  await repaired(cluster);
  await moveAll(cluster.nodes);
  // Late samples and a delete come to parts that have moved.
  await Promise.all(urls.map((url) => send(url, arriving(true))));
  const start = seconds((bordersMs[1] as number) - 3 * hourMs);
  const end = seconds((bordersMs[1] as number) + 20 * minuteMs);
  for (const url of urls)
    await post(
      url,
      `/api/v1/admin/tsdb/delete_series?${new URLSearchParams({ 'match[]': '{job="job1"}', start, end }).toString()}`,
    );
  await post(local.url, '/internal/flush');
  await repaired(cluster);

  const queries = Array.from({ length: queriesCount }, () => randomQuery(random, [...bordersMs, nowMs]));
  const expected: Awaited<ReturnType<typeof answerOf>>[] = [];
  for (const query of queries) expected.push(await answerOf(local.url, query));
  assert.ok(expected.filter(({ series }) => series.length > 0).length > 0.7 * queriesCount);
  const readBytes = async (): Promise<number> =>
    (await Promise.all(cluster.nodes.map(({ url }) => bucketStatusOf(url)))).reduce(
      (sum, bucket) => sum + (bucket?.requests.readBytes ?? 0),
      0,
    );
  const assertSame = async (when: string): Promise<void> => {
    const before = await readBytes();
    for (const [index, query] of queries.entries()) {
      const found = difference(
        await answerOf(urlOf(cluster, index % cluster.nodes.length), query),
        expected[index],
        1e-9,
      );
      assert.equal(found, undefined, `${when}: ${JSON.stringify(query)}: ${found}`);
    }
    const bytes = (await readBytes()) - before;
    assert.ok(bytes > 0, 'values came from the bucket');
    tell(`${when}: ${queriesCount} queries gave the same as with local parts, and read ${bytes} bytes from the bucket`);
  };
  await assertSame('three nodes');

  const wiped = cluster.nodes[1] as LocalNode;
  const lostStore = (await bucketStatusOf(wiped.url))?.store ?? '';
  const atFirst = { TIMBALA_HTTP_ADDR: urlOf(cluster) };
  assert.match(await timbala(['bucket', 'remove', lostStore, '--yes'], 1, atFirst), /BUCKET_STORE_IN_USE/);
  await wiped.kill();
  removeDirectory(join(wiped.directory, 'data'));
  await wiped.spawn();
  await wiped.ready();
  await repaired(cluster);
  const windowsCount = await takenOverCount(wiped);
  assert.ok(windowsCount > 0);
  await moveAll(cluster.nodes);
  assert.match(
    await shell.run(command('timbala bucket list'), {}, atFirst),
    new RegExp(`${lostStore} .* not in this cluster`),
  );
  assert.match(await timbala(['bucket', 'remove', lostStore], 1, atFirst), /nothing was removed; add --yes/);
  assert.match(
    await shell.run(`${command('timbala bucket remove')} --yes`, { ID: lostStore }, atFirst),
    /^Removed [1-9]/,
  );
  const neededBytes = await assertOnlyNeededLeft(urlOf(cluster), lostStore);
  await assertSame(`one wiped, ${windowsCount} windows taken over, and ${neededBytes} bytes of the lost store kept`);

  await cluster.add();
  await repaired(cluster);
  await moveAll(cluster.nodes);
  await assertSame('a fourth has joined');

  const backups = join(directory, 'backups');
  await timbala(['backup', `--to=${backups}`], 0, atFirst);
  await timbala(['compare', backups, local.url]);
  tell('a backup of the moved parts has the samples of the local ones');

  // Threads keep what they have read, so they must start anew.
  gate.isSilent = true;
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  for (const node of cluster.nodes) removeDirectory(join(node.directory, 'data', 'cache'));
  await Promise.all(cluster.nodes.map((node) => node.spawn().then(() => node.ready())));
  await assertWithoutBucket(cluster, history);
  gate.isSilent = false;
  gate.hangUp();
  await eventually('the bucket is back', async () =>
    (await Promise.all(cluster.nodes.map(({ url }) => bucketStatusOf(url)))).every(
      (bucket) => bucket?.state !== 'away',
    ),
  );
  assert.deepEqual(await answerOf(urlOf(cluster), everything), await answerOf(local.url, everything));
  tell('with a silent bucket, writes and recent queries went on, and old ones had a warning or failed');
}

const everything = { text: '{job="job0"}', timeMs: (bordersMs[2] as number) + minuteMs };

async function assertWithoutBucket(cluster: LocalCluster, [first]: readonly SeriesHistory[]): Promise<void> {
  const url = urlOf(cluster);
  const timeMs = Date.now();
  const labels = first?.labels ?? assert.fail();
  const recent = Array.from({ length: 50 }, (_, i) => ({
    labels: labels.with('pod', `recent${i}`),
    points: [{ timeMs, value: 1 }],
  }));
  await send(url, recent);
  const { errorType, series, warnings } = await answerOf(url, {
    text: `count(changes(${labels.get('__name__')}[50y]) and on (pod) {pod=~"recent.*"})`,
    timeMs,
  });
  assert.match(warnings.join(), /bucket/i, errorType);
  assert.ok(
    series.length === 1 && (series[0] as { value: number[] }).value[1] === 50,
    `the recent samples of all nodes: ${JSON.stringify([series, warnings])}`,
  );
  assert.equal((await answerOf(url, everything, { partial_response: 'false' })).errorType, 'unavailable');
  const ofToday = await answerOf(url, { text: 'count({pod=~"recent.*"})', timeMs });
  assert.deepEqual([ofToday.warnings, ofToday.series], [[], [{ metric: {}, value: [timeMs / 1000, 50] }]]);
  assert.equal((await bucketStatusOf(url))?.state, 'away');
}
