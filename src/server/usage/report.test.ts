// From selectors to the report, through the noter and the record. The parts are given as tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import type { UsagePage } from '../../api/index.ts';
import { dayMs, SeededRandom } from '../../base/index.ts';
import { matchersOf, type PlainSelector, type Tenants } from '../../model/index.ts';
import type { ByMetric } from '../../storage/index.ts';
import { ReadNoter } from './noter.ts';
import { type NotedRead, UsageRecord } from './record.ts';
import { type ReportOrder, usageReport } from './report.ts';

const firstDay = 20_000;
const times = <Item>(length: number, make: (index: number) => Item): Item[] =>
  Array.from({ length }, (_, index) => make(index));
const metrics = ['cpu', 'disk', 'errors', ...times(20, (index) => `go_${index}`)];
const named = (name: string): PlainSelector => [['__name__', '=', name]];
const matching = (pattern: string): PlainSelector => [['__name__', '=~', pattern]];
const tableOf = (names: readonly string[], valueOf: (index: number) => number): ByMetric =>
  new Map(['default', 'shop'].map((tenant) => [tenant, new Map(names.map((name, index) => [name, valueOf(index)]))]));

class Site {
  readonly record = new UsageRecord();
  today = firstDay;

  read(selector: PlainSelector, tenants: Tenants = ['default'], of: 'samples' | 'labels' = 'samples'): void {
    const tell = (read: NotedRead): void => this.record.note(read, this.today);
    new ReadNoter(new SimClock(0), tell).listenerOf(tenants, 'ada')(matchersOf(selector), of);
  }

  observe(daysCount: number): void {
    for (let count = 0; count < daysCount; count++) this.record.observe(++this.today);
  }

  report(order: Partial<ReportOrder> = {}, names = metrics, old = names): Promise<UsagePage> {
    const stored = {
      dailyBytes: async () => ({
        window: { startMs: 0, endMs: dayMs },
        bytes: tableOf(names, (index) => 100 * (index + 1)),
      }),
      metricsWithin: async () => tableOf(old, () => 1),
    };
    const usual = {
      sort: 'disk',
      unreadDaysCount: 0,
      limit: 100,
      lack: undefined,
      areTenantsOn: true,
      ownedShare: 1,
    } as const;
    const facts = {
      activeCounts: tableOf(names, (index) => 100 - index),
      ownNames: ['process_open_fds'],
      record: this.record.plain(),
    };
    return usageReport({ ...usual, ...facts, tenants: ['default'], today: this.today, ...order }, stored, () => {});
  }

  /** The metrics that are not marked. */
  async spared(order: Partial<ReportOrder> = {}, names = metrics, old = names): Promise<string[]> {
    const { metrics: rows } = await this.report(order, names, old);
    return rows.flatMap(({ metric, unreadDaysCount }) => (unreadDaysCount === undefined ? [metric] : [])).sort();
  }
}

test('a metric is unread after 30 observed days, however many others have passed', async () => {
  const site = new Site();
  site.read(named('cpu'));
  site.today += 400;
  site.observe(29);
  site.read([...named('errors'), ['level', '=', 'fatal']]);
  assert.equal((await site.spared()).length, metrics.length);
  site.observe(1);
  assert.deepEqual(await site.spared(), ['errors']);
  assert.equal((await site.spared({ lack: 'a member is away' })).length, metrics.length);
  assert.deepEqual((await site.report({ unreadDaysCount: 31 })).metrics, []);
});

test('new, generated and own metrics are never unread', async () => {
  const site = new Site();
  site.observe(40);
  const exempt = [
    'ALERTS',
    'process_open_fds',
    'scrape_samples_scraped',
    'timbala_head_series',
    'up',
    'x'.repeat(2000),
  ];
  assert.deepEqual(await site.spared({}, ['cpu', 'young', ...exempt], ['cpu', ...exempt]), [...exempt, 'young']);
});

test('lists and patterns mark their metrics, but broad reads are only listed', async () => {
  const site = new Site();
  site.observe(40);
  for (const pattern of ['cpu|disk', 'go_1[89].*', 'go_.*', '.+']) site.read(matching(pattern));
  site.read([['job', '=', 'node']]);
  site.read([['job', '=', 'editor']], ['default'], 'labels');
  assert.deepEqual(await site.spared(), ['cpu', 'disk', 'go_18', 'go_19']);
  const shown = (await site.report()).broadReads.map(({ user, selector }) => `${user} ${selector}`).sort();
  assert.deepEqual(shown, ['ada {__name__=~".+"}', 'ada {__name__=~"go_.*"}', 'ada {job="node"}']);
});

