// Rules that move or are removed, with the usual interval and query offset: on one node, among several owners, and across restarts.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, secondMs } from '../../../src/base/index.ts';
import { Labels } from '../../../src/model/index.ts';
import { sinceName } from '../../../src/rules/index.ts';
import { type Groups, Nodes, offsetMs } from './nodes.ts';

const sum = { record: 'sum', expr: 'vector(7)' };
const slow = { alert: 'Slow', expr: 'vector(1)', for: '3m' };
const other = { record: 'other', expr: 'vector(1)' };
const watching = { 'watch/g': [{ alert: 'Watch', expr: 'sum > 0', for: '1m' }] };
const first: Groups = { 'a/g': [sum, slow], 'f/g': [other], ...watching };

async function started(nodesCount: number, groups = first): Promise<Nodes> {
  const nodes = new Nodes(nodesCount, groups);
  await nodes.pass(5 * minuteMs);
  return nodes;
}

const statesOf = async (nodes: Nodes, text: string, fromMs: number): Promise<string[]> =>
  (await nodes.course(text, fromMs)).map(([values]) => values);

/** Since `fromMs`, when both alerts were firing. */
async function assertUndisturbed(nodes: Nodes, fromMs: number): Promise<void> {
  assert.deepEqual(await statesOf(nodes, 'sum', fromMs), ['7']);
  assert.deepEqual(await statesOf(nodes, 'ALERTS', fromMs), ['1,1']);
  assert.equal((await statesOf(nodes, 'ALERTS_FOR_STATE', fromMs)).length, 1);
  assert.deepEqual(await statesOf(nodes, 'count(timbala_alert_since)', nodes.nowMs - minuteMs), ['2']);
  for (const name of ['Slow', 'Watch']) {
    const sent = nodes.sent.filter(({ labels }) => labels.get('alertname') === name);
    const isHeld = sent.every(({ endsAtMs }, index) => endsAtMs > (sent[index + 1]?.sentMs ?? nodes.nowMs));
    assert.ok(sent.length > 0 && isHeld, `${name} neither resolves nor expires`);
  }
}

/** The groups after each step. Steps are 50 s apart. */
const moves: Readonly<Record<string, readonly Groups[]>> = {
  'a group is renamed': [{ 'a/h': [sum, slow], 'f/g': [other] }],
  'a file is renamed': [{ 'c/g': [sum, slow], 'f/g': [other] }],
  'a file is split': [{ 'c/g': [sum], 'd/g': [slow], 'f/g': [other] }],
  'rules move between groups that stay': [{ 'a/g': [other], 'f/g': [slow, sum] }],
  'a group is copied, and then removed': [{ ...first, 'c/g': [sum, slow] }, { 'c/g': [sum, slow] }],
  'a group is removed, and then added elsewhere': [{}, { 'c/g': [sum, slow] }],
  'a group is removed, and put back': [{}, first],
  'a group is renamed, and renamed back': [{ 'c/g': [sum, slow] }, { 'c/g': [sum, slow] }, first],
  'a group moves, and gets a longer interval and offset': [
    { 'c/g': { interval: '2m', query_offset: '2m', rules: [sum, slow] } },
  ],
};

test('among five nodes, another one evaluates a rule after each of these moves', () => {
  const nodes = new Nodes(5, {});
  for (const path of ['a/h', 'f/g', 'c/g', 'd/g'])
    assert.notEqual(nodes.firstOwnerOf(path), nodes.firstOwnerOf('a/g'), path);
});

for (const [name, steps] of Object.entries(moves)) {
  test(`series and alerts go on if ${name}`, async () => {
    // Each has its edit at another second of the interval.
    for (const [nodesCount, delaySeconds] of [
      [1, 0],
      [5, 40],
    ] as const) {
      const nodes = await started(nodesCount);
      const fromMs = nodes.nowMs - offsetMs;
      await nodes.pass(delaySeconds * secondMs);
      for (const groups of steps) {
        nodes.edit({ ...groups, ...watching });
        await nodes.pass(50 * secondMs);
      }
      await nodes.pass(6 * minuteMs);
      await assertUndisturbed(nodes, fromMs);
    }
  });
}

