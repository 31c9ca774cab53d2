// The file of the record, and news between members, in virtual time. The golden contents were written from docs/formats/usage.md.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { SimDisk } from '../../../sim/disk.ts';
import { TestLog } from '../../../test/fixtures/server/node.ts';
import { dayMs, secondMs, utf8Text } from '../../base/index.ts';
import { Members } from '../../cluster/members/index.ts';
import { StateFiles } from '../../storage/index.ts';
import type { PlainRecord } from '../../usage/index.ts';
import { UsageService, type UsageServiceOptions } from './service.ts';

const goldenOf = (name: string): string =>
  readFileSync(new URL(`../../../test/golden/usage/${name}.json`, import.meta.url), 'utf8');
const ofEarlier = goldenOf('record-1');
const golden = goldenOf('record-1-arrivals');
const withRead = (content: string): string => content.replace('["cpu", 20000]', '["cpu", 20001]');
const unasked = (): never => assert.fail('no report is made');

/** A node in the directory `here`, whose file has `content`. */
class Run {
  readonly log = new TestLog();
  readonly #clock = new SimClock(20_001 * dayMs);
  readonly #disk = Object.assign(new SimDisk(), { identity: () => 'here' });
  readonly #files = new StateFiles(this.#disk, () => undefined, '.');

  constructor(content: string) {
    this.#files.save('usage', Buffer.from(content));
  }

  get saved(): PlainRecord {
    return JSON.parse(utf8Text(this.#files.load('usage') ?? new Uint8Array())) as PlainRecord;
  }

  /** The day and the cause of the last loss that concerns all tenants. */
  get loss(): unknown[] {
    const reads = new Map(this.saved.tenants).get('*');
    return [reads?.lostDay, reads?.lostCause];
  }

  /** Starts, reads `cpu`, and runs for a minute. */
  async read(options: Partial<UsageServiceOptions> = {}): Promise<this> {
    const service = new UsageService({
      clock: this.#clock,
      disk: this.#disk,
      log: this.log,
      members: new Members(),
      isMember: false,
      facts: unasked,
      report: unasked,
      storedNames: unasked,
      activeCounts: async () => new Map(),
      ruleSelectors: async () => new Map(),
      ...options,
    });
    service.start({ ready: Promise.resolve() });
    await this.pass(2);
    service.note({ kind: 'names', tenants: ['shop'], names: ['cpu'] });
    await this.pass(60);
    return this;
  }

  async pass(secondsCount: number): Promise<void> {
    for (let count = 0; count < secondsCount; count++) await this.#clock.advance(secondMs);
  }
}

test('a stored record opens whole, and a read is added to it within a minute', async () => {
  assert.deepEqual((await new Run(golden).read()).saved, JSON.parse(withRead(golden)));
});

test('the record of release 0.7.0 keeps its reads and days, and has no arrivals', async () => {
  const run = new Run(ofEarlier);
  const expected = JSON.parse(withRead(ofEarlier).replaceAll('"lostDay"', '"cutDay": 0, "lostDay"')) as object;
  assert.deepEqual((await run.read()).saved, { ...expected, arrivals: [], directory: 'here' });
});

test('a file that cannot be read prevents no start, and observation begins again', async () => {
  for (const content of ['{"ver', golden.replace('"version": 1', '"version": 2')]) {
    const { saved, log } = await new Run(content).read();
    assert.deepEqual(saved.observedDays, [20_001]);
    assert.match(JSON.stringify(log.lines), /usage-not-read/);
  }
});

test('observation begins again in a copy of a single node', async () => {
  const copied = golden.replace('here', 'there');
  assert.deepEqual((await new Run(copied).read()).loss, [20_001, 'copy']);
});

test('the copy of a member keeps its reads, but knows no arrival until another member tells it', async () => {
  const { saved, loss } = await new Run(golden.replace('here', 'there')).read({ isMember: true });
  assert.deepEqual(loss, [19_997, 'member']);
  assert.deepEqual(saved, { ...(JSON.parse(withRead(golden)) as PlainRecord), arrivals: [] });
});

/** One other member, which only takes news. */
class Other {
  state: 'here' | 'away' | 'left' | 'removed' = 'here';
  readonly news: string[] = [];

  answer(): void {}

  roster() {
    const others = this.state === 'here' || this.state === 'away' ? ['b'] : [];
    return {
      others,
      removed: this.state === 'removed' ? ['b'] : [],
    };
  }

  async gather<Request, Reply>({ topic }: { readonly topic: string }, request: Request) {
    const isTaken = topic === 'usage-news' && this.state === 'here';
    if (isTaken) this.news.push((request as { json: string }).json);
    return { replies: isTaken ? [['b', {} as Reply] as const] : [], unheard: [] };
  }
}

test('a member tells only the new read, but its whole record after it has reached nobody', async () => {
  const members = new Other();
  await new Run(golden).read({ isMember: true, members });
  assert.deepEqual(
    members.news.map((json) => JSON.parse(json) as unknown),
    [JSON.parse(goldenOf('news-1'))],
  );

  const later = Object.assign(new Other(), { state: 'away' }) as Other;
  const run = await new Run(golden).read({ isMember: true, members: later });
  later.state = 'here';
  await run.pass(180);
  assert.equal(later.news.length, 1);
  assert.deepEqual({ ...(JSON.parse(later.news.join()) as object), directory: 'here' }, run.saved);
});

test('observation begins again after a member that may have taken reads along', async () => {
  for (const [state, lostDay] of [
    ['left', 19_997],
    ['removed', 20_001],
  ] as const) {
    const members = new Other();
    const run = await new Run(golden).read({ isMember: true, members });
    members.state = state;
    await run.pass(120);
    assert.deepEqual(run.loss, [lostDay, 'member'], state);
  }
});
