import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FallbackReason } from '../../model/index.ts';
import { wayAfter } from './push-down-reads.ts';

test('the way after a push-down was declined', () => {
  const table: [FallbackReason, comparisonsCount: number, string][] = [
    ['recent', 0, 'comparison'],
    ['backlog', 0, 'comparison'],
    ['all_local', 0, 'samples'],
    ['cluster_changed', 0, 'samples'],
    ['inexact', 0, 'samples'],
    ['few_samples', 1, 'samples'],
    ['no_owner', 1, 'samples'],
    ['bucket_unavailable', 1, 'samples'],
    ['member_failed', 1, 'comparison'],
    ['member_slow', 7, 'comparison'],
    ['cluster_changed', 8, 'samples'],
  ];
  for (const [reason, count, way] of table) assert.equal(wayAfter({ reason }, count), way, `${reason} after ${count}`);
});