for (const [name, [groups = {}]] of Object.entries(moves).filter(([, steps]) => steps.length === 1)) {
  test(`series and alerts go on if ${name}, with a restart or just before one`, async () => {
    for (const [nodesCount, isEditFirst] of [
      [1, false],
      [5, false],
      [5, true],
    ] as const) {
      const nodes = await started(nodesCount);
      const fromMs = nodes.nowMs - offsetMs;
      if (isEditFirst) nodes.edit({ ...groups, ...watching });
      await nodes.pass(secondMs);
      nodes.restart({ ...groups, ...watching });
      await nodes.pass(7 * minuteMs);
      await assertUndisturbed(nodes, fromMs);
    }
  });
}

test('alerts go on if the first owner of the new group stalls, and the next one evaluates the same slot', async () => {
  // Before it looks for its state, and while it looks for that of the old rule, which is ended meanwhile.
  for (const stalledAt of ['vector(1)', sinceName]) {
    const nodes = await started(5);
    const fromMs = nodes.nowMs - offsetMs;
    const { promise, resolve } = Promise.withResolvers<void>();
    nodes.beforeQuery = (node, text) =>
      node === nodes.firstOwnerOf('c/g') && text.includes(stalledAt) ? promise : undefined;
    nodes.edit({ 'c/g': [sum, slow], ...watching });
    await nodes.pass(4 * minuteMs);
    resolve();
    await nodes.pass(6 * minuteMs);
    await assertUndisturbed(nodes, fromMs);
  }
});

test('the series of a removed group end at the removal, also if the node that has evaluated it dies', async () => {
  const nodes = await started(5);
  const fromMs = nodes.nowMs - offsetMs - 10 * secondMs;
  nodes.edit({ 'f/g': [other] });
  nodes.kill(nodes.firstOwnerOf('a/g'));
  await nodes.pass(2.5 * minuteMs);
  for (const text of ['sum', 'ALERTS{alertname="Slow"}', 'count({alertname="Slow"})']) {
    const [before, after] = await nodes.course(text, fromMs);
    assert.deepEqual([before?.[1], after?.[0]], [10, ''], text);
  }
  assert.deepEqual(await statesOf(nodes, 'other', fromMs), ['1']);
});

const twoSeries = 'label_replace(vector(1), "id", "a", "", "") or label_replace(vector(2), "id", "b", "", "")';
const onlyWith = (value: number): string => `(${twoSeries}) == ${value}`;

test('of a rule that moves and changes, only the series end that it no longer has', async () => {
  for (const next of [
    { 'c/g': [{ ...sum, expr: onlyWith(2) }] },
    { 'a/g': [other], 'f/g': [{ ...sum, expr: onlyWith(2) }] },
  ]) {
    const nodes = await started(5, { 'a/g': [{ ...sum, expr: twoSeries }], 'f/g': [other] });
    const fromMs = nodes.nowMs - minuteMs;
    nodes.edit(next);
    await nodes.pass(3 * minuteMs);
    assert.deepEqual(await statesOf(nodes, 'sum', fromMs), ['1,2', '2']);
  }
});

test('a changed label takes effect at one slot, also for the rules that follow', async () => {
  const groupsWith = (tier: string): Groups => ({
    'a/g': [
      { ...sum, labels: { tier } },
      { record: 'total', expr: 'sum(sum)' },
    ],
  });
  const nodes = await started(1, groupsWith('1'));
  const fromMs = nodes.nowMs - minuteMs;
  nodes.edit(groupsWith('2'));
  await nodes.pass(4 * minuteMs);
  for (const text of ['sum', 'total']) assert.deepEqual(await statesOf(nodes, text, fromMs), ['7'], text);
});

