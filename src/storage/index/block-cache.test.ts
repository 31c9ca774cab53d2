import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PartCaches } from './block-cache.ts';

test('a block that was just read is gone when it is replaced, pushed out or forgotten', () => {
  const key = 2 ** 32 + 5;
  const block = { sizeBytes: 60 };
  const other = { sizeBytes: 70 };
  const after = (change: (caches: PartCaches) => void): unknown => {
    const caches = new PartCaches({ bytesMax: 200 });
    caches.set(key, block);
    assert.equal(caches.get(key), block);
    change(caches);
    return caches.get(key);
  };
  assert.equal(
    after((caches) => caches.set(key, other)),
    other,
  );
  assert.equal(
    after((caches) => caches.set(key, { sizeBytes: 1000 })),
    undefined,
  );
  assert.equal(
    after((caches) => caches.set(key + 1, other)),
    undefined,
  );
  assert.equal(
    after((caches) => caches.forget(new Set([1]))),
    undefined,
  );
});

test('each of thousands of keys finds its own block', () => {
  const caches = new PartCaches();
  const blocks = Array.from({ length: 5000 }, (_, i) => ({
    key: (i % 50) * 2 ** 32 + Math.floor(i / 50),
    sizeBytes: 1,
  }));
  for (const block of blocks) caches.set(block.key, block);
  for (const block of [...blocks, ...blocks.toReversed()]) assert.equal(caches.get(block.key), block);
});

test('a thread can open any number of files in its life, and none gets the serial of one that is still open', () => {
  const caches = new PartCaches({ bytesMax: 200 });
  const open = caches.takeSerial();
  for (let i = 0; i < 2200; i++) {
    const serials = new Set(Array.from({ length: 1000 }, () => caches.takeSerial()));
    assert.ok(serials.size === 1000 && !serials.has(open));
    assert.ok(Number.isSafeInteger((Math.max(...serials) + 1) * 2 ** 32 - 1));
    caches.forget(serials);
  }
});
