// A large node cuts its series into lanes and ranges of labels. Its queries must not seem smaller for that.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Matcher } from '../../src/model/index.ts';
import { LimitedQueryControl } from '../../src/promql/index.ts';
import { startMs } from '../crash/world.ts';
import { AgedStore } from './aged-store.ts';
import { inSession } from './pods.ts';

test('the estimate counts each series once, in lanes, in their parts and in ranges', async () => {
  const seriesCount = 48;
  const store = await AgedStore.empty({ memory: { rangeSeriesMax: 12 }, limits: { lanesCount: 4, seriesForLanes: 0 } });
  const request = { matchers: [new Matcher('series', '!=', '')], startMs: 0, endMs: startMs };
  const estimate = () => inSession(store.world, (session) => session.countSeries([request], new LimitedQueryControl()));
  for (const timestampMs of [startMs - 2, startMs - 1]) {
    await store.write(Array.from({ length: seriesCount }, (_, series) => ({ series, timestampMs, bits: 1n })));
    assert.deepEqual(await estimate(), [seriesCount]);
    await store.flush();
    assert.deepEqual(await estimate(), [seriesCount]);
  }
  assert.equal((await store.parts()).length, 8);
  await store.run(store.world.storage.compactor.compactNow());
  assert.equal((await store.parts()).length, 5);
  assert.deepEqual(await estimate(), [seriesCount]);
});
