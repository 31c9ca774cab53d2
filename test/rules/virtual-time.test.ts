// The life of alerts on one node, in virtual time, with the real engine: the situations of Prometheus's specification for alert generators.
// Times are minutes after the first slot, and slots are half a minute apart.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../sim/world.ts';
import { minuteMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { slotsOf } from '../../src/rules/definitions.ts';
import { type AlertNotice, groupReport, type GroupRunner, RuleManager } from '../../src/rules/index.ts';
import { MemoryStorage } from '../../src/rules/unit/memory-storage.ts';
import { TestLog } from '../fixtures/server/node.ts';

/** By the label `id` of the metric `load`. */
type Loads = Readonly<Record<string, (minute: number) => number>>;

const high =
  (...spans: (readonly [from: number, until: number])[]) =>
  (minute: number): number =>
    spans.some(([from, until]) => minute >= from && minute < until) ? 20 + minute : 1;

/** `lacksAt`: whether the results of a minute are known to lack samples. */
async function play(
  rules: readonly object[],
  loads: Loads,
  minutesCount: number,
  more = {},
  lacksAt = (_minute: number): boolean => false,
) {
  const world = new SimWorld(1);
  const storage = new MemoryStorage(minuteMs);
  storage.showUntil(Infinity);
  const sent: (AlertNotice & { readonly minute: number })[] = [];
  let firstMs = 0;
  const minuteOf = (timeMs: number): number => (timeMs - firstMs) / minuteMs;
  const query = storage.query.bind(storage);
  storage.query = async (queries) =>
    (await query(queries)).map((result) =>
      result instanceof Error || !lacksAt(minuteOf(world.clock.nowMs())) ? result : { ...result, lack: 'a part' },
    );
  const manager = new RuleManager(() => ({
    storage,
    clock: world.clock,
    log: new TestLog(),
    duty: async () => (firstMs > 0 && world.clock.nowMs() >= firstMs ? { rank: 0, areDead: [false] } : undefined),
    notify: async (notices) => (
      sent.push(...notices.map((notice) => ({ ...notice, minute: minuteOf(world.clock.nowMs()) }))),
      'taken'
    ),
  }));
  const global = {
    name: 'global',
    text: '{rule_query_offset: 0s, evaluation_interval: 30s, external_labels: {site: north}}',
  };
  manager.follow(
    [global, { name: 'rules/default/n/g', text: JSON.stringify({ name: 'g', rules, ...more }) }],
    'http://node',
  );
  const runner = [...manager.runners.values()][0] as GroupRunner;
  firstMs = slotsOf(runner.group)(world.clock.nowMs() + minuteMs);
  /** The minutes at which the API shows a change, by rule. */
  const changes: string[][] = rules.map(() => []);
  for (let timeMs = firstMs; minuteOf(timeMs) <= minutesCount; timeMs += minuteMs / 2) {
    const samples = Object.entries(loads).map(([id, at]) => ({
      labels: Labels.of({ __name__: 'load', id }),
      timeMs,
      value: at(minuteOf(timeMs)),
    }));
    await storage.append(samples);
    await world.runSettledUntil(() => false, timeMs + 1 - world.clock.nowMs());
    for (const [index, rule] of groupReport(runner).rules.entries()) {
      const state =
        rule.lastError ??
        ((rule.type === 'alerting' && rule.alerts?.map((alert) => alert.state).join('+')) || 'inactive');
      if (!changes[index]?.at(-1)?.endsWith(` ${state}`)) changes[index]?.push(`${minuteOf(timeMs)} ${state}`);
    }
  }
  return {
    changes,
    sent,
    /** When it was sent, and its start and end. */
    times: (name: string) =>
      sent
        .filter(({ labels }) => labels.get('alertname') === name)
        .map((each) => [each.minute, minuteOf(each.startsAtMs), minuteOf(each.endsAtMs)]),
    async stored(text: string, minute: number): Promise<string[]> {
      const [result] = await storage.query([{ text, timeMs: firstMs + minute * minuteMs }]);
      return result instanceof Error
        ? assert.fail(result)
        : (result?.samples ?? []).map(({ labels }) => labels.toString());
    },
  };
}

test('pending, firing, resolved: each change is sent at once, and repeated after a minute', async () => {
  const rule = {
    alert: 'A',
    expr: 'load > 10',
    for: '3m',
    labels: { team: 'x' },
    annotations: { value: '{{ $value }}' },
  };
  const { changes, sent, times, stored } = await play([rule], { a: high([1, 8]) }, 30);
  assert.deepEqual(changes, [['0 inactive', '1 pending', '4 firing', '8 inactive']]);
  const resolved = Array.from({ length: 11 }, (_, i) => [8 + 1.5 * i, 4, 8]);
  assert.deepEqual(times('A'), [[4, 4, 8], [5.5, 4, 9.5], [7, 4, 11], ...resolved]);
  assert.deepEqual(
    sent.slice(0, 5).map(({ annotations }) => annotations[0]?.[1]),
    ['24', '25.5', '27', '27.5', '27.5'],
  );
  assert.deepEqual(sent[0]?.labels.toObject(), { alertname: 'A', id: 'a', site: 'north', team: 'x' });
  assert.equal(sent[0].generatorUrl, 'http://node/graph?g0.expr=load+%3E+10&g0.tab=1');
  const series = (state: string): string[] => [
    Labels.of({ __name__: 'ALERTS', alertname: 'A', alertstate: state, id: 'a', team: 'x' }).toString(),
  ];
  const found = await Promise.all([0.5, 3.5, 4, 7.5, 8].map((minute) => stored('ALERTS', minute)));
  assert.deepEqual(found, [[], series('pending'), series('firing'), series('firing'), []]);
});

test('while samples are known to be missing no alert begins or ends, and one that fires is sent for hours', async () => {
  const loads = { ends: high([1, 10], [130, 140]), begins: high([20, 30]) };
  const lacksAt = (minute: number): boolean => minute >= 5 && minute < 135;
  // Thanos would go on with what it has.
  const lenient = { partial_response_strategy: 'warn' };
  const { changes, sent, stored } = await play([{ alert: 'A', expr: 'load > 10' }], loads, 141, lenient, lacksAt);
  assert.deepEqual(changes, [['0 inactive', '1 firing', '5 RULE_FAILED: a part', '135 firing', '140 inactive']]);
  const firing = sent.filter(({ minute }) => minute < 140);
  assert.equal(new Set(firing.map(({ labels, startsAtMs }) => `${labels.get('id')} ${startsAtMs}`)).size, 1);
  assert.ok(firing.every(({ minute }, i) => (firing[i + 1]?.minute ?? 140) - minute <= 1.5));
  assert.deepEqual([(await stored('ALERTS', 6)).length, await stored('last_over_time(ALERTS[2h])', 130)], [1, []]);
});

test('an alert that comes back is a new one, and the end of the old one is not repeated', async () => {
  const { changes, times } = await play([{ alert: 'A', expr: 'load > 10', for: '2m' }], { a: high([1, 4], [6, 9]) }, 9);
  assert.deepEqual(changes, [
    ['0 inactive', '1 pending', '3 firing', '4 inactive', '6 pending', '8 firing', '9 inactive'],
  ]);
  assert.deepEqual(times('A'), [
    [3, 3, 7],
    [4, 3, 4],
    [5.5, 3, 4],
    [8, 8, 12],
    [9, 8, 9],
  ]);
});

test('nothing is sent for an alert that ends while it is pending, or that never begins', async () => {
  const rules = [
    { alert: 'Brief', expr: 'load > 10', for: '3m' },
    { alert: 'Never', expr: 'load > 99' },
  ];
  const { changes, sent } = await play(rules, { a: high([1, 4]) }, 10);
  assert.deepEqual([changes, sent], [[['0 inactive', '1 pending', '4 inactive'], ['0 inactive']], []]);
});

test('without `for` an alert fires at once, and with a short one at the next slot', async () => {
  const rules = [
    { alert: 'Zero', expr: 'load > 10' },
    { alert: 'Short', expr: 'load > 10', for: '15s' },
  ];
  const { changes, times } = await play(rules, { a: high([1, 2]) }, 2);
  assert.deepEqual(changes, [
    ['0 inactive', '1 firing', '2 inactive'],
    ['0 inactive', '1 pending', '1.5 firing', '2 inactive'],
  ]);
  assert.deepEqual(
    [times('Zero'), times('Short')],
    [
      [
        [1, 1, 5],
        [2, 1, 2],
      ],
      [
        [1.5, 1.5, 5.5],
        [2, 1.5, 2],
      ],
    ],
  );
});

test('a later alert of a rule has its own times, and a rule sees what the rules before it have written in the same slot', async () => {
  const rules = [
    { record: 'twice', expr: '2 * load' },
    { alert: 'First', expr: 'twice > 20', for: '1m' },
    { alert: 'Both', expr: 'count(ALERTS{alertname="First", alertstate="firing"}) == 2' },
  ];
  const { changes } = await play(rules, { a: high([1, 9]), b: high([3, 6]) }, 7);
  assert.deepEqual(changes.slice(1), [
    ['0 inactive', '1 pending', '2 firing', '3 firing+pending', '4 firing+firing', '6 firing'],
    ['0 inactive', '4 firing', '6 inactive'],
  ]);
});

test('keep_firing_for bridges a short pause', async () => {
  const { changes } = await play(
    [{ alert: 'A', expr: 'load > 10', keep_firing_for: '2m' }],
    { a: high([1, 2], [3.5, 5]) },
    8,
  );
  assert.deepEqual(changes, [['0 inactive', '1 firing', '7 inactive']]);
});

test('a rule that fails sends nothing and keeps its alerts; above its limit it forgets them', async () => {
  const loads = { a: high([1, 9]), b: high([2, 5]) };
  const equal = await play([{ alert: 'A', expr: 'load > 10', labels: { id: 'same' } }], loads, 5);
  const error = 'vector contains metrics with the same labelset after applying alert labels';
  assert.deepEqual(equal.changes, [['0 inactive', '1 firing', `2 ${error}`, '5 firing']]);
  assert.deepEqual(equal.times('A'), [
    [1, 1, 5],
    [5, 1, 9],
  ]);
  const limited = await play([{ alert: 'A', expr: 'load > 10' }], loads, 5, { limit: 1 });
  assert.equal(limited.changes[0]?.[2], '2 exceeded limit of 1 with 2 alerts');
  assert.deepEqual(limited.times('A'), [
    [1, 1, 5],
    [5, 5, 9],
  ]);
});
