// The loss of a site, with real processes and commands: a cluster is saved under load with a node down, destroyed, and restored into
// other sizes. Each test continues the one before.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { hourMs } from '../../src/base/index.ts';
import { oneSample } from '../fixtures/server/node.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { removeDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startS3Server, withoutS3 } from '../support/s3-server.ts';
import { startTimbala } from '../support/servers.ts';
import { dayName, daysAgoMs, readHour, repaired, timbala, urlOf, write, writeHour } from './support.ts';

const tillsCount = 30;
const roundsMax = 2000;
/** The second crosses midnight. The last two are written while a node is down. */
const hoursMs = [daysAgoMs(40), daysAgoMs(3) - hourMs / 2, daysAgoMs(40) + 5 * hourMs, daysAgoMs(2) + 5 * hourMs];

const shell = new Shell();
const s3 = withoutS3 ? undefined : await startS3Server();
const place = s3 ? `s3://${s3.bucket}/site-a` : join(shell.directory, 'backups');
const clusters: LocalCluster[] = [];
/** The times of the rounds of the load that were acknowledged. */
const roundsMs: number[] = [];
let underLoad = { name: '', roundsCount: 0 };
let expected: unknown;
let five: LocalCluster;

after(async () => {
  await Promise.all([s3?.stop(), ...clusters.map((cluster) => cluster.kill())]);
  shell.close();
});

const run = (words: readonly string[], status = 0): Promise<string> => timbala(words, status, s3?.environment);
const readHours = (url: string, all = hoursMs): Promise<unknown> => Promise.all(all.map((each) => readHour(url, each)));

async function startCluster(name: string, nodesCount: number): Promise<LocalCluster> {
  const cluster = await LocalCluster.start({ directory: join(shell.directory, name), nodesCount });
  clusters.push(cluster);
  return cluster;
}

async function assertSame(first: string, second: string): Promise<void> {
  assert.match(await run(['compare', first, second]), /A and B have the same samples/);
}

async function load(cluster: LocalCluster, signal: AbortSignal): Promise<void> {
  for (let round = 0; round < roundsMax && !signal.aborted; round++) {
    const timeMs = Date.now();
    const series = Array.from({ length: tillsCount }, (_, till) =>
      oneSample({ __name__: 'till', till: `${till}` }, timeMs, round),
    );
    await write(urlOf(cluster, round % 2), ...series);
    roundsMs.push(timeMs);
    await sleep(100);
  }
}

async function assertRounds(url: string, roundsCount: number): Promise<void> {
  const series = await new PrometheusApi(url).raw('till[1h]', roundsMs[roundsCount - 1] ?? assert.fail('no load'));
  const samples = roundsMs.slice(0, roundsCount).map((timeMs, round) => [timeMs / 1000, `${round}`]);
  assert.deepEqual(
    series.map(({ values }) => values),
    Array.from({ length: tillsCount }, () => samples),
  );
}

async function save(url: string): Promise<string> {
  const line = command('timbala backup --to=s3:');
  const replacements = {
    's3://metrics/site-a': place,
    ' --s3-endpoint=https://s3.example': s3 ? ` --s3-endpoint=${s3.endpoint}` : '',
    'node-1:9080': url,
  };
  const printed = await shell.run(line, replacements, s3?.environment);
  return /(?<=Backup )\S+(?= .* is complete)/.exec(printed)?.[0] ?? assert.fail(printed);
}

test('three nodes are saved under load, after one of them was killed', async (t) => {
  if (!s3) t.diagnostic(`NOT PROVED WITH A BUCKET, only with a directory: ${withoutS3}`);
  const cluster = await startCluster('lost', 3);
  const url = urlOf(cluster);
  const stop = new AbortController();
  const loading = load(cluster, stop.signal);
  try {
    for (const startMs of hoursMs.slice(0, 2)) await writeHour(urlOf(cluster, 2), startMs);
    await cluster.nodes[2]?.kill();
    for (const startMs of hoursMs.slice(2)) await writeHour(url, startMs);
    underLoad = { roundsCount: roundsMs.length, name: await save(url) };
  } finally {
    stop.abort();
    await loading;
  }
  assert.ok(roundsMs.length > underLoad.roundsCount, 'writes go on meanwhile');
  expected = await readHours(urlOf(cluster, 1));
  await save(urlOf(cluster, 1));
  await assertSame(place, url);
  await cluster.kill();
  removeDirectory(join(shell.directory, 'lost'));
  assert.match(await run(['backup', 'verify', `--from=${place}`, '--read']), /are those that were saved/);
});

test('one node gets every sample that was acknowledged before the backup began', async (t) => {
  const node = await startTimbala({ directory: join(shell.directory, 'one') });
  t.after(() => node.kill());
  await run(['restore', `--from=${place}`, `--backup=${underLoad.name}`, `--http-addr=${node.url}`]);
  assert.deepEqual(await readHours(node.url), expected);
  await assertRounds(node.url, underLoad.roundsCount);
  await assertSame(`${place}#${underLoad.name}`, node.url);
});

test('five nodes get every acknowledged sample', async () => {
  five = await startCluster('five', 5);
  const restore = ['restore', `--from=${place}`, `--http-addr=${urlOf(five)}`];
  await run(restore);
  assert.deepEqual(await readHours(urlOf(five, 4)), expected);
  await assertRounds(urlOf(five, 3), roundsMs.length);
  await assertSame(place, urlOf(five, 2));
  assert.match(await run([...restore, `--end=${dayName(daysAgoMs(1))}`]), /Nothing was stored/);
});

test('if one sample is missing, compare names its day and its series', async () => {
  const timeMs = daysAgoMs(40) + 1;
  await write(urlOf(five), oneSample({ __name__: 'shop_heat', shop: '7' }, timeMs, 1));
  const printed = await run(['compare', place, urlOf(five, 1)], 1);
  const lines = `\n${dayName(timeMs)}: [\\d,]+ samples in A, [\\d,]+ in B\n  shop_heat\\{shop="7"\\}: 120 samples in A, 121 in B\n\\S`;
  assert.match(printed, new RegExp(lines));
  assert.match(printed, /differ in 1 day\b/);
});

test('two clusters that have each missed some hours are equal after a sync in both directions', async () => {
  const three = await startCluster('three', 3);
  const sites = [urlOf(five), urlOf(three)] as const;
  const newHoursMs = [1, 2, 3, 4, 25].map((hours) => daysAgoMs(5) + hours * hourMs);
  for (const [index, startMs] of newHoursMs.entries()) {
    if (index !== 1 && index !== 4) await writeHour(sites[0], startMs);
    if (index !== 2) await writeHour(sites[1], startMs);
  }
  await run(['sync', ...sites]);
  assert.match(await run(['compare', ...sites], 1), /differ in 2 days/);
  await run(['sync', ...sites.toReversed()]);
  await assertSame(...sites);
  assert.deepEqual(await readHours(sites[0], newHoursMs), await readHours(sites[1], newHoursMs));
  await three.kill();
});

test('each restored sample is on three of the five nodes', async () => {
  await repaired(five);
  await Promise.all(five.nodes.slice(0, 2).map((node) => node.kill()));
  const series = await new PrometheusApi(urlOf(five, 4)).raw('shop_latency[1h]', daysAgoMs(40) + hourMs - 1);
  assert.equal(series.length, 20);
  await assertRounds(urlOf(five, 4), roundsMs.length);
});
