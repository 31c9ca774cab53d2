// Rollups in a part (docs/formats/part.md) and in the answer of a node (answer.md), as their first version wrote them. What they must say
// is computed here from the samples. TIMBALA_WRITE_GOLDEN=1 writes the files.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs } from '../../../src/base/index.ts';
import { readSampleFrame, SampleFrameWriter } from '../../../src/distributed/read/sample-frame.ts';
import { decodeWanted, encodeWanted } from '../../../src/distributed/read/wanted.ts';
import {
  addBodies,
  companionOf,
  encodeHistogram,
  encodeLabels,
  Labels,
  Matcher,
  type RollupField,
  rollupFields,
  Rollups,
  rollupWidth,
  SampleBuffer,
  standInOf,
} from '../../../src/model/index.ts';
import { NodeDisk } from '../../../src/node/index.ts';
import { openPart, PartCaches, PartWriter } from '../../../src/storage/part/index.ts';
import { kernel, testOptions } from '../../fixtures/storage/parts.ts';

const startMs = 20_000 * dayMs;
const range = { startMs, endMs: startMs + dayMs };
const timesMs = Array.from({ length: 421 }, (_, i) => startMs + i * minuteMs - (i % 60 === 7 ? 900 : 0));
/** By hour: rising, falling and rising, with a NaN, with values that no sum can hold, constant. */
const values = timesMs.map((_, i) => ({ 70: 3, 80: 999, 130: NaN, 190: 1e100 })[i] ?? Math.min(i, 241) / 4);
/** Reset in the second hour. */
const histograms = timesMs.map((_, i) => {
  const count = 1 + (i < 100 ? i : i - 100);
  const flags = { hasFloatCounts: false, isGauge: false, isReset: false };
  const rest = { zeroThreshold: 0, zeroCount: 0, customBounds: [], negative: { indexes: [], counts: [] } };
  return encodeHistogram({
    schema: 0,
    count,
    sum: count,
    positive: { indexes: [1], counts: [count] },
    ...flags,
    ...rest,
  });
});
const labels = [companionOf(Labels.of({ __name__: 'latency' })), Labels.of({ __name__: 'meter' })] as const;
const disk = new NodeDisk(import.meta.dirname);
const file = (name: string): string => join(import.meta.dirname, name);

const windows = {
  field: 'counter',
  firstEndMs: startMs,
  lastEndMs: range.endMs,
  stepMs: hourMs,
  rangeMs: hourMs,
} as const;
const spare = { windows, needed: [{ startMs, endMs: startMs + 5 }] };
const question = { kind: 'samples', requests: [{ matchers: [new Matcher('a', '=', 'b')], ...range, spare }] } as const;

function read(position: number, field: RollupField): Rollups {
  const part = openPart(disk, 'part', kernel, new PartCaches());
  const rollups = new Rollups();
  part.verify();
  part.readRollups(position, range, field, rollups);
  part.close();
  return rollups;
}

if (process.env['TIMBALA_WRITE_GOLDEN'] === '1') {
  if (disk.exists('part')) disk.removeTree('part');
  const writer = new PartWriter(disk, 'part', { ...testOptions, ...range }, kernel);
  for (const [position, each] of labels.entries()) {
    const samples = new SampleBuffer(timesMs.length);
    samples.timestampsMs.set(timesMs);
    samples.values.set(values);
    samples.count = timesMs.length;
    for (const [i, encoded] of position === 0 ? histograms.entries() : []) {
      const { high, low } = standInOf(encoded);
      samples.valueHalves.set([low, high], 2 * i);
      addBodies(samples, [{ timestampMs: timesMs[i] as number, encoded }]);
    }
    const labelBytes = encodeLabels(each);
    writer.add({ labelBytes, fingerprint: kernel.fingerprint(labelBytes).slice(), samples });
  }
  writer.finish();
  const frames = new SampleFrameWriter();
  for (const [position, each] of labels.entries()) frames.addRollups(0, encodeLabels(each), read(position, 'first'), 0);
  writeFileSync(file('answer'), frames.take());
  writeFileSync(file('question'), encodeWanted(question));
}

/** The numbers of a rollup without the last two. Hour 0 has only the sample at midnight. */
function outline(hour: number): number[] {
  const lastMs = startMs + hour * hourMs;
  if (hour === 0) return [lastMs, lastMs, lastMs, lastMs, 1, 0, 0];
  return [lastMs - hourMs + 1, lastMs - 59 * minuteMs, lastMs - minuteMs, lastMs, 60, minuteMs - 900, minuteMs + 900];
}

function ofFloats(field: RollupField): number[][] {
  const hours = { counter: [0, 1, 5, 6, 7], sum: [0, 1, 2, 5, 6, 7] }[field as string] ?? [0, 1, 2, 4, 5, 6, 7];
  return hours.map((hour) => {
    const some = values.slice(Math.max(0, 60 * hour - 59), 60 * hour + 1);
    const sum = some.slice(0, -1).reduce((a, b) => a + b, 0);
    const value = { min: Math.min(...some), max: Math.max(...some), sum }[field as string] ?? some[0];
    return [...outline(hour), value as number, some.at(-1) as number];
  });
}

const rowsOf = ({ count, numbers }: Rollups): number[][] =>
  Array.from({ length: count }, (_, i) => [...numbers.subarray(i * rollupWidth, (i + 1) * rollupWidth)]);

function assertHistograms(rollups: Rollups): void {
  const hours = [0, 1, 3, 4, 5, 6, 7];
  assert.deepEqual(
    rowsOf(rollups).map((row) => row.slice(0, -1)),
    hours.map((hour) => [...outline(hour), NaN]),
  );
  for (const i of hours.flatMap((hour) => [Math.max(0, 60 * hour - 59), 60 * hour])) {
    assert.deepEqual([...(rollups.histograms.get(timesMs[i] as number) ?? [])], [...(histograms[i] as Uint8Array)]);
  }
}

test('the rollups of the golden part are those of its samples', () => {
  for (const field of rollupFields) assert.deepEqual(rowsOf(read(1, field)), ofFloats(field), field);
  assertHistograms(read(0, 'counter'));
  assert.equal(read(0, 'sum').count, 0);
});

test('the golden question and answer are read', () => {
  assert.deepEqual(decodeWanted(readFileSync(file('question'))), question);
  assert.deepEqual(encodeWanted(question), new Uint8Array(readFileSync(file('question'))));
  const answer = new Uint8Array(readFileSync(file('answer')));
  const [first, second] = Array.from(readSampleFrame(answer), (entry) =>
    'rollups' in entry ? entry.rollups : assert.fail(),
  );
  assertHistograms(first as Rollups);
  assert.deepEqual(rowsOf(second as Rollups), ofFloats('first'));
  for (let length = 0; length < answer.length; length++) {
    assert.throws(() => [...readSampleFrame(answer.subarray(0, length))], { code: 'ANSWER_CORRUPT' });
  }
});
