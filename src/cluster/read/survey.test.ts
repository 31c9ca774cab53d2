// Which members a survey waits for, and for how long. The simulator checks the marks that it returns.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { TimbalaError } from '../../base/index.ts';
import { decisions } from '../decisions.ts';
import type { Exchange } from '../exchange.ts';
import type { NodeState } from '../node-state.ts';
import { defaultClusterTiming } from '../timing.ts';
import { HealthTable } from './health.ts';
import { MarksExchange } from './marks-exchange.ts';
import { Surveyor } from './survey.ts';

const timing = { ...defaultClusterTiming, askDeadlineMs: 2000, briefAskDeadlineMs: 250, doubtMs: 10_000 };

/** A node `self` among others, of which some are silent. */
function surveyorOf(silent: ReadonlySet<string>, afterwards: (asked: readonly string[]) => void = () => {}) {
  const clock = new SimClock(0);
  const asked: string[] = [];
  const members = ['a', 'b', 'self'].map((name) => ({ name, store: name, alone: 0 }));
  const state = {
    name: 'self',
    clock,
    decisions: { ...decisions, countedLostStores: () => [] },
    isReady: true,
    dropsCount: 0,
    epoch: 1,
    topology: { hash: 'topology' },
    clusterState: { members, lostStores: [], member: (name: string) => ({ store: name }) },
    marks: { told: () => [] },
  } as unknown as NodeState;
  const exchange = {
    answer: () => {},
    ask: async (name: string, _question: unknown, _request: unknown, deadlineMs: number) => {
      asked.push(`${name} ${deadlineMs}`);
      const isSilent = silent.has(name);
      afterwards(asked);
      if (isSilent) throw new TimbalaError('PEER_TIMEOUT', name);
      return {
        store: name,
        topologyHash: 'topology',
        body: {
          emptiedCount: 0,
          marks: { isReplaying: false, dropsCount: 0, epoch: 1, unchanged: [], layers: [] },
          changes: [],
        },
      };
    },
  };
  const marks = new MarksExchange(state, exchange as unknown as Exchange, () =>
    assert.fail('no voucher was asked for'),
  );
  const surveyor = new Surveyor(state, marks, timing, new HealthTable(clock, timing));
  return {
    clock,
    /** The members that it asked, and whether something may be missing. */
    survey: async (): Promise<[string, boolean]> => {
      asked.length = 0;
      const { warnings } = await surveyor.survey(0, 1);
      return [asked.join(', '), warnings.length > 0];
    },
  };
}

test('a survey waits only briefly for a member that did not respond, until it answers or some time has passed', async () => {
  const silent = new Set(['a']);
  const { clock, survey } = surveyorOf(silent);
  assert.deepEqual(await survey(), ['a 2000, b 2000', false]);
  assert.deepEqual(await survey(), ['a 250, b 2000', false]);
  await clock.advance(timing.doubtMs + 1);
  assert.deepEqual(await survey(), ['a 2000, b 2000', false]);
  silent.clear();
  assert.deepEqual(await survey(), ['a 250, b 2000', false]);
  assert.deepEqual(await survey(), ['a 2000, b 2000', false]);
});

test('if an answer would be incomplete, all missing members are asked again, with the full deadline', async () => {
  const silent = new Set(['a']);
  const { survey } = surveyorOf(silent);
  await survey();
  silent.add('b');
  assert.deepEqual(await survey(), ['a 250, b 2000, a 2000, b 2000', true]);
  assert.deepEqual(await survey(), ['a 250, b 250, a 2000, b 2000', true]);
});

test('members that are only slow once make no answer incomplete', async () => {
  const silent = new Set(['a', 'b']);
  const { survey } = surveyorOf(silent, (asked) => {
    if (asked.length === 2) silent.clear();
  });
  assert.deepEqual(await survey(), ['a 2000, b 2000, a 2000, b 2000', false]);
});
