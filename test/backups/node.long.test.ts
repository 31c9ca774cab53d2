// What nodes remember for backups and restores, with the commands and whole nodes in this thread.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { scratch } from '../fixtures/backup/origin.ts';
import { RunningStore } from '../../src/backup/index.ts';
import { dayMs, errorMessage, hourMs, receivedCode, TimbalaError } from '../../src/base/index.ts';
import { parseBackupCommand } from '../../src/cli/backup-arguments.ts';
import { runBackupCommand } from '../../src/cli/backup-commands.ts';
import { connectRunning } from '../../src/client/index.ts';
import { protocol, protocolHeader } from '../../src/model/index.ts';
import { openObjectStore, SystemClock, SystemRandom } from '../../src/node/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { oneSample, postWrite, startTestNode, type TestNode, until, writeBody } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';

const root = temporaryDirectory('remembered');
after(() => removeDirectory(root));
let placesCount = 0;
const newPlace = (): string => join(root, `place-${++placesCount}`);
const sampleMs = Math.floor(Date.now() / dayMs) * dayMs - 3 * dayMs + 20 * hourMs;

/** Returns what the command has printed. A failure comes first. */
const timbala = (...words: string[]): Promise<string> => timbalaThrough(connectRunning, words);

async function timbalaThrough(connect: typeof connectRunning, words: readonly string[]): Promise<string> {
  const command = parseBackupCommand(words, {});
  assert.ok(command.kind === 'backups');
  let said = '';
  const clock = new SystemClock();
  const random = new SystemRandom();
  const say = (text: string): void => void (said += text);
  const ports = { clock, random, isTerminal: false, print: say, tell: say, openObjects: openObjectStore };
  return runBackupCommand(command, {
    ...ports,
    connect: (address) => connect(address, clock, random),
    openScratch: async () => scratch(),
  }).then(
    () => said,
    (error: unknown) => `${errorMessage(error)}\n${said}`,
  );
}

const backUp = ({ url }: TestNode, place: string, ...more: string[]): Promise<string> =>
  timbala('backup', `--to=${place}`, `--http-addr=${url}`, ...more);
const restore = ({ url }: TestNode, place: string, ...more: string[]): Promise<string> =>
  timbala('restore', `--from=${place}`, `--http-addr=${url}`, ...more);
const nameIn = (said: string): string => /^Backup (\S+) .* is complete/.exec(said)?.[1] ?? assert.fail(said);

async function start(t: TestContext, ...settings: Parameters<typeof startTestNode>): Promise<TestNode> {
  const started = await startTestNode(...settings);
  let closing: Promise<void> | undefined;
  const close = started.node.close.bind(started.node);
  started.node.close = () => (closing ??= close());
  t.after(() => started.node.close());
  await started.node.ready;
  return started;
}

async function write({ url }: TestNode, value: number, name = 'meter'): Promise<void> {
  assert.ok((await postWrite(url, writeBody([oneSample({ __name__: name }, sampleMs, value)]))).ok);
}

async function valueAt({ url }: TestNode, name = 'meter'): Promise<string | undefined> {
  return (await new PrometheusApi(url).raw(`${name}[1h]`, sampleMs))[0]?.values[0]?.[1];
}

/** Replaces the value by a smaller one, and lets storage forget the delete. */
async function correct(node: TestNode): Promise<void> {
  const post = async (path: string): Promise<void> => assert.ok((await fetch(node.url + path, { method: 'POST' })).ok);
  await post(`/api/v1/admin/tsdb/delete_series?match[]=meter&end=${sampleMs / 1000}`);
  await write(node, 10);
  await post('/api/v1/admin/tsdb/clean_tombstones');
}

/** Two places: one with a wrong value, and one that also has a newer backup with its correction. */
async function corrected(t: TestContext): Promise<{ node: TestNode; before: string; both: string; older: string }> {
  const node = await start(t);
  const before = newPlace();
  const both = newPlace();
  await write(node, 9999);
  nameIn(await backUp(node, before));
  const older = `--backup=${nameIn(await backUp(node, both))}`;
  await correct(node);
  nameIn(await backUp(node, both));
  return { node, before, both, older };
}

const asks = /^RESTORE_DELETES: .*\n {2}\{__name__="meter"\} from/;

test('a single node remembers its deletes, also after a restart', async (t) => {
  const { node, before, both } = await corrected(t);
  await node.node.close();
  const again = await start(t, node.disk);
  assert.match(await restore(again, before), asks);
  assert.doesNotMatch(await restore(again, both), asks);
  assert.equal(await valueAt(again), '10');
});

