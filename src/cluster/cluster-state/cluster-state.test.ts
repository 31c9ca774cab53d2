import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { hasCode, hashBytes, TimbalaError } from '../../base/index.ts';
import { ClusterState, type MemberState } from './index.ts';
import { encodeExtensions } from './extensions.ts';
import { testMember as member } from '../../../test/fixtures/cluster/member.ts';

const empty = ClusterState.empty('c1');

/** Cluster states that can come about: an entry of a store and version always says the same. */
const members = fc.record({
  name: fc.constantFrom('a', 'b', 'c'),
  store: fc.constantFrom('s1', 's2', 's3'),
  version: fc.integer({ min: 1, max: 4 }),
  isRemoved: fc.boolean(),
});
const states: readonly MemberState[] = ['joining', 'active', 'active', 'leaving'];
const clusterStates = fc.array(members, { maxLength: 6 }).map((entries) =>
  entries.reduce((clusterState, { name, store, version, isRemoved }) => {
    const entry = member(name, { store, version, state: states[version - 1] ?? 'active' });
    const merged = clusterState.merge(empty.with(entry));
    return isRemoved ? merged.withRemoved(name) : merged;
  }, empty),
);

test('cluster states merge to the same one, in any order and however often', async () => {
  await fc.assert(
    fc.property(clusterStates, clusterStates, clusterStates, (a, b, c) => {
      assert.equal(a.merge(b).hash, b.merge(a).hash);
      assert.equal(a.merge(a).hash, a.hash);
      assert.equal(a.merge(b).merge(b).hash, a.merge(b).hash);
      // Gossip runs until nobody learns anything: all orders end alike.
      const all = a.merge(b).merge(c);
      assert.equal(all.merge(b.merge(c).merge(a)).hash, b.merge(c).merge(a).merge(all).hash);
    }),
  );
});

test('a cluster state survives its encoding, unknown fields included', async () => {
  await fc.assert(
    fc.property(clusterStates, fc.uint8Array({ maxLength: 9 }), (clusterState, rest) => {
      const extended = clusterState.with(member('z', { rest, lostStores: ['x'], cleared: ['x', 'y'] }));
      const decoded = ClusterState.decode(extended.encode());
      assert.equal(decoded.hash, extended.hash);
      assert.deepEqual(decoded.member('z')?.rest, rest);
    }),
  );
});

test('damaged cluster states are refused with a code', async () => {
  const encoded = empty.with(member('a')).with(member('b')).encode();
  for (let length = 0; length < encoded.length; length++) {
    assert.throws(
      () => ClusterState.decode(encoded.subarray(0, length)),
      (error) => error instanceof TimbalaError && error.code.startsWith('DECODE_'),
    );
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      try {
        ClusterState.decode(bytes);
      } catch (error) {
        assert.ok(error instanceof TimbalaError && !hasCode(error, 'ASSERTION_FAILED'));
      }
    }),
  );
});

test('removal is final for a store, and another store takes the name over', () => {
  const removed = empty.with(member('a')).withRemoved('a');
  const stubborn = empty.with(member('a', { version: 9 }));
  assert.equal(removed.merge(stubborn).member('a')?.state, 'removed');
  const again = removed.merge(empty.with(member('a', { store: 'a-s2', version: 10, state: 'joining' })));
  assert.equal(again.member('a')?.state, 'joining');
  assert.deepEqual(again.lostStores, ['a-s1']);
});

test('a store that took a name over keeps it, whatever numbers the store before it had got to', () => {
  const before = empty.with(member('a', { version: 9 }));
  const taken = empty.with(member('a', { store: 'a-s0', version: 2, lostStores: ['a-s1'] }));
  for (const clusterState of [before.merge(taken), taken.merge(before)]) {
    assert.equal(clusterState.member('a')?.store, 'a-s0');
    assert.deepEqual(clusterState.lostStores, ['a-s1']);
  }
});

