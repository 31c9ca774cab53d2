// The commands of backups on a real cluster whose members die or are away.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { hourMs } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import { LocalCluster, type LocalNode } from '../support/local-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { dayName, daysAgoMs, post, readHour, repaired, timbala, urlOf, writeHour } from './support.ts';

const hoursMs = Array.from({ length: 8 }, (_, index) => daysAgoMs(3 + index) + hourMs);
const root = temporaryDirectory('backups-with-faults');
const place = join(root, 'backups');
let cluster: LocalCluster;

before(async () => {
  cluster = await LocalCluster.start({ directory: root, nodesCount: 3 });
  for (const startMs of hoursMs) await writeHour(urlOf(cluster), startMs);
  await repaired(cluster);
});

after(async () => {
  await cluster.kill();
  removeDirectory(root);
});

const nodeAt = (index: number): LocalNode => cluster.nodes[index] ?? assert.fail('no such node');
const piecesIn = (to: string): string[] =>
  hoursMs.flatMap((startMs) => globSync(`pieces/${dayName(startMs)}/*`, { cwd: to }));
const save = (to: string, status = 0, ...more: string[]): Promise<string> =>
  timbala(['backup', `--to=${to}`, `--http-addr=${urlOf(cluster)}`, ...more], status);
const restore = (status = 0): Promise<string> =>
  timbala(['restore', `--from=${place}`, `--http-addr=${urlOf(cluster)}`, '--deleted=restore'], status);

async function start(...nodes: LocalNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.spawn()));
  await Promise.all(nodes.map((node) => node.ready()));
}

test('two backups at once are both complete', async () => {
  const runs = [0, 1].map((coordinator) =>
    timbala(['backup', `--to=${place}`, `--http-addr=${urlOf(cluster, coordinator)}`]),
  );
  for (const printed of await Promise.all(runs)) {
    const [name] = /(?<=Backup )\S+(?= .* is complete)/.exec(printed) ?? assert.fail(printed);
    await timbala(['compare', `${place}#${name}`, urlOf(cluster, 2)]);
  }
});

test('a backup is complete although a member is killed during it', async () => {
  const other = join(root, 'interrupted');
  const running = save(other);
  await until(() => piecesIn(other).length > 0, 'the run has begun');
  await nodeAt(2).kill();
  assert.match(await running, /is complete/);
  await timbala(['compare', place, other]);
});

test('while a member is away, a run writes no finished day', async () => {
  const known = piecesIn(place);
  await save(place);
  assert.deepEqual(piecesIn(place), known);
});

test('while a member is away, a restore names it and stops', async () => {
  assert.match(await restore(1), new RegExp(`RESTORE_MEMBER_AWAY: .* can't reach ${nodeAt(2).gossipAddress}`));
});

test('while two members are away, a backup fails, or says that it is partial', async () => {
  await nodeAt(1).kill();
  assert.match(await save(place, 1), /BACKUP_INCOMPLETE/);
  assert.match(await save(place, 0, '--partial'), /is partial[^]*Samples may be missing/);
  await start(nodeAt(1), nodeAt(2));
});

test('a restore goes on when a member that was killed during it is back', async () => {
  const readHours = (): Promise<unknown> => Promise.all(hoursMs.map((each) => readHour(urlOf(cluster, 2), each)));
  await repaired(cluster);
  const expected = await readHours();
  await post(urlOf(cluster), '/api/v1/admin/tsdb/delete_series?match[]={shop=~".%2B"}');
  const running = restore();
  await until(() => nodeAt(2).process.logTail().includes('day-restored'), 'the restore has begun');
  await nodeAt(2).kill();
  await start(nodeAt(2));
  await running;
  assert.deepEqual(await readHours(), expected);
  await timbala(['compare', place, urlOf(cluster)]);
});
