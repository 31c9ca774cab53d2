import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SimClock } from '../../sim/clock.ts';
import { SimWorld } from '../../sim/world.ts';
import { TestLog } from '../../test/fixtures/server/node.ts';
import { minuteMs, onBug, present, secondMs, TimbalaError } from '../base/index.ts';
import { sleep } from '../ports/index.ts';
import type { RuleSample, RuleStorage } from './contracts.ts';
import { RuleManager } from './manager.ts';
import { failingRulesOf, lastingFailures, lastingOverruns } from './report.ts';
import { MemoryStorage } from './unit/memory-storage.ts';

test('settings that a later version has written leave those in force that this one could read last', (t) => {
  const manager = new RuleManager(() => ({
    storage: new MemoryStorage(60_000),
    clock: new SimWorld(1).clock,
    log: new TestLog(),
    duty: async () => undefined,
    notify: async () => 'taken',
  }));
  t.after(() => manager.stop());
  const group = { name: 'rules/default/n/g', text: '{name: g, rules: [{alert: A, expr: up}]}' };
  const settingsAfter = (text: string): unknown[] => {
    manager.follow([{ name: 'global', text }, group], '');
    const { intervalMs, externalLabels } = manager.runners.get(group.name)?.group ?? {};
    return [intervalMs, externalLabels?.toObject(), manager.mistakes.length];
  };
  const known = 'evaluation_interval: 15s\nexternal_labels: {site: north}\n';
  assert.deepEqual(settingsAfter(known), [15_000, { site: 'north' }, 0]);
  assert.deepEqual(settingsAfter(`${known}later_key: 1\n`), [15_000, { site: 'north' }, 1]);
  assert.deepEqual(settingsAfter(''), [60_000, {}, 0]);
});

test('a group that cannot write warns only if its retry fails too, and once for each outage', async (t) => {
  const world = new SimWorld(1);
  const storage = new MemoryStorage(minuteMs);
  const log = new TestLog();
  const manager = new RuleManager(() => ({
    storage,
    clock: world.clock,
    log,
    duty: async () => ({ rank: 0, areDead: [false] }),
    notify: async () => 'taken',
  }));
  t.after(() => manager.stop());
  manager.follow([{ name: 'rules/default/n/g', text: '{name: g, rules: [{record: r, expr: vector(1)}]}' }], '');
  await world.runSettledUntil(() => false, 3 * minuteMs);
  for (const times of [1, 2, 1, 9]) {
    const fail = () => Promise.reject(new TimbalaError('WRITE_UNAVAILABLE', 'reset'));
    const { mock } = t.mock.method(storage, 'append', fail, { times });
    await world.runSettledUntil(() => false, 5 * minuteMs);
    const events = log.lines.splice(0).map(({ event }) => event);
    assert.deepEqual([mock.callCount(), events], [times, times > 1 ? ['rule-slot-failed'] : []]);
  }
});

test('a rule is a lasting failure from its third failed evaluation on, and until it is mended', async (t) => {
  const clock = new SimClock(1_700_000_000_000);
  const manager = new RuleManager(() => ({
    storage: new MemoryStorage(60_000),
    clock,
    log: new TestLog(),
    duty: async () => ({ rank: 0, areDead: [false] }),
    notify: async () => 'taken',
  }));
  t.after(() => manager.stop());
  const follow = (expr: string): void => {
    const text = JSON.stringify({
      name: 'g',
      rules: [
        { record: 'good', expr: 'vector(1)' },
        { record: 'twins', expr },
      ],
    });
    manager.follow([{ name: 'rules/default/n/g', text }], '');
  };
  const failuresAfter = async (secondsCount: number): Promise<string> => {
    for (let second = 0; second < secondsCount; second++) await clock.advance(1000);
    return lastingFailures([...manager.runners.values()], clock.nowMs()).join();
  };
  follow('vector(1) + on () (vector(1) or label_replace(vector(1), "a", "b", "", ""))');
  assert.equal(await failuresAfter(55), '');
  assert.match(
    await failuresAfter(180),
    /^A rule keeps failing. It is "twins" in the group "g": found duplicate series/,
  );
  follow('vector(1)');
  assert.equal(await failuresAfter(60), '');
});

/** Owners of one group with one rule, on one storage. `behave` runs before each query of that rule, and may return its error. */
function ownersOf(
  t: TestContext,
  interval: string,
  count: number,
  behave: (clock: SimClock) => Promise<Error | undefined>,
) {
  const clock = new SimClock(1_700_000_000_000);
  const storage = new MemoryStorage(minuteMs);
  const query = storage.query.bind(storage);
  storage.query = async (queries) => {
    const error = queries[0]?.text === 'vector(7)' ? await behave(clock) : undefined;
    return error ? [error] : query(queries);
  };
  const areDead = Array.from({ length: count }, () => false);
  const start = (rank: number): RuleManager => {
    const duty = async () => ({ rank, areDead: [...areDead] });
    const manager = new RuleManager(() => ({ storage, clock, log: new TestLog(), duty, notify: async () => 'taken' }));
    t.after(() => manager.stop());
    const text = JSON.stringify({ name: 'g', interval, rules: [{ record: 'costly', expr: 'vector(7)' }] });
    manager.follow([{ name: 'rules/default/n/g', text }], '');
    return manager;
  };
  const pass = async (durationMs: number): Promise<void> => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += secondMs) await clock.advance(secondMs);
  };
  const runnerOf = (manager: RuleManager) => present([...manager.runners.values()][0], 'a runner');
  const failingCountAt = (manager: RuleManager): number => failingRulesOf(runnerOf(manager), clock.nowMs()).length;
  return { clock, areDead, start, pass, runnerOf, failingCountAt };
}

