// Writes blocks and reads them with the import. A test in test/e2e/ reads them with a real Prometheus.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { type ErrorCode, hourMs, TimbalaError } from '../../base/index.ts';
import { Block } from '../../import/block.ts';
import { directorySource } from '../../import/source.ts';
import { findBlocks } from '../../../test/fixtures/import/sources.ts';
import { SampleBuffer } from '../../model/index.ts';
import type { StreamedSeries } from '../../wire/index.ts';
import { FloatChunkEncoder } from '../../wire/prometheus-chunks/index.ts';
import type { ChunkSource } from '../format.ts';
import { writeBlocks } from './blocks.ts';

function samplesOf(startMs: number, count: number, seed: number): SampleBuffer {
  const samples = new SampleBuffer();
  samples.reserve(count);
  for (let i = 0; i < count; i++) {
    samples.timestampsMs[i] = startMs + 1000 * i;
    samples.values[i] = Math.sin(seed + i);
  }
  samples.count = count;
  return samples;
}

function frameOf(labels: readonly string[], samples: SampleBuffer): StreamedSeries {
  const bytes = labels.map((text) => Buffer.from(text));
  return {
    queryIndex: 0,
    labels: Array.from({ length: labels.length / 2 }, (_, i) => [bytes[2 * i], bytes[2 * i + 1]] as [Buffer, Buffer]),
    chunks: Array.from(new FloatChunkEncoder().chunks(samples), (chunk) => ({ ...chunk, data: chunk.data.slice() })),
  };
}

const labelsOf = (name: string): string[] => ['Zone', '\u{1f600}', '__name__', name, 'ﬀ', ''.padEnd(200, name)];

test('blocks have the series, labels and samples that were written', async () => {
  const disk = new SimDisk();
  const names = Array.from({ length: 300 }, (_, i) => `metric_${String(i).padStart(3, '0')}`);
  const expected = new Map(names.map((name, i) => [name, samplesOf(2 * hourMs + i, 1 + 3 * i, i)]));
  const asked: unknown[] = [];
  const source: ChunkSource = {
    range: { startMs: hourMs, endMs: 5 * hourMs },
    async *chunks(range) {
      asked.push(range);
      if (range.startMs !== 2 * hourMs) return;
      // Series arrive in another order than that of a block, and some in several parts.
      for (const name of names.toReversed()) {
        const frame = frameOf(labelsOf(name), expected.get(name) as SampleBuffer);
        yield { ...frame, chunks: frame.chunks.slice(0, 2) };
        if (frame.chunks.length > 2) yield { ...frame, chunks: frame.chunks.slice(2) };
      }
    },
    firstTime: ({ startMs }) => Promise.resolve(startMs),
  };
  await writeBlocks(disk, source);
  assert.deepEqual(asked, [
    { startMs: hourMs, endMs: 2 * hourMs - 1 },
    { startMs: 2 * hourMs, endMs: 4 * hourMs - 1 },
    { startMs: 4 * hourMs, endMs: 5 * hourMs },
  ]);

  const [meta, ...others] = findBlocks(disk);
  assert.deepEqual(others, []);
  assert.ok(meta);
  assert.deepEqual([meta.minTimeMs, meta.maxTimeMs, meta.seriesCount], [2 * hourMs, 4 * hourMs, names.length]);
  const block = await Block.open(directorySource(disk), meta);
  const samples = new SampleBuffer();
  const found: string[] = [];
  for await (const series of block.index.series()) {
    const labels = series.labels.map((symbol) => Buffer.from(block.index.symbol(symbol)).toString());
    const name = labels[3] as string;
    assert.deepEqual(labels, labelsOf(name));
    await block.read(series, samples);
    const { count, timestampsMs, values } = expected.get(name) as SampleBuffer;
    assert.deepEqual(samples.timestampsMs.slice(0, samples.count), timestampsMs.slice(0, count));
    assert.deepEqual(samples.values.slice(0, samples.count), values.slice(0, count));
    found.push(name);
  }
  assert.deepEqual(found, names);
  assert.equal(block.damage.count, 0);
  block.close();

  const again = new SimDisk();
  await writeBlocks(again, source);
  assert.deepEqual(again.list(''), disk.list(''), 'an export that is repeated gives the same names');
});

test('an interrupted answer is requested again, and a final failure leaves no block behind', async () => {
  const disk = new SimDisk();
  let attemptsCount = 0;
  const source = (failuresCount: number, code: ErrorCode): ChunkSource => ({
    range: { startMs: 0, endMs: 1 },
    async *chunks() {
      yield frameOf(labelsOf('a'), samplesOf(0, 200, 1));
      if (attemptsCount++ < failuresCount) throw new TimbalaError(code, 'the connection broke');
    },
    firstTime: () => assert.fail('no window is empty'),
  });
  await assert.rejects(writeBlocks(disk, source(3, 'EXPORT_INTERRUPTED')), /EXPORT_INTERRUPTED: the connection broke/);
  assert.deepEqual([disk.list(''), attemptsCount], [[], 3]);
  await assert.rejects(writeBlocks(disk, source(9, 'DISK_FULL')), /DISK_FULL/);
  assert.deepEqual([disk.list(''), attemptsCount], [[], 4]);
  await writeBlocks(disk, source(5, 'EXPORT_INTERRUPTED'));
  assert.deepEqual([findBlocks(disk).length, disk.list('').length, attemptsCount], [1, 1, 6]);
});

test('a range that a node can not return at once is read in parts and combined', async () => {
  const disk = new SimDisk();
  const asked: number[] = [];
  await writeBlocks(disk, {
    range: { startMs: 0, endMs: hourMs },
    async *chunks({ startMs, endMs }) {
      if (endMs - startMs > hourMs / 4) throw new TimbalaError('EXPORT_TOO_LARGE', 'too many samples');
      asked.push(startMs);
      for (const name of ['a', 'b']) yield frameOf(labelsOf(name), samplesOf(startMs, 200, 1));
    },
    firstTime: () => assert.fail('no window is empty'),
  });
  assert.equal(asked.length, 4);
  const [meta] = findBlocks(disk);
  assert.ok(meta);
  assert.deepEqual([meta.seriesCount, meta.samplesCount], [2, 2 * 4 * 200]);
  const block = await Block.open(directorySource(disk), meta);
  const samples = new SampleBuffer();
  for await (const series of block.index.series()) {
    await block.read(series, samples);
    const { timestampsMs, count } = samples;
    assert.equal(count, 800);
    assert.ok(timestampsMs.subarray(1, count).every((timeMs, i) => timeMs > (timestampsMs[i] as number)));
  }
  block.close();
});

test('a gap of years does not cause a request for each of its windows', async () => {
  const disk = new SimDisk();
  const timesMs = [hourMs, 80_000 * hourMs];
  const asked: number[] = [];
  await writeBlocks(disk, {
    range: { startMs: 0, endMs: 160_000 * hourMs },
    async *chunks({ startMs, endMs }) {
      asked.push(startMs / hourMs);
      for (const timeMs of timesMs) {
        if (timeMs >= startMs && timeMs <= endMs) yield frameOf(labelsOf('a'), samplesOf(timeMs, 3, 1));
      }
    },
    firstTime: ({ startMs }) => Promise.resolve(timesMs.find((timeMs) => timeMs >= startMs)),
  });
  assert.deepEqual(asked, [0, 2, 80_000, 80_002]);
  assert.equal(findBlocks(disk).length, 2);
});
