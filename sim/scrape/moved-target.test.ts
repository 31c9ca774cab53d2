// A target moves to another address and keeps its labels, and each member discovers that at another moment.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, present, secondMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { casesCount, testSeeds } from '../../test/support/seeds.ts';
import { SimWorld } from '../world.ts';
import { kernel } from './scenario.ts';
import { ScrapeSite, type SimMember } from './site.ts';
import { SimTarget } from './targets.ts';
import { jobsOf } from './written.ts';

const intervalMs = 10 * secondMs;

class Address extends SimTarget {
  override down = { fromMs: 0, toMs: 0 };

  override textAt(): string {
    const index = this.host.at(-1);
    return `address ${index}\nonly_at_${index} 1\n`;
  }
}

function ownsItsAddress({ process }: SimMember): boolean {
  const { runs, context } = present(process?.scraper, 'a scraper');
  return runs.values().some(({ isGone, target }) => !isGone && context.team.rankOf(target) !== undefined);
}

/** All members begin with address 0. */
async function clusterOf(seed: number, membersCount: number) {
  const world = new SimWorld(seed);
  const addresses = [0, 1].map((index) => new Address(index, world.random, { fromMs: 0, toMs: 1 }, intervalMs));
  const jobsAt = (...indexes: number[]) => {
    const group = `{targets: [${indexes.map((index) => `target-${index}`).join()}], labels: {instance: pod}}`;
    return jobsOf(
      `scrape_configs: [{job_name: j${seed}, scrape_interval: ${intervalMs}ms, static_configs: [${group}]}]`,
    );
  };
  const site = new ScrapeSite(world, addresses, membersCount, { jobs: jobsAt(0), kernel, plant: {} });
  const problems = () =>
    site.members.flatMap(({ process }) => process?.scraper?.watch.problems() ?? []).map(({ what }) => what);
  /** Only the members write here, so none may ever blame another sender. */
  const pass = async (intervals: number) => {
    for (let left = intervals; left > 0; left--) {
      await world.runSettledUntil(() => false, Math.min(left, 1) * intervalMs);
      assert.doesNotMatch(problems().join(), /Something else/, `seed ${seed}`);
    }
  };
  for (const member of site.members) member.start();
  await pass(3 + world.random.float());
  return {
    members: site.members,
    first: present(site.members[0], 'a member'),
    random: world.random,
    pass,
    problems,
    discover: ({ process }: SimMember, ...indexes: number[]) =>
      void process?.scraper?.follow(jobsAt(...indexes), Labels.empty),
    shutDown: (index: number) => (present(addresses[index], 'an address').down.toMs = Infinity),
    /** A digit for each value, `x` for a stale marker, and `_` for each three intervals without a sample. */
    historyOf(metric: string): string {
      const series = site.series.values().find(({ labels }) => labels.metricName === metric);
      const samples = [...(series?.values ?? [])].sort(([a], [b]) => a - b);
      return samples
        .map(([timeMs, value], index) => {
          const gapMs = timeMs - (samples[index - 1]?.[0] ?? timeMs);
          return '_'.repeat(gapMs / (3 * intervalMs)) + (value === 'stale' ? 'x' : value);
        })
        .join('');
    },
  };
}

type Cluster = Awaited<ReturnType<typeof clusterOf>>;

/** Tries placements until `prepare` has brought one into the situation that a test needs. */
async function firstCluster(membersCount: number, prepare: (cluster: Cluster) => Promise<boolean>): Promise<Cluster> {
  for (let seed = 1; seed <= 200; seed++) {
    const cluster = await clusterOf(seed, membersCount);
    if (await prepare(cluster)) return cluster;
  }
  return assert.fail(`no placement ${prepare.name}`);
}

const seeds = testSeeds(casesCount(4, 100));

test('the old address is not scraped after the new one, whether it still responds or not', async () => {
  for (const seed of seeds) {
    const { members, random, pass, problems, discover, shutDown, historyOf } = await clusterOf(
      seed,
      seed % 4 < 2 ? 3 : 6,
    );
    if (seed % 2 === 0) shutDown(0);
    for (const member of members) {
      discover(member, 1);
      await pass(0.001);
      // The next test has the time in which neither address is known to one of its owners.
      if (members.some(ownsItsAddress)) await pass(4 * random.float());
      assert.deepEqual(problems(), [], `seed ${seed}`);
    }
    await pass(6);
    assert.match(historyOf('address'), seed % 2 === 0 ? /^0+x?_*1+$/ : /^0+1+$/, `seed ${seed}`);
    assert.match(historyOf('up'), /^1+0*1+$/, `seed ${seed}`);
    assert.match(historyOf('only_at_0'), /^1+[_x]*x$/, `seed ${seed}`);
  }
});

