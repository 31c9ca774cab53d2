import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberHealth } from '../../cluster/index.ts';
import { mayStop } from './may-stop.ts';
import type { ClusterStatusPage } from './status.ts';

const other = { state: 'active', presence: 'away', isSelf: false };

function mayStopAs(self: Partial<MemberHealth>, others = [other, other]): boolean {
  const members = [{ state: 'active', isSelf: true, ...self }, ...others];
  return mayStop({ members, tolerance: { level: 'none', text: '' } } as unknown as ClusterStatusPage);
}

test('in a cluster in trouble, only a node that takes no part anyway may stop', () => {
  assert.equal(mayStopAs({ presence: 'here' }), false);
  assert.equal(mayStopAs({ presence: 'here', state: 'leaving' }), false, 'it is not ready, but still has samples');
  assert.equal(mayStopAs({}), false, 'release 0.1.0 tells no presence');
  assert.equal(mayStopAs({ presence: 'starting' }), true);
  assert.equal(mayStopAs({ state: 'left' }), true);
  assert.equal(mayStopAs({ isSelf: false }), true, 'another store has its name');
});

test('the only member may stop', () => {
  assert.equal(mayStopAs({ presence: 'here' }, [{ ...other, state: 'removed' }]), true);
});