for (const interval of ['15s', '1h']) {
  test(`a rule that times out at an interval of ${interval} is failing at every moment`, async (t) => {
    const timeOut = (clock: SimClock): Promise<Error> => sleep(clock, 2 * minuteMs).then(() => new Error('timed out'));
    const { start, pass, failingCountAt } = ownersOf(t, interval, 1, timeOut);
    const manager = start(0);
    await pass((interval === '1h' ? 75 : 5) * minuteMs);
    for (let i = 0; i < 30; i++) {
      assert.equal(failingCountAt(manager), 1);
      await pass(37 * secondMs);
    }
  });
}

test('the failures of an owner that has stood in end when another has evaluated a later slot', async (t) => {
  let error: Error | undefined = new Error('broken');
  const { areDead, start, pass, failingCountAt } = ownersOf(t, '15s', 2, async () => error);
  areDead[0] = true;
  const standby = start(1);
  await pass(3 * minuteMs);
  assert.equal(failingCountAt(standby), 1);
  areDead[0] = false;
  start(0);
  await pass(minuteMs);
  error = undefined;
  await pass(15 * minuteMs);
  assert.equal(failingCountAt(standby), 0);
});

test('a group that keeps outlasting its interval is named, until it ends in time', async (t) => {
  let tookMs = 40 * secondMs;
  const { clock, start, pass, runnerOf } = ownersOf(t, '15s', 1, (own) => sleep(own, tookMs).then(() => undefined));
  const runner = runnerOf(start(0));
  await pass(5 * minuteMs);
  assert.match(lastingOverruns([runner], clock.nowMs()).join(), /"g", which takes 4\d s at an interval of 15 s/);
  tookMs = 0;
  await pass(2 * minuteMs);
  assert.deepEqual(lastingOverruns([runner], clock.nowMs()), []);
});

test('a failed assertion is reported, and restarts only its group, which misses no slot', async (t) => {
  const bugs: string[] = [];
  using _ = onBug(({ message }) => bugs.push(message));
  const world = new SimWorld(1);
  const storage = new MemoryStorage(minuteMs);
  const wrongRanks: number[] = [];
  const manager = new RuleManager(() => ({
    storage,
    clock: world.clock,
    log: new TestLog(),
    duty: async () => ({ rank: wrongRanks.pop() ?? 0, areDead: [false] }),
    notify: async () => 'taken',
  }));
  t.after(() => manager.stop());
  const textOf = (name: string): string => `{name: ${name}, rules: [{record: ${name}, expr: vector(1)}]}`;
  manager.follow(
    ['a', 'b'].map((name) => ({ name: `rules/default/n/${name}`, text: textOf(name) })),
    '',
  );
  await world.runSettledUntil(() => false, 3 * minuteMs);
  wrongRanks.push(1);
  await world.runSettledUntil(() => false, 3 * minuteMs);
  assert.deepEqual(bugs, ['ASSERTION_FAILED: the rank of a node must be that of an owner']);
  // This storage keeps no progress, so the group that has restarted evaluates one slot again.
  const outcomes = Array.from(manager.runners.values(), ({ counts, failures }) => [
    counts.slots,
    counts.missed,
    failures,
  ]);
  assert.deepEqual(outcomes.sort(), [
    [7, 0, undefined],
    [8, 0, undefined],
  ]);
});

/** Three owners get these groups together. Returns for each evaluation in the next 25 s its rank, and whether its slot was past by then. */
async function evaluationsAfterAdding(groupsCount: number, isFirstDead: boolean): Promise<string[]> {
  const world = new SimWorld(1);
  const evaluations = [] as string[];
  const stored = [] as RuleSample[];
  const read: RuleStorage['read'] = async (searches) =>
    searches.map(({ labels, fromMs, toMs }) =>
      stored.filter((each) => each.labels.key() === labels.key() && each.timeMs >= fromMs && each.timeMs <= toMs),
    );
  await world.runSettledUntil(() => false, minuteMs / 2 + 1);
  const addedMs = world.clock.nowMs();
  const groups = Array.from({ length: groupsCount }, (_, index) => ({
    name: `rules/default/n/g${index}`,
    text: `{name: g${index}, query_offset: 0s, rules: [{record: r${index}, expr: vector(1)}]}`,
  }));
  const managers = (isFirstDead ? [1, 2] : [0, 1, 2]).map((rank) => {
    const query: RuleStorage['query'] = async (queries) => {
      evaluations.push(`${rank} ${(queries[0]?.timeMs ?? 0) < addedMs ? 'past' : 'next'}`);
      return queries.map(() => ({ samples: [], mayLackSamples: false }));
    };
    const manager = new RuleManager(() => ({
      storage: { query, read, append: async (samples) => void stored.push(...samples) },
      clock: world.clock,
      log: new TestLog(),
      duty: async () => ({ rank, areDead: [isFirstDead, false, false] }),
      notify: async () => 'taken',
    }));
    for (const documents of [[], groups]) manager.follow(documents, '');
    return manager;
  });
  await world.runSettledUntil(() => false, 25_000);
  for (const manager of managers) manager.stop();
  return evaluations;
}

test('only the first living owner evaluates the past slot of a new group, and many new groups wait for their next one', async () => {
  const past = (evaluations: string[]): string[] => evaluations.filter((each) => each.endsWith('past'));
  assert.deepEqual(past(await evaluationsAfterAdding(2, false)), ['0 past', '0 past']);
  assert.deepEqual(past(await evaluationsAfterAdding(2, true)), ['1 past', '1 past']);
  assert.deepEqual(new Set(await evaluationsAfterAdding(20, false)), new Set(['0 next']));
});
