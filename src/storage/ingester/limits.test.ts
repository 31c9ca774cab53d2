import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultIngesterLimits, limitReached } from './limits.ts';

function afterScrapes(
  scrapesCount: number,
  seriesCount: number,
  labelBytes: number,
  sampleBytes = 7,
): string | undefined {
  const samplesCount = scrapesCount * seriesCount;
  const seriesBytes = labelBytes * seriesCount;
  const logBytes = seriesBytes + sampleBytes * samplesCount;
  return limitReached(defaultIngesterLimits, { seriesCount, samplesCount, logBytes, seriesBytes });
}

test('a generation with millions of series lasts for 64 scrapes, also with long labels', () => {
  for (const seriesCount of [1e6, 2e6, 5e6]) {
    for (const labelBytes of [330, 1500]) {
      assert.equal(afterScrapes(63, seriesCount, labelBytes), undefined);
      assert.equal(afterScrapes(64, seriesCount, labelBytes), 'samples');
    }
  }
});

test('large samples and huge labels still end a generation by the size of its WAL', () => {
  assert.equal(afterScrapes(100, 10_000, 330, 500), undefined);
  assert.equal(afterScrapes(110, 10_000, 330, 500), 'log-size');
  assert.equal(afterScrapes(1, 110_000, 20_000), 'log-size');
});
