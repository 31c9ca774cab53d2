// Compares sets of steps with arrays that have a mark for each step.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  differenceOf,
  gather,
  intersectionOf,
  markRuns,
  positionsIn,
  runsOf,
  scatter,
  stepsIn,
  unionOf,
} from './runs.ts';

const stepsCount = 100;
const presence = fc
  .array(fc.nat(stepsCount))
  .map((bounds) =>
    Uint8Array.from({ length: stepsCount }, (_, step) => bounds.filter((bound) => bound <= step).length % 2),
  );

test('marks and values are the same after packing and unpacking', async () => {
  await fc.assert(
    fc.property(presence, (marks) => {
      const runs = runsOf(marks);
      const values = Float64Array.from(marks, (mark, step) => mark * (step + 1));
      const marksAgain = new Uint8Array(stepsCount).fill(1);
      const valuesAgain = new Float64Array(stepsCount);
      markRuns(runs, 1, marksAgain);
      scatter(runs, gather(runs, values), valuesAgain);
      assert.deepEqual([marksAgain, valuesAgain], [marks, values]);
    }),
  );
});

test('union, intersection, difference and positions agree with the marks', async () => {
  await fc.assert(
    fc.property(presence, presence, (a, b) => {
      const ofA = runsOf(a);
      const ofB = runsOf(b);
      const union = unionOf(ofA, ofB);
      assert.deepEqual(union, runsOf(a.map((mark, step) => (b[step] ? 1 : mark))));
      assert.deepEqual(intersectionOf(ofA, ofB), runsOf(a.map((mark, step) => (b[step] ? mark : 0))));
      assert.deepEqual(differenceOf(ofA, ofB), runsOf(a.map((mark, step) => (b[step] ? 0 : mark))));
      assert.deepEqual(positionsIn(union, ofA), runsOf(Uint8Array.from(stepsIn(union), (step) => a[step] ?? 0)));
    }),
  );
});
