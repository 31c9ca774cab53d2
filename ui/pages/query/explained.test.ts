import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Part, partRows, readSentence } from './explained.ts';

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

test('a read of the cluster is a sentence, also with the words of a later version', () => {
  const reads = [
    { way: 'push_down', outcome: 'retried', reason: 'member_slow', member: 'b', count: 2 },
    { way: 'samples', outcome: 'complete', reason: 'member_failed', member: 'c', count: 1 },
    { way: 'later', outcome: 'declined', reason: 'new_one', count: 1 },
  ];
  assert.deepEqual(reads.map(readSentence), [
    'Aggregating at the owners began again 2 times: a node was slow (b).',
    'Reading samples succeeded, although a node failed (c).',
    'later was not used: new_one.',
  ]);
});
