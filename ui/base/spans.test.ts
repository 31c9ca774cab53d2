import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exactSpan, roughSpan } from './spans.ts';

test('stretches of time are said in the largest unit of which there are two', () => {
  const second = 1_000;
  const hour = 3_600_000;
  const day = 86_400_000;
  const spans: [number, string][] = [
    [-5, '0 seconds'],
    [second, '1 second'],
    [90 * second, '90 seconds'],
    [100 * 60 * second, '100 minutes'],
    [2 * hour, '2 hours'],
    [47 * hour, '2 days'],
    [45 * day, '45 days'],
    [240 * day, '8 months'],
    [3 * 365.25 * day, '3 years'],
    [5_000 * 365 * day, '5,000 years'],
  ];
  for (const [ms, text] of spans) assert.equal(roughSpan(ms), text);
});

test('a configured period is said exactly', () => {
  const days = [930, 75, 365, 1_095, 1.5, 1 / 96].map((count) => exactSpan(count * 86_400_000));
  assert.deepEqual(days, ['930 days', '75 days', '365 days', '3 years', '36 hours', '15 minutes']);
});
