// The rows kernel gives the bits of the plain functions, also for odd values, and for samples on the bounds of windows.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadTestModules } from '../../../test/fixtures/wasm/modules.ts';
import { casesCount, testRandom } from '../../../test/support/seeds.ts';
import type { SeededRandom } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { engineKernels } from '../../wasm/index.ts';
import { LimitedQueryControl, MemoryQueryable, PromqlEngine } from '../index.ts';

const oddValues = [0, -0, -3, Number.NaN, Infinity, -Infinity, 1e308, 5e-324];

function randomSeries(random: SeededRandom, startMs: number, unitMs: number) {
  const count = random.below(8) === 0 ? 2040 + random.below(20) : random.below(90);
  const [isOdd, stepMax] = [random.below(3) === 0, 1 + random.below(1000)];
  let [timeMs, value] = [startMs + unitMs * (random.below(40) - 20), random.below(3) * random.below(500)];
  const timestampsMs = Float64Array.from({ length: count }, () => (timeMs += unitMs * (1 + random.below(3) ** 3)));
  const values = timestampsMs.map(() => {
    if (isOdd && random.below(12) === 0) return oddValues[random.below(oddValues.length)] as number;
    return (value += random.below(stepMax) / 7);
  });
  return { timestampsMs, values };
}

test('selectors, rate, irate and increase have the same bits with the kernel and without', async (t) => {
  const [random, kernels] = [testRandom(), engineKernels(loadTestModules())];
  const fillRow = t.mock.method(kernels.rows, 'fillRow');
  const engines = [new PromqlEngine({ kernels }), new PromqlEngine()];
  const count = casesCount(150, 3000);
  for (let done = 0; done < count; done++) {
    const unitMs = [1, 7, 15_000][random.below(3)] as number;
    const startMs = [-50 * unitMs, 1_800_000_000_001][random.below(2)] as number;
    const storage = new MemoryQueryable();
    for (let index = 0; index < 4; index++) {
      const { timestampsMs, values } = randomSeries(random, startMs, unitMs);
      storage.append(Labels.of({ __name__: 'x', index: String(index) }), timestampsMs, values);
    }
    const range = `x[${unitMs * (1 + random.below(30))}ms]`;
    const stepMs = unitMs * (1 + random.below(9)) + random.below(2);
    const endMs = startMs + stepMs * (random.below(20) === 0 ? 2040 + random.below(20) : 14 + random.below(60));
    for (const text of ['x', ...['rate', 'irate', 'increase', 'last_over_time'].map((name) => `${name}(${range})`)]) {
      const query = { text, startMs, endMs, stepMs, lookbackDeltaMs: 5 * unitMs };
      const [fast, plain] = await Promise.all(
        engines.map((engine) => engine.rangeQuery(query, storage, new LimitedQueryControl())),
      );
      assert.deepEqual(fast, plain, JSON.stringify(query));
    }
  }
  assert.ok(fillRow.mock.calls.filter(({ result }) => result).length > 8 * count);
});
