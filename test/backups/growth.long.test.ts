// A single node grows into a cluster and keeps its backup location, and its copies do not. All nodes are processes with real directories.
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ScheduleStatus } from '../../src/backup/index.ts';
import { dayMs, minuteMs } from '../../src/base/index.ts';
import { eventually } from '../scrape/support.ts';
import { LocalNode, type LocalNodeOptions } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { dayName, daysAgoMs, readHour, timbala, writeHour } from './support.ts';

const hourStartMs = daysAgoMs(3);

class Site {
  readonly root = temporaryDirectory('growth');
  readonly place = join(this.root, 'backups');
  readonly #running: { kill(): Promise<unknown> }[] = [];

  /** The stopped node `single` has samples, and has made a backup. */
  static async open(t: TestContext): Promise<Site> {
    const site = new Site();
    t.after(async () => {
      await Promise.all(site.#running.map((each) => each.kill()));
      removeDirectory(site.root);
    });
    const single = await site.startSingle('single');
    await writeHour(single.url, hourStartMs);
    await site.backUp(single);
    await single.stop();
    return site;
  }

  async startSingle(name: string): Promise<ServerProcess> {
    const node = await ServerProcess.start(await timbalaLaunch({ directory: join(this.root, name) }));
    this.#running.push(node);
    return node;
  }

  /** By default they form a cluster of their own. */
  async startMembers<Name extends string>(
    given: Record<Name, Partial<LocalNodeOptions>>,
  ): Promise<Record<Name, LocalNode>> {
    const names = Object.keys(given) as Name[];
    const ports = await freePorts(names.length);
    const peers = ports.map((port) => `127.0.0.1:${port}`);
    const start = async (label: Name, index: number): Promise<[Name, LocalNode]> => {
      const own = { label, directory: join(this.root, label), gossipPort: ports[index] as number };
      const node = await LocalNode.prepare({ ...own, peers, ...given[label] });
      this.#running.push(node);
      await node.spawn();
      await node.ready();
      return [label, node];
    };
    return Object.fromEntries(await Promise.all(names.map(start))) as Record<Name, LocalNode>;
  }

  backUp({ url }: { url: string }, status = 0): Promise<string> {
    return timbala(['backup', `--to=${this.place}`, `--http-addr=${url}`], status);
  }

  async assertRefused(node: { url: string }, reason = /BACKUP_OTHER_OWNER/): Promise<void> {
    const contents = () => [readdirSync(this.place, { recursive: true }), readFileSync(join(this.place, 'owner'))];
    const before = contents();
    assert.match(await this.backUp(node, 1), reason);
    assert.deepEqual(contents(), before);
  }
}

test('a node founds a cluster, and every member continues its backups', async (t) => {
  const site = await Site.open(t);
  const { single, added } = await site.startMembers({ single: {}, added: {} });
  for (const member of [added, single]) await site.backUp(member);
  const { url } = await site.startSingle('restored');
  await timbala(['restore', `--from=${site.place}`, `--http-addr=${url}`]);
  assert.deepEqual(await readHour(url, hourStartMs), await readHour(single.url, hourStartMs));
});

test('a node joins a cluster, which continues its backups even after that disk is lost', async (t) => {
  const site = await Site.open(t);
  const { a, b } = await site.startMembers({ a: {}, b: {} });
  await site.assertRefused(a);
  const { single } = await site.startMembers({ single: { peers: [a.gossipAddress] } });
  const settled = () => timbala(['cluster', 'may-stop', '--wait=2m', `--http-addr=${single.url}`]);
  await settled();
  await single.kill();
  removeDirectory(join(single.directory, 'data'));
  await single.spawn();
  await single.ready();
  await settled();
  await site.backUp(b);
  assert.equal(readdirSync(join(site.place, 'pieces', dayName(hourStartMs))).length, 1, 'the day is not saved again');
});

test("the schedule of a new member counts the node's last backup, and lets a running original go first", async (t) => {
  const site = await Site.open(t);
  const file = join(site.root, 'timbala.yml');
  writeFileSync(file, `timbala: {backup: {url: ${site.place}, every: 100y}}`);
  const scheduled = { extraArguments: [`--config-file=${file}`] };
  const members = Object.values(await site.startMembers({ single: scheduled, added: scheduled }));
  const nextMinuteOf = async ({ url }: LocalNode): Promise<number> => {
    const response = await fetch(`${url}/api/v1/status/storage`);
    const { failuresCount, nextMs } = ((await response.json()) as { data: { backups: ScheduleStatus } }).data.backups;
    assert.equal(failuresCount, 0);
    return (nextMs % dayMs) / minuteMs;
  };
  // The order of the members follows from their names. One that has looked before the other joined learns its turn a minute later.
  await eventually(async () =>
    assert.deepEqual(new Set(await Promise.all(members.map(nextMinuteOf))), new Set([3, 6])),
  );
});

test('a cluster is refused if it has grown from a copy, or was opened from the clone of a member', async (t) => {
  const site = await Site.open(t);
  for (const name of ['copy', 'tried']) cpSync(join(site.root, 'single'), join(site.root, name), { recursive: true });
  await (await site.startSingle('tried')).stop();
  for (const member of Object.values(await site.startMembers({ copy: {}, tried: {} })))
    await site.assertRefused(member);

  await (await site.startMembers({ single: {} })).single.stop();
  // The clone of a disk is the same directory to the node. This is how an operator opens one.
  rmSync(join(site.root, 'single', 'data', 'cluster', 'store'));
  await site.assertRefused((await site.startMembers({ single: {} })).single);
});

test('a cluster from the clone of a disk is refused once the original has made another backup', async (t) => {
  const site = await Site.open(t);
  const runsFile = join(site.root, 'single', 'data', 'backup-runs');
  const cloned = readFileSync(runsFile);
  const original = await site.startSingle('single');
  await site.backUp(original);
  await original.stop();
  writeFileSync(runsFile, cloned);
  await site.assertRefused((await site.startMembers({ single: {}, added: {} })).added, /another copy of this node/);
});
