import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../sim/world.ts';
import type { Problem } from '../../api/index.ts';
import { Members } from '../../cluster/members/index.ts';
import type { AlertingState } from '../common/feature.ts';
import { ClusterProblems, type MemberProblems, problemsPage } from './cluster-problems.ts';

const unsent: Problem = { level: 'warning', topic: 'alerts', what: 'Alerts do not reach x.', remedy: 'Start it.' };
const membersIn = (...states: (AlertingState | undefined)[]): MemberProblems[] =>
  states.map((alerting, index) => [
    `n${index}`,
    alerting && { alerting, problems: alerting === 'failing' || alerting === 'unset' ? [unsent] : [] },
  ]);

test('a problem is listed once, with all members that have it', () => {
  const { problems } = problemsPage([], membersIn('failing', 'working', 'failing'), true);
  assert.deepEqual(problems, [{ ...unsent, nodes: ['n0', 'n2'] }]);
});

test('a member that responds but does not tell its problems is one', () => {
  const { problems } = problemsPage([], membersIn('working', undefined), true);
  assert.deepEqual(
    problems.map(({ nodes }) => nodes),
    [['n1']],
  );
});

test('members that differ in storing external labels are a problem, and one that does not scrape counts as neither', () => {
  const nodesOf = (...values: (boolean | undefined)[]): unknown => {
    const members = values.map((value, index): MemberProblems => [
      `n${index}`,
      { alerting: 'unneeded', problems: [], ...(value !== undefined && { storesExternalLabels: value }) },
    ]);
    return problemsPage([], members, true).problems.map(({ nodes }) => nodes);
  };
  assert.deepEqual([nodesOf(false, false), nodesOf(true, undefined), nodesOf(false)], [[], [], []]);
  assert.deepEqual([nodesOf(true, false, false), nodesOf(false, undefined)], [[['n1', 'n2']], []]);
});

test('a member without authentication is named if another has it, and one that does not tell counts as neither', () => {
  const nodesOf = (...values: (boolean | undefined)[]): unknown => {
    const members = values.map((hasAuthentication, index): MemberProblems => [
      `n${index}`,
      { alerting: 'unneeded', problems: [], hasAuthentication },
    ]);
    return problemsPage([], members, true).problems.map(({ nodes }) => nodes);
  };
  assert.deepEqual([nodesOf(false, false), nodesOf(true, undefined), nodesOf(false, undefined)], [[], [], []]);
  assert.deepEqual(nodesOf(false, true, undefined, false), [['n0', 'n3']]);
});

test('alerts reach nobody only if no member can be sending them', () => {
  const cases: [MemberProblems[], expected: boolean][] = [
    [membersIn('failing', 'untried'), true],
    [membersIn('unset', 'unset'), true],
    [membersIn('failing', 'working'), false],
    [membersIn('unset', 'untried'), false],
    [membersIn('failing', undefined), false],
  ];
  for (const [members, expected] of cases) {
    for (const seesNodes of [true, false]) {
      const [first] = problemsPage([], members, seesNodes).problems;
      assert.equal(first?.what.startsWith('Alerts reach nobody.') ?? false, expected, JSON.stringify(members));
    }
  }
});

test('readers with the same rights share an answer for two seconds, and others never', async () => {
  const world = new SimWorld(1);
  const asked: unknown[] = [];
  const problems = new ClusterProblems({
    clock: world.clock,
    members: new Members(),
    member: () => undefined,
    own: async (tenants) => {
      asked.push(tenants);
      return { problems: [], alerting: 'unneeded' };
    },
    ofSeries: async () => [],
  });
  const operator = { tenants: 'all', seesNodes: true } as const;
  await Promise.all([problems.page(operator), problems.page(operator)]);
  await problems.page(operator);
  await problems.page({ tenants: ['shop'], seesNodes: false });
  world.schedule(2_000, () => undefined);
  await world.runSettledUntil(() => false, 2_001);
  await problems.page(operator);
  assert.deepEqual(asked, ['all', ['shop'], 'all']);
});
