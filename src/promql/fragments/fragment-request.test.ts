import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeFragmentRequest, encodeFragmentRequest, type EvaluationRequest } from './fragment-request.ts';

const restricted: EvaluationRequest = {
  query: { text: 'sum(m)', startMs: 1, endMs: 1, stepMs: 0, subqueryStepMs: 2 },
  lookbackDeltaMs: 3,
  positionStart: 0,
  positionEnd: 6,
  reach: { startMs: 1, stepMs: 1, beforeMs: 3, afterMs: 0, stepsCount: 1 },
  replicaLabels: [],
  tenants: ['default'],
  task: 'alike',
  permitted: [
    [
      ['a', '=', 'b'],
      ['c', '!~', 'd'],
    ],
    [['e', '=~', 'f']],
  ],
};

const i64 = (...values: number[]): string => values.map((value) => `0${value}`.padEnd(16, '0')).join('');
/** Field by field, as docs/formats/fragments.md has them. */
const golden = [
  '0205',
  '0673756d286d29',
  i64(1, 1, 0, 2, 3),
  '0006',
  i64(1, 1, 3, 0),
  '01',
  '00',
  '010764656661756c74',
  '02',
  '0201610001620163030164',
  '010165020166',
  '03',
].join('');

test('a request of a restricted user has version 5', () => {
  assert.equal(Buffer.from(encodeFragmentRequest(restricted)).toString('hex'), golden);
  assert.deepEqual(decodeFragmentRequest(Buffer.from(golden, 'hex')), restricted);
});

test('a request whose selectors are cut off is refused', () => {
  const bytes = Buffer.from(golden, 'hex');
  for (let lackingCount = 1; lackingCount <= 18; lackingCount++)
    assert.throws(() => decodeFragmentRequest(bytes.subarray(0, -lackingCount)), /DECODE_|FRAGMENT_CORRUPT/);
});
