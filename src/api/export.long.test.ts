// Exports over a storage in memory, whose selections cost memory like those of a cluster. test/node/export.long.test.ts has whole nodes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadTestModule } from '../../test/fixtures/wasm/modules.ts';
import { testRandom } from '../../test/support/seeds.ts';
import { dayMs, hourMs, kib, mib, minuteMs } from '../base/index.ts';
import { Labels, SampleBuffer } from '../model/index.ts';
import { LimitedQueryControl, ReplicaLabels, seriesView } from '../promql/index.ts';
import { MemoryQueryable } from '../promql/memory-queryable.ts';
import * as numbers from '../promql/numbers/index.ts';
import * as parse from '../promql/parse/index.ts';
import { TextKernel } from '../wasm/index.ts';
import type { QueryContext } from './call.ts';
import { exportTimeMs } from './export-parameters.ts';
import { answerExport, type ExportChunk } from './export.ts';
import { Parameters } from './parameters.ts';

const nowMs = Date.UTC(2026, 0, 1);
const sampleText = new TextKernel(loadTestModule('text'));

class CostlyQueryable extends MemoryQueryable {
  peakBytes = 0;
  warning: string | undefined;
  /** The timestamps of each series, by its labels as JSON. */
  readonly added = new Map<string, number[]>();

  add(labels: Readonly<Record<string, string>>, firstMs: number, count: number, stepMs = 10 * minuteMs): void {
    const timesMs = Float64Array.from({ length: count }, (_, index) => firstMs + index * stepMs);
    this.append(Labels.of(labels), timesMs, timesMs);
    this.added.getOrInsert(JSON.stringify(Labels.of(labels).toObject()), []).push(...timesMs);
  }

  override readonly select: MemoryQueryable['select'] = async (requests, control) => {
    const selections = await super.select(requests, control);
    const samples = new SampleBuffer();
    let bytesCount = 0;
    for (const each of selections.flatMap(({ series }) => series)) {
      each.read(samples);
      control.addBytes(16 * samples.count);
      bytesCount += 16 * samples.count;
    }
    this.peakBytes = Math.max(this.peakBytes, bytesCount);
    return selections;
  };

  readonly warnings = (): string[] => (this.warning ? [this.warning] : []);
}

function sliceOf(stored: CostlyQueryable, form: string, bytesMax = mib): Promise<Iterable<ExportChunk>> {
  const view = seriesView(stored, { replicaLabels: new ReplicaLabels() });
  return answerExport({ view: { ...view, lacks: () => [] }, parse, numbers, sampleText } as unknown as QueryContext, {
    endpoint: 'export',
    parameters: new Parameters(form),
    labelName: '',
    nowMs,
    queuedMs: 0,
    control: () => new LimitedQueryControl({ bytesMax }),
  });
}

/** `isInterrupted` is asked after each chunk. */
async function exported(stored: CostlyQueryable, form: string, bytesMax = mib, isInterrupted = () => false) {
  let text = '';
  let samplesCount = 0;
  let slicesCount = 0;
  for (let cursor: string | undefined = ''; cursor !== undefined; slicesCount++) {
    for (const chunk of await sliceOf(stored, `cursor=${encodeURIComponent(cursor)}&${form}`, bytesMax)) {
      text += Buffer.from(chunk).toString();
      samplesCount += chunk.note.samplesCount;
      ({ cursor } = chunk.note);
      if (cursor !== undefined) assert.doesNotMatch(text.slice(-2), /[}\n]/, 'a part does not look complete');
      if (isInterrupted()) break;
    }
  }
  const lines = text.split('\n').slice(0, -1);
  const times = new Map<string, number[]>();
  for (const { metric, values, timestamps } of lines.map((line) => JSON.parse(line))) {
    assert.deepEqual(values, timestamps);
    times.getOrInsert(JSON.stringify(metric), []).push(...timestamps);
  }
  return { times, linesCount: lines.length, samplesCount, slicesCount };
}

const all = 'match[]={__name__!=""}';

test('however an export is cut and interrupted, it has each sample once, and those of a series in order', async () => {
  const random = testRandom();
  const stored = new CostlyQueryable();
  for (let index = 0; index < 130; index++)
    stored.add({ __name__: `short_${index}`, A: `${index % 3}` }, nowMs - dayMs, 3);
  for (let index = 0; index < 12; index++) {
    const labels = { __name__: `long_${index % 2}`, __replica__: index % 4 < 2 ? 'a' : 'b', host: `${index >> 2}` };
    stored.add(labels, nowMs - 400 * dayMs + index, 900);
    stored.add(labels, nowMs - 10 * dayMs + index, 900);
  }
  for (const bytesMax of [16 * mib, 256 * kib, 64 * kib]) {
    const form = `${all}&match=long_1&max_rows_per_line=${1 + random.below(5)}`;
    const { times, samplesCount } = await exported(stored, form, bytesMax, () => random.below(2) === 0);
    assert.deepEqual(times, stored.added);
    assert.equal(samplesCount, 130 * 3 + 12 * 1800);
  }
});