test('a read counts for each tenant of its reader, and no tenant learns of the others', async () => {
  const site = new Site();
  site.observe(40);
  site.read(named('cpu'), ['shop']);
  site.read(named('disk'), ['default', 'shop']);
  site.read(named('errors'), 'all');
  site.read([['team', '=', 'secret']], ['default', 'shop']);
  assert.deepEqual(await site.spared(), ['disk', 'errors']);
  assert.deepEqual(await site.spared({ tenants: ['shop'] }), ['cpu', 'disk', 'errors']);
  assert.doesNotMatch(JSON.stringify(await site.report({ tenants: ['shop'] })), /default|secret|ada/);
  assert.match(JSON.stringify(await site.report({ tenants: 'all' })), /secret/);
});

test('a member scales up its share, and sums cover the rows that are not listed', async () => {
  const site = new Site();
  const { metrics: rows, tenants } = await site.report({ ownedShare: 0.5, limit: 1 }, ['a', 'b', 'c']);
  assert.deepEqual(
    [rows.map(({ metric, bytesPerDay }) => [metric, bytesPerDay]), tenants[0]?.bytesPerDay],
    [[['c', 600]], 1200],
  );
  assert.equal((await site.report({ sort: 'series' })).metrics[0]?.metric, 'cpu');
});

test('a clock that has gone back does not make a read look old', async () => {
  const site = new Site();
  site.observe(40);
  site.today -= 100;
  site.read(named('cpu'));
  site.today += 100;
  assert.deepEqual(await site.spared(), ['cpu']);
});

test('a lost pattern restarts the observation of its tenant only', async () => {
  const site = new Site();
  site.observe(40);
  for (let index = 0; index <= 200; index++) site.read(matching(`other_${index}_.*`), ['shop']);
  assert.deepEqual(
    [(await site.spared()).length, (await site.spared({ tenants: ['shop'] })).length],
    [0, metrics.length],
  );
  site.observe(30);
  assert.deepEqual(await site.spared({ tenants: ['shop'] }), []);
});

test('random names push no real name out, and the record stays below 20 MB', async () => {
  const site = new Site();
  site.observe(40);
  site.read(named('cpu'));
  site.observe(1);
  const flood = async (count: number, padding: string, stored: ReadonlySet<string> | undefined): Promise<void> => {
    for (let index = 0; index < count; index++) {
      site.record.note({ kind: 'names', tenants: ['default'], names: [`${padding}${index}`] }, site.today);
      if (site.record.fullness <= 1) continue;
      assert.ok(Buffer.byteLength(JSON.stringify(site.record.plain())) <= 20e6);
      await site.record.trim(async () => stored);
    }
  };
  await flood(110_000, 'typo_', new Set(metrics));
  await flood(15_000, '\u0001'.repeat(1000), new Set(metrics));
  assert.deepEqual(await site.spared(), ['cpu']);
  // Now nobody can tell which names are real.
  await flood(15_000, 'x'.repeat(1000), undefined);
  assert.equal((await site.spared()).length, metrics.length);
});

test('records merge to the same report in any order, and any number of times', async () => {
  const random = new SeededRandom(1);
  const sites = times(3, () => new Site());
  for (let day = 0; day < 60; day++) {
    for (const site of sites) site.observe(1);
    sites[random.below(3)]?.read(
      random.below(4) > 0 ? named(`go_${random.below(20)}`) : matching(`go_${random.below(20)}x*`),
    );
  }
  const merged = (order: readonly number[]): Promise<UsagePage> => {
    const site = Object.assign(new Site(), { today: firstDay + 60 });
    for (const index of order) site.record.merge((sites[index] as Site).record.plain(), site.today);
    return site.report();
  };
  assert.deepEqual(await merged([0, 1, 2]), await merged([2, 2, 0, 1, 0]));
  assert.notDeepEqual(await merged([0, 1, 2]), await merged([0, 1]));
});

test('a worker tells of a name once a day', async () => {
  const [clock, told] = [new SimClock(0), [] as NotedRead[]];
  const noter = new ReadNoter(clock, (read) => told.push(read));
  for (let count = 0; count < 6; count++) {
    noter.listenerOf(['default'], `user ${count}`)(matchersOf([...named('cpu'), ['pod', '=', `${count}`]]), 'samples');
    await clock.advance(dayMs / 3);
  }
  assert.equal(told.length, 2);
});
