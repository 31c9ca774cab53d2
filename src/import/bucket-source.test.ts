// Counts the requests and the bytes with which blocks are read from a bucket. src/cli/import.long.test.ts has whole imports.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDisk } from '../../sim/disk.ts';
import { SimObjectStore } from '../../sim/object-store.ts';
import type { ObjectRange } from '../ports/index.ts';
import { BucketSource } from './bucket-source.ts';
import { SampleBuffer } from '../model/index.ts';
import { BlockReading } from './block-reading.ts';
import { allTime } from './time-ranges.ts';
import { directorySource, type ImportSource } from './source.ts';
import { floatChunk, planOf, putBlock, type TestSample, upload } from '../../test/fixtures/import/sources.ts';

const pageBytes = 4096;

class CountingStore extends SimObjectStore {
  readonly requests: { readonly key: string; readonly sizeBytes: number }[] = [];

  override async get(key: string, range?: ObjectRange): Promise<Uint8Array> {
    const request = { key, sizeBytes: 0 };
    this.requests.push(request);
    const bytes = await super.get(key, range);
    request.sizeBytes = bytes.length;
    return bytes;
  }

  requestsFor(ending: string): number[] {
    return this.requests.filter(({ key }) => key.endsWith(ending)).map(({ sizeBytes }) => sizeBytes);
  }
}

async function oneBlock() {
  const disk = new SimDisk();
  const samples = (seed: number) => Array.from({ length: 20 }, (_, i): TestSample => [1000 * i, Math.sin(seed + i)]);
  const series = Array.from(
    { length: 1000 },
    (_, i) => [{ __name__: 'load', id: String(1000 + i) }, floatChunk(samples(i))] as const,
  );
  const block = putBlock(disk, { startMs: 0, endMs: 20_000, series });
  const store = new CountingStore({ nowMs: () => 0 });
  await upload(disk, store);
  const source = new BucketSource(store, pageBytes);
  await source.refresh();
  const sizeOf = (name: string): number => store.objects.get(`${block}/${name}`)?.bytes.length ?? 0;
  return { disk, block, store, source, sizeOf };
}

async function importOnly(source: ImportSource) {
  const [planned] = planOf(source.tree).blocks;
  assert.ok(planned);
  using reading = new BlockReading(source, planned, allTime);
  const floats = new SampleBuffer();
  const values: number[] = [];
  for (let series = await reading.next(); series; series = await reading.next()) {
    await reading.read(series, floats);
    values.push(...floats.values.subarray(0, floats.count));
  }
  return { ...reading.outcome, values };
}

test('a block gives the samples that it gives on a disk, and each page of its chunks is fetched once', async () => {
  const { disk, store, source, sizeOf } = await oneBlock();
  const imported = await importOnly(source);
  assert.equal(imported.samplesCount, 20_000);
  assert.deepEqual(imported, await importOnly(directorySource(disk)));

  const chunks = store.requestsFor('chunks/000001');
  assert.ok(chunks.length > 30);
  assert.equal(chunks.length, Math.ceil(sizeOf('chunks/000001') / pageBytes));
  assert.equal(
    chunks.reduce((sum, each) => sum + each),
    sizeOf('chunks/000001'),
  );
  assert.ok(store.requestsFor('index').length * pageBytes < sizeOf('index'), 'the postings are not read');
  assert.ok(store.requests.every(({ sizeBytes }) => sizeBytes <= pageBytes));
});

test('a second listing fetches only the descriptions that have changed', async () => {
  const { block, store, source } = await oneBlock();
  await source.refresh();
  assert.equal(store.requestsFor('meta.json').length, 1);
  await store.put(`${block}/meta.json`, Buffer.from('{'));
  await source.refresh();
  assert.equal(planOf(source.tree).incomplete.length, 1);
});

test('chunks that were removed or cut off after the listing are damage, and cause no request each', async () => {
  for (const isRemoved of [true, false]) {
    const { block, store, source, sizeOf } = await oneBlock();
    const pagesCount = Math.ceil(sizeOf('chunks/000001') / pageBytes);
    if (isRemoved) await store.remove(`${block}/chunks/000001`);
    else await store.put(`${block}/chunks/000001`, new Uint8Array(100));
    const { damage } = await importOnly(source);
    assert.equal(damage.count, 1000);
    assert.match(damage.first, isRemoved ? /is not in the bucket/ : /has become shorter/);
    assert.ok(store.requestsFor('chunks/000001').length <= pagesCount);
  }
});

test('chunks in another order than their series, as an export writes them, cost no page each', async () => {
  const disk = new SimDisk();
  const store = new CountingStore({ nowMs: () => 0 });
  const samples = (seed: number) => Array.from({ length: 120 }, (_, i): TestSample => [i, Math.sin(seed + i)]);
  const series = Array.from(
    { length: 3000 },
    (_, i) => [{ __name__: 'load', id: String((i * 1201) % 3000) }, floatChunk(samples(i))] as const,
  );
  putBlock(disk, { startMs: 0, endMs: 120, series });
  await upload(disk, store);
  const source = new BucketSource(store, 128 * 1024);
  await source.refresh();
  assert.equal((await importOnly(source)).samplesCount, 3000 * 120);
  const fetchedBytes = store.requestsFor('chunks/000001').reduce((sum, bytes) => sum + bytes);
  assert.ok(fetchedBytes < 3000 * 32 * 1024, `${fetchedBytes}`);
});
