// Compares queries with and without the kernel. The results must be equal in every bit, whichever series the kernel takes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testRandom } from '../../../test/support/seeds.ts';
import { SeededRandom } from '../../base/index.ts';
import { type Buckets, decodeHistogram, encodeHistogram, Labels, type NativeHistogram } from '../../model/index.ts';
import { engineKernels, HistogramsKernel } from '../../wasm/index.ts';
import { loadTestModule, loadTestModules } from '../../../test/fixtures/wasm/modules.ts';
import { PromqlEngine } from '../engine.ts';
import { MemoryQueryable } from '../memory-queryable.ts';
import { LimitedQueryControl } from '../query-control.ts';
import type { GrowthKernel } from './growing-rates.ts';

const kernel = new HistogramsKernel(loadTestModule('histograms'));

function grown(random: SeededRandom, { indexes, counts }: Buckets, lowest: number): Buckets {
  const byIndex = new Map(indexes.map((index, i) => [index, counts[i] as number]));
  for (let left = random.below(4); left > 0; left--) {
    const index = lowest + random.below(5) ** 4;
    byIndex.set(index, (byIndex.get(index) ?? 0) + 1 + random.below(2 ** (1 + random.below(30))));
  }
  const sorted = [...byIndex].toSorted(([a], [b]) => a - b);
  return { indexes: sorted.map(([index]) => index), counts: sorted.map(([, count]) => count) };
}

const withoutLast = ({ indexes, counts }: Buckets): Buckets => ({
  indexes: indexes.slice(0, -1),
  counts: counts.slice(0, -1),
});
const halved = ({ indexes, counts }: Buckets): Buckets => ({
  indexes,
  counts: counts.map((count) => Math.ceil(count / 2)),
});

/** Each makes a histogram unusual in one way. */
const changes: readonly ((usual: NativeHistogram) => Partial<NativeHistogram>)[] = [
  ({ positive }) => ({ positive: withoutLast(positive) }),
  ({ negative }) => ({ negative: withoutLast(negative) }),
  ({ positive }) => ({ positive: halved(positive) }),
  ({ negative }) => ({ negative: halved(negative) }),
  () => ({ count: 0 }),
  () => ({ zeroCount: 0 }),
  () => ({ schema: 1 }),
  () => ({ zeroThreshold: 2 ** -30 }),
  () => ({ isGauge: true }),
  () => ({ isReset: true }),
  () => ({ hasFloatCounts: true }),
  () => ({ sum: NaN }),
  () => ({ count: 2 ** 52 }),
];

function seriesOf(random: SeededRandom): Uint8Array[] {
  const lowest = random.below(40) - 30;
  const empty = { indexes: [], counts: [] };
  // With a threshold of 1, some buckets lie within the zero bucket.
  const shape = { schema: 2, zeroThreshold: random.below(6) === 0 ? 1 : 2 ** -128, customBounds: [] };
  const flags = { hasFloatCounts: false, isGauge: false, isReset: false };
  let last: NativeHistogram = { ...shape, ...flags, count: 0, zeroCount: 0, sum: 0, positive: empty, negative: empty };
  return Array.from({ length: 1 + random.below(25) }, () => {
    const positive = grown(random, last.positive, lowest);
    const negative = grown(random, last.negative, lowest);
    const zeroCount = last.zeroCount + random.below(3);
    const count = [...positive.counts, ...negative.counts].reduce((sum, each) => sum + each, zeroCount);
    last = { ...last, positive, negative, zeroCount, count, sum: last.sum + (random.below(2000) - 500) / 7 };
    const change = random.below(20) === 0 ? changes[random.below(changes.length)] : undefined;
    return encodeHistogram({ ...last, ...change?.(last) });
  });
}

test('rate and increase of histograms are the same with the kernel', async () => {
  const random = testRandom();
  const verdicts: boolean[] = [];
  const growth: GrowthKernel = {
    haveOnlyGrown(encoded) {
      verdicts.push(kernel.haveOnlyGrown(encoded));
      return verdicts.at(-1) as boolean;
    },
    subtract: (last, first) => kernel.subtract(last, first),
  };
  const fast = new PromqlEngine({ kernels: { ...engineKernels(loadTestModules()), growth } });
  for (let round = 0; round < 150; round++) {
    const queryable = new MemoryQueryable();
    for (const name of ['a', 'b', 'c']) {
      const encoded = seriesOf(random);
      let timeMs = 0;
      const timestampsMs = encoded.map(() => (timeMs += 1000 * (1 + random.below(20))));
      const floatsMs = new Float64Array(random.below(10) === 0 ? [50_500] : []);
      queryable.append(Labels.of({ __name__: 'm', name }), floatsMs, floatsMs.slice(), { timestampsMs, encoded });
    }
    const range = `m[${1 + random.below(120)}s]`;
    for (const text of [`rate(${range})`, `sum(increase(${range}))`, `histogram_avg(rate(${range}))`]) {
      const query = { text, startMs: 0, endMs: 300_000, stepMs: 1000 * (10 + random.below(30)) };
      const [found, expected] = await Promise.all(
        [fast, new PromqlEngine()].map((engine) => engine.rangeQuery(query, queryable, new LimitedQueryControl())),
      );
      assert.deepEqual(found, expected, `${text} in round ${round}`);
    }
  }
  for (const verdict of [true, false]) assert.ok(verdicts.filter((each) => each === verdict).length > 300);
});

test('the kernel takes no bytes that cannot be decoded', () => {
  const random = testRandom(2);
  for (const whole of Array.from({ length: 30 }, () => seriesOf(random)).flat()) {
    assert.ok(!kernel.haveOnlyGrown([whole.subarray(0, random.below(whole.length))]));
    const damaged = whole.with(random.below(whole.length), random.below(256));
    if (kernel.haveOnlyGrown([damaged])) decodeHistogram(damaged);
  }
  for (const length of [16 * 1024, 16 * 1024 + 1]) {
    assert.ok(!kernel.haveOnlyGrown([new Uint8Array(length).fill(1, 24).fill(255, 21, 23).with(23, 127)]));
  }
});
