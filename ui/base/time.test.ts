import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatDuration, formatTime, parseDuration, parseTime, zoneName } from './time.ts';

test('durations are read and written as Prometheus does', () => {
  const read: [string, number | undefined][] = [
    ['1h30m', 5_400],
    ['90', 90],
    ['1.5', 1.5],
    ['250ms', 0.25],
    [' 2 w ', 1_209_600],
    ['0', undefined],
    ['0s', undefined],
    ['-5m', undefined],
    ['5 minutes', undefined],
    ['', undefined],
  ];
  for (const [text, seconds] of read) assert.equal(parseDuration(text), seconds, text);
  for (const text of ['1h30m', '10d', '2w', '1y', '250ms', '1m1s']) {
    assert.equal(formatDuration(parseDuration(text) ?? 0), text);
  }
});

test('times are written by the 24-hour clock, and read again', () => {
  const timeMs = Date.UTC(2026, 11, 19, 18, 5, 7, 89);
  assert.equal(formatTime(timeMs, 'utc'), '2026-12-19 18:05:07');
  assert.equal(formatTime(timeMs, 'utc', true), '2026-12-19 18:05:07.089');
  for (const zone of ['utc', 'local'] as const) assert.equal(parseTime(formatTime(timeMs, zone, true), zone), timeMs);
  const copied = ['2026-12-19T18:05', '2026-12-19 19:05 +0100', '2026-12-19T18:05:00,000Z', '1797703500'];
  for (const text of copied) assert.equal(parseTime(text, 'utc'), Date.UTC(2026, 11, 19, 18, 5), text);
  assert.equal(parseTime('2026-12-19', 'utc'), Date.UTC(2026, 11, 19));
  for (const text of ['', 'now', '2026-13-01 00:00', '19.12.2026 18:05'])
    assert.equal(parseTime(text, 'utc'), undefined);
  assert.equal(formatTime(Number.NaN, 'utc'), 'invalid time');
  assert.equal(zoneName('utc', timeMs), 'UTC');
});

test('a day that its month does not have is no time', () => {
  for (const zone of ['utc', 'local'] as const)
    for (const text of ['2027-02-31', '2027-02-29 10:00', '2027-04-31T10:00:00+02:00', '2027-13-01'])
      assert.equal(parseTime(text, zone), undefined, text);
  assert.equal(parseTime('2028-02-29 00:30+02:00', 'utc'), Date.UTC(2028, 1, 28, 22, 30));
});