test('the series of a rule end if it is removed together with a change of the interval', async () => {
  const nodes = await started(1, { 'a/g': [sum, other] });
  const fromMs = nodes.nowMs - minuteMs;
  await nodes.pass(20 * secondMs);
  nodes.edit({ 'a/g': { interval: '2s', rules: [other] } });
  await nodes.pass(2.5 * minuteMs);
  assert.deepEqual(await statesOf(nodes, 'sum', fromMs), ['7', '']);
});

test('a group that is put back later begins again, and records nothing for the time between', async () => {
  const nodes = await started(5);
  const fromMs = nodes.nowMs - offsetMs;
  nodes.edit({});
  await nodes.pass(4 * minuteMs);
  nodes.edit(first);
  await nodes.pass(6 * minuteMs);
  const [[values, seconds] = assert.fail(), ...rest] = await nodes.course('sum', fromMs);
  assert.deepEqual([values, seconds >= 180, rest.length], ['', true, 1]);
  assert.deepEqual(await statesOf(nodes, 'ALERTS{alertname="Slow", alertstate="pending"}', fromMs), ['', '1', '']);
});

test('no slot is recorded twice by a group that is renamed, and renamed back', async () => {
  const nodes = await started(1, { 'a/g': [sum] });
  for (const path of ['c/g', 'a/g']) {
    nodes.edit({ [path]: [sum] });
    await nodes.pass(5 * minuteMs);
  }
  const [samples = []] = await nodes.storage.read([
    { labels: Labels.of({ __name__: 'sum' }), fromMs: 0, toMs: nodes.nowMs },
  ]);
  assert.equal(samples.length, 16);
});

test('slots that were missed before an edit are not recorded with the changed rules', async () => {
  const total = { record: 'total', expr: 'vector(1)' };
  const nodes = await started(1, { 'a/g': [sum, total, other] });
  const fromMs = nodes.nowMs - minuteMs;
  nodes.kill(0);
  await nodes.pass(3 * minuteMs);
  nodes.restart({ 'a/g': [sum, total, other] });
  await nodes.pass(3 * minuteMs);
  nodes.edit({ 'a/g': [{ ...sum, labels: { tier: '2' } }, { ...total, expr: 'vector(2)' }, other] });
  await nodes.pass(5 * minuteMs);
  assert.deepEqual(await statesOf(nodes, 'sum', fromMs), ['7']);
  assert.deepEqual(await statesOf(nodes, 'total', fromMs), ['1', '2']);
  assert.deepEqual(await statesOf(nodes, 'count_over_time(other[5m])', fromMs), ['5']);
});

test('if a rule is divided, each part goes on with its own alerts, and resolves none of the other', async () => {
  const nodes = await started(5, { 'a/g': [{ ...slow, expr: twoSeries }] });
  const fromMs = nodes.nowMs - offsetMs;
  nodes.edit({ 'c/g': [{ ...slow, expr: onlyWith(1) }], 'd/g': [{ ...slow, expr: onlyWith(2) }] });
  await nodes.pass(5 * minuteMs);
  assert.deepEqual(await statesOf(nodes, 'ALERTS{alertstate="firing"}', fromMs), ['1,1']);
  assert.ok(nodes.sent.every(({ endsAtMs, sentMs }) => endsAtMs > sentMs));
});

test('a new rule takes no alert from another one of its name that goes on running', async () => {
  const nodes = await started(1, { 'a/g': [{ ...slow, for: '1h' }] });
  nodes.edit({ 'a/g': [{ ...slow, for: '1h' }], 'c/g': [{ ...slow, expr: 'vector(2)' }] });
  await nodes.pass(2.5 * minuteMs);
  assert.deepEqual(nodes.sent, []);
});

test('an alert that has ended since its rule has moved begins again, also at a restart', async () => {
  const nodes = await started(1, { 'a/g': [slow] });
  nodes.restart({ 'c/g': [{ ...slow, expr: 'vector(1) > 1' }] });
  await nodes.pass(5 * minuteMs);
  nodes.restart({ 'c/g': [slow] });
  nodes.sent.length = 0;
  await nodes.pass(2.5 * minuteMs);
  assert.deepEqual(nodes.sent, []);
});
