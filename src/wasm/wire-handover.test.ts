// Kernels with the same key hand each other decoded requests and entries of their caches.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { wrapSnappy } from '../wire/index.ts';
import {
  createKernel,
  decodeBody,
  decodeSeries,
  FakeHead,
  oneSample,
  readBatch,
} from '../../test/fixtures/wasm/wire-kernel.ts';
import { maxMs, minMs, writeRequest } from '../../test/fixtures/wasm/wire-requests.ts';
import { symbolizedRequest } from '../../test/fixtures/wasm/wire-symbols.ts';
import type { WireKernel } from './wire.ts';
import type { WireBatch } from './wire-batch.ts';

function allOf(batch: WireBatch, head: FakeHead): object {
  const { newSeriesCount, rejections, metadata } = batch;
  const read = readBatch(batch, head);
  const more = { histograms: batch.histograms(), starts: batch.starts(), exemplars: batch.exemplars() };
  return { ...read, ...more, newSeriesCount, rejections, metadata };
}

test('an adopted batch is the same as one that the kernel has decoded itself', async () => {
  const alone = createKernel();
  const front = createKernel();
  const adopting = createKernel();
  const head = new FakeHead();
  const request = fc.oneof(fc.tuple(writeRequest, fc.constant(1)), fc.tuple(symbolizedRequest, fc.constant(2)));
  const property = fc.property(request, ([bytes, version]) => {
    const body = wrapSnappy(bytes);
    // The second time, the series are known.
    for (let i = 0; i < 2; i++) {
      decodeBody(front, body, minMs, maxMs, version);
      const adopted = allOf(adopting.adoptBatch(front.copyBatch(), version), head);
      assert.deepEqual(adopted, allOf(decodeBody(alone, body, minMs, maxMs, version), head));
      const entries = adopting.takeNewEntries();
      if (entries) front.addEntries(entries);
    }
  });
  await fc.assert(property, { numRuns: 300 });
  assert.equal(adopting.cacheEntriesCount, alone.cacheEntriesCount);
});

const thousand = (kernel: WireKernel, first: number): WireBatch =>
  decodeSeries(kernel, ...Array.from({ length: 1000 }, (_, i) => oneSample('__name__', `m${first + i}`)));

test('a copy of a cache is complete, although the cache grows while it is copied', () => {
  const source = createKernel();
  const copy = createKernel();
  let count = 0;
  const addThousand = (): void => {
    const batch = thousand(source, count);
    for (let i = 0; i < 1000; i++) batch.setReference(i, count++);
  };
  for (let i = 0; i < 4; i++) addThousand();
  const bytesBefore = source.cacheBytes;
  for (let page: number | undefined = 0; page !== undefined;) {
    const { entries, nextPage } = source.entriesOfPages(page, 8);
    copy.addEntries(entries);
    page = nextPage;
    addThousand();
    copy.addEntries(source.takeNewEntries() as Uint8Array);
  }
  assert.ok(source.cacheBytes > bytesBefore, 'pages were split');
  for (let first = 0; first < count; first += 1000) {
    const { refs, partitions } = thousand(copy, first);
    assert.ok(refs.every((ref, i) => ref === first + i));
    assert.deepEqual(partitions, thousand(source, first).partitions);
  }
});

test('references that were cleared are not handed on', () => {
  const kernel = createKernel();
  decodeSeries(kernel, oneSample('__name__', 'm')).setReference(0, 1);
  kernel.clearReferences();
  assert.equal(kernel.takeNewEntries(), undefined);
});
