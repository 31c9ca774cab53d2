// Fewer members have less room. The size then deletes nothing until a day after the hand-over, and the commands say so beforehand.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { dayMs, gib, hourMs, kib, minuteMs, SeededRandom } from '../../src/base/index.ts';
import type { ClusterStatusPage } from '../../src/server/index.ts';
import { SelfScrape } from '../../src/server/write/self-scrape.ts';
import { BucketSite, type Setting, windowsMs } from '../bucket/site.ts';
import { writeBody } from '../fixtures/server/node.ts';
import { Machine } from './machine.ts';

const seriesCount = 400;
const samplesPerWindow = 60;
const allCount = windowsMs.length * seriesCount * samplesPerWindow;
/** Each of five members uses about nine tenths of this. */
const sizeBytes = 360 * kib;
const duringHandOver = /will delete the samples before 20\S+ a day after the hand-over between the nodes has ended/;
const withDeadline = /will delete the samples before 20\S+ at 20/;

const at = (site: BucketSite, index: number): string => `--http-addr=${site.site.addressOf(site.node(index))}`;
const nameOf = (site: BucketSite, index: number): string => `${site.node(index).host}:7946`;

async function write(site: BucketSite, metric: string, startMs: number, samplesCount: number): Promise<void> {
  const random = new SeededRandom(1);
  const timestampsMs = Array.from({ length: samplesCount }, (_, i) => startMs + i * minuteMs);
  const series = Array.from({ length: seriesCount }, (_, id) => ({
    labels: ['__name__', metric, 'id', `${id}`],
    timestampsMs,
    values: Float64Array.from(timestampsMs, () => random.float()),
  }));
  await site.site.insist(site.node(0), 'POST /api/v1/write', 'default', writeBody(series));
}

async function filled(t: TestContext, setting: Setting = {}): Promise<BucketSite> {
  // Within a day, the nodes' own metrics would outweigh the samples of the test.
  t.mock.method(SelfScrape.prototype, 'start', () => {});
  const site = await BucketSite.empty(t, { nodesCount: 5, bucket: 'off', sizeBytes, ...setting });
  for (const startMs of windowsMs) await write(site, 'power', startMs, samplesPerWindow);
  await site.settle();
  return site;
}

async function storedCount(site: BucketSite): Promise<number> {
  const { series, warnings } = await site.site.query(site.node(0), 'sum(count_over_time(power[1y]))');
  assert.deepEqual(warnings, []);
  return Number((series[0] as { value?: [number, string] } | undefined)?.value?.[1] ?? 0);
}

async function pass(site: BucketSite, hoursCount: number): Promise<void> {
  await site.around.skip(hoursCount * hourMs);
  // The compactors look at the size every 15 seconds, and the members then agree.
  await site.around.wait(20_000);
}

/** Waits until the member has left, and takes its machine away. */
async function seeOff(site: BucketSite, index: number): Promise<void> {
  const machine = site.node(index);
  await site.until('the member has left', async () => {
    const answer = await site.site.ask(machine, 'GET /api/v1/status/cluster');
    return (JSON.parse(String(answer?.body)) as { data: ClusterStatusPage }).data.state === 'left';
  });
  await machine.stop();
  site.site.machines.splice(index, 1);
  // The others learn of it.
  await site.around.wait(3000);
}

/** Waits until the members have dropped what they no longer own, and have rewritten their parts without being asked to. */
function fitsAgain(site: BucketSite): Promise<void> {
  return site.until('all members are within their size', async () => {
    for (const machine of site.site.machines) if (await site.problems(machine)) return false;
    return true;
  });
}

function leaveFree({ disk }: Machine, freeBytes: number): void {
  disk.capacityBytes = gib;
  disk.capacityBytes += freeBytes - disk.freeBytes();
}

test('after a decommission all samples stay for a day, which neither a restart nor repair renews', async (t) => {
  const site = await filled(t);
  const said = await site.must('cluster', 'decommission', at(site, 4));
  assert.match(said, /^10.0.0.1:7946 will need about \d+ KiB, but its size in --retention is 360 KiB/);
  const [, foreseen = assert.fail(said)] =
    /The samples before (\S+) will no longer fit. The cluster deletes/.exec(said) ?? [];
  await seeOff(site, 4);
  await pass(site, 12);
  assert.match(await site.problems(), new RegExp(`will delete the samples before ${foreseen} at 20`));

  await site.node(1).stop();
  await write(site, 'missed', windowsMs[2], 1);
  await site.site.startAll();
  await site.settle();
  await site.restart();
  await pass(site, 8);
  assert.equal(await storedCount(site), allCount);
  await pass(site, 8);
  assert.deepEqual([await storedCount(site), await site.problems()], [(2 / 3) * allCount, '']);
});

