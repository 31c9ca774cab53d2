// Compares series that are read in spans of steps with the same series read at once.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SampleBuffer } from '../../model/index.ts';
import { LimitedQueryControl } from '../query-control.ts';
import { Grid } from '../plan/grid.ts';
import { Row } from './operator.ts';
import { newEvaluation } from './evaluation.ts';
import { reachOfSteps } from './sample-lookup.ts';
import { SampleSpan } from './spans.ts';

/** A series with a sample each second, from 0 on. Records the longest range that was read. */
function counter(samplesCount: number): { read: Parameters<SampleSpan['fill']>[1]; longest: () => number } {
  let longest = 0;
  return {
    longest: () => longest,
    read: (into, range = { startMs: 0, endMs: Infinity }) => {
      into.clear();
      const first = Math.max(0, Math.ceil(range.startMs / 1000));
      const end = Math.min(samplesCount, Math.floor(range.endMs / 1000) + 1);
      into.reserve(Math.max(0, end - first));
      for (let i = first; i < end; i++) {
        into.timestampsMs[into.count] = i * 1000;
        into.values[into.count++] = i;
      }
      longest = Math.max(longest, into.count);
    },
  };
}

/** The number of samples in the window of each step, computed with at most `samplesMax` samples in memory. */
function countsOf(grid: Grid, windowMs: number, samplesCount: number, samplesMax: number, atMs?: number) {
  const control = new LimitedQueryControl({ samplesMax: 1_000_000 });
  const { loaded } = newEvaluation({ lookbackDeltaMs: 1, delayedNameRemoval: false, control });
  const reference = { offsetMs: 500, atMs };
  const span = SampleSpan.whole({
    grid,
    loaded,
    samplesMax,
    makeFiller: (first) => ({
      fill: (row: Row, { timestampsMs, count }: SampleBuffer): void => {
        for (let step = 0; step < row.stepsCount; step++) {
          const endMs = (atMs ?? grid.timeMs(first + step)) - reference.offsetMs;
          const inside = timestampsMs
            .subarray(0, count)
            .filter((timeMs) => timeMs <= endMs && timeMs > endMs - windowMs);
          row.values[step] = inside.length;
          row.presence[step] = inside.length === 0 ? 0 : 1;
        }
        row.presentCount = row.presence.reduce((sum, present) => sum + present, 0);
      },
    }),
    reach: (steps) => reachOfSteps(reference, steps, windowMs),
  });
  const series = counter(samplesCount);
  const row = new Row(grid.stepsCount);
  span.fill(row, series.read);
  // The second series uses the spans of the first.
  span.fill(row, series.read);
  const counts = Array.from(row.values, (value, step) => (row.presence[step] === 0 ? 0 : value));
  return { counts, presentCount: row.presentCount, longest: series.longest() };
}

test('a row does not depend on how many samples may be in memory', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: -50_000, max: 200_000 }),
      fc.integer({ min: 1, max: 40 }),
      fc.integer({ min: 1, max: 20_000 }),
      fc.integer({ min: 1, max: 30_000 }),
      fc.integer({ min: 1, max: 300 }),
      (startMs, stepsCount, stepMs, windowMs, samplesMax) => {
        const grid = new Grid(startMs, startMs + (stepsCount - 1) * stepMs, stepMs);
        const cut = countsOf(grid, windowMs, 300, samplesMax);
        const whole = countsOf(grid, windowMs, 300, Infinity);
        assert.deepEqual([cut.counts, cut.presentCount], [whole.counts, whole.presentCount]);
      },
    ),
    { numRuns: 300 },
  );
});

test('a long series is never in memory as a whole, unless a window or @ needs all of it', () => {
  const grid = new Grid(0, 10_000_000, 100_000);
  assert.ok(countsOf(grid, 60_000, 10_000, 1000).longest <= 1000);
  assert.equal(countsOf(grid, 100_000_000, 10_000, 1000).longest, 10_000);
  assert.equal(countsOf(grid, 100_000_000, 10_000, 1000, 9_999_500).longest, 10_000);
});
