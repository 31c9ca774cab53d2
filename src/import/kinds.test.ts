import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { minuteMs } from '../base/index.ts';
import { downsampledFloats } from '../../test/fixtures/import/downsampling.ts';
import { type KindChoices, Kinds } from './kinds.ts';
import { directorySource } from './source.ts';
import { findBlocks, putBlock, putFile, type TestSample } from '../../test/fixtures/import/sources.ts';

/** The value in each minute. A block has 200. */
type Shape = (minute: number) => number;
const blockMinutes = 200;

const rising: Shape = (minute) => 1000 + 7 * minute;
const restarted: Shape = (minute) => (minute < 103 ? rising(minute) : 7 * (minute - 103));
const wavering: Shape = (minute) => 40 + ((8 * minute) % 21);
const toggling: Shape = (minute) => Math.floor(minute / 40) % 2;

/** A key is the name of a metric, and perhaps an instance after a space. */
async function surveyed(shapes: Readonly<Record<string, Shape>>, choices: Partial<KindChoices> = {}, damaged = '') {
  const disk = new SimDisk();
  const labelsOf = (key: string) => ({ __name__: key.split(' ')[0] ?? '', instance: key.split(' ')[1] ?? 'a' });
  for (const from of [0, blockMinutes]) {
    const minutes = Array.from({ length: blockMinutes }, (_, i) => from + i);
    const series = Object.entries(shapes)
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, shape]) => {
        const raw = minutes.map((minute): TestSample => [minute * minuteMs, shape(minute)]);
        return [labelsOf(key), downsampledFloats(raw)] as const;
      });
    const directory = putBlock(disk, { startMs: from * minuteMs, endMs: (from + blockMinutes) * minuteMs, series });
    if (damaged !== '' && from === 0) putFile(disk, `${directory}/${damaged}`, 'x'.repeat(100));
  }
  const kinds = new Kinds({ counter: [], gauge: [], ...choices });
  await kinds.survey(directorySource(disk), findBlocks(disk), () => undefined);
  const isCounter = (key: string): boolean =>
    kinds.isCounter(Object.entries(labelsOf(key)).map(([name, value]) => [Buffer.from(name), Buffer.from(value)]));
  return { counters: Object.keys(shapes).filter(isCounter), ...kinds.assumptions };
}

const none = { counter: [], gauge: [] };

test('what falls like a gauge is one, whatever its name', async () => {
  const gauges = {
    'job:jobs_total:sum': wavering,
    memory_total: wavering,
    offset_sum: (minute: number) => -minute,
    offset_count: wavering,
    queue_count: (minute: number) => (minute * minute) % 7,
  };
  assert.deepEqual(await surveyed(gauges), {
    counters: [],
    againstName: { counter: [], gauge: ['memory_total', 'offset_count', 'offset_sum', 'queue_count'] },
    byName: none,
    mixed: [],
  });
});

test('what rises like a counter is one, whatever its name', async () => {
  const counters = {
    crashes_total: (minute: number) => (minute > 100 && minute < 160 ? 10 * (minute % 2) : rising(minute)),
    node_vmstat_pgfault: restarted,
    node_vmstat_pgpgin: rising,
    request_seconds_count: restarted,
    request_seconds_sum: restarted,
  };
  assert.deepEqual(await surveyed(counters), {
    counters: Object.keys(counters),
    againstName: { counter: ['node_vmstat_pgfault', 'node_vmstat_pgpgin'], gauge: [] },
    byName: none,
    mixed: [],
  });
});

test('where the values do not tell, the name decides and is listed; a constant needs no word', async () => {
  const steppingBack: Shape = (minute) => rising(minute) - (minute === 52 ? 9 : 0);
  const found = await surveyed({
    build_info: () => 1,
    errors_total: toggling,
    idle_total: () => 5,
    iowait_total: steppingBack,
    locks_count: toggling,
    rare_count: toggling,
    rare_sum: toggling,
    starts_total: (minute) => (minute < 100 ? 50 : 48),
    up: toggling,
    users_count: steppingBack,
  });
  const counter = ['errors_total', 'iowait_total', 'rare_count', 'rare_sum', 'starts_total'];
  assert.deepEqual(found, {
    counters: [...counter, 'idle_total'].toSorted(),
    againstName: none,
    byName: { counter, gauge: ['locks_count', 'up', 'users_count'] },
    mixed: [],
  });
});

test('a series has one kind in all blocks, and a quiet series has that of its metric', async () => {
  const found = await surveyed({
    early_total: (minute) => (minute < blockMinutes ? wavering(minute) : rising(minute)),
    late_total: (minute) => (minute < blockMinutes ? rising(minute) : wavering(minute)),
    'sessions_total busy': wavering,
    'sessions_total quiet': toggling,
  });
  assert.deepEqual([found.counters, found.mixed], [[], []]);
});

test('a metric may have series of both kinds', async () => {
  const found = await surveyed({ 'status queries': restarted, 'status threads': wavering });
  assert.deepEqual([found.counters, found.mixed], [['status queries'], ['status']]);
});

test('the options decide first, and must each match a metric that the other kind does not', async () => {
  const shapes = { a: wavering, ab: wavering, b_total: rising };
  const chosen = await surveyed(shapes, { counter: ['a'], gauge: ['b_.*'] });
  assert.deepEqual(chosen, { counters: ['a'], againstName: none, byName: none, mixed: [] });
  await assert.rejects(surveyed(shapes, { gauge: ['b'] }), /COMMAND_INVALID: --gauge=b matches the whole name of no/);
  const both = surveyed(shapes, { counter: ['a.*'], gauge: ['ab'] });
  await assert.rejects(both, /COMMAND_INVALID: both --counter=a\.\* and --gauge=ab match the metric ab/);
});

test('a damaged block leaves the decision to the others', async () => {
  for (const file of ['index', 'chunks/000001']) {
    assert.deepEqual((await surveyed({ faults: rising }, {}, file)).counters, ['faults']);
  }
});
