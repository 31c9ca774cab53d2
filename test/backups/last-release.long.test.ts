// One place and one data directory that release 0.3.0 and this version use in turns, and a cluster of both. Each test continues the one
// before.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { dayMs, hourMs, minuteMs } from '../../src/base/index.ts';
import { oneSample } from '../fixtures/server/node.ts';
import { release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { directoryBytes } from '../support/usage.ts';
import { dayName, daysAgoMs, post, readHour, timbala, write, writeHour } from './support.ts';

const root = temporaryDirectory('last-backups');
const place = join(root, 'backups');
const [to, from] = [`--to=${place}`, `--from=${place}`];
const keepsNewest = ['--keep-all=0', '--keep-daily=0', '--keep-monthly=0'];
const untilYesterday = `--end=${dayName(daysAgoMs(1))}`;
const running: { kill(): Promise<unknown> }[] = [];
const hoursMs: number[] = [];
let node: ServerProcess | undefined;

after(async () => {
  await Promise.all(running.map((each) => each.kill()));
  removeDirectory(root);
});

const programs = {
  async old(words: readonly string[]): Promise<string> {
    const program = join(release('0.3.0'), 'scripts', 'timbala.mjs');
    return (await promisify(execFile)(process.execPath, [program, ...words])).stdout;
  },
  new: timbala,
};
type Version = keyof typeof programs;

async function start(version: Version, name: string): Promise<ServerProcess> {
  const checkout = version === 'old' ? release('0.3.0') : undefined;
  const started = await ServerProcess.start(await timbalaLaunch({ directory: join(root, name) }, checkout));
  running.push(started);
  return started;
}

/** Starts the directory with this version, saves a further day, prunes all else, and restores that into an empty node. */
async function takeTurn(version: Version): Promise<void> {
  const run = programs[version];
  await node?.stop();
  const { url } = (node = await start(version, 'node'));
  const startMs = daysAgoMs(20 - hoursMs.length) + hourMs;
  await writeHour(url, startMs);
  await write(url, oneSample({ __name__: 'timbala_rule_group_slot' }, startMs, 1));
  if (hoursMs.length > 0) {
    assert.match(await run(['backup', 'verify', '--read', from]), /are those that were saved/);
    // So that the prune also removes pieces.
    for (const path of readdirSync(place, { recursive: true }))
      utimesSync(join(place, String(path)), 1e9, Date.now() / 1000 - 3 * 86_400);
  }
  hoursMs.push(startMs);
  assert.match(await run(['backup', to, `--http-addr=${url}`]), /is complete/);
  for (const timeMs of hoursMs)
    assert.equal(readdirSync(join(place, 'pieces', dayName(timeMs))).length, 1, 'no day is saved twice');
  const pruned = await run(['backup', 'prune', from, ...keepsNewest]);
  assert.match(pruned, hoursMs.length > 1 ? /Removed 1 backup and [1-9]/ : /Removed 0 backups/);
  const empty = await start(version, `empty-${hoursMs.length}`);
  await run(['restore', from, `--http-addr=${empty.url}`]);
  for (const timeMs of hoursMs) assert.deepEqual(await readHour(empty.url, timeMs), await readHour(url, timeMs));
  assert.match(await run(['compare', place, empty.url, untilYesterday]), /the same samples/);
  await empty.kill();
}

test('release 0.3.0 makes a backup', () => takeTurn('old'));

test('after the upgrade the directory is no copy, but a copy of it is, also before its first backup', async () => {
  await node?.stop();
  await (node = await start('new', 'node')).stop();
  cpSync(join(root, 'node'), join(root, 'copy'), { recursive: true });
  const copy = await start('new', 'copy');
  assert.match(await timbala(['backup', to, `--http-addr=${copy.url}`], 1), /BACKUP_OTHER_OWNER: .* is a copy/);
  await copy.kill();
});

test('this version verifies, continues, prunes and restores it', () => takeTurn('new'));
test('release 0.3.0 does the same with what this version has written', () => takeTurn('old'));
test('and this version again', () => takeTurn('new'));

/** The second member is of release 0.3.0. */
async function startMixed(name: string, count: number): Promise<LocalNode[]> {
  const ports = await freePorts(count);
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const members = await Promise.all(
    ports.map((gossipPort, index) => {
      const [label, checkout] = [`${name}-${index}`, index === 1 ? release('0.3.0') : undefined];
      return LocalNode.prepare({ label, directory: join(root, label), gossipPort, peers, checkout });
    }),
  );
  running.push(...members);
  await Promise.all(members.map((member) => member.spawn()));
  await Promise.all(members.map((member) => member.ready()));
  return members;
}

test('a cluster with a member of 0.3.0 is restored, synced, compared and saved through every member', async () => {
  const { url: single } = node ?? assert.fail();
  await post(single, '/api/v1/admin/tsdb/delete_series?match[]=shop_heat');
  await timbala(['backup', to, `--http-addr=${single}`]);
  const members = await startMixed('mixed', 2);
  for (const [index, { url }] of members.entries()) {
    await timbala(['restore', from, `--http-addr=${url}`]);
    const timeMs = daysAgoMs(5 + index);
    await write(
      single,
      oneSample({ __name__: 'timbala_rule_evaluated' }, timeMs, 1),
      oneSample({ __name__: 'result' }, timeMs, 1),
    );
    await timbala(['sync', single, url]);
    assert.deepEqual(await new PrometheusApi(url).raw('timbala_rule_evaluated[1h]', timeMs), []);
    assert.match(await timbala(['compare', single, url, untilYesterday]), /the same samples/);
    for (const run of Object.values(programs)) {
      assert.match(await run(['backup', `--to=${join(root, 'mixed')}`, `--http-addr=${url}`]), /is complete/);
    }
  }
});

test('of four members, each is sent only its share, also one of 0.3.0; through that one, all are sent everything', async () => {
  const { url: single } = node ?? assert.fail();
  const members = await startMixed('four', 4);
  const [first, old] = members as [LocalNode, LocalNode];
  const receivedBytes = async ({ url }: LocalNode): Promise<number> => {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return Number(/^timbala_peer_bytes_received_total\{class="background"\} (\S+)/m.exec(metrics)?.[1]);
  };
  const shares: number[] = [];
  for (const [index, { url }] of [first, old].entries()) {
    const startMs = daysAgoMs(9 + index);
    const timestampsMs = Array.from({ length: 400 }, (_, i) => startMs + i * minuteMs);
    const series = Array.from({ length: 500 }, (_, id) => ({
      labels: ['__name__', 'noise', 'id', `${id}`],
      timestampsMs,
      values: Float64Array.from(timestampsMs, (timeMs) => Math.sin(id + timeMs)),
    }));
    await write(single, ...series);
    await writeHour(single, startMs);
    await timbala(['backup', to, `--http-addr=${single}`]);
    const restore = [
      'restore',
      from,
      `--http-addr=${url}`,
      `--start=${dayName(startMs)}`,
      `--end=${dayName(startMs + dayMs)}`,
    ];
    const watched = index === 0 ? old : first;
    const before = await receivedBytes(watched);
    await timbala(restore);
    shares.push(((await receivedBytes(watched)) - before) / directoryBytes(join(place, 'pieces', dayName(startMs))));
    assert.deepEqual(await readHour(old.url, startMs), await readHour(single, startMs));
    // A day is skipped only if all its owners have it.
    assert.match(await timbala(restore), /Nothing was stored/);
  }
  assert.deepEqual(
    shares.map((share) => share < 0.95),
    [true, false],
    `${shares}`,
  );
});
