import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { RpcPeer } from '../../base/index.ts';
import type { ReadEvent } from '../../cluster/index.ts';
import { declined, type FallbackReason, readAttemptsMax } from '../../model/index.ts';
import { createInlineChannel } from '../../ports/index.ts';
import { LimitedQueryControl } from '../../promql/index.ts';
import type { Reader } from '../../storage/index.ts';
import { PushDownReads, wayAfter } from './push-down-reads.ts';
import { QueryReads, ReadIds } from './query-reads.ts';
import type { ReadCall } from './read-protocol.ts';

test('the way after a push-down was declined', () => {
  const table: [FallbackReason, hasCompared: boolean, retriesLeft: number, string][] = [
    ['recent', false, 7, 'comparison'],
    ['backlog', false, 0, 'comparison'],
    ['all_local', false, 7, 'samples'],
    ['cluster_changed', false, 7, 'samples'],
    ['inexact', false, 7, 'samples'],
    ['few_samples', true, 7, 'samples'],
    ['no_owner', true, 7, 'samples'],
    ['bucket_unavailable', true, 7, 'samples'],
    ['member_failed', true, 7, 'comparison'],
    ['member_slow', true, 1, 'comparison'],
    ['cluster_changed', true, 0, 'samples'],
  ];
  for (const [reason, hasCompared, leftCount, way] of table)
    assert.equal(wayAfter({ reason }, hasCompared, { leftCount }), way, `${reason}, ${leftCount} left`);
});

test('all rounds of a push-down together have the retries of one read', async () => {
  for (const retriesPerRead of [0, 2, Infinity]) {
    const [workerEnd, mainEnd] = createInlineChannel();
    let comparedCount = 0;
    const open = ({ request, retriesMax = Infinity }: ReadCall): ReadEvent[] => {
      if (request.kind === 'push-down') return [{ ...declined({ reason: 'recent' }), retries: [], retriesCount: 0 }];
      const retriesCount = Math.min(retriesPerRead, retriesMax);
      comparedCount += 1 + retriesCount;
      return [{ ...declined({ reason: 'cluster_changed' }), retries: [], retriesCount }];
    };
    void new RpcPeer(mainEnd, { open, countFallback: () => {} });
    const reader = { clock: new SimClock(0) } as unknown as Reader;
    const reads = new QueryReads({ reader, main: new RpcPeer(workerEnd), readIds: new ReadIds(), callId: 1 });
    const host = { reads, reader, kernels: undefined, estimate: async () => [1e6], select: async () => [] };
    const reach = { startMs: 0, stepMs: 1, stepsCount: 1, beforeMs: 0, afterMs: 0 };
    const request = { encoded: new Uint8Array(), matchers: [], reach };
    const tried = await new PushDownReads(host).fragments(request, () => assert.fail(), new LimitedQueryControl());
    assert.deepEqual([tried, comparedCount], [declined({ reason: 'cluster_changed' }), readAttemptsMax]);
  }
});
