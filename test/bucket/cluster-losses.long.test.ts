// A cluster whose bucket or disks lose samples: no process ends, no answer has a silent hole, and what anybody still has comes back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { Machine } from '../life/machine.ts';
import { BucketSite, windowsMs } from './site.ts';

const [oldestMs, middleMs] = windowsMs;

async function takeOf(site: BucketSite, ...indexes: number[]): Promise<() => void> {
  const stores: string[] = [];
  for (const index of indexes) stores.push((await site.storage(site.node(index))).bucket?.store ?? '?');
  return site.take((key) => stores.some((store) => key.includes(store)));
}

async function healed(site: BucketSite): Promise<void> {
  await site.until('all parts can be read', async () =>
    /knows of no data file/.test(await site.must('lost', 'list', site.at)),
  );
  await site.assertWell();
}

/** Of the part with the oldest samples. */
function pathOf({ disk }: Machine, name: string): string {
  const isOldest = (id: string): boolean => {
    const file = disk.open(`parts/${id}/meta.json`, 'read');
    const bytes = Buffer.alloc(4096);
    file.read(bytes, 0);
    file.close();
    return bytes.includes(`${oldestMs + hourMs}`);
  };
  return `parts/${disk.list('parts').find((entry) => isOldest(entry.name))?.name}/${name}`;
}

function rot(machine: Machine, name: string): void {
  const file = machine.disk.open(pathOf(machine, name), 'write');
  file.write(new Uint8Array(8).fill(0xa5), 20);
  // A stop of a simulated machine may lose what is not synced.
  file.sync();
  file.close();
}

test('if all owners lose a window, they warn until the objects are back', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3 });
  const putBack = site.take(site.ofWindow(middleMs));
  await site.restart();
  for (let round = 0; round < 3; round++) {
    assert.equal(await site.warnersCount(), 3);
    await site.write([Math.floor(site.around.nowMs)]);
    await site.around.skip(2 * hourMs);
  }
  assert.match(await site.problems(site.node(2)), /bucket has lost/);
  putBack();
  assert.equal(await site.warnersCount(), 0);
  await healed(site);
});

for (const [nodesCount, losers] of [
  [3, [1]],
  [3, [0, 2]],
  [5, [1, 3]],
] as const) {
  test(`if ${losers.length} of ${nodesCount} nodes lose their objects, answers stay complete, and the cluster heals`, async (t) => {
    const site = await BucketSite.filled(t, { nodesCount, hasTenants: true });
    await takeOf(site, ...losers);
    for (const { disk } of site.site.machines) if (disk.exists('cache')) disk.removeTree('cache');
    assert.equal(await site.warnersCount(), 0);
    await site.must('compare', site.backups, site.address);
    await healed(site);
    await takeOf(site, ...[0, 1, 2].filter((index) => !losers.some((loser) => loser === index)));
    await healed(site);
  });
}

test('a member heals also if its lost part had a value that lost against a later one', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3 });
  const late = { series: 'a', timeMs: oldestMs + hourMs, value: 2e9 };
  await takeOf(site, 1);
  await site.site.write(site.node(0), [late]);
  site.samples = site.samples.map((each) => (each.series === 'a' && each.timeMs === late.timeMs ? late : each));
  await site.around.wait(minuteMs);
  for (const machine of site.site.machines) await site.site.ask(machine, 'POST /internal/flush');
  await healed(site);
});

for (const nodesCount of [3, 4]) {
  test(`a restore brings back the emptied bucket of ${nodesCount} nodes`, async (t) => {
    const site = await BucketSite.filled(t, { nodesCount });
    site.take(() => true);
    await site.restart();
    assert.equal(await site.warnersCount(), nodesCount);
    assert.match(await site.fails('compare', site.backups, site.address), /COMPARE_INCOMPLETE/);
    await site.must('restore', `--from=${site.backups}`, site.at, 'meter', `--start=${middleMs / 1000 + 7200}`);
    assert.equal(await site.warnersCount(), nodesCount);
    assert.doesNotMatch(await site.must('restore', `--from=${site.backups}`, site.at), /can't read/);
    assert.equal(await site.warnersCount(), 0);
    await site.must('compare', site.backups, site.address);
    await site.assertWell();
  });
}

test('a new disk is not healed by peers whose objects are gone, and nobody ends', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3 });
  const putBack = site.take(site.ofWindow(middleMs));
  await site.restart();
  site.node(2).kill();
  site.node(2).wipe();
  await site.site.startAll();
  for (let round = 0; round < 4; round++) {
    await site.around.skip(10 * minuteMs);
    assert.deepEqual([await site.warnersCount(), await site.isCalm()], [3, false]);
  }
  putBack();
  await healed(site);
});

test('a node keeps what it hands over while the owners cannot read their copies', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3 });
  site.site.machines.push(new Machine(site.around));
  await site.site.startAll();
  await site.settle();
  // With marks on the readable copies only, equal digests would clear them.
  site.take(site.ofWindow(middleMs));
  await site.restart();
  await site.must('lost', 'list', site.at);
  await site.must('cluster', 'decommission', `--http-addr=${site.site.addressOf(site.node(3))}`);
  await site.around.skip(20 * minuteMs);
  assert.equal(await site.isCalm(), false);
  assert.ok((await site.storage(site.node(3))).parts.samplesCount > 0);
});

test('giving up needs all members, ends the warnings, and keeps what one of them can read', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3 });
  // The members would otherwise repair each other from what the backup has left in their caches.
  await site.restart();
  await site.around.wait(10_000);
  site.take(site.ofWindow(middleMs));
  const store = (await site.storage(site.node(0))).bucket?.store ?? '?';
  await site.node(2).stop();
  const isOfOldest = site.ofWindow(oldestMs);
  site.take((key) => isOfOldest(key) && key.includes(store));
  assert.match(await site.fails('lost', 'give-up', '--yes', site.at), /RESTORE_MEMBER_AWAY/);
  await site.restart();
  // A member is ready before it has heard of all the others.
  await site.around.wait(10_000);
  await site.must('lost', 'give-up', '--yes', site.at);
  site.samples = site.samples.filter(({ timeMs }) => timeMs < middleMs || timeMs >= windowsMs[2]);
  assert.equal(await site.warnersCount(), 0);
  await site.assertWell();
});

test('a damaged part is replaced from a peer without the end of a process', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3, bucket: 'off' });
  rot(site.node(1), 'pages');
  await site.restart();
  assert.equal(await site.warnersCount(), 0);
  await healed(site);
});

test('a part without a description is given up only when a peer has sent its window', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3 });
  const putBack = site.take(site.ofWindow(oldestMs));
  rot(site.node(1), 'meta.json');
  await site.restart();
  assert.equal(await site.warnersCount(), 3);
  await site.around.skip(hourMs);
  assert.match(await site.problems(site.node(1)), /damaged 1 data file/);
  putBack();
  await assert.rejects(healed(site), /STORE_DAMAGED/);
  site.around.ending = undefined;
  site.node(1).kill();
  await site.site.startAll();
  await healed(site);
});
