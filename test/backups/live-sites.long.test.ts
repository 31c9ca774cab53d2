// What `timbala sync` makes of the presence of two sites. The tests write it themselves, so that days of it take no time.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { dayMs, hourMs, minuteMs, secondMs } from '../../src/base/index.ts';
import { type Labels, presenceSeries, type SiteWork } from '../../src/model/index.ts';
import { startTestNode } from '../fixtures/server/node.ts';
import { Scratch } from '../rules/support.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { daysAgoMs, timbala, write } from './support.ts';

type Times = readonly (readonly [startMs: number, endMs: number])[];

const scratch = new Scratch();
const firstMs = daysAgoMs(4);
const always: Times = [[firstMs, daysAgoMs(1)]];
/** The outage has a whole day, and begins and ends within others. */
const outage = { startMs: daysAgoMs(3) - 5 * hourMs, endMs: daysAgoMs(2) + 3 * hourMs };
const withOutage: Times = [
  [firstMs, outage.startMs],
  [outage.endMs, daysAgoMs(1)],
];
const job = (name: string): SiteWork => ({ tenant: 'default', kind: 'job', name });
const rule: SiteWork = { tenant: 'default', kind: 'rule', name: 'job:up:sum' };

function seriesOf(labels: Labels['pairs'], times: Times, lateMs = 0) {
  const timestampsMs = times.flatMap(([startMs, endMs]) =>
    Array.from({ length: (endMs - startMs) / 15_000 }, (_, i) => startMs + 15_000 * i + lateMs),
  );
  return { labels, timestampsMs, values: new Float64Array(timestampsMs.length).fill(1) };
}
const upOf = (instance: string, times: Times, lateMs: number) =>
  seriesOf(['__name__', 'up', 'instance', instance, 'job', 'shop'], times, lateMs);

/** `lateMs` tells its samples from those of the other site. */
async function site(t: TestContext, id: string, work: readonly SiteWork[], times: Times, lateMs: number, given = {}) {
  const { node, url } = await startTestNode(undefined, given);
  t.after(() => node.close());
  await node.ready;
  const presence = presenceSeries(id, 'node:9080', work).map(({ pairs }) => seriesOf(pairs, times));
  await write(url, ...presence, upOf('web-1', times, lateMs), upOf('localhost:9100', times, lateMs));
  return url;
}

async function timesAt(url: string, instance: string, lateMs: number): Promise<number[]> {
  const [series] = await new PrometheusApi(url).raw(`up{instance="${instance}"}[9d]`, Date.now());
  const timesMs = series?.values.map(([seconds]) => Math.round(seconds * secondMs)) ?? [];
  return timesMs.filter((timeMs) => timeMs % secondMs === lateMs);
}

test('only an outage is filled, without loopback targets, also from a backup and after a wide delete', async (t) => {
  const healthy = await site(t, 'a', [job('shop'), job('only-a')], always, 1);
  const backups = join(scratch.directory, 'backups');
  await timbala(['backup', `--to=${backups}`, `--http-addr=${healthy}`]);
  for (const source of [healthy, backups]) {
    const returned = await site(t, 'b', [job('shop')], withOutage, 2);
    // The returned site's rules have recorded the last hour of the outage, from missing data.
    await write(returned, upOf('web-1', [[outage.endMs - hourMs, outage.endMs]], 2));
    await timbala(['delete', '{job="timbala"}', '--yes', `--http-addr=${returned}`]);
    const page = await timbala(['sync', source, returned, '--deleted=skip']);
    assert.match(page, /^Left out: 40 h between .* both sites scraped .*loopback/m);
    const filledMs = await timesAt(returned, 'web-1', 1);
    assert.deepEqual([filledMs[0], filledMs.at(-1)], [outage.startMs + 15_001, outage.endMs - 44_999]);
    assert.equal(filledMs.length, (outage.endMs - outage.startMs) / 15_000 - 3);
    assert.deepEqual(await timesAt(returned, 'localhost:9100', 1), []);
    await timbala(['sync', returned, healthy, '--deleted=skip']);
    assert.deepEqual(await timesAt(healthy, 'web-1', 2), []);
  }
});

test('the same rule is enough, and --mirror copies all', async (t) => {
  const source = await site(t, 'a', [rule], always, 1);
  const destination = await site(t, 'b', [job('other'), rule], always, 2);
  assert.match(await timbala(['sync', source, destination]), /^Nothing was stored.*\nLeft out: 72 h /);
  await timbala(['sync', source, destination, '--mirror']);
  assert.equal((await timesAt(destination, 'localhost:9100', 1)).length, (3 * dayMs) / 15_000);
});

test('a standby that watches itself, a hub that scrapes, a restored copy and old data sync as mirrors', async (t) => {
  const hour: Times = [[firstMs, firstMs + hourMs]];
  const work = [job('shop'), job('timbala'), job('timbala-pods')];
  const source = await site(t, 'a', work, hour, 1);
  const old = await site(t, 'a', [], hour, 1);
  const cases = [
    [source, await site(t, 'standby', work.slice(1), hour, 2)],
    [source, await site(t, 'hub', [job('hub'), { ...job('shop'), tenant: 'edges' }], hour, 2)],
    [source, await site(t, 'a', work, hour, 2)],
    [old, await site(t, 'b', work, hour, 2)],
  ] as const;
  for (const [from, to] of cases) {
    assert.doesNotMatch(await timbala(['sync', from, to]), /Left out/);
    assert.equal((await timesAt(to, 'localhost:9100', 1)).length, hourMs / 15_000);
  }
});

test('a delete on one site stops a sync, and so does a presence that cannot be read', async (t) => {
  const hour: Times = [[firstMs, firstMs + hourMs]];
  const closed = { 'allow-anonymous': 'write,backup' };
  const source = await site(t, 'a', [rule], hour, 1, closed);
  const destination = await site(t, 'b', [rule], hour, 2);
  assert.match(
    await timbala(['sync', source, destination], 1),
    /SYNC_INCOMPLETE: the times at which each site has scraped/,
  );
  await timbala(['delete', 'up', '--yes', `--http-addr=${destination}`]);
  assert.match(await timbala(['sync', source, destination], 1), /RESTORE_DELETES/);
});

test('retention by selector spares the presence', async (t) => {
  const limits = { retention: [{ match: '{job=~"timbala|shop"}', keep: '1d' }] };
  const file = scratch.write('limits.yml', { timbala: { limits } });
  const url = await site(
    t,
    'a',
    [rule],
    [
      [firstMs, firstMs + minuteMs],
      [daysAgoMs(0) - minuteMs, daysAgoMs(0)],
    ],
    1,
    { 'config-file': file },
  );
  const old = await new PrometheusApi(url).raw('{job=~"timbala|shop"}[1h]', firstMs + 30 * minuteMs);
  assert.deepEqual(
    old.map(({ metric }) => metric['__name__']),
    ['timbala_presence'],
  );
});
