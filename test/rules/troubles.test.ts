// Alerts and recorded series through outages, takeovers and slow work, one situation at a time, on the machines of the simulator.
// Expressions are names whose answers are scripted. Times are minutes after the start.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { named } from '../../sim/rules/incidents.ts';
import { type Machine, type RulePlant, type Sight, Site } from '../../sim/rules/site.ts';
import { minuteMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { type AlertNotice, slotName } from '../../src/rules/index.ts';
import { HeldResults } from '../../src/server/forward/held-results.ts';

interface Setting {
  readonly machinesCount: number;
  /** The rules of each group. */
  readonly groups: readonly (readonly object[])[];
  /** The value of an expression for a minute, if it has one. */
  valueOf(text: string, minute: number, nowMinute: number, read: (name: string) => number | undefined): unknown;
  /** How many minutes a query takes. */
  takes?(text: string, nowMinute: number): number;
  readonly interval?: string;
  readonly plant?: RulePlant;
}

function siteWith({ machinesCount, groups, valueOf, takes, interval = '10s', plant = {} }: Setting) {
  const documents = groups.map((rules, index) => ({
    name: `rules/default/n/g${index}`,
    text: JSON.stringify({ name: `g${index}`, interval, query_offset: '0s', rules }),
  }));
  const sent: (AlertNotice & { readonly minute: number; readonly isFiring: boolean })[] = [];
  const asked: { readonly text: string; readonly minute: number }[] = [];
  const minuteOf = (timeMs = site.world.clock.nowMs()): number => (timeMs - startMs) / minuteMs;
  const reader = (sight: Sight, timeMs: number) => (name: string) =>
    sight.read({ labels: named(name), fromMs: timeMs - 5 * minuteMs, toMs: timeMs }).at(-1)?.value;
  const site: Site = new Site(
    1,
    machinesCount,
    documents,
    {
      answer({ text, timeMs }, sight) {
        asked.push({ text, minute: minuteOf(timeMs) });
        const value = valueOf(text, minuteOf(timeMs), minuteOf(), reader(sight, timeMs));
        return value === false || value === undefined ? [] : [{ labels: Labels.empty, timeMs, value: Number(value) }];
      },
      durationMsOf: ({ text }) => (takes?.(text, minuteOf()) ?? 0) * minuteMs,
      notified: (notices) =>
        sent.push(
          ...notices.map((each) => ({ ...each, minute: minuteOf(), isFiring: minuteOf(each.endsAtMs) > minuteOf() })),
        ),
      stored() {},
      hidden() {},
      onStep() {},
    },
    plant,
  );
  const startMs = site.world.clock.nowMs();
  const all = (act: 'start' | 'kill'): void => site.machines.forEach((machine) => site[act](machine));
  const until = (minute: number): Promise<boolean> =>
    site.world.runSettledUntil(() => false, (minute - minuteOf()) * minuteMs);
  all('start');
  return {
    site,
    sent,
    asked,
    until,
    minuteOf,
    async outage(fromMinute: number, untilMinute: number): Promise<void> {
      await until(fromMinute);
      all('kill');
      await until(untilMinute);
      all('start');
    },
    stored: (name: string) =>
      site
        .read({ labels: named(name), fromMs: 0, toMs: Infinity })
        .map(({ timeMs, value }) => ({ minute: minuteOf(timeMs), value })),
    /** The machine that has evaluated the first group last. */
    evaluating(): Machine {
      const lastMs = ({ manager }: Machine): number => manager?.runners.values().next().value?.last?.slotMs ?? 0;
      return site.machines.reduce((a, b) => (lastMs(a) >= lastMs(b) ? a : b));
    },
  };
}

const alert = (more = {}): object => ({ alert: 'A', expr: 'high', ...more });
const slowRules = [{ record: 'month', expr: 'heavy' }, alert()];

test('while two members are away for long, short peaks do not add up to `for`', async () => {
  const { site, sent, until } = siteWith({
    machinesCount: 5,
    groups: [[alert({ for: '2m' })]],
    interval: '1m',
    valueOf: (_, minute) => minute % 5 < 1 || minute >= 22,
  });
  for (const machine of site.machines.slice(3)) site.kill(machine);
  await until(26);
  assert.equal(Math.floor(sent[0]?.minute ?? 0), 24);
});

test('an outage counts towards `for` as far as its samples agree', async () => {
  const startOf = async (isHigh: (minute: number) => boolean): Promise<number> => {
    const { sent, outage, until, minuteOf } = siteWith({
      machinesCount: 1,
      groups: [[alert({ for: '5m' })]],
      valueOf: (_, minute) => isHigh(minute),
    });
    await outage(2, 7);
    await until(15);
    return Math.floor(minuteOf(sent[0]?.startsAtMs ?? 0));
  };
  assert.deepEqual([await startOf((at) => at > 1), await startOf((at) => at > 1 && (at < 3 || at > 6))], [6, 11]);
});

for (const lengthMinutes of [0.75, 8]) {
  test(`after an outage of ${lengthMinutes} minutes nothing is recorded or fired for samples that are on their way`, async () => {
    const backMinute = 2 + lengthMinutes;
    const { sent, stored, outage, until } = siteWith({
      machinesCount: 3,
      groups: [
        [{ record: 'copy', expr: 'level' }],
        [
          { record: 'level', expr: 'falling' },
          { record: 'gone', expr: 'lacking' },
          { alert: 'Gone', expr: 'lacking', for: '10s' },
        ],
      ],
      valueOf(text, minute, nowMinute, read) {
        // The sender is six times as fast as its samples.
        const arrivedMinute = Math.min(minute, 2 + 6 * Math.max(0, nowMinute - backMinute));
        if (text === 'level') return read(text);
        return text === 'falling' ? 100 - arrivedMinute : arrivedMinute < minute;
      },
    });
    await outage(2, backMinute);
    await until(backMinute + 15);
    assert.deepEqual([sent, stored('gone')], [[], []]);
    for (const [name, ageMax] of [
      ['level', 0],
      ['copy', 1 / 3],
    ] as const) {
      const samples = stored(name).filter(({ minute }) => minute > 1 && minute <= 15);
      assert.equal(samples.length, 14 * 6);
      assert.deepEqual(
        samples.filter(({ minute, value }) => Math.abs(value - (100 - minute)) > ageMax + 1e-6),
        [],
      );
    }
  });
}

test('a kept alert has its annotations and its end through takeovers and an outage, also in the message that resolves it', async () => {
  const { site, sent, evaluating, outage, until } = siteWith({
    machinesCount: 5,
    groups: [[alert({ keep_firing_for: '12m', annotations: { summary: 'at {{ $value }}' } })]],
    valueOf: (_, minute) => minute < 1 && 7,
  });
  for (const minute of [2, 4]) {
    await until(minute);
    site.kill(evaluating());
  }
  await outage(6, 7);
  await until(15);
  assert.deepEqual(new Set(sent.map(({ annotations }) => annotations.join())), new Set(['summary,at 7']));
  assert.equal(Math.floor(sent.find(({ isFiring }) => !isFiring)?.minute ?? 0), 13);
});

test('three owners evaluate a slow group no more often than one', async () => {
  const { asked, until } = siteWith({
    machinesCount: 3,
    groups: [slowRules],
    interval: '1m',
    valueOf: () => 1,
    takes: (text) => (text === 'heavy' ? 70 / 60 : 0),
  });
  await until(60);
  const count = asked.filter(({ text, minute }) => text === 'heavy' && minute > 5).length;
  assert.ok(count >= 45 && count <= 48, `${count} evaluations`);
});

test('an alert does not expire while the writes of its group wait for minutes', async () => {
  const { site, sent, until } = siteWith({
    machinesCount: 3,
    groups: [slowRules],
    interval: '1m',
    valueOf: () => 1,
    plant: {
      storage: (storage) => ({
        ...storage,
        async append(samples) {
          if (samples[0]?.labels.metricName !== slotName)
            await new Promise<void>((resolve) => site.world.schedule(2.5 * minuteMs, resolve));
          return storage.append(samples);
        },
      }),
    },
  });
  await until(60);
  const minutes = [...sent.map(({ minute }) => minute), 60];
  assert.ok(
    minutes.every((minute, i) => minute - (minutes[i - 1] ?? 0) < 3),
    minutes.join(),
  );
});

test('the next owner steps in for one that is stuck', async () => {
  let isStuck = false;
  const { sent, until } = siteWith({
    machinesCount: 3,
    groups: [[alert()]],
    valueOf: (_, minute) => minute > 3,
    takes(_, minute) {
      if (minute < 3 || isStuck) return 0;
      isStuck = true;
      return 60;
    },
  });
  await until(5.5);
  assert.equal(sent[0]?.isFiring, true);
});

for (const [name, isSlow] of [
  ['stays slow', () => true],
  ['was slow once', (minute: number) => minute > 6 && minute < 8],
] as const) {
  test(`in a group that ${name}, an alert resolves at the next evaluation, and no slot is evaluated twice`, async () => {
    const { sent, asked, until } = siteWith({
      machinesCount: 1,
      groups: [slowRules],
      interval: '1m',
      valueOf: (text, minute) => text === 'heavy' || minute < 9,
      takes: (text, minute) => (text === 'heavy' && isSlow(minute) ? 2.5 : 0),
    });
    await until(30);
    const next = asked.find(({ text, minute }) => text === 'high' && minute >= 9);
    const ended = sent.find(({ isFiring }) => !isFiring);
    assert.ok(next && ended && ended.minute < next.minute + 3.6, `resolved at ${ended?.minute}`);
    const slots = asked.filter(({ text }) => text === 'heavy').map(({ minute }) => minute);
    assert.equal(new Set(slots).size, slots.length);
  });
}

test('after an outage or a slow evaluation, recorded results can be forwarded in order, and none is missing', async () => {
  for (const trouble of ['outage', 'slowness']) {
    const passed: number[] = [];
    let held: HeldResults | undefined;
    const ports: RulePlant['ports'] = (sound) => {
      const own = (held = new HeldResults(sound.clock, Infinity, ({ order }) => passed.push(order?.timeMs ?? 0)));
      const append: typeof sound.storage.append = (samples, order) => {
        const { timeMs } = samples.find(({ labels }) => labels.metricName === 'r') ?? {};
        if (order && timeMs) own.take({ tenant: '', isOfRules: true, packed: [], order: { ...order, timeMs } });
        return sound.storage.append(samples);
      };
      return { ...sound, storage: { ...sound.storage, append } };
    };
    const { outage, until } = siteWith({
      machinesCount: 1,
      groups: [[{ record: 'r', expr: 'x' }]],
      valueOf: () => 1,
      takes: (_, nowMinute) => (trouble === 'slowness' && nowMinute > 1 && nowMinute < 2 ? 0.6 : 0),
      plant: { ports },
    });
    if (trouble === 'outage') await outage(1, 3);
    await until(12);
    held?.releaseAll();
    const stepsMs = passed.slice(1).map((timeMs, index) => timeMs - (passed[index] ?? 0));
    assert.deepEqual(new Set(stepsMs.filter((stepMs) => stepMs !== 0)), new Set([10_000]), trouble);
  }
});
