import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { MergedAlerts } from './merged-alerts.ts';

const expiryMs = 4 * minuteMs;

/** Relabeling drops `pod`. Returns the ends that Alertmanager is told. */
function teller(): (tenant: string, nowMs: number, endsMs: Record<string, number>, name?: string) => number[] {
  const alerts = new MergedAlerts((labels) => labels.with('pod', ''));
  return (tenant, nowMs, endsMs, name = 'A') => {
    const notices = Object.entries(endsMs).map(([pod, endsAtMs]) => ({
      labels: Labels.of({ tenant, name, pod }),
      annotations: [],
      startsAtMs: 0,
      endsAtMs,
      generatorUrl: '',
    }));
    return [...alerts.merge(tenant, notices, nowMs).values()].map(({ endsAtMs }) => endsAtMs);
  };
}

test('alerts that relabeling makes equal end with the last of them', () => {
  const tell = teller();
  assert.deepEqual(tell('shop', 0, { a: expiryMs, b: expiryMs, c: expiryMs }), [expiryMs]);
  assert.deepEqual(tell('shop', 1, { a: expiryMs, b: 1 }), [expiryMs]);
  assert.deepEqual(tell('shop', 2, { a: 2 }), []);
  assert.deepEqual(tell('shop', 3, { c: 3, a: 2 }), [3]);
});

test('a flood is sent, but takes only its own share of the memory, and only until it expires', () => {
  const tell = teller();
  for (let count = 0; count < 5000; count++)
    assert.deepEqual(tell('flood', 0, { a: expiryMs }, String(count).padEnd(1000)), [expiryMs]);
  const isHeld = (tenant: string, nowMs: number): boolean => {
    const name = 'late'.padEnd(1000);
    tell(tenant, nowMs, { a: nowMs + expiryMs }, name);
    return tell(tenant, nowMs, { b: nowMs }, name).length === 0;
  };
  assert.deepEqual([isHeld('flood', 1), isHeld('shop', 1), isHeld('flood', expiryMs)], [false, true, true]);
});
