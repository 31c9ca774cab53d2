// Golden data of docs/formats/scraping.md. Members of all versions must agree on it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../../sim/random.ts';
import { SimWorld } from '../../../sim/world.ts';
import { quietLog } from '../../../test/crash/world.ts';
import { readingOf, targetOf } from '../../../test/fixtures/scrape/reading.ts';
import { claimOf } from './claims.ts';
import { TargetSlots } from './slots.ts';
import { ScrapeTeam } from './team.ts';

const target = targetOf({ scrape_interval: '15s' });

test('the id of a target, its slots and the hash of its series', async () => {
  const slots = new TargetSlots(target);
  const { seriesHash } = await readingOf()('a{b="c"} 1\n');
  assert.deepEqual(
    [target.id, slots.from(0), slots.timeOf(slots.from(0)), seriesHash],
    ['34da5c02a227dee6', 3750, 3711, 133816986570171],
  );
});

test('a claim', () => {
  assert.equal(JSON.stringify(claimOf(target, 7)), '["34da5c02a227dee6","d1e4e1e93ac54e92",7,37500]');
});

test('a message with a note is read and written', async () => {
  const dates = { count: 1, behindCount: 0, behindMs: 0 };
  const golden = `{"jobs":[["j",7]],"dates":{"count":1,"behindCount":0,"behindMs":0},"life":"L","notes":[["${target.id}","stored",250,9]]}`;
  const world = new SimWorld(1);
  const told: string[] = [];
  const members = {
    view: async () => ({ topology: { hash: 'h', self: 'a', orders: [['b', 'a']] }, aheadMs: 0 }),
    tell: (messages: ReadonlyMap<string, string>) => void told.push(...messages.values()),
  };
  const team: ScrapeTeam = new ScrapeTeam(
    { clock: world.clock, log: quietLog, random: new SimRandom(1), members },
    {
      brief: () => ({ jobs: [['j', 7]], dates }),
      onNote: (_from, _id, note) => team.note(target, ...note),
      hasTarget: () => true,
      onTopology() {},
    },
  );
  await team.look();
  team.beat();
  team.hear('b', golden);
  await world.runSettledUntil(() => told.length === 3, 3000);
  assert.deepEqual(team.ownersOf(target), ['b', 'a']);
  assert.equal(told.at(-1)?.replace(/"life":"\w+"/, '"life":"L"'), golden);
});
