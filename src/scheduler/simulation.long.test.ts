import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scenariosWith } from '../../test/support/old-bugs.ts';
import { casesCount, testSeeds } from '../../test/support/seeds.ts';
import { SeededRandom } from '../base/index.ts';

const bugs = {
  'a queue in the order of arrival': [
    'scheduler/decide.ts',
    'nextOf(waiting, holders)',
    'waiting.reduce((a, b) => (a.id < b.id ? a : b))',
  ],
  'users that do not take turns': ['scheduler/fairness.ts', "job.kind === 'query' ? job.user : undefined", 'undefined'],
  'dashboards that do not take turns': [
    'scheduler/fairness.ts',
    "job.kind === 'query' ? job.dashboard : undefined",
    'undefined',
  ],
  'only tenants that alternate': ['scheduler/fairness.ts', 'count < levels.length', 'count < 1'],
  'only users that alternate': [
    'scheduler/fairness.ts',
    'levels[count]?.(each) === names[count]',
    'count < 2 && levels[count]?.(each) === names[count]',
  ],
  'rules without a worker of their own': ['scheduler/placement.ts', 'isContended && canAfford', 'false'],
  'long rules in the workers of clients': [
    'scheduler/placement.ts',
    "first ? placementOfLongRule(draft) : 'refused'",
    "leastBusy(state) ?? 'refused'",
  ],
  'long rules in the slots of slow ones': [
    'scheduler/jobs.ts',
    'jobPolicies[kind]',
    "jobPolicies[kind === 'long-rule' ? 'slow-rule' : kind]",
  ],
  'a wait for memory without a limit': ['scheduler/decide.ts', 'facts.nowMs >= stage.untilMs', 'false'],
  'helpers that are never recalled': ['scheduler/decide.ts', 'helpers.length === 0', 'true'],
} as const;
const ofTies: (keyof typeof bugs)[] = ['only tenants that alternate', 'only users that alternate'];
const scenario = scenariosWith(bugs);
const { SchedulerWorld } = await import('../../sim/scheduler.ts');

/** Returns what has happened. */
function play(hasFaults: boolean, activeMax?: number): Set<string> {
  const happened = new Set<string>();
  for (const seed of testSeeds(casesCount(12, 300))) {
    const world = new SchedulerWorld(new SeededRandom(seed), hasFaults, activeMax);
    try {
      world.play();
    } catch (error) {
      throw Object.assign(error as Error, { seed });
    }
    for (const what of world.counts.keys()) happened.add(what);
  }
  return happened;
}

scenario(
  'the invariants hold under a flood, and with too little memory',
  (Object.keys(bugs) as (keyof typeof bugs)[]).filter((name) => !ofTies.includes(name)),
  async () => {
    play(false);
  },
);

scenario('with one slot, where every choice is a tie, no tenant, user or dashboard starves', ofTies, async () => {
  play(false, 1);
});

test('the invariants hold while workers die and hang, and the jobs take every way', () => {
  const happened = play(true);
  const ways = [
    'query again',
    'quick-rule again',
    'read again',
    'read in a lent worker',
    'steps',
    'rows',
    'report',
    'untried-rule',
    'slow-rule',
    'long-rule',
  ];
  const outcomes = ['died', 'kill', 'ping', 'end', 'recall', 'cancelled', 'timeout', 'no-worker', 'out-of-memory'];
  assert.deepEqual(
    [...ways, ...outcomes].filter((what) => !happened.has(what)),
    [],
  );
});
