// When fronts start and end, and what they know. test/engine/fronts.long.test.ts has them in a whole storage.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SimClock } from '../../../sim/clock.ts';
import { SimRandom } from '../../../sim/random.ts';
import { kib, minuteMs, secondMs } from '../../base/index.ts';
import type { Log } from '../../ports/index.ts';
import { loadTestModules } from '../../../test/fixtures/wasm/modules.ts';
import { oneSample } from '../../../test/fixtures/wasm/wire-kernel.ts';
import { encodeSymbolizedRequest } from '../../../test/fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../wire/index.ts';
import { Decoder } from './decoder.ts';
import type { SentRequest } from './front.ts';
import { HeldFronts } from '../../../test/fixtures/storage/fronts.ts';

function requestOf(metric: string, count = 300): SentRequest {
  const metadata = { type: 1, help: `About ${metric}.`, unit: '' };
  const series = Array.from({ length: count }, (_, i) => ({ ...oneSample('__name__', metric, 'i', `${i}`), metadata }));
  return {
    body: wrapSnappy(encodeSymbolizedRequest(series)),
    minMs: -Infinity,
    maxMs: Infinity,
    version: 2,
    tenant: 'default',
  };
}

function open() {
  const clock = new SimClock(0);
  const load = { share: 0 };
  const warnings: string[] = [];
  const warn = (event: string): void => void warnings.push(event);
  const log: Log = { debug: () => undefined, info: () => undefined, warn, error: warn, child: () => log };
  const fronts = new HeldFronts(clock);
  const helps: string[] = [];
  const limits = { wire: { bodyBytesMax: 256 * kib, decompressedBytesMax: 256 * kib } };
  const ports = { clock, log, random: new SimRandom(1), modules: loadTestModules() };
  const decoder = new Decoder({ ...ports, limits, fronts: { count: 2, spawn: fronts.spawn } }, load, (entries) =>
    helps.push(...entries.map(({ help }) => help)),
  );
  let nextRef = 0;
  /** Resolves with the number of new series. */
  const store = async (request: SentRequest): Promise<number> =>
    decoder.inTurn(request, () => {
      const batch = decoder.decode(request);
      for (let i = 0; i < batch.newSeriesCount; i++) batch.setReference(i, nextRef++);
      return batch.newSeriesCount;
    });
  /** Gives each front one request for this metric. The ingester could not decode them itself any more. */
  const storeByFronts = async (metric: string): Promise<number[]> => {
    const requests = [requestOf(metric), requestOf(metric)];
    const counts = Promise.all(requests.map(store));
    await setImmediate();
    assert.ok(fronts.running.every(({ answers }) => answers.length > 0));
    for (const { body } of requests) body.fill(0xff);
    await fronts.answerAll();
    return counts;
  };
  const start = async (): Promise<void> => {
    load.share = 0.5;
    await store(requestOf('first'));
    await fronts.answerAll();
  };
  return { clock, warnings, load, fronts, helps, decoder, store, storeByFronts, start };
}

test('fronts start when the ingester is busy with long requests, and end when they are no longer needed', async () => {
  const { clock, warnings, load, fronts, store, storeByFronts, start } = open();
  load.share = 0.49;
  await store(requestOf('a'));
  load.share = 1;
  await store(requestOf('a', 10));
  assert.equal(fronts.running.length, 0);
  await start();
  await storeByFronts('a');
  load.share = 0.1;
  await clock.advance(19 * minuteMs);
  await storeByFronts('a');
  await clock.advance(minuteMs);
  assert.equal(fronts.running.length, 0);
  assert.equal(await store(requestOf('a')), 0);
  assert.deepEqual(warnings, []);
});

test('all fronts know the series from before their start and those that others have decoded, until the head is replaced', async () => {
  const { decoder, store, storeByFronts, start } = open();
  await start();
  assert.deepEqual(await storeByFronts('first'), [0, 0]);
  assert.deepEqual(await storeByFronts('both'), [300, 300]);
  assert.deepEqual(await storeByFronts('both'), [0, 0]);
  // Short requests, which the ingester decodes itself.
  for (let count = 1; count <= 20; count++) assert.equal(await store(requestOf('short', count)), 1);
  assert.deepEqual(await storeByFronts('short'), [280, 280]);
  await store(requestOf('unsent', 20));
  decoder.clearReferences();
  assert.deepEqual(await storeByFronts('unsent'), [300, 300]);
  assert.deepEqual(await storeByFronts('first'), [300, 300]);
});

test('a batch is not used if the head is replaced at the beginning of its turn', async () => {
  const { decoder, fronts, start } = open();
  await start();
  const request = requestOf('first');
  const count = decoder.inTurn(request, () => {
    decoder.clearReferences();
    return decoder.decode(request).newSeriesCount;
  });
  assert.equal(await fronts.answerAll(), 1);
  assert.equal(await count, 300);
});

test('a request is decoded again if its front dies, and another front starts later', async () => {
  const { clock, warnings, fronts, store, storeByFronts, start } = open();
  await start();
  const counts = Promise.all(Array.from({ length: 12 }, () => store(requestOf('first'))));
  await setImmediate();
  assert.deepEqual(
    fronts.running.map(({ answers }) => answers.length),
    [4, 4],
  );
  while (fronts.running[0]) fronts.running[0].die();
  assert.deepEqual(new Set(await counts), new Set([0]));
  assert.deepEqual(warnings, ['front-ended', 'front-ended']);
  await start();
  assert.equal(fronts.running.length, 0);
  await clock.advance(10 * secondMs);
  await start();
  assert.deepEqual(await storeByFronts('first'), [0, 0]);
});

test('metadata that a front has handed out is kept, even if its request is refused', async () => {
  const { decoder, fronts, helps, start } = open();
  await start();
  const refusal = decoder.inTurn(requestOf('refused'), () => Promise.reject(new Error('busy')));
  await Promise.all([assert.rejects(refusal as Promise<unknown>, /busy/), fronts.answerAll()]);
  assert.deepEqual(helps, ['About first.', 'About refused.']);
});
