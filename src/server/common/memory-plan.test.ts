import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { gib, mib } from '../../base/index.ts';
import { WireKernel } from '../../wasm/index.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { memoryBytesMin, planMemory } from './memory-plan.ts';

/** Sum of all parts of a plan, without the memory of an idle node. */
function sumOf(plan: ReturnType<typeof planMemory>): number {
  const ofWorker = 1.5 * plan.queryCacheBytesMax + plan.querySumsBytesMax;
  const ofWrites = 2 * plan.headBytesMax + (1 + plan.frontsCount) * plan.seriesCacheBytesMax + plan.pendingBytesMax;
  const writingCount = plan.writersCount === 0 ? 1 : Math.max(2, plan.writersCount);
  const ofParts = writingCount * (plan.partIndexBytesMax + plan.mergeCacheBytesMax) + plan.writersCount * 32 * mib;
  // The piece worker and the share worker may both have helpers.
  const ofHelpers = 2 * plan.pieceHelpersCount * (32 * mib + plan.pieceCacheBytesMax);
  return ofWrites + ofParts + ofHelpers + plan.queryWorkersMax * ofWorker + plan.queryBudget.bytesMax;
}

test('the parts of a plan leave memory for the node itself, whatever the limit and the processors', () => {
  for (const memoryBytes of [memoryBytesMin, 512 * mib, gib, 2 * gib, 8 * gib, 64 * gib, 512 * gib]) {
    for (const processorsCount of [1, 2, 8, 64]) {
      const plan = planMemory(memoryBytes, processorsCount);
      const leftBytes = memoryBytes - sumOf(plan);
      assert.ok(leftBytes >= 256 * mib, `${memoryBytes / mib} MiB leave ${leftBytes / mib} MiB`);
      assert.ok(plan.headBytesMax >= 16 * mib);
      assert.ok(plan.queryBudget.queryBytesMax >= 16 * mib);
      assert.ok(plan.queriesActiveMax >= plan.queryWorkersMax);
    }
  }
});

const machines = fc.record({
  memoryBytes: fc.integer({ min: 0, max: 1000 }).map((step) => Math.floor(memoryBytesMin * 1.005 ** step)),
  processorsCount: fc.integer({ min: 1, max: 32 }),
  isClustered: fc.boolean(),
  isScraping: fc.boolean(),
});

test('more memory or more processors never lower what one query or read may use', async () => {
  const property = fc.property(machines, fc.nat(1024), fc.nat(64), (machine, moreMib, moreProcessors) => {
    const { memoryBytes, processorsCount, isClustered, isScraping } = machine;
    const budgetOf = (bytes: number, count: number) =>
      planMemory(bytes, count, isClustered, undefined, isScraping).queryBudget;
    const small = budgetOf(memoryBytes, processorsCount);
    const large = budgetOf(memoryBytes + moreMib * mib, processorsCount + moreProcessors);
    assert.ok(large.queryBytesMax >= small.queryBytesMax);
    assert.ok(large.answerBytesMax >= small.answerBytesMax);
  });
  await fc.assert(property, { numRuns: 5000 });
});

