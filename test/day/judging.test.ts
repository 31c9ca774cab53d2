// What the trial takes for a finding, and what it lets pass.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { agreesWith, differences } from './comparison.ts';
import { logFinding } from './quiet.ts';

const entries = (values: Record<string, number>) =>
  new Map(Object.entries(values).map(([key, value]) => [key, String(value)]));

test('gauges must be equal, and counters may differ by what they have lately moved', () => {
  const earlier = entries({ 'length{}': 1, 'near_total{}': 90, 'far_total{}': 90 });
  const theirs = entries({
    'length{}': 100,
    'near_total{}': 100,
    'far_total{}': 100,
    'scrape_duration_seconds{}': 1,
    'new{}': 1,
  });
  const ours = entries({
    'length{}': 101,
    'near_total{}': 86,
    'far_total{}': 84,
    'scrape_duration_seconds{}': 2,
    'old{}': 1,
  });
  assert.deepEqual(
    differences('series', ours, theirs, agreesWith(earlier)).map(({ kind, subject }) => `${kind}: ${subject}`),
    [
      'series that differ: length{}',
      'series that differ: far_total{}',
      'series that Prometheus does not have: old{}',
      'series that only Prometheus has: new{}',
    ],
  );
});

test('a bug is a finding at every level of the log, and an error even if its event may warn', () => {
  const isFound = (line: object): boolean => logFinding(JSON.stringify(line), /peer-disconnected/) !== undefined;
  assert.ok(
    isFound({ level: 'debug', event: 'a', reason: "TypeError: Cannot read properties of undefined (reading 'b')" }),
  );
  assert.ok(isFound({ level: 'warn', event: 'a' }));
  assert.ok(isFound({ level: 'error', event: 'peer-disconnected' }));
  assert.ok(logFinding('(node:7) MaxListenersExceededWarning: Possible EventEmitter memory leak detected'));
  assert.ok(!isFound({ level: 'warn', event: 'peer-disconnected' }));
  assert.ok(!isFound({ level: 'debug', event: 'a', reason: 'PEER_TIMEOUT' }));
});
