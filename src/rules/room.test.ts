import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kib, mib } from '../base/index.ts';
import { Labels } from '../model/index.ts';
import { TestLog } from '../../test/fixtures/server/node.ts';
import { SimClock } from '../../sim/clock.ts';
import type { RuleStorage } from './contracts.ts';
import { type RecordingRule, type Rule, type RuleGroup, withGlobal } from './definitions.ts';
import { GroupEvaluator } from './evaluator.ts';
import { RuleRoom } from './room.ts';
import { parseGroup } from './rule-file.ts';
import { usualGlobal } from './settings/index.ts';

const groupOf = (tenant: string, name: string, rule: object = {}): RuleGroup =>
  withGlobal(
    parseGroup(JSON.stringify({ name, rules: [{ alert: name, expr: 'up', ...rule }] }), name, 'n', tenant),
    usualGlobal,
    '',
  );

test('neither a rule nor a tenant takes all room, and a claim that does not grow stays', () => {
  const room = new RuleRoom(100 * mib);
  const isGiven = (group: RuleGroup, size: number): boolean =>
    !room.demand(group, group.rules[0] as Rule, size * mib, 'it');
  const flood = groupOf('shop', 'Flood');
  assert.deepEqual([isGiven(flood, 81), isGiven(flood, 79)], [false, true]);
  const more = Array.from({ length: 30 }, (_, n) => isGiven(groupOf('shop', `Small${n}`), 1));
  assert.equal(more.indexOf(false), 9);
  assert.deepEqual(
    [isGiven(groupOf('search', 'Old'), 9), isGiven(flood, 79), isGiven(flood, 79.5)],
    [true, true, false],
  );
  room.keepOnly([]);
  assert(isGiven(groupOf('search', 'New'), 79));
});

function recordingGroup(labels: object): [RuleGroup, RecordingRule] {
  const group = groupOf('shop', 'kept', { alert: undefined, record: 'kept', labels });
  return [group, group.rules[0] as RecordingRule];
}

const sizeOf = (seriesBytes: number) => ({ seriesCount: 2, seriesBytes, samplesBytes: 0 });
const linesOf = (...pods: string[]): string[] =>
  pods.map((pod) => JSON.stringify(['__name__', 'up', 'pod', pod, 'zone', 'a']));

test('a recording rule keeps the series of its last result, for as long as its definition stays', () => {
  const room = new RuleRoom(100 * mib);
  const [group, rule] = recordingGroup({ team: 'shop', zone: '' });
  const labelsOf = (...pods: string[]) => room.keptSeries(group, rule, sizeOf(kib))?.labelsOf(linesOf(...pods)) ?? [];
  const [first, second] = labelsOf('1', '2');
  assert.deepEqual(first?.toObject(), { __name__: 'kept', pod: '1', team: 'shop' });
  assert.equal(labelsOf('3', '2')[1], second);
  assert.notEqual(labelsOf('1')[0], first);
  const [changed] =
    room.keptSeries(group, { ...rule, labels: [['team', 'bank']] }, sizeOf(kib))?.labelsOf(linesOf('1')) ?? [];
  assert.deepEqual(changed?.toObject(), { __name__: 'kept', pod: '1', team: 'bank', zone: 'a' });
});

test('kept series take only room that no claim needs, and give it up at once', () => {
  const room = new RuleRoom(100 * mib);
  const [group, rule] = recordingGroup({});
  assert.equal(room.keptSeries(group, rule, sizeOf(40 * mib)), undefined);
  const kept = room.keptSeries(group, rule, sizeOf(30 * mib));
  const other = groupOf('search', 'Other');
  const claim = (sizeMib: number) =>
    assert.equal(room.demand(other, other.rules[0] as Rule, sizeMib * mib, 'it'), undefined);
  claim(10);
  assert.ok(kept && room.keptSeries(group, rule, sizeOf(30 * mib)) === kept);
  claim(50);
  const anew = room.keptSeries(group, rule, sizeOf(kib));
  assert.ok(anew && anew !== kept);
  room.keepOnly([other]);
  assert.notEqual(room.keptSeries(group, rule, sizeOf(kib)), anew);
});

/** The errors of a rule at some slots. Its expression has 20 results, whose value is the time. */
async function errorsOf(rule: object, slotsCount: number, clock = new SimClock(0)): Promise<string[]> {
  const group = groupOf('shop', 'A', rule);
  const storage: RuleStorage = {
    query: async (queries) =>
      queries.map(({ text, timeMs, admit }) => {
        const samples = Array.from({ length: 20 }, (_, n) => ({
          labels: Labels.of({ n: `${n}` }),
          timeMs,
          value: timeMs,
        }));
        const seriesBytes = text.startsWith('large') ? 100 * kib : 2 * kib;
        return admit?.({ seriesCount: 20, seriesBytes, samplesBytes: 0 }) ?? { samples, mayLackSamples: false };
      }),
    read: async (searches) => searches.map(() => []),
    append: async () => undefined,
  };
  const evaluator = new GroupEvaluator({ storage, clock, log: new TestLog(), room: new RuleRoom(256 * kib) });
  const errors: string[] = [];
  for (let slot = 1; slot <= slotsCount; slot++) {
    await clock.runUntil(
      evaluator.evaluate(group, { slotMs: slot * group.intervalMs, isRecovering: false, notify: async () => 'taken' }),
    );
    errors.push(evaluator.outcomeOf(group.rules[0] as Rule)?.error ?? 'none');
  }
  return errors;
}

test('results, labels, annotations and the queries of templates all count', async () => {
  assert.deepEqual(await errorsOf({ annotations: { text: 'x'.repeat(50_000) } }, 2), ['', '']);
  const large = [
    { expr: 'large' },
    { alert: '', record: 'A', labels: { text: 'x'.repeat(10_000) } },
    { labels: { text: 'x'.repeat(2000) } },
    { annotations: { text: '{{ printf "%10000s" "" }}' } },
    { annotations: { text: '{{ query (printf "large%s" $labels.n) | len }}' } },
  ];
  for (const rule of large) assert.match((await errorsOf(rule, 1)).join(), /^RULE_TOO_LARGE: the rule "A": /);
});

test('a rule whose alerts pile up forgets them, and goes on', async () => {
  const errors = await errorsOf({ labels: { value: '{{ $value }}' } }, 12);
  const first = errors.findIndex(Boolean);
  assert.match(errors[first] ?? '', /^RULE_TOO_LARGE: .* recently resolved/);
  assert(first > 1 && errors[first + 1] === '');
});

test('slow templates let timers run, and fail their rule in the end', async () => {
  const clock = new SimClock(0);
  let spentMs = 0;
  let hasRun = false;
  const monotonicMs = clock.monotonicMs.bind(clock);
  clock.monotonicMs = () => monotonicMs() + (spentMs += 5000);
  clock.setTimer(0, () => void (hasRun = true));
  assert.match((await errorsOf({ annotations: { text: '{{ $value }}' } }, 1, clock)).join(), /more than two minutes/);
  assert(hasRun);
});