test('the largest query fits beside the reserves, and into the heap of its thread', async () => {
  const property = fc.property(machines, ({ memoryBytes, processorsCount, isClustered, isScraping }) => {
    const { queryBudget: budget, heaps } = planMemory(memoryBytes, processorsCount, isClustered, undefined, isScraping);
    const { client, rule, read } = budget.reservedBytes;
    assert.ok(budget.queryBytesMax + budget.forSmallBytes + rule + read < budget.bytesMax);
    assert.ok(!isClustered || budget.answerBytesMax + client + rule < budget.bytesMax);
    assert.ok(Math.max(budget.queryBytesMax, budget.answerBytesMax) < budget.threadBytesMax);
    for (const heap of [heaps.query, heaps.replica])
      assert.ok(budget.threadBytesMax < heap.maxOldGenerationSizeMb * mib);
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('a replay into lanes has a thread for each further processor, up to one for each lane', () => {
  const planned = (memoryGib: number, processorsCount: number): number =>
    planMemory(memoryGib * gib, processorsCount).replayThreadsCount;
  assert.deepEqual([planned(24, 1), planned(24, 2), planned(64, 8), planned(64, 32), planned(1, 32)], [0, 1, 7, 16, 0]);
});

test('the head grows with the memory, in lanes of at most 2 GiB, and gets threads from eight processors on', () => {
  const planned = (memoryGib: number, processorsCount: number): number[] => {
    const plan = planMemory(memoryGib * gib, processorsCount);
    return [Math.round((10 * plan.headBytesMax) / gib) / 10, plan.lanesCount, plan.laneThreadsCount];
  };
  assert.deepEqual(planned(1, 32), [0.1, 1, 0]);
  assert.deepEqual(planned(8, 4), [1.2, 1, 0]);
  assert.deepEqual(planned(8, 8), [1.2, 2, 2]);
  assert.deepEqual(planned(24, 2), [4.9, 4, 0]);
  assert.deepEqual(planned(64, 32), [16.9, 16, 8]);
  assert.deepEqual(planned(1024, 256), [64, 32, 32]);
});

test('a number of lanes that the operator sets holds, if there is memory for it', () => {
  const { headBytesMax, lanesCount, areLanesFixed } = planMemory(64 * gib, 32, false, 1);
  assert.deepEqual([headBytesMax, lanesCount, areLanesFixed], [2 * gib, 1, true]);
  assert.throws(() => planMemory(gib, 2, false, 8), { code: 'OPTION_INVALID', message: /memory for 4/ });
});

test('queries of a large machine get fixed sizes, and not more', () => {
  const plan = planMemory(64 * gib, 4);
  assert.equal(plan.queryCacheBytesMax, 256 * mib);
  assert.equal(plan.queryBudget.queryBytesMax, planMemory(512 * gib, 4).queryBudget.queryBytesMax);
  assert.equal(plan.queriesActiveMax, 20);
  assert.equal(plan.queryWorkersMax, 2);
});

test('the limit of one query grows with the memory, and not with the processors', () => {
  const limitsOf = (processorsCount: number): number[] =>
    [8, 24, 64].map((count) => Math.round(planMemory(count * gib, processorsCount).queryBudget.queryBytesMax / mib));
  for (const count of [2, 32]) assert.deepEqual(limitsOf(count), [1167, 3186, 4915]);
});

test('fronts need eight processors and some memory, and their caches hold 30 million series on a large machine', () => {
  const counts = [1, 7, 8, 12, 64].map((processorsCount) => planMemory(64 * gib, processorsCount).frontsCount);
  assert.deepEqual(counts, [0, 0, 2, 3, 3]);
  assert.deepEqual([planMemory(2 * gib, 32).frontsCount, planMemory(4 * gib, 32).frontsCount], [0, 2]);
  assert.ok(planMemory(64 * gib, 32).seriesCacheBytesMax > 30e6 * 30);
});

test('writers get a third of the processors, as far as there is memory for them', () => {
  const counts = [1, 2, 3, 8, 32].map((processorsCount) => planMemory(64 * gib, processorsCount).writersCount);
  assert.deepEqual(counts, [0, 0, 1, 2, 10]);
  assert.deepEqual([planMemory(gib, 32).writersCount, planMemory(4 * gib, 32).writersCount], [0, 4]);
});

test('pieces get a thread for each processor, as far as there is memory for them', () => {
  const planned = (memoryGib: number, processorsCount: number): number =>
    1 + planMemory(memoryGib * gib, processorsCount, true).pieceHelpersCount;
  assert.deepEqual([planned(24, 1), planned(24, 2), planned(26, 4), planned(64, 8)], [1, 2, 4, 8]);
  assert.deepEqual([planned(1, 32), planned(2, 3), planned(5, 3), planned(16, 16)], [1, 1, 2, 7]);
});

test('a decoder with a full cache stays well below the size at which V8 collects garbage without a pause', () => {
  for (const memoryBytes of [memoryBytesMin, 512 * mib, 800 * mib, gib, 24 * gib, 64 * gib, 512 * gib]) {
    const plan = planMemory(memoryBytes, 32);
    const limits = { decompressedBytesMax: plan.requestBytesMax };
    const reserved = new WireKernel(loadTestModule('wire'), { fill: () => undefined }, limits).bodyBuffer(0).buffer;
    for (const { maxOldGenerationSizeMb } of [plan.heaps.ingester, plan.heaps.front]) {
      const leftMib = 2 * maxOldGenerationSizeMb - (reserved.byteLength + plan.seriesCacheBytesMax) / mib;
      assert.ok(leftMib >= 200, `${leftMib} MiB are left with ${memoryBytes / mib} MiB`);
    }
  }
});
