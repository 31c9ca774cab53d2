import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Part, partRows } from './explained.ts';

test('each part stands before those that it is made of', () => {
  const part = (query: string, ...parts: Part[]): Part => ({
    query,
    series: 1,
    points: 1,
    samplesRead: 1,
    samplesFromRollups: 0,
    totalTime: 1,
    parts,
  });
  const rows = partRows([part('a + b', part('a'), part('b'))]);
  assert.deepEqual(
    rows.map(({ key, part: { query }, depth }) => [key, query, depth]),
    [
      ['0.', 'a + b', 0],
      ['0.0.', 'a', 1],
      ['0.1.', 'b', 1],
    ],
  );
});
