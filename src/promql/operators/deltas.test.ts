// Deltas in the functions of counters, in joins, in subqueries and in recording rules. test/otlp/ has rollups and clusters.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { type InstantQuery, PromqlEngine } from '../engine.ts';
import { MemoryQueryable } from '../memory-queryable.ts';
import { LimitedQueryControl } from '../query-control.ts';

const delta = { __temporality__: 'delta' };
const stored = new MemoryQueryable();

/** The values are a minute apart, from minute `first` on. Each has begun 90 seconds before. */
function add(labels: Record<string, string>, first: number, ...values: number[]): void {
  const timesMs = Float64Array.from(values, (_, i) => (first + i) * minuteMs);
  const starts = new Map('__temporality__' in labels ? Array.from(timesMs, (timeMs) => [timeMs, timeMs - 90_000]) : []);
  stored.append(Labels.of(labels), timesMs, Float64Array.from(values), undefined, starts);
}

add({ __name__: 'runs_total', job: 'a', ...delta }, 1, 60, 60, 30, 90, 60, 600);
add({ __name__: 'runs_total', job: 'b' }, 0, 100, 160, 220, 280, 340, 400);
add({ __name__: 'workers', job: 'a' }, 5, 4);
add({ __name__: 'statsd_hits', ...delta }, 4, -2.5);
add({ __name__: 'moved_total' }, 0, 0, 60, 120);
add({ __name__: 'moved_total', ...delta }, 3, 60, 60);

async function at5(text: string, more: Partial<InstantQuery> = {}) {
  const query = { text, timeMs: 5 * minuteMs, ...more };
  const { value, warnings, infos } = await new PromqlEngine().instantQuery(query, stored, new LimitedQueryControl());
  assert(value.kind === 'vector');
  return { values: [...value.values], labels: value.labels.map(String), notes: [...warnings, ...infos] };
}

test('each function of counters adds deltas up, beside a counter, with any range and with start timestamps', async () => {
  const expected = {
    'increase(runs_total[5m])': [300, 300],
    'rate(runs_total[5m])': [1, 1],
    'irate(runs_total[5m])': [1, 1],
    'resets(runs_total[5m])': [0, 0],
    'resets(runs_total[5m] anchored)': [0, 0],
    'increase(runs_total[2m] anchored)': [150, 120],
    'rate(runs_total[2m] smoothed)': [1.25, 1],
    'increase(runs_total{job="a"}[2m] offset 1m)': [120],
    'increase(runs_total{job="a"}[1m] @ 360)': [600],
    'increase(statsd_hits[5m])': [-2.5],
    'increase(statsd_hits[1m])': [],
    'max_over_time(increase(runs_total{job="a"}[2m])[3m:1m])': [150],
  };
  for (const [text, values] of Object.entries(expected))
    for (const usesStartTimestamps of [false, true]) {
      const found = await at5(text, { usesStartTimestamps });
      assert.deepEqual([found.values, found.notes], [values, []], text);
    }
});

test('results keep the label, so that a change of temporality is no error, and joins ignore it', async () => {
  assert.deepEqual((await at5('rate(moved_total[10m])')).labels.toSorted(), ['{__temporality__="delta"}', '{}']);
  assert.deepEqual((await at5('rate(runs_total[5m]) / workers')).values, [0.25]);
  assert.deepEqual((await at5('workers and increase(runs_total[5m])')).values, [4]);
  assert.deepEqual((await at5('rate(runs_total[5m]) / on (job, __temporality__) workers')).values, []);
});

test('no function of counters gets deltas through a subquery', async () => {
  for (const inner of ['runs_total', 'sum(runs_total)', 'last_over_time(runs_total[1m])', 'runs_total smoothed']) {
    const { values, notes } = await at5(`increase((${inner})[5m:1m])`);
    assert.deepEqual(values, [300], inner);
    assert.match(notes.join('\n'), /warning: left out the deltas of metric "runs_total", because a subquery/);
  }
});

test('a recording rule copies no delta, but may ask whether there is one', async () => {
  const recorded = (text: string) => at5(text, { isRecorded: true });
  for (const text of ['runs_total', 'sum(runs_total)', 'last_over_time(runs_total[5m])', '1 * runs_total or nothing']) {
    const { values, notes } = await recorded(text);
    assert.deepEqual(values, [400], text);
    assert.match(notes.join('\n'), /warning: left out the deltas of metric "runs_total", because a recording rule/);
  }
  const expected = { 'count(runs_total)': [2], 'absent(statsd_hits)': [], 'workers and runs_total': [4] };
  for (const [text, values] of Object.entries(expected)) {
    const found = await recorded(text);
    assert.deepEqual([found.values, found.notes], [values, []], text);
  }
  const { values, notes } = await at5('sum(runs_total)');
  assert.deepEqual(values, [460]);
  assert.match(notes.join('\n'), /^PromQL info: a selector gives only the last delta of metric "runs_total"/);
});
