import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimbalaError } from '../../base/index.ts';
import { ownFormats } from '../formats.ts';
import { helloQuestion } from '../hello.ts';
import { type TestOwner, TestOwners } from '../../../test/fixtures/cluster/owners.ts';
import { type MemberReport, Reports } from './reports.ts';

const deadlineMs = 2_000;

function reportOf({ state }: TestOwner): MemberReport {
  const backlog = { dueCount: 0, doneCount: 0, leftMs: undefined };
  return { isReplayed: state.isReady, heldCount: state.held.size, backlog, vitals: undefined };
}

test('each member is asked what it can tell: an earlier version only whether it is there', async () => {
  const owners = await TestOwners.start(['a', 'b', 'c', 'd', 'e']);
  const [a, b, c] = [owners.get('a'), owners.get('b'), owners.get('c')];
  const earlier = new Map([['samples', 1]]);
  const toldFormats = (name: string): ReadonlyMap<string, number> => (name === 'b' ? earlier : ownFormats);
  b.context.exchange.answer(helloQuestion, async () => ({ body: {} }));
  void new Reports(c.state, c.context.exchange, toldFormats, deadlineMs, () => reportOf(c));
  a.onRequest = (_topic, to, pass) => {
    if (to === 'd') throw new TimbalaError('PEER_UNREACHABLE', 'connect ECONNREFUSED');
    if (to === 'e') throw new TimbalaError('PEER_STARTING', 'it reads its WAL');
    return pass();
  };
  const reports = new Reports(a.state, a.context.exchange, toldFormats, deadlineMs, () => reportOf(a));
  const heard = await a.settled(reports.gather());
  assert.deepEqual(
    ['a', 'b', 'c', 'd', 'e'].map((name) => {
      const { presence, report, isEarlier } = heard.get(name) ?? {};
      return [presence, isEarlier ? 'earlier' : report !== undefined];
    }),
    [
      ['here', true],
      ['here', 'earlier'],
      ['here', true],
      ['away', false],
      ['starting', false],
    ],
  );
  assert.deepEqual([...a.asked].sort(), ['hello b', 'report c', 'report d', 'report e']);
  // Several open pages ask no more than one.
  await a.settled(Promise.all([reports.gather(), reports.gather()]));
  assert.equal(a.asked.length, 4);
});
