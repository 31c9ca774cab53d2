// A single node whose bucket or disk loses samples: what the commands say, and how the samples come back.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs } from '../../src/base/index.ts';
import { ledger, samplesOf, seriesNamed } from '../life/series.ts';
import { BucketSite, windowsMs } from './site.ts';

const [oldestMs, middleMs] = windowsMs;
const restore = (site: BucketSite, ...more: string[]): Promise<string> =>
  site.must('restore', `--from=${site.backups}`, site.at, ...more);

function garble({ bucket: { objects } }: BucketSite): void {
  for (const [key, { bytes }] of objects)
    if (key.includes('/pages.')) objects.set(key, { bytes: bytes.map((byte) => ~byte), writtenMs: 0 });
}

/** Overwrites some bytes in a file of the oldest part. */
function rot(site: BucketSite, name: string, share: number): void {
  const file = site.node(0).disk.open(`parts/1/${name}`, 'write');
  file.write(new Uint8Array(8).fill(0xa5), Math.floor(file.sizeBytes() * share));
  // A stop of a simulated machine may lose what is not synced.
  file.sync();
  file.close();
}

const losses: Record<string, (site: BucketSite) => unknown> = {
  everything: (site) => site.take(() => true),
  'the values': (site) => site.take((key) => key.includes('/pages.')),
  'one window': (site) => site.take(site.ofWindow(middleMs)),
};

