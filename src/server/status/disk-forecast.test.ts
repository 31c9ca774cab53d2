import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, gib, hourMs, yearMs } from '../../base/index.ts';
import type { WindowUsage } from '../../storage/index.ts';
import { forecastDisk, type ForecastInput } from './disk-forecast.ts';

const nowMs = Date.UTC(2026, 5, 1);

/** One window of 1 GiB for each day, up to `lastMs`. */
const days = (count: number, lastMs = nowMs): WindowUsage[] =>
  Array.from({ length: count }, (_, index) => {
    const endMs = lastMs - (count - 1 - index) * dayMs;
    const times = { startMs: endMs - dayMs, endMs, minTimeMs: endMs - dayMs, maxTimeMs: endMs - 1 };
    return { ...times, partsCount: 1, samplesCount: 1000, sizeBytes: gib, bucketBytes: 0 };
  });

const input: ForecastInput = {
  nowMs,
  windows: days(10),
  freeBytes: 20 * gib,
  keptMs: undefined,
  sizeLeftBytes: undefined,
};
const inDays = (forecast: ReturnType<typeof forecastDisk>): number =>
  'atMs' in forecast ? Math.round((forecast.atMs - nowMs) / dayMs) : Number.NaN;

test('without retention, the disk is full when the last day’s growth has used the free space', () => {
  const forecast = forecastDisk(input);
  assert.equal(forecast.outcome, 'full');
  assert.equal(inDays(forecast), 20);
  assert.equal('growth' in forecast && forecast.growth.bytes, gib);
});

test('retention frees space before the disk is full, and the disk lasts if it removes as much as arrives', () => {
  // There are 10 days of data. From the 20th day on, retention removes one each day.
  assert.equal(inDays(forecastDisk({ ...input, keptMs: 30 * dayMs, freeBytes: 19.5 * gib })), 20);
  assert.equal(forecastDisk({ ...input, keptMs: 30 * dayMs, freeBytes: 21 * gib }).outcome, 'lasts');
  assert.equal(forecastDisk({ ...input, keptMs: yearMs }).outcome, 'full');
});

test('if the limit by size is reached first, the disk does not fill', () => {
  const limited = forecastDisk({ ...input, sizeLeftBytes: 5 * gib });
  assert.equal(limited.outcome, 'size-limit');
  assert.equal(inDays(limited), 5);
  assert.equal(forecastDisk({ ...input, sizeLeftBytes: 50 * gib }).outcome, 'full');
});

test('there is no forecast for less than a day of data, or for an empty store', () => {
  assert.deepEqual(forecastDisk({ ...input, windows: [] }), { outcome: 'unknown', historyMs: 0 });
  const [day] = days(1);
  assert.ok(day);
  const young = [{ ...day, minTimeMs: nowMs - 5 * hourMs }];
  assert.deepEqual(forecastDisk({ ...input, windows: young }), { outcome: 'unknown', historyMs: 5 * hourMs - 1 });
});

test('a store without new samples does not fill', () => {
  assert.equal(forecastDisk({ ...input, windows: days(10, nowMs - 5 * dayMs) }).outcome, 'lasts');
});

test('with a bucket, only the newest days and what moved parts keep need room', () => {
  const moving = { afterMs: 8 * dayMs, keptFraction: 0.25 };
  // 40 days stay whole. They take 30 GiB more, of which three quarters are values. The other 77.5 GiB last at 0.25 GiB a day.
  assert.equal(inDays(forecastDisk({ ...input, freeBytes: 100 * gib, moving })), 310);
  assert.equal(inDays(forecastDisk({ ...input, moving })), 20, 'full before the first part moves');
});
