import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { testSeed } from '../../test/support/seeds.ts';
import { Labels } from '../model/index.ts';
import { NodeHashes } from '../node/index.ts';
import { relabelingOf, relabelStep } from '../relabel/index.ts';
import { indexOfJobs } from './job-index.ts';

const keep = (regex: string, ...names: string[]) => relabelStep.parse({ action: 'keep', source_labels: names, regex });

test('the index leaves out no job that would keep the target', async () => {
  const changing = [
    { target_label: '__meta_a', replacement: 'x' },
    { source_labels: ['__meta_b'], target_label: '__$1', replacement: 'x' },
    { action: 'labeldrop', regex: '__meta_a' },
    { target_label: 'own', replacement: 'x' },
  ].map((step) => relabelStep.parse(step));
  const keeping = ['', 'x', '(x);y', 'x|y', '.'].flatMap((regex) => [
    keep(regex, '__meta_a'),
    keep(regex, '__meta_a', '__meta_b'),
    keep(regex, 'own'),
  ]);
  const value = fc.constantFrom('', 'x', 'y', 'x;y', 'meta_a');
  const allJobs = fc.array(fc.array(fc.constantFrom(...changing, ...keeping), { maxLength: 2 }), { minLength: 30 });
  const holds = fc.property(allJobs, value, value, (jobs, a, b) => {
    const found = Labels.of({ __meta_a: a, __meta_b: b });
    const offered = indexOfJobs(jobs, (steps) => steps)(found);
    return jobs.every((steps) => offered.includes(steps) || !relabelingOf(steps, new NodeHashes())(found));
  });
  await fc.assert(holds, { seed: testSeed, numRuns: 300 });
});

test('of many monitors, a target is offered to its own', () => {
  const index = indexOfJobs(['a', 'b', 'c'], (app) => [keep(`(${app});true`, '__meta_app', '__meta_present')]);
  assert.deepEqual(index(Labels.of({ __meta_app: 'b', __meta_present: 'true' })), ['b']);
});