test('after a remove all samples stay, and a node that is added within the day keeps them for good', async (t) => {
  const site = await filled(t);
  site.node(4).kill();
  assert.match(await site.must('cluster', 'remove', nameOf(site, 4), site.at), /no longer fit[^]*is removed/);
  site.site.machines.pop();
  await site.settle();
  await pass(site, 20);
  assert.match(await site.problems(), withDeadline);

  // The others can drop nothing while one of them is away, so this hand-over outlasts their day.
  await site.node(3).stop();
  site.site.machines.push(new Machine(site.around));
  await site.site.start(site.node(4));
  await site.around.wait(10_000);
  await pass(site, 12);
  await site.site.startAll();
  await fitsAgain(site);
  await pass(site, 28);
  assert.deepEqual([await storedCount(site), await site.problems()], [allCount, '']);
});

test('a hand-over of two days with a member away and restarts keeps all samples until a day after its end', async (t) => {
  const site = await filled(t);
  await site.node(3).stop();
  const said = await site.must('cluster', 'decommission', at(site, 4));
  assert.match(said, /The room on 10.0.0.4:7946 is unknown, because it does not respond/);
  await site.around.wait(20_000);
  await pass(site, 24);
  for (const index of [0, 1, 2]) {
    site.node(index).kill();
    await site.site.start(site.node(index));
  }
  await pass(site, 24);
  assert.equal(await storedCount(site), allCount);
  assert.match(await site.problems(), duringHandOver);
  assert.doesNotMatch(await site.must('cluster', 'status', at(site, 4)), /error on/);

  await site.site.start(site.node(3));
  await seeOff(site, 4);
  await pass(site, 20);
  assert.equal(await storedCount(site), allCount);
  assert.match(await site.problems(), withDeadline);
  await pass(site, 8);
  assert.equal(await storedCount(site), (2 / 3) * allCount);
});

test('a decommission that is cancelled after the others have received their shares deletes nothing', async (t) => {
  const site = await filled(t);
  await site.node(3).stop();
  await site.must('cluster', 'decommission', at(site, 4));
  await site.around.wait(30_000);
  assert.match(await site.problems(), duringHandOver);
  await site.must('cluster', 'recommission', at(site, 4));
  await pass(site, 28);
  await site.site.startAll();
  await fitsAgain(site);
  await pass(site, 28);
  assert.deepEqual([await storedCount(site), await site.problems()], [allCount, '']);
});

test('both commands refuse to fill a disk unless that is allowed, and on nearly full disks the size applies at once', async (t) => {
  const site = await filled(t);
  for (const index of [0, 1]) leaveFree(site.node(index), 400 * kib);
  const noRoom = /The disk of 10.0.0.1:7946 would fill[^]*CLUSTER_NO_ROOM: .* disk of 10.0.0.1:7946, 10.0.0.2:7946/;
  assert.match(await site.fails('cluster', 'decommission', at(site, 4)), noRoom);
  assert.match(await site.fails('cluster', 'decommission', '--force', at(site, 4)), noRoom);
  const remove = ['cluster', 'remove', nameOf(site, 4), site.at];
  assert.match(await site.fails(...remove), /CLUSTER_ALIVE/);
  assert.match(await site.fails(...remove, '--allow-full-disk'), /CLUSTER_ALIVE/);
  await site.node(4).stop();
  assert.match(await site.fails(...remove), noRoom);
  await site.site.startAll();
  await site.must('cluster', 'decommission', '--allow-full-disk', at(site, 4));
  await site.until('the size applies', async () => (await storedCount(site)) === (2 / 3) * allCount);
});

test('the size of a new cluster applies at once, and the flag for full disks does not allow too few members', async (t) => {
  const site = await filled(t, { nodesCount: 3 });
  await site.around.wait(25_000);
  assert.ok((await storedCount(site)) < allCount);
  assert.match(await site.fails('cluster', 'decommission', '--allow-full-disk', site.at), /CLUSTER_TOO_SMALL/);
});

test('if one of two members is removed, what only the other had no room for stays for a day', async (t) => {
  const site = await filled(t, { nodesCount: 2, sizeBytes: 2 * sizeBytes });
  site.site.retention = { days: 3650, sizeBytes };
  await site.node(0).stop();
  await site.site.startAll();
  await pass(site, 28);
  site.node(1).kill();
  assert.match(await site.must('cluster', 'remove', nameOf(site, 1), site.at), /no longer fit. The cluster deletes/);
  site.site.machines.pop();
  await pass(site, 20);
  assert.equal(await storedCount(site), allCount);
});

test('with a bucket, the objects of a member that has left can be removed, and all samples stay', async (t) => {
  const site = await filled(t, { nodesCount: 4, bucket: 'on', sizeBytes: 2 * sizeBytes });
  const store = (await site.storage(site.node(3))).bucket?.store ?? assert.fail();
  assert.match(await site.must('cluster', 'decommission', at(site, 3)), /^The node at/);
  await seeOff(site, 3);
  const isLeft = (): boolean => site.bucket.objects.keys().some((key) => key.includes(`${store}/`));
  assert.ok(isLeft());
  await site.must('bucket', 'remove', store, '--yes', site.at);
  await site.settle();
  await site.around.skip(dayMs);
  await site.restart();
  assert.deepEqual([await storedCount(site), isLeft()], [allCount, false]);
});
