import assert from 'node:assert/strict';
import { test } from 'node:test';
import { windowMs } from '../../base/index.ts';
import type { Fallback } from '../../model/index.ts';
import { decisions } from '../decisions.ts';
import type { Voucher } from '../messages.ts';
import type { HeardNode } from './marks-exchange.ts';
import type { ClusterRequest } from './request.ts';
import {
  afterPlan,
  afterSetback,
  afterVouchers,
  chooseSurvey,
  firstAttempt,
  type NextStep,
  refusalOf,
  refusalOfVouchers,
} from './steps.ts';

const noAttempts = firstAttempt(7);
const reach = { startMs: windowMs, stepMs: windowMs, stepsCount: 9, beforeMs: windowMs - 1, afterMs: 0 };
const requests = {
  samples: { kind: 'samples' },
  stretch: { kind: 'samples', pin: 1 },
  oneCopy: { kind: 'one-copy', partition: 3 },
  pushDown: { kind: 'push-down', reach },
  withOffset: { kind: 'push-down', reach: { ...reach, afterMs: -windowMs }, pin: 1 },
  firstRound: { kind: 'compare', isFirstRound: true, pin: 1 },
  secondRound: { kind: 'compare', isFirstRound: false, pin: 1 },
  aggregate: { kind: 'aggregate', pin: 1 },
} satisfies Record<string, ClusterRequest<number>>;

type Name = keyof typeof requests;

test('which shortcuts are declined before any member is asked', () => {
  const table: [Name, facts: { nowMs?: number; ownsAll?: true }, reason?: string][] = [
    ['samples', { ownsAll: true, nowMs: 0 }],
    ['oneCopy', {}],
    ['pushDown', {}],
    ['pushDown', { nowMs: 2 * windowMs - 1 }, 'recent'],
    ['withOffset', { nowMs: 2 * windowMs - 1 }],
    ['pushDown', { ownsAll: true, nowMs: 0 }, 'all_local'],
    ['firstRound', { nowMs: 0 }],
    ['aggregate', { nowMs: 0 }],
  ];
  for (const [name, { nowMs = 2 * windowMs, ownsAll = false }, reason] of table) {
    const facts = { nowMs, ownsAll: () => ownsAll };
    assert.equal(refusalOf(requests[name], facts)?.reason, reason, name);
  }
});

test('which survey an attempt gets', () => {
  const table: [Name, first: string, later: string, pinned?: string][] = [
    ['samples', 'recalled', 'fresh'],
    ['pushDown', 'recalled', 'fresh'],
    ['oneCopy', 'one-owner', 'fresh'],
    ['stretch', 'all-time', 'all-time', 'pinned'],
    ['withOffset', 'all-time', 'all-time', 'pinned'],
    ['firstRound', 'recalled', 'fresh'],
    ['secondRound', 'lost', 'fresh', 'pinned'],
    ['aggregate', 'lost', 'fresh', 'pinned'],
  ];
  for (const [name, first, later, pinned] of table) {
    const chosen = (isFirst: boolean, isPinned: boolean): string =>
      chooseSurvey(requests[name], isFirst, isPinned, false);
    assert.deepEqual([chosen(true, false), chosen(false, false)], [first, later], name);
    if (pinned) assert.deepEqual([chosen(true, true), chosen(false, true)], [pinned, later], name);
  }
});

const failed = (member: string): Fallback => ({ reason: 'member_failed', member });
const noBucket = (member: string): Fallback => ({ reason: 'bucket_unavailable', member });
const changed: Fallback = { reason: 'backlog_changed', member: 'a' };

/** What follows these setbacks and plans: the excluded members of the next attempt, or the end. */
function after(...events: readonly (Fallback | 'incomplete plan')[]): string {
  let next: NextStep | undefined = { kind: 'retry', attempts: noAttempts };
  for (const event of events) {
    assert.ok(next?.kind === 'retry');
    next = event === 'incomplete plan' ? afterPlan(next.attempts, false) : afterSetback(next.attempts, event, true);
  }
  if (!next) return 'read with a warning';
  return next.kind === 'retry' ? `without ${[...next.attempts.excluded.keys()].join()}` : next.fallback.reason;
}

