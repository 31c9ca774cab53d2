// Panels that rollups serve ask the bucket for nothing, not even at the edges of their range, of its stretches and of parts.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs, secondMs } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { difference, outcome, reference, type WithView } from '../long-range/outcomes.ts';
import { withView, writeHistory } from '../long-range/store.ts';
import { BucketStore, oldMs } from './store.ts';

test('steps on whole hours make no request, and give the answers of the samples', async () => {
  const store = await BucketStore.filled({ windowsMs: [] });
  const intervalMs = 15 * secondMs;
  const series = (phaseMs: number) => ({
    labels: Labels.of({ __name__: 'total', phase: `${phaseMs}` }),
    points: Array.from({ length: (4 * dayMs) / intervalMs }, (_, i) => ({
      timeMs: oldMs - 2 * dayMs + i * intervalMs + phaseMs,
      value: 3 * i,
    })),
  });
  await writeHistory(store.world, [0, 1, 7000].map(series));
  await store.flush();
  await store.run(store.compactor.compactNow());
  await store.configure();
  assert.equal(store.moves.partsCount, 2);
  const range = { startMs: oldMs - dayMs, endMs: oldMs + 42 * hourMs, stepMs: 6 * hourMs };
  const asked: string[] = [];
  for (const text of [
    'rate(total[6h15s])',
    'increase(total[6h])',
    'max_over_time(total[6h15s])',
    'avg_over_time(total[6h15s])',
    'total',
    'rate(total[1h])',
  ]) {
    for (const stretchMs of [Infinity, dayMs]) {
      const cold = await store.copy();
      const viewed: WithView = (ask) => withView(cold.world, ask);
      const found = await outcome(viewed, { stretchMs }, { text, ...range });
      if (cold.bucket.requests.length > 0) asked.push(`${text} in stretches of ${stretchMs}`);
      assert.equal(difference(found, await outcome(viewed, reference, { text, ...range }), 1e-12), undefined, text);
    }
  }
  assert.deepEqual(asked, []);
});
