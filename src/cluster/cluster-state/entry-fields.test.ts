import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ClusterState } from './cluster-state.ts';
import { entryFields } from './entry-fields.ts';
import { encodeExtensions } from './extensions.ts';
import { testMember } from '../../../test/fixtures/cluster/member.ts';

const { proposals, fences, wantsToLeave, ignoredRetentionMs } = entryFields;
const proposal = {
  request: { id: 'd1', matchers: Uint8Array.of(1, 2, 3), fromMs: -5, toMs: 1_700_000_000_000 },
  fencesCount: 2,
  isRefused: true,
};

test('the fields that release 0.3.0 added are read and written with the same bytes, also the one that nothing uses', () => {
  let member = testMember('a', { format: 5 });
  member = { ...member, ...proposals.set(member, [proposal]) };
  member = { ...member, ...fences.set(member, [{ store: 'b-s1', count: 300 }]) };
  member = { ...member, ...wantsToLeave.set(member, true) };
  member = { ...member, ...ignoredRetentionMs.set(member, 259_200_000) };
  const hex = readFileSync(new URL('../../../test/golden/record/added-fields.hex', import.meta.url), 'utf8').trim();

  const read = ClusterState.decode(new Uint8Array(Buffer.from(hex, 'hex')));
  const entry = read.member('a');
  assert.equal(Buffer.from(read.encode()).toString('hex'), hex);
  assert.equal(Buffer.from(ClusterState.empty('restored').merge(read).encode()).toString('hex'), hex);
  assert.deepEqual([read.origin, entry], [{ clusterId: 'original', membersCount: 2 }, member]);
  assert.deepEqual(
    [proposals.of(entry), fences.of(entry), wantsToLeave.of(entry), ignoredRetentionMs.of(entry)],
    [[proposal], [{ store: 'b-s1', count: 300 }], true, 259_200_000],
  );
});

test('a field with its default takes no bytes, and fields of later versions stay', () => {
  for (const rest of [new Uint8Array(0), encodeExtensions(new Map([[9, { version: 1, content: Uint8Array.of(7) }]]))]) {
    assert.deepEqual(wantsToLeave.set(wantsToLeave.set({ rest }, true), false).rest, rest);
  }
});
