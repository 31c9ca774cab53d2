// From selectors to the report, through the noter and the record. The parts are given as tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../sim/clock.ts';
import type { UsagePage } from '../api/index.ts';
import { dayMs, SeededRandom, TimbalaError } from '../base/index.ts';
import { Labels, matchersOf, type PlainSelector, type Tenants } from '../model/index.ts';
import type { LabelRequest } from '../promql/index.ts';
import type { ByMetric } from '../storage/index.ts';
import { ReadNoter, ruleReader } from './noter.ts';
import type { PlainRecord } from './plain-record.ts';
import { type NotedRead, UsageRecord } from './record.ts';
import { type ReportOrder, type ReportSources, usageReport } from './report.ts';

const firstDay = 20_000;
const times = <Item>(length: number, make: (index: number) => Item): Item[] =>
  Array.from({ length }, (_, index) => make(index));
const metrics = ['cpu', 'disk', 'errors', ...times(20, (index) => `go_${index}`)];
const named = (name: string): PlainSelector => [['__name__', '=', name]];
const matching = (pattern: string): PlainSelector => [['__name__', '=~', pattern]];
const tableOf = (names: readonly string[], valueOf: (index: number) => number): ByMetric =>
  new Map(['default', 'shop'].map((tenant) => [tenant, new Map(names.map((name, index) => [name, valueOf(index)]))]));

/** Each metric has one series, whose job is the first word of its name. */
async function findMetrics(_tenant: string, { selectors }: LabelRequest): Promise<string[]> {
  const labelsOf = (name: string): Labels => Labels.of({ __name__: name, job: name.split('_')[0] ?? '' });
  return metrics.filter((name) => selectors.flat().every((matcher) => matcher.matchesLabels(labelsOf(name))));
}

class Site {
  readonly record = new UsageRecord();
  today = firstDay;
  /** The metrics that get samples. */
  names = metrics;
  #noter: { readonly day: number; readonly noter: ReadNoter } | undefined;

  constructor() {
    this.observe(1);
  }

