// When a member fetches the active series of the others.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testMember } from '../../test/fixtures/cluster/member.ts';
import { TestOwners } from '../../test/fixtures/cluster/owners.ts';
import { minuteMs, secondMs } from '../base/index.ts';
import { MemberForLimits } from './active-series.ts';
import type { ClusterState } from './cluster-state/index.ts';

test('a member asks the others when it has gained partitions, and not at every change of the members', async () => {
  // The first three active members own everything.
  const owners = await TestOwners.start(['a', 'b', 'c', 'd']);
  const none = async (): Promise<Uint8Array> => new Uint8Array();
  for (const { context } of owners.owners.values()) {
    const spread = {
      ...context,
      isAlive: (name: string) => name !== 'e',
      random: () => 0,
    };
    void new MemberForLimits(spread, { areActive: none, share: none, merge: async () => {} });
  }
  const askingAfter = async (
    step: (clusterState: ClusterState) => ClusterState,
    durationMs = 5 * secondMs,
  ): Promise<string[]> => {
    const all = [...owners.owners.values()];
    for (const { asked, state } of all) {
      asked.length = 0;
      void state.change(step);
    }
    await owners.world.runSettledUntil(() => false, durationMs);
    return all.filter((owner) => owner.askedCount('series-share') > 0).map(({ name }) => name);
  };
  assert.deepEqual(await askingAfter((same) => same), ['a', 'b', 'c']);
  assert.deepEqual(await askingAfter((known) => known.with(testMember('e'))), []);
  assert.deepEqual(await askingAfter((known) => known.withOwn('a', { state: 'leaving' })), ['d']);
  // No writes tell a member that leaves of other series, so it goes on asking.
  assert.deepEqual(await askingAfter((same) => same, 4 * minuteMs), []);
  assert.deepEqual(await askingAfter((same) => same, 2 * minuteMs), ['a']);
  assert.deepEqual(await askingAfter((known) => known.withOwn('a', { state: 'active' })), ['a']);
});