for (const call of ['sift', 'commit']) {
  test(`a delete before the call ${call} stops a restore, although the node has forgotten its tombstone`, async (t) => {
    const old = await start(t);
    const node = await start(t);
    const place = newPlace();
    await write(old, 7);
    await backUp(old, place);
    let isDeleted = false;
    const send = async (message: Uint8Array): Promise<Uint8Array> => {
      if (!isDeleted && Buffer.from(message).includes(`"kind":"${call}"`)) {
        isDeleted = true;
        for (const path of ['delete_series?match[]=meter', 'clean_tombstones'])
          assert.ok((await fetch(`${node.url}/api/v1/admin/tsdb/${path}`, { method: 'POST' })).ok);
        await until(async () => {
          await fetch(`${node.url}/internal/compact`, { method: 'POST' });
          return /^timbala_tombstones 0$/m.test(await (await fetch(`${node.url}/metrics`)).text());
        }, 'the tombstone is gone');
      }
      const headers = { 'content-type': 'application/octet-stream', [protocolHeader]: `${protocol.own}` };
      const answer = await fetch(`${node.url}/api/v1/admin/restore`, {
        method: 'POST',
        headers,
        body: message.slice(),
      });
      if (answer.ok) return answer.bytes();
      const text = await answer.text();
      throw new TimbalaError(receivedCode(/[A-Z]+(?:_[A-Z]+)+/.exec(text)?.[0] ?? ''), text);
    };
    const connect: typeof connectRunning = (address, clock, random) =>
      new RunningStore({ place: address, send, clock, random });
    const said = await timbalaThrough(connect, ['restore', `--from=${place}`, `--http-addr=${node.url}`]);
    assert.match(said, /^RESTORE_DELETES_CHANGED/);
    assert.equal(await valueAt(node), undefined);
  });
}

test('a restore of an older backup into an empty node names the deletes since, and --deleted decides', async (t) => {
  const { both, older } = await corrected(t);
  const empty = await start(t);
  assert.match(await restore(empty, both, older), asks);
  await restore(empty, both, older, '--deleted=skip');
  assert.equal(await valueAt(empty), undefined);
  await restore(empty, both, older, '--deleted=restore');
  assert.equal(await valueAt(empty), '9999');
});

test('a restore hands deletes on to all members, and they go on with the next backup; they delete nothing', async (t) => {
  const { before, both } = await corrected(t);
  const ports = await freePorts(3);
  const cluster = new TestCluster(ports);
  await cluster.start();
  t.after(() => cluster.close());
  await cluster.ready();
  await write(cluster.at(0), 11);
  assert.match(await restore(cluster.at(0), both), /^Stored/);
  await cluster.at(0).node.close();
  const next = newPlace();
  nameIn(await backUp(cluster.at(1), next));
  renameSync(next, `${next}-away`);
  assert.match(await backUp(cluster.at(2), next), /^BACKUP_PLACE_LOST/);
  renameSync(`${next}-away`, next);
  await cluster.startAgain(0);
  await cluster.ready();
  assert.match(await restore(cluster.at(2), before), asks);
  assert.doesNotMatch(await restore(cluster.at(2), next), asks);
  assert.equal(await valueAt(cluster.at(2)), '11');
  const third = await start(t);
  for (let run = 0; run < 2; run++) assert.doesNotMatch(await restore(third, next), asks);
  assert.match(await restore(third, before), asks);
});

test('a site that has missed a delete brings its samples back to none, although it has heard of it since', async (t) => {
  const { node, both } = await corrected(t);
  const missed = await start(t);
  const successor = await start(t);
  await write(missed, 9999);
  await restore(successor, both);
  assert.doesNotMatch(await timbala('sync', node.url, missed.url), asks);
  for (const { url } of [node, successor]) assert.match(await timbala('sync', missed.url, url), asks);
});

test('a delete in the day in which retention ends is in the next backup', async (t) => {
  const retention = `${Math.ceil((Date.now() - sampleMs) / hourMs) + 10}h`;
  const node = await start(t, undefined, { retention });
  const next = await start(t);
  const place = newPlace();
  await postWrite(node.url, writeBody([oneSample({ __name__: 'now' }, Date.now(), 1)]));
  await write(node, 9999);
  await backUp(node, place);
  await correct(node);
  await backUp(node, place);
  await restore(next, place);
  assert.equal(await valueAt(next), '10');
});

