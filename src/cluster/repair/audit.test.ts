import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, TimbalaError } from '../../base/index.ts';
import { Auditor } from './audit.ts';
import { Backoff } from './backoff.ts';
import { OwnerSession } from './session.ts';
import { TestOwners } from '../../../test/fixtures/cluster/owners.ts';

test('if an owner misses the deadline, the daily comparison asks about fewer partitions, and more often', async (context) => {
  const owners = await TestOwners.start(['a', 'b', 'c'], { auditPeriodMs: dayMs, repairBackoffMs: 1 });
  const a = owners.get('a');
  const heldCount = 4096;
  // The simulator's stores have too few partitions for this.
  Object.assign(a.state, { held: new Set(Array(heldCount).keys()), isOwner: () => true });
  let comparedCount = 0;
  context.mock.method(OwnerSession.prototype, 'check', async (_range: unknown, partitions: readonly number[]) => {
    if (partitions.length > 20) throw new TimbalaError('PEER_TIMEOUT', 'too much to answer in time');
    comparedCount += partitions.length;
    return partitions.map(() => 'equal');
  });
  const auditor = new Auditor(a.context, new Backoff(a.state.clock, 1, () => undefined), () => 0);
  for (let turn = 0; turn < 2000; turn++) {
    await owners.settled(auditor.turn());
    owners.world.run(dayMs / 2000);
  }
  assert.ok(comparedCount > 0.7 * heldCount, `${comparedCount} partitions in a day`);
});

test('the daily comparison warns of an owner with a bad disk, and not of one that is stopping', async (context) => {
  const owners = await TestOwners.start(['a', 'b', 'c'], { auditPeriodMs: dayMs, repairBackoffMs: 1 });
  const a = owners.get('a');
  a.state.held.add(0);
  const warn = context.mock.method(a.state.log, 'warn', () => {});
  const check = context.mock.method(OwnerSession.prototype, 'check');
  const auditor = new Auditor(a.context, new Backoff(a.state.clock, 1, () => undefined), () => 0);
  for (const code of ['STORAGE_CLOSED', 'RPC_CLOSED', 'DISK_IO'] as const) {
    check.mock.mockImplementation(() => Promise.reject(new TimbalaError(code, 'planted')));
    for (let turn = 0; turn < 3; turn++) {
      owners.world.run(dayMs);
      await owners.settled(auditor.turn());
    }
    assert.equal(warn.mock.callCount() > 0, code === 'DISK_IO', code);
  }
});