test('a series is one line if the export fits into a slice, and ten times the samples take no more memory', async () => {
  const peaks = [];
  for (const count of [100, 2000, 20_000]) {
    const stored = new CostlyQueryable();
    for (const host of 'abcd') stored.add({ __name__: 'm', host }, nowMs - 200 * dayMs, count);
    const { times, linesCount, slicesCount } = await exported(stored, all, 256 * kib);
    assert.deepEqual(times, stored.added);
    if (count === 100) assert.deepEqual([linesCount, slicesCount], [4, 1]);
    assert.ok(slicesCount < 20 + count / 200, `${slicesCount} slices`);
    peaks.push(stored.peakBytes);
  }
  assert.ok(Math.max(...peaks) <= 64 * kib, peaks.join());
});

test('a minute that no query could read ends the export', async () => {
  const stored = new CostlyQueryable();
  stored.add({ __name__: 'm' }, nowMs - hourMs, 20_000, 1);
  await assert.rejects(exported(stored, all, 64 * kib), { code: 'QUERY_TOO_MUCH_MEMORY' });
});

test('samples that may be missing end an export before the next chunk, unless it may be partial', async () => {
  const stored = new CostlyQueryable();
  stored.add({ __name__: 'm' }, nowMs - dayMs, 10);
  const chunks = await sliceOf(stored, all);
  stored.warning = 'a part is damaged';
  assert.throws(() => [...chunks], /READ_INCOMPLETE: a part is damaged/);
  await assert.rejects(sliceOf(stored, all), /READ_INCOMPLETE: a part is damaged/);
  const [only] = await sliceOf(stored, `${all}&partial_response=true`);
  assert.partialDeepStrictEqual(only?.note, { samplesCount: 10, warnings: ['a part is damaged'] });
});

test('the range ends now unless it is given, and includes both its ends', async () => {
  const stored = new CostlyQueryable();
  stored.add({ __name__: 'm' }, nowMs - 2 * hourMs, 5, hourMs);
  const counts = [];
  for (const range of ['', 'start=-1h', 'start=-2h&end=-1h', 'end=2027', 'start=2099'])
    counts.push((await exported(stored, `${all}&${range}`)).samplesCount);
  assert.deepEqual(counts, [3, 2, 2, 5, 0]);
});

test('times have the forms that VictoriaMetrics accepts', () => {
  const timeMs = Date.UTC(2025, 4, 6, 7, 8, 9);
  const expected = {
    now: nowMs,
    'now-1h5m': nowMs - 65 * minuteMs,
    '-1d': nowMs - dayMs,
    '2h': nowMs - 2 * hourMs,
    '-60': nowMs - minuteMs,
    '0': 0,
    '2025': Date.UTC(2025, 0),
    '2025-05': Date.UTC(2025, 4),
    '2025-05-06Z': Date.UTC(2025, 4, 6),
    '2025-05-06T07+02:00': Date.UTC(2025, 4, 6, 5),
    '2025-05-06-01:30': Date.UTC(2025, 4, 6, 1, 30),
    '2025-05-06T07:08:09': timeMs,
    '2025-05-06T07:08:09.5Z': timeMs + 500,
    [`${timeMs / 1000}.25`]: timeMs + 250,
    [`${timeMs + 1}`]: timeMs + 1,
    [`${timeMs + 1}000`]: timeMs + 1,
    [`${timeMs + 1}000000`]: timeMs + 1,
  };
  for (const [text, expectedMs] of Object.entries(expected))
    assert.equal(exportTimeMs(text, nowMs, numbers), expectedMs, text);
});

test('a parameter that is not understood is refused', async () => {
  const cursors = [
    'x',
    'null',
    '{}',
    '{"startMs":0,"endMs":1,"sent":{"timeMs":0}}',
    '{"startMs":0,"endMs":1,"window":{}}',
  ];
  const forms = [
    'start=soon',
    'end=2025-13',
    'start=1h&end=2h',
    'format=promapi',
    'match[]=rate(m[5m])',
    'max_rows_per_line=x',
    'skip_histograms=x',
  ];
  for (const form of ['', ...[...forms, ...cursors.map((text) => `cursor=${text}`)].map((each) => `${all}&${each}`)])
    await assert.rejects(sliceOf(new CostlyQueryable(), form), { type: 'bad_data' }, form);
});