test('sync and compare leave out the state of rules, and a restore brings it', async (t) => {
  const first = await start(t);
  const second = await start(t);
  const place = newPlace();
  const state = 'timbala_rule_group_slot';
  await write(first, 1);
  await write(first, 2, state);
  await write(second, 1, state);
  const end = `--end=${sampleMs / 1000}`;
  assert.match(await timbala('sync', first.url, second.url, end), /^Stored 1 sample of/);
  assert.match(await timbala('sync', first.url, second.url, end), /^Nothing was stored/);
  await backUp(first, place);
  for (const other of [first.url, place])
    assert.match(await timbala('compare', other, second.url, end), /the same samples/);
  assert.equal(await valueAt(second, state), '1');
  await restore(second, place);
  assert.equal(await valueAt(second, state), '2');
});

test('a node refuses a place that is not mounted, also after a restart, and a path without its parents', async (t) => {
  const share = newPlace();
  const place = join(share, 'timbala');
  const node = await start(t);
  assert.match(await backUp(node, place), /^OBJECTS_MISSING: .*mounted/);
  nameIn(await backUp(node, place, '--take-over'));
  await node.node.close();
  renameSync(share, `${share}-away`);
  mkdirSync(share);
  const again = await start(t, node.disk);
  assert.match(await backUp(again, place), /^BACKUP_PLACE_LOST: .*mounted/);
  assert.ok(!existsSync(place));
  nameIn(await backUp(again, place, '--take-over'));
});

const copyOf = (disk: SimDisk): SimDisk => Object.assign(disk.afterCrash(undefined), { identityText: 'copy' });

test('the copy of a single node says on Status that it makes no backups, until it takes over', async (t) => {
  const original = await start(t);
  const place = newPlace();
  await write(original, 1);
  nameIn(await backUp(original, place));
  const listed = await timbala('backup', 'list', `--from=${place}`);
  writeFileSync(`${place}.yml`, `timbala: {backup: {url: ${place}, every: 100y}}`);
  const copy = await start(t, copyOf(original.disk), { 'config-file': `${place}.yml` });
  const status = async (): Promise<string> => (await fetch(`${copy.url}/api/v1/status/node`)).text();
  await until(async () => /data directory is a copy.*--take-over/.test(await status()), 'Status says so');
  assert.equal(await timbala('backup', 'list', `--from=${place}`), listed);
  nameIn(await backUp(copy, newPlace()));
  nameIn(await backUp(copy, place, '--take-over'));
  assert.match(await backUp(original, place), /^BACKUP_OTHER_OWNER/);
});

test('a clone of the whole disk is refused when the original has made a backup', async (t) => {
  const original = await start(t);
  const place = newPlace();
  nameIn(await backUp(original, place));
  const clone = await start(t, original.disk.afterCrash(undefined));
  nameIn(await backUp(original, place));
  assert.match(await backUp(clone, place), /^BACKUP_OTHER_OWNER: .*another copy of this node/);
});

test('a node that has lost a day says how to release the backup that has it', async (t) => {
  const original = await start(t);
  const place = newPlace();
  nameIn(await backUp(original, place));
  const setBack = await start(t, original.disk.afterCrash(undefined));
  await write(original, 1);
  const name = nameIn(await backUp(original, place));
  const said = await backUp(setBack, place, '--take-over');
  const [, command = ''] = /`timbala (backup release [^`]+)`/.exec(said) ?? assert.fail(said);
  const prune = (): Promise<string> =>
    timbala('backup', 'prune', `--from=${place}`, '--keep-all=0', '--keep-daily=0', '--keep-monthly=0');
  await prune();
  assert.match(await timbala('backup', 'list', `--from=${place}`), new RegExp(`\n${name} .*, held\n$`));
  assert.match(await timbala(...command.split(' ')), /is no longer held/);
  assert.match(await prune(), new RegExp(`^${name}\nRemoved 1 backup`));
});

test('a cluster makes the scheduled backup that is due in the location of the node from which it has grown', async (t) => {
  const single = await start(t, new SimDisk(), {}, undefined, -2 * dayMs);
  const place = newPlace();
  await write(single, 1);
  nameIn(await backUp(single, place));
  await single.node.close();
  writeFileSync(`${place}.yml`, `timbala: {backup: {url: ${place}, every: 1d}}`);
  const [port] = await freePorts(1);
  const { log } = await start(t, single.disk, {
    'config-file': `${place}.yml`,
    'gossip-bind-addr': `127.0.0.1:${port}`,
  });
  const outcome = (): string | undefined =>
    [...log.lines, ...log.infos].find(({ event }) => /^backup-(?:done|failed)/.test(event))?.event;
  await until(() => outcome() !== undefined, 'the schedule has run');
  assert.equal(outcome(), 'backup-done');
});
