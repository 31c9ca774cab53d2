// What a query worker keeps of the parts that it has read must not grow with their number.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { dayMs, mib } from '../../src/base/index.ts';
import { Labels } from '../../src/model/index.ts';
import { createInlineChannel } from '../../src/ports/index.ts';
import { LimitedQueryControl, PromqlEngine } from '../../src/promql/index.ts';
import { Reader } from '../../src/storage/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../src/wire/index.ts';
import { SimRandom } from '../../sim/random.ts';
import { modules, quietLog } from '../crash/world.ts';
import { firstMs } from './history.ts';
import { openStore } from './store.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

async function usedBytes(): Promise<number> {
  await setImmediate();
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

test('after a query of each of many months, a reader keeps little more than its cache', async () => {
  const monthsCount = 16;
  const podsCount = 1000;
  const cacheBytes = 2 * mib;
  const { storage, clock, disk } = await openStore();
  const timesMs = Array.from({ length: monthsCount }, (_, month) => firstMs - 32 * dayMs * month);
  for (const timeMs of timesMs) {
    const series = Array.from({ length: podsCount }, (_, pod) => ({
      labels: Labels.of({ __name__: 'cpu_total', job: 'kubelet', pod: `pod-${timeMs}-${pod}` }).pairs,
      timestampsMs: [timeMs - pod],
      values: Float64Array.of(1),
    }));
    await clock.runUntil(storage.ingester.write(wrapSnappy(encodeWriteRequest(series))));
    await clock.runUntil(storage.ingester.flushNow());
  }
  const [ingester, ofIngester] = createInlineChannel();
  const [compactor, ofCompactor] = createInlineChannel();
  storage.ingester.serve(ofIngester);
  storage.compactor.serve(ofCompactor);
  const ports = { disk, clock, random: new SimRandom(1), log: quietLog, modules };
  const reader = await Reader.open({ ...ports, ingester, compactor, caches: { bytesMax: cacheBytes } });
  const ask = async (timeMs: number): Promise<void> => {
    const session = reader.openSession();
    const query = { text: 'sum(cpu_total{pod=~"pod.*[0-9]"})', timeMs };
    const { value } = await clock.runUntil(new PromqlEngine().instantQuery(query, session, new LimitedQueryControl()));
    session.close();
    assert.equal(value.kind === 'vector' && value.values[0], podsCount);
  };
  await ask(firstMs);
  const before = await usedBytes();
  for (const timeMs of timesMs) await ask(timeMs);
  const grownBytes = (await usedBytes()) - before;
  assert.ok(grownBytes < 3 * cacheBytes, `${(grownBytes / mib).toFixed(1)} MiB more`);
  reader.close();
});
