// An export from a node that cuts its answers off or refuses large requests. It must still have every sample exactly
// once.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testRandom } from '../../test/support/seeds.ts';
import { SeededRandom, TimbalaError } from '../base/index.ts';
import { Labels, SampleBuffer } from '../model/index.ts';
import { ChunkFrameWriter, decodeReadRequest, encodeLabelFields, unwrapSnappy } from '../wire/index.ts';
import { chunkEncoding, FloatChunkEncoder } from '../wire/prometheus-chunks/index.ts';
import { type ExportNode, MetricReader } from './metric-reader.ts';

const stepMs = 15_000;
const range = { startMs: 0, endMs: 999 * stepMs };
/** One series has only labels that others have, too. */
const all = Array.from({ length: 40 }, (_, i) =>
  Labels.of({ __name__: 'up', host: `h${i >> 1}`, ...(i % 2 === 1 && { zone: 'z' }) }),
).sort(Labels.compare);

/** The samples of a series in a range. */
function samplesOf(startMs: number, endMs: number): SampleBuffer {
  const samples = new SampleBuffer();
  for (let step = Math.ceil(startMs / stepMs); step * stepMs <= endMs; step++) {
    samples.reserve(1);
    samples.timestampsMs[samples.count] = step * stepMs;
    samples.values[samples.count++] = step;
  }
  return samples;
}

/** A node that returns at most `samplesMax` samples in an answer. */
function nodeThatTires(samplesMax: number, random: SeededRandom): ExportNode {
  return {
    ask: () => assert.fail(),
    lines: () => assert.fail(),
    stream: async (body) => {
      const { queries } = decodeReadRequest(unwrapSnappy(body, 2 ** 20));
      if (random.below(4) === 0 && queries.length > 1) throw new TimbalaError('EXPORT_TOO_LARGE', 'too much');
      return (async function* () {
        const frames = new ChunkFrameWriter();
        let left = samplesMax;
        for (const [index, { startMs, endMs, matchers }] of queries.entries()) {
          const isFound = (labels: Labels): boolean => matchers.every(({ name, value }) => labels.get(name) === value);
          for (const labels of all.filter(isFound)) {
            const samples = samplesOf(startMs, endMs);
            if (samples.count === 0) continue;
            left -= samples.count;
            if (left < 0) throw new Error('the connection was closed');
            frames.begin(index, encodeLabelFields(labels.entries()));
            for (const chunk of new FloatChunkEncoder().chunks(samples)) frames.add(chunk);
            frames.finish();
            yield frames.take();
          }
        }
      })();
    },
  };
}

const selector = [{ name: '__name__', operator: '=', value: 'up' }] as const;

test('samples that an answer lacks are requested in smaller parts', async () => {
  const random = testRandom(7);
  for (const samplesMax of [1e9, 12_345, 3_000, 1_000, 400]) {
    const read = new Map<string, number[]>();
    const reader = new MetricReader(nodeThatTires(samplesMax, random), () => assert.fail());
    // Both selectors match all series.
    for await (const { labels, samples } of reader.read([selector, selector], range, async () => all)) {
      const times = read.get(labels.key()) ?? [];
      times.push(...samples.timestampsMs.subarray(0, samples.count));
      read.set(labels.key(), times);
    }
    const expected = Array.from({ length: 1000 }, (_, step) => step * stepMs);
    assert.equal(read.size, all.length, String(samplesMax));
    for (const times of read.values()) assert.deepEqual(times, expected, String(samplesMax));
  }
});

test('native histograms are left out and counted', async () => {
  const frames = new ChunkFrameWriter();
  frames.begin(0, encodeLabelFields([['__name__', 'up']]));
  // A chunk begins with the number of its samples.
  const data = Uint8Array.of(1, 4, 0);
  frames.add({ encoding: chunkEncoding.histogram, minTimeMs: 0, maxTimeMs: 1, data });
  frames.finish();
  const stream = async function* (): AsyncGenerator<Uint8Array> {
    yield frames.take();
  };
  const leftOut: unknown[] = [];
  const node: ExportNode = { ask: () => assert.fail(), lines: () => assert.fail(), stream: async () => stream() };
  const reader = new MetricReader(node, (...what) => void leftOut.push(what));
  for await (const piece of reader.read([selector], range, async () => all)) assert.fail(piece.labels.toString());
  assert.deepEqual(leftOut, [[260, 'native histogram']]);
});

test('if the node returns nothing, the export ends with the node’s error', async () => {
  const reader = new MetricReader(nodeThatTires(0, new SeededRandom(1)), () => assert.fail());
  const pieces = reader.read([selector], range, async () => all);
  await assert.rejects(pieces.next(), /EXPORT_INTERRUPTED: .*the connection was closed/);
});
