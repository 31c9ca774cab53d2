import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs } from '../../base/index.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { planMerges, sizeOf } from './plan.ts';

const window = { level: 3, startMs: 0, endMs: 32 * dayMs, minTimeMs: 0, maxTimeMs: 1, seriesCount: 1, tombstoneSeq: 0 };
const usual = {
  rangeOf: () => ({}),
  nowMs: 99 * dayMs,
  eager: false,
  mustRewrite: () => false,
  bytesMax: Infinity,
  layersMax: 32,
};

/** How often a sample is rewritten while an import fills a window. One merge runs at a time, `speed` times as fast as the import. */
function rewritesOfImport(generationsCount: number, lanesCount: number, speed: number): number {
  const generations = new Map<number, number>();
  let parts: PartEntry[] = [];
  let lastId = 0;
  let flushedCount = 0;
  let now = 0;
  let rewritten = 0;
  const add = (size: number) => parts.push({ ...window, id: ++lastId, samplesCount: size, sizeBytes: size });
  for (;;) {
    for (; flushedCount < Math.min(generationsCount, Math.floor(now)); flushedCount++) {
      for (let lane = 0; lane < lanesCount; lane++) {
        add(1);
        generations.set(lastId, flushedCount);
      }
    }
    const isFilling = flushedCount < generationsCount;
    const [plan] = planMerges({
      ...usual,
      parts,
      generationOf: ({ id }) => generations.get(id),
      isFilling: () => isFilling,
    });
    if (!plan && !isFilling) return rewritten / generationsCount / lanesCount;
    const size = sizeOf(plan?.inputs ?? []);
    parts = parts.filter((part) => !plan?.inputs.includes(part));
    if (plan) add(size);
    rewritten += size;
    now = plan ? now + size / lanesCount / speed : Math.floor(now) + 1;
  }
}

for (const lanesCount of [1, 8]) {
  test(`an import of 2,880 generations in ${lanesCount} lanes has a sample rewritten at most five times`, (t) => {
    for (const speed of [5, 1000]) {
      const rewritesCount = rewritesOfImport(2880, lanesCount, speed);
      t.diagnostic(`with merges at ${speed} times its speed: ${rewritesCount.toFixed(1)} times`);
      assert.ok(rewritesCount <= 5);
    }
  });
}
