import assert from 'node:assert/strict';
import { test } from 'node:test';
import snappy from 'snappyjs';
import { ScrapeBody, seriesPerScrape } from './fleet.ts';
import { uvarint } from './write-request.ts';

test('each series of a scrape has its target, its time, and labels of its own', () => {
  const body = new ScrapeBody();
  body.of(7, 0, 1_700_000_000_000);
  const timeMs = 1_800_000_000_123;
  const message = Buffer.from(snappy.uncompress(body.of(1_234_567, 3, timeMs)));
  const length = message.length / seriesPerScrape;
  const labels = new Set<string>();
  for (let index = 0; index < seriesPerScrape; index++) {
    const field = message.subarray(index * length, (index + 1) * length);
    assert.ok(field.includes('host-1234567.') && field.includes('shop-1234567'));
    assert.deepEqual([...field.subarray(-6)], uvarint(timeMs));
    assert.equal(field.readDoubleLE(length - 15), index + 3 * ((index + 1_234_567) % 97));
    labels.add(field.toString('latin1', field.indexOf('cluster'), length - 16));
  }
  assert.equal(labels.size, seriesPerScrape);
});
