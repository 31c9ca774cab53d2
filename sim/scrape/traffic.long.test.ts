// What healthy members ask of each other in order to scrape, as docs/operating/scraping.md states it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { SimWorld } from '../world.ts';
import { kernel } from './scenario.ts';
import { ScrapeSite } from './site.ts';
import { SimTarget } from './targets.ts';
import { jobsOf } from './written.ts';

class QuickTarget extends SimTarget {
  override answerMsMax = 10;
}

function jobsFor(targets: readonly SimTarget[], intervalSeconds: number) {
  const group = `{targets: [${targets.map(({ host }) => host).join()}]}`;
  return jobsOf(`scrape_configs: [{job_name: j, scrape_interval: ${intervalSeconds}s, static_configs: [${group}]}]`);
}

/** Every target has had its first scrape, which asks storage about its past. */
async function settledSite(membersCount: number, targetsCount: number, intervalSeconds: number): Promise<ScrapeSite> {
  const world = new SimWorld(1);
  const targets = Array.from(
    { length: targetsCount },
    (_, index) => new QuickTarget(index, world.random, { fromMs: 0, toMs: 1 }, intervalSeconds * secondMs),
  );
  const site = new ScrapeSite(world, targets, membersCount, {
    jobs: jobsFor(targets, intervalSeconds),
    kernel,
    plant: {},
  });
  for (const member of site.members) member.start();
  await countsIn(site, 2 * intervalSeconds + 0.2);
  return site;
}

async function countsIn({ world, counts }: ScrapeSite, seconds: number): Promise<ScrapeSite['counts']> {
  Object.assign(counts, { messages: 0, writes: 0, reads: 0 });
  await world.runSettledUntil(() => false, seconds * secondMs);
  return counts;
}

test('heartbeats depend on the members and the interval, and not on the targets', async () => {
  for (const [membersCount, targetsCount, intervalSeconds, perSecond] of [
    [3, 1, 15, 6],
    [8, 1, 15, 56],
    [8, 40, 15, 56],
    [8, 1, 5, 112],
  ] as const) {
    const site = await settledSite(membersCount, targetsCount, intervalSeconds);
    assert.equal((await countsIn(site, 15)).messages, 15 * perSecond);
  }
});

test('an update costs a further heartbeat only if the targets have changed', async () => {
  const site = await settledSite(8, 2, 15);
  const messagesFor = async (targets: readonly SimTarget[]): Promise<number> => {
    for (const { process } of site.members) void process?.scraper?.follow(jobsFor(targets, 15), Labels.empty);
    return (await countsIn(site, 1)).messages;
  };
  assert.equal(await messagesFor(site.targets), 56);
  assert.equal(await messagesFor(site.targets.slice(1)), 2 * 56);
});

test('a scrape takes one write, and those of a member that begin together share it', async () => {
  assert.equal((await countsIn(await settledSite(8, 1, 15), 30)).writes, 2);
  assert.equal((await countsIn(await settledSite(3, 200, 1), 2)).writes, 3 * 4 * 2);
});

test('eight members look for other writers as often as three: about three times in ten seconds', async () => {
  for (const membersCount of [3, 8]) {
    const { reads } = await countsIn(await settledSite(membersCount, 30, 30), 200);
    assert.ok(reads >= 40 && reads <= 80, `${membersCount} members have made ${reads} reads`);
  }
});
