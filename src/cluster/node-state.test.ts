import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock, Log } from '../ports/index.ts';
import type { LocalStore } from './contracts.ts';
import { decisions } from './decisions.ts';
import { acksAlone, ClusterState, type Member, soleActive } from './cluster-state/index.ts';
import { testMember } from '../../test/fixtures/cluster/member.ts';
import { NodeState } from './node-state.ts';

const log: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => log };
const clock: Clock = { nowMs: () => 0, monotonicMs: () => 0, setTimer: () => ({ cancel: () => {} }) };

/** A node called `a` that holds nothing. */
function stateOf(clusterState: ClusterState): NodeState {
  const store = {
    id: 'a-s1',
    setGroups: () => {},
    saveState: async () => {},
    applyDeletes: async () => {},
  } as Partial<LocalStore> as LocalStore;
  const nobody = { owners: () => [], order: () => [] };
  const options = { name: 'a', store, clock, log, decisions, place: () => nobody, partitionsCount: 8, epoch: 1 };
  return new NodeState({ ...options, onClusterState: () => {} }, clusterState);
}

test('a node writes nothing into the entry of the store that has taken its name over', async () => {
  const clusterState = ClusterState.empty('c1').with(testMember('a')).with(testMember('b'));
  const state = stateOf(clusterState);
  state.isReady = true;
  const heir = testMember('a', { store: 'a-s2', version: 7, lostStores: ['a-s1'] });
  // Hearing of a loss for which it has nothing makes it say so, after what was heard meanwhile.
  const hearing = state.change((current) => current.withOwn('b', { lostStores: ['b-s0'] }));
  await Promise.all([hearing, state.merge(clusterState.with(heir))]);
  await state.settle();
  assert.deepEqual(state.clusterState.member('a'), heir);
});

test('a founder serves only when it knows of a second active member, and from then on', async () => {
  const founded = ClusterState.empty('c1').with(testMember('a', { alone: soleActive }));
  const state = stateOf(founded);
  state.isReady = true;
  const isServingWith = async (second: Partial<Member>): Promise<boolean> => {
    await state.merge(founded.with(testMember('b', second)));
    return state.isServing;
  };
  assert.equal(state.isServing, false);
  assert.equal(await isServingWith({ state: 'joining', version: 1 }), false, 'no write would reach a quorum');
  assert.equal(await isServingWith({ state: 'active', version: 2 }), true);
  assert.equal(await isServingWith({ state: 'removed', version: 3 }), true, 'it may have samples to answer with');
});

test('a node that has worked alone goes on serving while a second one joins', async () => {
  const alone = ClusterState.empty('c1').with(testMember('a', { alone: acksAlone }));
  const state = stateOf(alone);
  state.isReady = true;
  await state.merge(alone.with(testMember('b', { state: 'joining' })));
  assert.equal(state.isServing, true);
});
