import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hourMs, minuteMs, secondMs } from '../../base/index.ts';
import { companionOf, Labels } from '../../model/index.ts';
import { ReplicaLabels } from '../pairs/replica-labels.ts';
import { type Cohort, decodeCensus, encodeCensus, summaryOf } from './census.ts';
import { type Leads, leadsOfLists, leadsOfSummaries } from './leads.ts';

const replica = new ReplicaLabels();
const plain = Labels.of({});
const a = Labels.of({ __replica__: 'a' });
const b = Labels.of({ __replica__: 'b' });

/** Series with samples all through an hour. */
function cohort(variant: Labels, ids: readonly number[], intervalMs = 15 * secondMs, gapMaxMs = intervalMs): Cohort {
  const spans = { coveredFromMs: 0, coveredToMs: hourMs, neededFromMs: 0, neededToMs: hourMs };
  return { variant, ids: ids.map(BigInt), coverage: { ...spans, gapMaxMs, intervalMinMs: intervalMs } };
}

const ofSummaries = (...nodes: Cohort[][]): Leads | undefined =>
  leadsOfSummaries(
    nodes.flatMap((cohorts) => summaryOf(cohorts)),
    replica,
  );

test('summaries are enough if both servers have the same series, on whatever nodes and at whatever intervals', () => {
  const found = ofSummaries(
    [cohort(a, [1]), cohort(b, [10, 100]), cohort(b, [1000], minuteMs)],
    [cohort(b, [1], 15 * secondMs, hourMs), cohort(a, [10, 100]), cohort(a, [1000], minuteMs)],
  );
  assert.deepEqual(found, { usual: a, others: [], leadless: [] });
});

test('summaries are not enough if a series of one server is missing, or the first has a gap', () => {
  for (const cohorts of [
    [cohort(a, [1]), cohort(b, [1, 10])],
    [cohort(a, [1]), cohort(b, [1]), cohort(b, [10], minuteMs)],
    [cohort(a, [1]), cohort(a, [10], 15 * secondMs, 30 * secondMs), cohort(b, [1, 10])],
  ]) {
    assert.equal(ofSummaries(cohorts), undefined);
  }
});

test('lists give each series its own lead, or none', () => {
  const cohorts = [
    ...[a, b].map((server) => cohort(server, [1, 2, 3, 4])),
    // Only the second server has it.
    cohort(b, [5]),
    // An earlier server may have scraped it just outside the census.
    cohort(b, [6], 5 * minuteMs, 10 * minuteMs),
    cohort(plain, [7], 5 * minuteMs, 10 * minuteMs),
    // Floats and histograms of one server.
    cohort(plain, [8]),
    cohort(companionOf(plain), [8]),
  ];
  const others = [
    { variant: b, ids: [5n] },
    { variant: plain, ids: [7n] },
  ];
  assert.deepEqual(leadsOfLists(cohorts, replica), { usual: a, others, leadless: [6n, 8n] });
});

test('if most series have no lead, all are read as samples', () => {
  const cohorts = [cohort(a, [1]), cohort(a, [2, 3], 15 * secondMs, minuteMs), cohort(b, [1, 2, 3])];
  assert.equal(leadsOfLists(cohorts, replica), undefined);
});

const end = (): never => assert.fail('ended');

test('each loop over a census ends with its query, whether the cohorts are large or many', () => {
  const ids = Array.from({ length: 3000 }, (_, id) => id);
  for (const cohorts of [[cohort(a, ids)], ids.map((id) => cohort(a, [id]))]) {
    assert.throws(() => decodeCensus(encodeCensus(cohorts), end), /ended/);
    assert.throws(() => leadsOfSummaries(cohorts, replica, end), /ended/);
    assert.throws(() => leadsOfLists(cohorts, replica, end), /ended/);
  }
});
