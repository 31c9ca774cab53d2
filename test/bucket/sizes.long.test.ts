// The limit by size together with the bucket, restores and mistakes: it deletes only what has had its day, and can't move.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { dayMs, hourMs, kib, minuteMs } from '../../src/base/index.ts';
import { seriesNamed } from '../life/series.ts';
import { BucketSite, type Setting, windowsMs } from './site.ts';

/** Each window takes about 100 KiB on the disk, and a tenth of that when it has moved. */
const sizeBytes = 170 * kib;

async function writeWindows(site: BucketSite): Promise<void> {
  for (const startMs of windowsMs) {
    const timesMs = Array.from({ length: 12_000 }, (_, i) => startMs + hourMs + i * 10_000);
    await site.write(timesMs, [seriesNamed('a'), seriesNamed('b')]);
  }
  for (const machine of site.site.machines) await site.site.ask(machine, 'POST /internal/flush');
}

async function large(t: TestContext, setting: Setting): Promise<BucketSite> {
  const site = await BucketSite.empty(t, setting);
  await writeWindows(site);
  await site.settle();
  return site;
}

async function restartWith(site: BucketSite, bytes: number | undefined): Promise<void> {
  site.site.retention = { days: 3650, ...(bytes !== undefined && { sizeBytes: bytes }) };
  await site.restart();
}

async function pass(site: BucketSite, hoursCount: number): Promise<void> {
  for (let hour = 0; hour < hoursCount; hour += 4) await site.around.skip(4 * hourMs);
  await site.around.wait(20_000);
}

const hasOldest = async (site: BucketSite): Promise<boolean> =>
  (await site.site.read(site.node(0)))[0]?.samples.some(({ timeMs }) => timeMs < windowsMs[1]) ?? false;

async function shortenedGauge(site: BucketSite): Promise<string | undefined> {
  const answer = await site.site.ask(site.node(0), 'GET /metrics');
  return /^timbala_retention_shortened (\d)/m.exec(String(answer?.body))?.[1];
}

function makeSpaceShort({ site: { machines } }: BucketSite): void {
  for (const { disk } of machines) {
    disk.capacityBytes = 2 ** 30;
    disk.capacityBytes += 200 * kib - disk.freeBytes();
  }
}

for (const nodesCount of [1, 3]) {
  test(`on ${nodesCount} nodes a new size can be taken back for a day, across restarts, and then deletes`, async (t) => {
    const site = await large(t, { nodesCount, bucket: 'off' });
    await restartWith(site, sizeBytes);
    const { restEndMs } = (await site.storage()).retention.sizeExcess ?? assert.fail();
    assert.ok(Math.abs((restEndMs ?? 0) - site.around.nowMs - dayMs) < minuteMs);
    assert.match(await site.problems(), /will delete the samples before .* at 20/);
    await pass(site, 20);
    assert.equal(await shortenedGauge(site), '1');
    await restartWith(site, undefined);
    await site.assertWell();
    assert.equal(await shortenedGauge(site), '0');

    await restartWith(site, sizeBytes);
    await pass(site, 12);
    await site.restart();
    await pass(site, 8);
    assert.equal(await site.warnersCount(), 0);
    await pass(site, 8);
    assert.deepEqual([await hasOldest(site), await site.problems(), await shortenedGauge(site)], [false, '', '0']);
  });
}

test('the size of a new directory deletes at once, and so does a lowered one if the disk is nearly full', async (t) => {
  const fresh = await large(t, { bucket: 'off', sizeBytes });
  assert.equal(await hasOldest(fresh), false);
  const site = await fresh.beside({ bucket: 'off', sizeBytes: 10 * sizeBytes });
  await writeWindows(site);
  await restartWith(site, sizeBytes);
  await site.around.wait(minuteMs);
  assert.equal(await site.warnersCount(), 0);
  makeSpaceShort(site);
  await site.around.wait(minuteMs);
  assert.equal(await hasOldest(site), false);
});

test('imported parts move before the size deletes anything, and do not come back above it', async (t) => {
  const site = await BucketSite.empty(t, { sizeBytes });
  await writeWindows(site);
  await site.around.wait(2 * minuteMs);
  assert.ok((await site.storage()).parts.sizeBytes <= sizeBytes, 'they have not rested for an hour');
  await site.assertWell();
  site.site.edit({ ...site.site.settings, bucket: 'never' });
  await pass(site, 32);
  assert.match(await site.problems(), /come back from the bucket only if the size in --retention is \d+ bytes larger/);
  assert.deepEqual([await site.warnersCount(), (await site.storage()).bucket?.partsCount], [0, 3]);
});

test('while the bucket is away the size waits with a warning, until the disk is nearly full', async (t) => {
  const site = await BucketSite.empty(t, { sizeBytes });
  site.bucket.isAway = true;
  await writeWindows(site);
  await pass(site, 32);
  assert.match(await site.problems(), /exceed the size in --retention while they wait for the bucket/);
  assert.equal(await site.warnersCount(), 0);
  makeSpaceShort(site);
  await site.around.wait(minuteMs);
  assert.equal(await hasOldest(site), false);
});

test('parts that wait for a bucket get a day if it is taken out of the file', async (t) => {
  const site = await BucketSite.empty(t, { sizeBytes });
  site.bucket.isAway = true;
  await writeWindows(site);
  site.site.edit({ ...site.site.settings, bucket: 'off' });
  await site.around.wait(minuteMs);
  await pass(site, 8);
  assert.match(await site.problems(), /will delete the samples/);
  assert.equal(await site.warnersCount(), 0);
});

test('a restore waits for the moves that the size needs, and fails if there is no room', async (t) => {
  const lost = await large(t, { sizeBytes });
  await lost.must('backup', `--to=${lost.backups}`, lost.at);
  const words = ({ at }: BucketSite): string[] => ['restore', `--from=${lost.backups}`, at];
  const next = await lost.beside({ sizeBytes });
  next.samples = lost.samples;
  next.bucket.isAway = true;
  assert.match(await next.fails(...words(next)), /RESTORE_NO_ROOM.*can't move to the bucket/);
  next.bucket.isAway = false;
  await next.must(...words(next));
  assert.ok((await next.storage()).parts.sizeBytes <= sizeBytes);
  await pass(next, 28);
  await next.assertWell();

  next.take(() => true);
  await next.must(...words(next));
  await pass(next, 28);
  await next.assertWell();

  const small = await lost.beside({ sizeBytes, bucket: 'off' });
  small.samples = lost.samples;
  assert.match(await small.fails(...words(small)), /RESTORE_NO_ROOM.*larger size/);
  assert.match(await small.problems(), /will delete/);
  await restartWith(small, 10 * sizeBytes);
  await small.must(...words(small));
  await small.assertWell();
});

test('members that are filled after lost disks do not make the cluster delete', async (t) => {
  const site = await large(t, { nodesCount: 3, sizeBytes });
  for (const machine of [site.node(1), site.node(2)]) {
    machine.kill();
    machine.wipe();
    await site.site.startAll();
    await site.until('it is filled', () => site.isCalm());
    await site.around.wait(minuteMs);
  }
  await site.assertWell();
});
