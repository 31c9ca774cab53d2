import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimbalaError } from '../../base/index.ts';
import { type TestOwner, TestOwners } from '../../../test/fixtures/cluster/owners.ts';
import { type MemberReport, Reports } from './reports.ts';

const deadlineMs = 2_000;

function reportOf({ state }: TestOwner): MemberReport {
  const backlog = { dueCount: 0, doneCount: 0, leftMs: undefined };
  return { isReplayed: state.isReady, heldCount: state.held.size, backlog, vitals: undefined };
}

test('each member reports, or counts as away or starting', async () => {
  const owners = await TestOwners.start(['a', 'c', 'd', 'e']);
  const a = owners.get('a');
  const c = owners.get('c');
  void new Reports(c.state, c.context.exchange, deadlineMs, () => reportOf(c));
  a.onRequest = (_topic, to, pass) => {
    if (to === 'd') throw new TimbalaError('PEER_UNREACHABLE', 'connect ECONNREFUSED');
    if (to === 'e') throw new TimbalaError('PEER_STARTING', 'it reads its WAL');
    return pass();
  };
  const reports = new Reports(a.state, a.context.exchange, deadlineMs, () => reportOf(a));
  const heard = await a.settled(reports.gather());
  assert.deepEqual(
    ['a', 'c', 'd', 'e'].map((name) => {
      const { presence, report } = heard.get(name) ?? {};
      return [presence, report !== undefined];
    }),
    [
      ['here', true],
      ['here', true],
      ['away', false],
      ['starting', false],
    ],
  );
  assert.deepEqual([...a.asked].sort(), ['report c', 'report d', 'report e']);
  // Several open pages ask no more than one.
  await a.settled(Promise.all([reports.gather(), reports.gather()]));
  assert.equal(a.asked.length, 3);
});
