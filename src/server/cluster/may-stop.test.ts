import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberHealth } from '../../cluster/index.ts';
import { mayStop, whyNeededByPeers } from './may-stop.ts';
import type { ClusterStatusPage } from './status.ts';

const other = { state: 'active', presence: 'away', isSelf: false };

function mayStopAs(self: Partial<MemberHealth>, others = [other, other]): boolean {
  const members = [{ state: 'active', isSelf: true, ...self }, ...others];
  return mayStop({ members, tolerance: { level: 'none', text: '' } } as unknown as ClusterStatusPage);
}

test('in a cluster in trouble, only a node that takes no part anyway may stop', () => {
  assert.equal(mayStopAs({ presence: 'here' }), false);
  assert.equal(mayStopAs({ presence: 'here', state: 'leaving' }), false, 'it is not ready, but still has samples');
  assert.equal(mayStopAs({ presence: 'starting' }), true);
  assert.equal(mayStopAs({ state: 'left' }), true);
  assert.equal(mayStopAs({ isSelf: false }), true, 'another store has its name');
});

test('the only member may stop', () => {
  assert.equal(mayStopAs({ presence: 'here' }, [{ ...other, state: 'removed' }]), true);
});

test('a node is needed while it can read a time that another member cannot', () => {
  const [day, week] = [1, 7].map((endMs) => ({ startMs: 0, endMs }));
  const statusOf = (own: unknown[], others: unknown[]): ClusterStatusPage => {
    const members = [own, others, []].map((unreadable, index) => {
      return { name: `node${index}`, state: 'active', presence: 'here', isSelf: index === 0, report: { unreadable } };
    });
    return { members, tolerance: { level: 'full' } } as unknown as ClusterStatusPage;
  };
  assert.equal(mayStop(statusOf([], [])), true);
  assert.equal(mayStop(statusOf([], [day])), false);
  assert.match(String(whyNeededByPeers(statusOf([], [day]))), /^node1 can't read/);
  assert.equal(mayStop(statusOf([day], [week])), false);
  assert.equal(mayStop(statusOf([week], [day])), true, 'it has nothing to give');
  assert.equal(mayStop(statusOf([day], [])), true);
});

test('a node is needed while it sends a member that has just been away what it has missed', () => {
  const statusOf = (isAwaited: boolean): ClusterStatusPage => {
    const report = { missed: { creditors: [{ name: 'b', samplesCount: 5, isAwaited }] } };
    const members = [true, false].map((isSelf) => ({ state: 'active', presence: 'here', isSelf, report }));
    return { members, tolerance: { level: 'full' } } as unknown as ClusterStatusPage;
  };
  assert.equal(mayStop(statusOf(true)), false);
  assert.match(String(whyNeededByPeers(statusOf(true))), /^This node is still sending b /);
  assert.equal(mayStop(statusOf(false)), true, 'an owner that is only busy delays no restart');
});