test('entries and retention that were numbered twice, by a directory that was set back, are settled alike by all', () => {
  const [one, two] = [1000, 2000].map((durationMs) =>
    empty.with(member('a', { floorMs: durationMs })).withRetention(durationMs, 'a'),
  );
  assert.ok(one && two);
  assert.equal(one.merge(two).hash, two.merge(one).hash);
});

test("a member that has left can't be removed", () => {
  const left = empty.with(member('a', { state: 'left' }));
  assert.equal(left.withRemoved('a'), left);
});

test('of two stores under one name the beaten one is lost, unless it had left', () => {
  const taken = empty.with(member('a', { store: 'a-s2', version: 2 }));
  assert.deepEqual(empty.with(member('a')).merge(taken).lostStores, ['a-s1']);
  assert.deepEqual(empty.with(member('a', { state: 'left' })).merge(taken).lostStores, []);
});

test('a lost store is healed when every member has cleared it', () => {
  const clusterState = empty.with(member('a', { lostStores: ['old'], cleared: ['old'] })).with(member('b'));
  assert.deepEqual(clusterState.unhealedLostStores, ['old']);
  assert.deepEqual(clusterState.withOwn('b', { cleared: ['old'] }).unhealedLostStores, []);
  // A member that has left is not asked any more.
  assert.deepEqual(clusterState.withOwn('b', { state: 'left' }).unhealedLostStores, []);
});

test('the topology is the part on which placement and confirmations depend', () => {
  const clusterState = empty.with(member('a')).with(member('b'));
  assert.equal(
    clusterState.withOwn('a', { cleared: ['x'], address: 'elsewhere' }).topologyHash,
    clusterState.topologyHash,
  );
  assert.notEqual(clusterState.withOwn('a', { state: 'leaving' }).topologyHash, clusterState.topologyHash);
  assert.notEqual(clusterState.withOwn('a', { store: 'a-s2' }).topologyHash, clusterState.topologyHash);
  assert.notEqual(clusterState.withRetention(1000, 'a').topologyHash, clusterState.topologyHash);
  const request = { id: 'd1', matchers: new Uint8Array(1), fromMs: 0, toMs: 1 };
  assert.notEqual(clusterState.withDelete(request).topologyHash, clusterState.topologyHash);
});

test('a member that becomes the only active one says so', () => {
  const clusterState = empty.with(member('a')).with(member('b', { state: 'leaving' }));
  assert.equal(clusterState.withSoleActive('a').member('a')?.alone, 2);
  assert.equal(clusterState.withSoleActive('b'), clusterState);
  const two = empty.with(member('a')).with(member('b'));
  assert.equal(two.withSoleActive('a'), two);
});

test('hashes tell single bits apart', () => {
  const seen = new Set<string>();
  for (let length = 0; length < 40; length++) {
    seen.add(hashBytes(new Uint8Array(length)));
    for (let bit = 0; bit < length * 8; bit++) {
      const bytes = new Uint8Array(length);
      bytes[bit >> 3] = 1 << (bit & 7);
      seen.add(hashBytes(bytes));
    }
  }
  assert.equal(seen.size, 40 + (8 * 39 * 40) / 2);
  assert.equal(hashBytes(new Uint8Array(0)), '0'.repeat(32));
});

test('the limit in bytes that two members have reached is kept by all, one alone decides it for nobody', () => {
  const withWish = (name: string, floorMs: number): ClusterState => empty.with(member(name, { floorMs }));
  assert.equal(empty.floorMs, 0);
  assert.equal(withWish('a', 500).floorMs, 500);
  assert.equal(withWish('a', 500).merge(withWish('b', 0)).floorMs, 0);
  assert.equal(withWish('a', 500).merge(withWish('b', 700)).merge(withWish('c', 900)).floorMs, 700);
});