  read(selector: PlainSelector, tenants: Tenants = ['default'], lookup?: { label?: string }, user = 'ada'): void {
    const tell = (read: NotedRead): void => this.record.note(read, this.today);
    if (this.#noter?.day !== this.today) this.#noter = { day: this.today, noter: new ReadNoter(new SimClock(0), tell) };
    this.#noter.noter.listenerOf(tenants, user)(matchersOf(selector), lookup);
  }

  observe(daysCount: number): void {
    for (let count = 0; count < daysCount; count++) {
      this.record.observe(++this.today);
      this.record.see(
        tableOf(this.names, () => 1),
        this.today,
      );
    }
  }

  report(order: Partial<ReportOrder> = {}, sources: Partial<ReportSources> = {}): Promise<UsagePage> {
    const dailyBytes = async () => ({
      window: { startMs: 0, endMs: dayMs },
      bytes: tableOf(this.names, (index) => 100 * (index + 1)),
    });
    const view = { tenants: ['default'], sort: 'disk', unreadDaysCount: 0, search: '', limit: 100 } as const;
    const facts = {
      lack: undefined,
      areTenantsOn: true,
      isScraping: false,
      ownedFraction: 1,
      ownNames: ['process_open_fds'],
    };
    const known = { activeCounts: tableOf(this.names, (index) => 100 - index), record: this.record.plain() };
    return usageReport(
      { ...view, ...facts, ...known, today: this.today, ...order },
      { clock: new SimClock(0), check: () => {}, dailyBytes, findMetrics, ...sources },
    );
  }

  /** The metrics that are not marked. */
  async spared(order: Partial<ReportOrder> = {}): Promise<string[]> {
    const { metrics: rows } = await this.report(order);
    return rows.flatMap(({ metric, unreadDaysCount }) => (unreadDaysCount === undefined ? [metric] : [])).sort();
  }

  async warningsOf(
    name: string,
    order: Partial<ReportOrder> = {},
    sources: Partial<ReportSources> = {},
  ): Promise<string[]> {
    const { metrics: rows, broadReads } = await this.report(order, sources);
    const { broadReadIndexes } = rows.find(({ metric }) => metric === name) ?? assert.fail(`${name} is not listed`);
    return broadReadIndexes.map((index) => broadReads[index]?.selector ?? '');
  }

  async isCut(): Promise<boolean | undefined> {
    return (await this.report()).tenants[0]?.areBroadReadsIncomplete;
  }
}

test('a metric is unread after 35 observed days, however many others have passed', async () => {
  const site = new Site();
  site.read(named('cpu'));
  site.today += 400;
  site.observe(34);
  site.read([...named('errors'), ['level', '=', 'fatal']]);
  assert.equal((await site.spared()).length, metrics.length);
  site.observe(1);
  assert.deepEqual(await site.spared(), ['errors']);
  assert.equal((await site.spared({ lack: 'a member is away' })).length, metrics.length);
  assert.deepEqual((await site.report({ unreadDaysCount: 36 })).metrics, []);
});

test('generated and own metrics are never unread', async () => {
  const site = new Site();
  const exempt = [
    'ALERTS',
    'process_open_fds',
    'scrape_samples_scraped',
    'timbala_head_series',
    'up',
    'x'.repeat(2000),
  ];
  site.names = ['cpu', ...exempt];
  site.observe(40);
  assert.deepEqual(await site.spared(), exempt);
});

test('the age counts from the arrival, and a metric that has paused for over two weeks arrives again', async () => {
  const site = new Site();
  site.names = ['weekly', 'trial'];
  site.observe(1);
  for (let day = 1; day <= 42; day++) {
    site.names = day % 14 === 0 ? ['weekly'] : [];
    site.observe(1);
  }
  const stale = site.record.plain();
  site.names = ['weekly', 'trial', 'imported'];
  site.observe(1);
  site.record.merge({ ...stale, arrivals: [['default', [['trial', [firstDay, firstDay + 2]]]]] }, site.today);
  site.observe(34);
  assert.deepEqual(await site.spared(), ['imported', 'trial']);
  site.observe(1);
  assert.deepEqual(await site.spared(), []);
});

test('the report counts the metrics for which the record has no room', async () => {
  const site = new Site();
  site.names = [...times(9000, (index) => `${index}`.padEnd(1000, 'x')), 'late'];
  site.observe(1);
  const { tenants, metrics: rows } = await site.report({ limit: 10_000 });
  const untracked = rows.filter(({ arrivedMs }) => arrivedMs === undefined);
  assert.ok(untracked.length > 0 && untracked.length < 1000);
  assert.equal(tenants[0]?.untrackedCount, untracked.length);
});

test('lists and patterns mark their metrics, and broad reads stand beside those that they may need', async () => {
  const site = new Site();
  site.observe(40);
  for (const pattern of ['cpu|disk', 'go_1[89].*', 'go_.*']) site.read(matching(pattern));
  site.read([...matching('.+'), ['job', '=', 'errors'], ['__tenant__', '=', 'default']]);
  assert.deepEqual(await site.spared(), ['cpu', 'disk', 'go_18', 'go_19']);
  assert.deepEqual(await site.warningsOf('go_0'), ['{__name__=~"go_.*"}']);
  assert.deepEqual(await site.warningsOf('errors'), ['{__name__=~".+", job="errors", __tenant__="default"}']);
  assert.deepEqual(await site.warningsOf('cpu'), []);
  site.observe(35);
  assert.deepEqual((await site.report()).broadReads, []);
  site.observe(10);
  assert.equal((await site.warningsOf('errors', { unreadDaysCount: 46 })).length, 1);
});

test('a broad read stays beside its metrics after long downtime, or while the clock is ahead', async () => {
  const site = new Site();
  site.observe(40);
  site.read([['job', '=', 'cpu']]);
  const newestMs = site.today * dayMs;
  site.today += 400;
  site.observe(1);
  const findOld: ReportSources['findMetrics'] = async (tenant, request) =>
    request.startMs <= newestMs ? findMetrics(tenant, request) : [];
  const sources = { clock: new SimClock(site.today * dayMs), findMetrics: findOld };
  assert.deepEqual(await site.warningsOf('cpu', {}, sources), ['{job="cpu"}']);
});

test('a broad read whose metrics are unknown may need any', async () => {
  const site = new Site();
  site.read([['job', '=', 'cpu']]);
  const failing = () => Promise.reject(new TimbalaError('READ_INCOMPLETE', 'two members are away'));
  assert.deepEqual(await site.warningsOf('disk', {}, { findMetrics: failing }), ['{job="cpu"}']);
  site.read(matching(`${'other_.*|'.repeat(8000)}x`));
  assert.match((await site.warningsOf('disk')).join(), /^\{__name__=~"other_.{200,300}$/);
});

test('a long pattern marks its metrics, and restarts no observation', async () => {
  const site = new Site();
  site.observe(40);
  site.read(matching(`${'other_.*|'.repeat(1000)}cp.`));
  site.read(matching([...times(5000, (index) => `other_${index}`), 'disk'].join('|')));
  assert.deepEqual(await site.spared(), ['cpu', 'disk']);
});

test('searches for names, previews and the lists of editors are no reads', async () => {
  const site = new Site();
  site.observe(40);
  const preview = ['__ignore_usage__', '=', ''] as const;
  for (let index = 0; index < 300; index++) site.read(matching(`.*${index}.*`), ['default'], { label: '__name__' });
  site.read([...named('cpu'), preview]);
  site.read([['job', '=', 'cpu']], ['default'], {});
  site.read(matching('.+'), ['default'], { label: 'job' });
  assert.deepEqual([await site.spared(), (await site.report()).broadReads], [[], []]);

  site.read([...named('errors'), preview], ['default'], undefined, ruleReader);
  site.read(named('disk'), ['default'], { label: 'pod' });
  site.read([['job', '=~', 'cp.']], ['default'], { label: 'job' });
  assert.deepEqual(
    [await site.spared(), await site.warningsOf('cpu')],
    [['disk', 'errors'], ['{job=~"cp.", job!=""}']],
  );
});

test('repeated broad reads outlast single ones, and a cut list says so', async () => {
  const site = new Site();
  const lookAtHosts = (count: number, repeatsCount: number): void => {
    for (let index = 0; index < count * repeatsCount; index++)
      site.read([['host', '=', `${site.today} ${index % count}`]]);
  };
  site.read([['job', '=', 'disk']]);
  site.observe(7);
  for (const job of ['disk', 'cpu', 'cpu']) site.read([['job', '=', job]]);
  lookAtHosts(150, 1);
  assert.equal(await site.isCut(), false);
  site.observe(1);
  lookAtHosts(300, 1);
  assert.deepEqual([await site.warningsOf('cpu'), await site.isCut()], [['{job="cpu"}'], true]);
  lookAtHosts(300, 2);
  assert.deepEqual(await site.warningsOf('disk'), ['{job="disk"}']);
  site.observe(35);
  lookAtHosts(199, 1);
  assert.equal(await site.isCut(), false);
});

test('a full list of release 0.7.0 counts as cut', async () => {
  const site = new Site();
  for (let index = 0; index < 20; index++) site.read([['host', '=', `${index}`]]);
  assert.equal(await site.isCut(), false);
  site.record.merge(
    JSON.parse(JSON.stringify(site.record.plain()).replace('"cutDay":0,', '')) as PlainRecord,
    site.today,
  );
  assert.equal(await site.isCut(), true);
});

test('a search keeps the rows that have all its words, before the limit applies', async () => {
  const { metrics: rows } = await new Site().report({ search: ' _0 GO', limit: 1 });
  assert.equal(rows[0]?.metric, 'go_0');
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
  site.names = ['a', 'b', 'c'];
  const { metrics: rows, tenants } = await site.report({ ownedFraction: 0.5, limit: 1 });
  assert.deepEqual(
    [rows.map(({ metric, bytesPerDay }) => [metric, bytesPerDay]), tenants[0]?.bytesPerDay],
    [[['c', 600]], 1200],
  );
  assert.equal((await site.report({ sort: 'series' })).metrics[0]?.metric, 'a');
});

test('a metric that is newer than the measured day is estimated by its series, and says so', async () => {
  const site = new Site();
  site.names = ['a', 'b', 'c'];
  const counts = new Map(Object.entries({ a: 10, b: 10, c: 3000, fresh: 6000 }));
  const order = { activeCounts: new Map([['default', counts]]), tenants: ['default'], ownedFraction: 0.5 };
  const { metrics: rows, tenants } = await site.report(order);
  assert.deepEqual(
    rows.map(({ metric, bytesPerDay, isEstimated }) => [metric, bytesPerDay, isEstimated]),
    [
      ['fresh', 120_000, true],
      ['c', 600, false],
      ['b', 400, false],
      ['a', 200, false],
    ],
  );
  assert.deepEqual([tenants[0]?.bytesPerDay, tenants[0]?.estimatedCount], [121_200, 1]);
  site.names = [];
  assert.equal((await site.report(order)).metrics[0]?.bytesPerDay, 6000 * 2880);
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
  assert.match((await site.report({ tenants: ['shop'] })).tenants[0]?.restart?.reason ?? '', /patterns/);
  site.observe(35);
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
    const site = Object.assign(new Site(), { today: firstDay + 61 });
    for (const index of order) site.record.merge((sites[index] as Site).record.plain(), site.today);
    return site.report();
  };
  assert.deepEqual(await merged([0, 1, 2]), await merged([2, 2, 0, 1, 0]));
  assert.notDeepEqual(await merged([0, 1, 2]), await merged([0, 1]));
});

test('a worker tells of a name once a day', async () => {
  const clock = new SimClock(0);
  const told = [] as NotedRead[];
  const noter = new ReadNoter(clock, (read) => told.push(read));
  for (let count = 0; count < 6; count++) {
    noter.listenerOf(['default'], `user ${count}`)(matchersOf([...named('cpu'), ['pod', '=', `${count}`]]));
    await clock.advance(dayMs / 3);
  }
  assert.equal(told.length, 2);
});
