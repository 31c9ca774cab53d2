// While no process ends, every series that a rule has written ends with a stale marker: also if owners get the group at different
// moments, evaluate at once, are late, or repeat a slot. On the machines of the simulator.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Site } from '../../sim/rules/site.ts';
import { SeededRandom, secondMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import type { RuleSample, RuleStorage } from '../../src/rules/index.ts';
import { casesCount, testSeed } from '../support/seeds.ts';

const intervalMs = 2 * secondMs;
const other = { record: 'other', expr: 'nothing' };
const rules = [{ record: 'seen', expr: 'pods' }, { alert: 'Seen', expr: 'pods' }, other];
const groupWith = (some: readonly object[]) => [
  { name: 'rules/default/n/g', text: JSON.stringify({ name: 'g', interval: '2s', query_offset: '0s', rules: some }) },
];
/** The documents at the end of a run. */
const endings = {
  'the pods are gone': groupWith(rules),
  'the rules are removed': groupWith([other]),
  'the group is removed': [],
};

/** Returns the series whose newest sample is no marker. */
async function unended(seed: number, ending: keyof typeof endings): Promise<string[]> {
  const random = new SeededRandom(seed);
  const newest = new Map<string, RuleSample>();
  let hasPods = true;
  const failingAtTimes = (storage: RuleStorage): RuleStorage => ({
    ...storage,
    async append(samples) {
      await storage.append(samples);
      if (hasPods && random.below(30) === 0) throw new Error('the acknowledgement is lost');
      return undefined;
    },
  });
  const site: Site = new Site(
    seed,
    3,
    [],
    {
      // Each pod lives for a second, so two evaluations of one slot often differ.
      answer: ({ text, timeMs }) =>
        text === 'pods' && hasPods
          ? [{ labels: Labels.of({ pod: String(Math.floor(site.world.nowMs / secondMs)) }), timeMs, value: 1 }]
          : [],
      durationMsOf: () => (random.below(8) === 0 ? random.below(3 * intervalMs) : 0),
      stored(sample) {
        const before = newest.get(sample.labels.key());
        const isNewer =
          !before || sample.timeMs > before.timeMs || (sample.timeMs === before.timeMs && !sample.isStale);
        if (sample.labels.has('pod') && isNewer) newest.set(sample.labels.key(), sample);
      },
      notified() {},
      hidden() {},
      onStep() {},
    },
    { storage: failingAtTimes },
  );
  const pass = (ms: number): Promise<boolean> => site.world.runSettledUntil(() => false, ms);
  const publish = (documents: ReturnType<typeof groupWith>): void => {
    for (const { manager } of site.machines)
      site.world.schedule(random.below(2 * intervalMs), () => manager?.follow(documents, ''));
  };
  for (const machine of site.machines) site.start(machine);
  await pass(10 * secondMs);
  publish(groupWith(rules));
  await pass((10 + random.below(30)) * secondMs);
  publish(endings[ending]);
  if (ending !== 'the pods are gone') await pass(2 * intervalMs);
  hasPods = false;
  await pass(150 * secondMs);
  assert.ok(newest.size > 0);
  return [...newest.values()].flatMap(({ labels, isStale, timeMs }) =>
    isStale ? [] : `${labels.toString()} at ${timeMs}`,
  );
}

for (const ending of Object.keys(endings) as (keyof typeof endings)[])
  test(`each series has ended when ${ending}`, async () => {
    for (let seed = testSeed; seed < testSeed + casesCount(15, 500); seed++)
      assert.deepEqual(await unended(seed, ending), [], `seed ${seed}`);
  });
