import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterState, type Member } from '../../cluster/index.ts';
import type { Log, LogFields } from '../../ports/index.ts';
import { ClusterStateLog } from './cluster-state-log.ts';

const member: Member = {
  name: 'a',
  store: 's1',
  state: 'joining',
  version: 1,
  address: 'a:7947',
  zone: '',
  weight: 1_000,
  format: 1,
  alone: 0,
  lostStores: [],
  floorMs: 0,
  cleared: [],
  storedUntilMs: 0,
  rest: new Uint8Array(),
};

function noted(...clusterStates: ClusterState[]): string[] {
  const lines: string[] = [];
  const add = (event: string, fields: LogFields = {}): void => {
    lines.push(
      `${event} ${fields['member'] ?? fields['store'] ?? fields['setBy'] ?? ''} ${fields['state'] ?? ''}`.trim(),
    );
  };
  const log: Log = { debug: add, info: add, warn: add, error: add, child: () => log };
  const clusterStateLog = new ClusterStateLog(log);
  for (const clusterState of clusterStates) clusterStateLog.note(clusterState);
  return lines;
}

test('a change of a member is logged once', () => {
  const first = ClusterState.empty('c').with(member);
  const second = first.withOwn('a', { state: 'active' });
  assert.deepEqual(noted(first, first, second, second), ['cluster-member a joining', 'cluster-member a active']);
});

test('a new retention is logged with the node that set it', () => {
  const first = ClusterState.empty('c').withRetention(2_000, 'a');
  assert.deepEqual(noted(first, first.withRetention(1_000, 'b')), ['cluster-retention b']);
});

test('a limit by size that removes samples is logged with the nodes that lack room', () => {
  const withFloors = (...floorsMs: number[]): ClusterState =>
    floorsMs.reduce(
      (all, floorMs, index) => all.with({ ...member, name: `n${index}`, floorMs }),
      ClusterState.empty('c'),
    );
  const lines = noted(withFloors(0, 0, 0), withFloors(0, 5, 0), withFloors(0, 5, 4));
  assert.deepEqual(lines.slice(3), ['cluster-size-limit n1,n2']);
});

test('a lost store is logged when it is lost, and again when its copies have been restored', () => {
  const both = ClusterState.empty('c')
    .with({ ...member, state: 'active' })
    .with({ ...member, name: 'b', store: 's2', state: 'active' });
  const lost = both.withRemoved('b');
  const healed = lost.withOwn('a', { cleared: ['s2'] });
  assert.deepEqual(noted(both, lost, healed).slice(2), [
    'cluster-member b removed',
    'cluster-loss s2',
    'cluster-loss-healed s2',
  ]);
  assert.deepEqual(noted(healed), ['cluster-member a active', 'cluster-member b removed'], 'old news is none');
});