for (const [what, lose] of Object.entries(losses)) {
  test(`if the bucket loses ${what} unnoticed, compare and sync fail, and a restore brings it back`, async (t) => {
    const site = await BucketSite.filled(t, { hasTenants: true });
    const other = await site.beside({ hasTenants: true });
    await site.site.ask(site.node(0), 'POST /api/v1/admin/tsdb/snapshot');
    lose(site);
    assert.match(await site.fails('compare', site.backups, site.address), /COMPARE_INCOMPLETE.*timbala lost list/);
    assert.match(await site.fails('sync', site.address, other.address), /SYNC_INCOMPLETE/);
    assert.match(await site.problems(), /bucket has lost/);
    assert.doesNotMatch(await restore(site), /Nothing was stored|can't read/);
    assert.deepEqual([await site.warnersCount(), await site.problems()], [0, '']);
    await site.must('compare', site.backups, site.address);
    await site.assertWell();
  });
}

test('objects with wrong bytes are replaced by a sync, also after a restart', async (t) => {
  const site = await BucketSite.filled(t);
  const other = await site.beside();
  await site.must('sync', site.address, other.address);
  garble(site);
  await site.restart();
  assert.equal(await site.warnersCount(), 1);
  await site.around.wait(1000);
  await site.restart();
  await site.must('sync', other.address, site.address);
  await site.assertWell();
});

test('a restore of some series and times brings these, and the rest stays missing with a warning', async (t) => {
  const site = await BucketSite.filled(t);
  site.take(() => true);
  await site.restart();
  const startMs = middleMs + 2 * hourMs;
  assert.match(await restore(site, 'ledger', `--start=${startMs / 1000}`), /Stored 7 samples.*timbala lost list/s);
  const { series, warnings } = await site.site.query(site.node(0), 'ledger[20y]');
  const chosen = site.samples.filter((sample) => sample.series === ledger.id && sample.timeMs >= startMs);
  assert.deepEqual([series.flatMap(samplesOf), warnings.length], [chosen, 1]);
  assert.equal((await site.storage()).parts.unreadable.length, 3);
  await restore(site);
  await site.assertWell();
});

test('a restore that is interrupted at any request leaves a warning, and the next one completes it', async (t) => {
  const site = await BucketSite.filled(t);
  site.take(() => true);
  await site.restart();
  for (let killedAt = 10; ; killedAt += 9) {
    const { status } = await site.site.command(['restore', `--from=${site.backups}`, site.at], killedAt);
    site.node(0).kill();
    await site.site.startAll();
    await site.warnersCount();
    if (status === 0) break;
  }
  await site.assertWell();
});

test('samples that were deleted since the backup do not keep a lost part, and do not come back', async (t) => {
  const site = await BucketSite.filled(t);
  site.take(() => true);
  await site.restart();
  await site.site.insist(site.node(0), 'POST /api/v1/admin/tsdb/delete_series?match[]=latency');
  site.samples = site.samples.filter(({ series }) => series !== 'latency');
  await restore(site, '--deleted=skip');
  await site.assertWell();
});

for (const [what, timeMs] of [
  ['a sample', oldestMs + 3 * hourMs],
  ['a greater value', oldestMs + hourMs],
] as const) {
  test(`a part with ${what} that the backup lacks stays until its objects return, or it is given up`, async (t) => {
    const site = await BucketSite.filled(t);
    const saved = site.samples;
    const late = { series: 'a', timeMs, value: 2e9 };
    await site.site.write(site.node(0), [late]);
    site.samples = [...saved.filter((each) => each.series !== 'a' || each.timeMs !== timeMs), late];
    await site.settle();
    const lose = async (): Promise<() => void> => {
      const putBack = site.take((key) => key.includes('/pages.'));
      await site.restart();
      assert.match(await restore(site), /timbala lost give-up/);
      assert.equal(await site.warnersCount(), 1);
      return putBack;
    };
    (await lose())();
    await site.until('the problem ends', async () => (await site.problems()) === '');
    await site.assertWell();

    await lose();
    assert.match(await site.must('lost', 'list', site.at), /^NODE .*\nthe node .* objects missing\nThe first/);
    assert.match(await site.fails('lost', 'give-up', site.at), /nothing was given up; add --yes/);
    assert.match(await site.must('lost', 'give-up', '--yes', site.at), /Gave up 1 data file\./);
    site.samples = saved;
    await site.assertWell();
  });
}

test('without a backup, the node goes on in an emptied bucket once the loss is given up', async (t) => {
  const site = await BucketSite.filled(t);
  site.take(() => true);
  await site.restart();
  site.samples = [];
  await site.write([oldestMs - dayMs]);
  await site.settle();
  assert.equal(site.bucket.objects.size, 0, 'it may be a wrong bucket');
  await site.must('lost', 'give-up', '--yes', site.at);
  await site.assertWell();
});

test('while the bucket is away, no command counts on it, and nothing changes', async (t) => {
  const site = await BucketSite.filled(t);
  site.bucket.isAway = true;
  assert.match(await site.fails('compare', site.backups, site.address), /COMPARE_INCOMPLETE.*503/);
  assert.match(await site.must('lost', 'list', site.at), /bucket unreachable/);
  assert.match(await site.fails('lost', 'give-up', '--yes', site.at), /BUCKET_UNAVAILABLE.*nothing was given up/);
  site.bucket.isAway = false;
  await site.must('compare', site.backups, site.address);
  assert.match(await restore(site), /Nothing was stored/);
  await site.assertWell();
});

for (const [name, share] of [
  ['pages', 0.1],
  ['pages', 0.5],
  ['pages', 0.95],
  ['index', 0.05],
] as const) {
  test(`a restore replaces a part whose file ${name} is damaged at ${share * 100} %`, async (t) => {
    const site = await BucketSite.filled(t, { bucket: 'off' });
    rot(site, name, share);
    await site.restart();
    assert.equal(await site.warnersCount(), 1);
    assert.match(await site.fails('compare', site.backups, site.address), /COMPARE_INCOMPLETE/);
    assert.match(await site.problems(), /damaged 1 data file/);
    await restore(site);
    assert.equal(await site.problems(), '');
    await site.assertWell();
  });
}

test('without a backup, a partial one saves the series of a damaged part that can still be read', async (t) => {
  const site = await BucketSite.empty(t, { bucket: 'off' });
  await site.write(
    Array.from({ length: 9000 }, (_, i) => oldestMs + hourMs + i * 20_000),
    [ledger, seriesNamed('a')],
  );
  await site.settle();
  rot(site, 'pages', 0.5);
  await site.restart();
  assert.equal(await site.warnersCount(), 1);
  const [name] = /\d{8}T\d{6}Z-\w+/.exec(await site.must('backup', `--to=${site.backups}`, '--partial', site.at)) ?? [];
  await site.must('lost', 'give-up', '--yes', site.at);
  await restore(site, `--backup=${name}`);
  const [{ samples, warnings } = assert.fail()] = await site.site.read(site.node(0));
  assert.ok(warnings.length === 0 && samples.length > 0 && samples.length < site.samples.length, `${samples.length}`);
});

test('a part without a description stays after a restore, and is kept aside when it is given up', async (t) => {
  const site = await BucketSite.filled(t, { bucket: 'off' });
  rot(site, 'meta.json', 0.5);
  await site.restart();
  assert.equal(await site.warnersCount(), 1);
  assert.match(await restore(site), /timbala lost give-up/);
  await site.must('lost', 'give-up', '--yes', site.at);
  await site.assertWell();
  assert.ok(site.node(0).disk.exists('parts/1.damaged/pages'));
});

for (const [what, nodesCount] of [
  ['the bucket is away', 1],
  ['the bucket is away', 4],
  ['a part is damaged', 1],
] as const) {
  test(`a rule on ${nodesCount} nodes stores nothing while ${what}`, async (t) => {
    const isAway = what === 'the bucket is away';
    const site = await BucketSite.filled(t, { nodesCount, hasRules: true, bucket: isAway ? 'on' : 'off' });
    await site.write([Math.floor(site.around.nowMs) - hourMs], [ledger, seriesNamed('a')]);
    const sum = site.samples.reduce((all, { series, value }) => all + (series === ledger.id ? value : 0), 0);
    const recorded = async (range: string): Promise<number[]> => {
      const { series } = await site.site.query(site.node(0), `ledger:sum[${range}]`);
      return [...new Set(series.flatMap(samplesOf).map(({ value }) => value))];
    };
    await site.around.wait(minuteMs / 2);
    if (isAway) site.bucket.isAway = true;
    else site.node(0).disk.removeFile('parts/1/pages');
    await site.restart();
    await site.around.wait(minuteMs);
    assert.deepEqual(
      [await recorded('45s'), await recorded('80s')].flat().filter((value) => value !== sum),
      [],
    );
    assert.deepEqual(await recorded('45s'), []);
    assert.match(String((await site.site.ask(site.node(0), 'GET /api/v1/rules'))?.body), /RULE_FAILED.*may be missing/);
    assert.equal((await site.site.query(site.node(0), 'ledger:sum')).series.length, 1, 'no stale marker');
    site.bucket.isAway = false;
    if (isAway) await site.until('it records again', async () => (await recorded('15s'))[0] === sum);
  });
}