test('what follows a setback', () => {
  const table: [(Fallback | 'incomplete plan')[], string][] = [
    [[changed], 'without '],
    [[{ reason: 'cluster_changed', member: 'a' }], 'without '],
    [[failed('a')], 'without a'],
    [[{ reason: 'member_slow', member: 'a' }, failed('b')], 'without a,b'],
    [['incomplete plan'], 'read with a warning'],
    [[failed('a'), failed('b'), 'incomplete plan'], 'without '],
    [[failed('a'), failed('b'), 'incomplete plan', failed('a'), failed('b'), 'incomplete plan'], 'read with a warning'],
    [[noBucket('a')], 'without a'],
    [[noBucket('a'), noBucket('b')], 'without '],
    [[noBucket('a'), noBucket('b'), noBucket('c')], 'bucket_unavailable'],
    [[{ reason: 'too_large', member: 'a' }], 'too_large'],
    [Array<Fallback>(7).fill(changed), 'without '],
    [Array<Fallback>(8).fill(changed), 'cluster_changed'],
  ];
  for (const [events, expected] of table) assert.equal(after(...events), expected, JSON.stringify(events));
  assert.deepEqual(afterSetback(noAttempts, failed('a'), false), { kind: 'give-up', fallback: failed('a') });
  assert.equal(afterPlan({ ...noAttempts, excluded: new Map([['a', failed('a')]]) }, true), undefined);
  assert.equal(afterSetback(firstAttempt(0), changed, true).kind, 'give-up');
});

test('a read that gets vouchers never recalls its survey, and these reads get none', () => {
  for (const request of [requests.samples, requests.firstRound]) {
    assert.equal(refusalOfVouchers(request, undefined), undefined);
    for (const isFirst of [true, false]) assert.equal(chooseSurvey(request, isFirst, false, true), 'vouched');
    assert.deepEqual(refusalOfVouchers(request, failed('a')), failed('a'));
  }
  for (const request of [requests.stretch, { ...requests.firstRound, basis: 2 }])
    assert.equal(refusalOfVouchers(request, undefined)?.reason, 'long_range');
});

test('the latest voucher counts, and is a fallback only if marks before it still matter', () => {
  const range = { fromMs: 10, toMs: windowMs + 10 };
  const table: [marked: (number | undefined)[], fromMs: number, reason?: string][] = [
    [[0, windowMs], 10],
    [[0, windowMs], 11, 'write_missed'],
    [[windowMs], windowMs],
    [[windowMs], windowMs + 1, 'write_missed'],
    [[], Number.MAX_SAFE_INTEGER],
    [[windowMs], Number.MAX_SAFE_INTEGER, 'write_missed'],
    [[undefined, windowMs], 10, 'backlog'],
  ];
  for (const [marked, fromMs, reason] of table) {
    const heard = new Map([['a', { marks: new Map(marked.map((start) => [start, {}])) } as unknown as HeardNode]]);
    const vouchers = new Map<string, Voucher>([
      ['a', { fromMs: 0, limit: 'recent_change' }],
      ['b', { fromMs, limit: 'write_missed' }],
    ]);
    const vouched = afterVouchers({ heard, vouchers }, range, decisions.areVouchersEnough);
    assert.deepEqual([vouched?.fromMs, vouched?.fallback?.reason], [fromMs, reason], `${marked.join()} from ${fromMs}`);
    const withoutOne = afterVouchers({ heard, vouchers, leftOut: [failed('c')] }, range, decisions.areVouchersEnough);
    assert.deepEqual(withoutOne, { fromMs: Infinity, fallback: failed('c') });
  }
});