test('a pruned delete does not return from a node that still has it', () => {
  const request = (id: string, toMs: number) => ({ id, matchers: new Uint8Array(0), fromMs: 0, toMs });
  const both = empty.withDelete(request('old', 99)).withDelete(request('new', 100));
  const pruned = both.withPruned(100);
  const idsOf = (clusterState: ClusterState): string[] => clusterState.deletes.map(({ id }) => id);
  assert.deepEqual(idsOf(pruned), ['new']);
  assert.deepEqual(idsOf(pruned.merge(both)), ['new']);
  assert.equal(pruned.merge(both).hash, both.merge(pruned).hash);
  assert.deepEqual(idsOf(ClusterState.decode(pruned.encode())), ['new']);
  assert.equal(pruned.withPruned(50), pruned);
});

/** As a later version would send it, with these fields that this one does not know. */
function extended(clusterState: ClusterState, fields: Parameters<typeof encodeExtensions>[0]): Uint8Array {
  const encoded = clusterState.encode();
  return Buffer.concat([lengthOf(encoded), encoded.subarray(lengthBytes(encoded)), encodeExtensions(fields)]);

  function lengthBytes(bytes: Uint8Array): number {
    return bytes.findIndex((byte) => byte < 128) + 1;
  }
  function lengthOf(bytes: Uint8Array): Uint8Array {
    let rest = bytes.length - lengthBytes(bytes) + encodeExtensions(fields).length;
    const length: number[] = [];
    for (; rest >= 128; rest = Math.floor(rest / 128)) length.push((rest % 128) | 128);
    return Uint8Array.of(...length, rest);
  }
}

test('that deletes hide nothing new is said once, and stays, whoever merges', () => {
  const request = { id: 'd', matchers: new Uint8Array(0), fromMs: 0, toMs: 9 };
  const fields = new Map([[9, { version: 3, content: Uint8Array.of(1) }]]);
  const settled = ClusterState.decode(empty.with(member('a')).withSettledDeletes().encode());
  assert.deepEqual([empty.settlesDeletes, settled.settlesDeletes], [false, true]);
  assert.equal(settled.withSettledDeletes(), settled);
  const other = ClusterState.decode(extended(empty.with(member('b')).withDelete(request), fields));
  for (const merged of [settled.merge(other), other.merge(settled)]) {
    assert.ok(merged.settlesDeletes);
    assert.equal(merged.deletesHash, other.deletesHash);
  }
  assert.notEqual(settled.deletesHash, other.deletesHash);
});

test('cluster states with different unknown fields are merged, with the newer value of each field', () => {
  const clusterState = empty.with(member('a'));
  const [older, newer] = [1, 2].map((version) =>
    ClusterState.decode(extended(clusterState, new Map([[9, { version, content: Uint8Array.of(7 - version) }]]))),
  );
  assert.ok(older && newer);
  assert.equal(older.encode().length, newer.encode().length);
  const merged = older.merge(newer);
  assert.equal(merged.hash, newer.merge(older).hash);
  assert.equal(merged.merge(newer).hash, merged.hash);
  assert.ok(Buffer.from(merged.encode()).includes(Buffer.of(9, 2, 1, 5)), 'the newer field');
});

test('a cluster state that only a later version understands is refused, also if this version could decode it', () => {
  const clusterState = empty.with(member('a'));
  const needsThree = extended(clusterState, new Map([[1, { version: 1, content: Uint8Array.of(3) }]]));
  assert.throws(() => ClusterState.decode(needsThree), /RECORD_VERSION: .*version 3.*start the newer program/);
  assert.equal(ClusterState.received(clusterState.encode(), { hash: clusterState.hash }).hash, clusterState.hash);
  assert.equal(
    ClusterState.received(clusterState.encode(), { topologyHash: clusterState.topologyHash }).hash,
    clusterState.hash,
  );
  const other = 'f'.repeat(32);
  for (const hashes of [{ hash: other }, { topologyHash: other }]) {
    assert.throws(() => ClusterState.received(clusterState.encode(), hashes), /RECORD_VERSION: .*upgrade this node/);
  }
  assert.throws(() => ClusterState.received(clusterState.encode().subarray(3), {}), /RECORD_VERSION/);
});
