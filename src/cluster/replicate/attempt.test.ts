// The requests of one write among eight members, where it has a group for each of the 56 sets of owners.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../../../sim/world.ts';
import { type ErrorCode, errorMessage, TimbalaError } from '../../base/index.ts';
import { sleep } from '../../ports/index.ts';
import { ClusterState } from '../cluster-state/index.ts';
import { decisions } from '../decisions.ts';
import type { NodeState } from '../node-state.ts';
import { Placement } from '../placement/index.ts';
import { defaultClusterTiming as timing } from '../timing.ts';
import { Topology } from '../topology.ts';
import { type Deliver, WriteAttempt } from './attempt.ts';
import { testMember } from '../../../test/fixtures/cluster/member.ts';

const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const clusterState = names.reduce((some, name) => some.with(testMember(name)), ClusterState.empty('c1'));
const topology = new Topology(clusterState, (members) => Placement.build(members), undefined);
const partitions = Uint32Array.from({ length: 1000 }, (_, partition) => partition);
const never = 1e9;

/** How long a member takes for a request that is sent at this time, or with what it refuses. */
type Behaviour = (name: string, nowMs: number, isHint: boolean) => number | ErrorCode;

/** `storing`: members that store other writes all the while. */
async function write(behaviour: Behaviour, storing: readonly string[] = []) {
  const world = new SimWorld(1);
  const { clock } = world;
  const hints: { to: string; atMs: number }[] = [];
  const copies = new Map<number, Set<string>>();
  const deliver: Deliver = async ({ to, isHint, partitions: carried }) => {
    if (isHint) hints.push({ to, atMs: world.nowMs });
    const outcome = behaviour(to, world.nowMs, isHint);
    await sleep(clock, typeof outcome === 'number' ? outcome : 1);
    if (typeof outcome !== 'number') throw new TimbalaError(outcome, to);
    for (const partition of carried) copies.set(partition, (copies.get(partition) ?? new Set<string>()).add(to));
    return testMember(to).store;
  };
  const state = { name: 'a', clock, clusterState, decisions, topology } as unknown as NodeState;
  const storedMs = new Map(storing.map((name) => [name, never]));
  let isOver = false;
  const running = new WriteAttempt({ state, timing, storedMs, deliver }, partitions).run(timing.writeDeadlineMs);
  const ended = running.catch(errorMessage).finally(() => (isOver = true));
  await world.runSettledUntil(() => isOver, never);
  const result = await ended;
  if (result === true) assert.ok(partitions.every((partition) => (copies.get(partition)?.size ?? 0) >= 2));
  const hintsMax = Math.max(...names.map((name) => hints.filter(({ to }) => to === name).length));
  return { result, tookMs: world.nowMs, hints, hintsMax };
}

const isOfTwo = (name: string): boolean => name === 'g' || name === 'h';

test('two silent owners among six healthy members cost a second, and one hint for each fallback replica', async () => {
  const { result, tookMs, hintsMax } = await write((name) => (isOfTwo(name) ? never : 10));
  assert.deepEqual([result, tookMs, hintsMax], [true, 1010, 1]);
});

test('two slow owners that still store other writes count as absent from 3 s on', async () => {
  const queued = await write((name) => (isOfTwo(name) ? 2500 : 10), names);
  assert.deepEqual([queued.result, queued.hints], [true, []]);
  const { result, tookMs, hintsMax } = await write((name) => (isOfTwo(name) ? 12_000 : 10), names);
  assert.deepEqual([result, tookMs, hintsMax], [true, 3010, 1]);
});

test('members that stall get no hint before they answer, and few afterwards', async () => {
  const { result, hints } = await write((name, nowMs) => (name === 'a' ? 10 : Math.max(10, 3500 - nowMs)));
  const sent = hints.filter(({ to }) => to !== 'a');
  assert.equal(result, true);
  assert.ok(sent.length <= 2 && sent.every(({ atMs }) => atMs === 3500), JSON.stringify(sent));
});

test('a fallback replica gets its hint as soon as it has answered, even after the last round', async () => {
  const { result, tookMs } = await write((name, nowMs) => (isOfTwo(name) ? never : Math.max(10, 8000 - nowMs)));
  assert.deepEqual([result, tookMs], [true, 8010]);
});

test('hints for owners that have failed do not wait for slow fallback replicas', async () => {
  const { result, tookMs } = await write((name) => (isOfTwo(name) ? 'PEER_UNREACHABLE' : 6000), names);
  assert.deepEqual([result, tookMs], [true, 6001]);
});

test('any two members suffice, however the others fail', async () => {
  for (const failure of [never, 'PEER_UNREACHABLE', 'STORE_FULL'] as const) {
    const { result, hintsMax } = await write((name) => (isOfTwo(name) ? 10 : failure));
    assert.ok(result === true && hintsMax <= 3, `${failure}: ${result} after ${hintsMax} hints for one member`);
  }
});

test('if members are busy, the write fails at once, and none gets more than one hint', async () => {
  const refusingHints: Behaviour = (name, _nowMs, isHint) => (isHint || isOfTwo(name) ? 'PEER_BUSY' : 10);
  for (const behaviour of [refusingHints, (): ErrorCode => 'STORE_BUSY']) {
    const { result, tookMs, hintsMax } = await write(behaviour);
    assert.match(String(result), /the others are busy, too/);
    assert.ok(tookMs <= 10 && hintsMax <= 1, `${tookMs} ms, ${hintsMax} hints`);
  }
});
