// Whole nodes: the replacement of a lost one takes over its objects, as far as they are right.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, secondMs } from '../../src/base/index.ts';
import type { Machine } from '../life/machine.ts';
import { seriesNamed } from '../life/series.ts';
import { BucketSite, windowsMs } from './site.ts';

const [oldestMs, middleMs, newestMs] = windowsMs;

async function remove(site: BucketSite, id: string, startMs: number, endMs: number): Promise<void> {
  const start = String(startMs / secondMs);
  const end = String(endMs / secondMs);
  const asked = new URLSearchParams({ 'match[]': `{id="${id}"}`, start, end });
  await site.site.insist(site.node(0), `POST /api/v1/admin/tsdb/delete_series?${asked}`);
  site.samples = site.samples.filter(({ series, timeMs }) => series !== id || timeMs < startMs || timeMs > endMs);
}

async function counted(site: BucketSite, machine: Machine, name: string): Promise<number> {
  const metrics = String((await site.site.ask(machine, 'GET /metrics'))?.body);
  return Number(new RegExp(`^timbala_cluster_${name}_total (\\d+)`, 'm').exec(metrics)?.[1]);
}

test('after deletes, a correction, damage and a bucket that was away; what it needs outlasts the removal of the lost store', async (t) => {
  const site = await BucketSite.filled(t, { nodesCount: 3 });
  const replaced = site.node(2);
  const lostStore = (await site.storage(replaced)).bucket?.store ?? '?';
  replaced.kill();
  replaced.wipe();
  await remove(site, 'a', newestMs, newestMs + hourMs);
  await remove(site, 'b', newestMs, newestMs + hourMs);
  await site.write([newestMs + hourMs], [seriesNamed('b')]);
  const damage = (startMs: number, file: string): void => {
    const isOfWindow = site.ofWindow(startMs);
    for (const [key, { bytes }] of site.bucket.objects)
      if (key.includes(lostStore) && isOfWindow(key) && key.includes(file)) bytes.fill(0xa5, 32, 40);
  };
  damage(oldestMs, '/index.');
  // These are values, which a takeover does not read.
  damage(middleMs, '/pages.');

  site.bucket.isAway = true;
  await site.site.startAll();
  await site.around.wait(5 * secondMs);
  assert.equal(await site.isCalm(), false);
  site.bucket.isAway = false;
  await site.until('the node is filled', () => site.isCalm());
  assert.equal(await counted(site, replaced, 'windows_taken_over'), 2);
  const piecesCount = await counted(site, replaced, 'pieces_stored');

  assert.match(await site.must('bucket', 'remove', lostStore, '--yes', site.at), /^Removed .* stay as long/);
  if (replaced.disk.exists('cache')) replaced.disk.removeTree('cache');
  assert.equal(await site.warnersCount(), 0);
  await site.until(
    'a peer has sent the damaged values',
    async () => (await counted(site, replaced, 'pieces_stored')) > piecesCount,
  );
  await site.until('all parts can be read', async () =>
    /knows of no data file/.test(await site.must('lost', 'list', site.at)),
  );
  assert.equal(await site.warnersCount(), 0);
});