/** Only the owners of the old address have found the new one, and none of them owns it. About one placement in four is like that. */
async function leavesOwnersUnaware({ members, discover, pass }: Cluster): Promise<boolean> {
  for (const member of members.filter(ownsItsAddress)) discover(member, 1);
  await pass(1);
  return !members.some(ownsItsAddress);
}

test('if the addresses share no owner, the series pause without a marker until one owner finds the new address', async () => {
  const { members, pass, discover, historyOf } = await firstCluster(9, leavesOwnersUnaware);
  await pass(2);
  for (const member of members) {
    if (!members.some(ownsItsAddress)) discover(member, 1);
    await pass(0.001);
  }
  await pass(6);
  assert.equal(members.filter(ownsItsAddress).length, 1);
  assert.match(historyOf('address'), /^0+_1{5,6}$/);
  assert.match(historyOf('up'), /^1+_1{5,6}$/);
  assert.match(historyOf('only_at_0'), /^1+_+x+$/);
});

test('a target that moves back is not held at the address that one member still has', async () => {
  for (const seed of seeds) {
    const { members, pass, discover, historyOf } = await clusterOf(seed, 3);
    for (const member of members) discover(member, 1);
    await pass(1.5);
    for (const member of members.slice(1)) discover(member, 0);
    await pass(8);
    assert.match(historyOf('address'), /^0+1{0,2}0{6,}$/, `seed ${seed}`);
  }
});

/** The old address has ended, and its markers wait for the first scrape of the new one. About one placement in twenty is like that. */
async function leavesMarkersWaiting({ members, discover, pass, historyOf }: Cluster): Promise<boolean> {
  for (const member of members) discover(member, 1);
  while (!historyOf('only_at_1')) {
    if (members.some(({ process }) => process?.scraper?.context.counts.ending === 1)) return true;
    await pass(0.05);
  }
  return false;
}

test('a target that moves back while its markers wait for the new address gets none', async () => {
  const { members, pass, discover, historyOf } = await firstCluster(3, leavesMarkersWaiting);
  for (const member of members) discover(member, 0);
  await pass(6);
  assert.match(historyOf('address'), /^0+_?0{4,}$/);
});

test('the old address is scraped again if the new one is down, or the only member that has it dies', async () => {
  for (const seed of seeds) {
    const { first, pass, discover, shutDown, historyOf } = await clusterOf(seed, 3);
    discover(first, 1);
    await pass(3);
    if (seed % 2 === 0) shutDown(1);
    else first.kill();
    await pass(8);
    assert.match(historyOf('address'), /^0+1+[_x]?0{4,}$/, `seed ${seed}`);
  }
});

test('a member that restarts with the old address takes the target back once, and all report the difference', async () => {
  for (const seed of seeds) {
    const { members, first, pass, problems, discover, historyOf } = await clusterOf(seed, 3);
    first.kill();
    for (const member of members.slice(1)) discover(member, 1);
    await pass(4);
    first.start();
    await pass((11 * minuteMs) / intervalMs);
    assert.equal(problems().filter((what) => what.includes('different targets')).length, 3, `seed ${seed}`);
    discover(first, 1);
    await pass(6);
    assert.deepEqual(problems(), [], `seed ${seed}`);
    assert.match(historyOf('address'), /^0+1+0+1+$/, `seed ${seed}`);
  }
});

test('a second target with the same labels does not displace the first', async () => {
  for (const seed of seeds) {
    const { members, pass, discover, historyOf } = await clusterOf(seed, 6);
    const before = historyOf('only_at_0').length;
    for (const member of members) {
      discover(member, 0, 1);
      await pass(3);
      discover(member, 0);
    }
    assert.match(historyOf('only_at_0').slice(before), /^1{17,19}$/, `seed ${seed}`);
  }
});
