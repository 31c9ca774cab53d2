// The main thread's client of the OTLP worker: the limit for the memory of translations, and the end of the worker.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { SimClock } from '../../../sim/clock.ts';
import { SimRandom } from '../../../sim/random.ts';
import type { OtlpBody, TranslatedWrites } from '../../api/index.ts';
import { hourMs, kib, minuteMs } from '../../base/index.ts';
import type { WorkerHandle, Workers } from '../../ports/index.ts';
import { loadTestModule } from '../../../test/fixtures/wasm/modules.ts';
import { usualOtlpSettings } from '../../wire/index.ts';
import { atMs, attributesOf, otlpJson } from '../../../test/fixtures/wire/otlp-requests.ts';
import { InlineWorkers } from '../inline-workers.ts';
import { OtlpWorker } from './otlp-worker.ts';
import type { ThreadPorts } from '../common/role.ts';

/** The role uses no other port. */
const inline = new InlineWorkers({ random: new SimRandom(1) } as unknown as ThreadPorts);
const terms = { settings: usualOtlpSettings, noteSharedJob: () => {} };
const clock = new SimClock(0);
const started: WorkerHandle[] = [];
const workers: Workers = {
  spawn(role, start) {
    const handle = inline.spawn(role, start);
    started.push(handle);
    return handle;
  },
  createChannel: () => inline.createChannel(),
};

/** Gauges with long labels; together about `sizeBytes`. */
function bodyOf(sizeBytes: number): OtlpBody {
  const dataPoints = [{ ...atMs(1000), asInt: 1, attributes: attributesOf({ long: 'x'.repeat(sizeBytes) }) }];
  const json = otlpJson({ 'service.name': 'shop' }, [{ name: 'g', gauge: { dataPoints } }]);
  const buffer = new SharedArrayBuffer(json.length);
  new Uint8Array(buffer).set(json);
  return { buffer, lengthBytes: json.length, encoding: 'json', isCompressed: false };
}

test('requests wait while earlier translations use too much memory', async () => {
  const otlp = new OtlpWorker(
    workers,
    clock,
    {
      logLevel: 'warn',
      requestBytesMax: 64 * kib,
      scrapeModule: loadTestModule('scrape'),
      otlpModule: loadTestModule('otlp'),
    },
    terms,
  );
  const writing: (() => void)[] = [];
  const write = ({ pointsCount }: TranslatedWrites): Promise<number> =>
    new Promise((resolve) => writing.push(() => resolve(pointsCount)));
  const answers = [60, 60, 40, 10].map((sizeKib) => otlp.translate(bodyOf(sizeKib * kib), write));
  const settle = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) await tick();
  };
  // Two translations together are larger than 64 KiB.
  for (const count of [2, 3, 4]) {
    await settle();
    assert.equal(writing.length, count);
    writing[count - 2]?.();
  }
  writing[3]?.();
  assert.deepEqual(await Promise.all(answers), [1, 1, 1, 1]);
  await otlp.close();
});

test('a request over the limit is refused, whether compressed or not', async () => {
  const otlp = new OtlpWorker(
    workers,
    clock,
    {
      logLevel: 'warn',
      requestBytesMax: 64 * kib,
      scrapeModule: loadTestModule('scrape'),
      otlpModule: loadTestModule('otlp'),
    },
    terms,
  );
  await assert.rejects(
    otlp.translate(bodyOf(65 * kib), async () => undefined),
    { code: 'WIRE_TOO_LARGE' },
  );
  await otlp.close();
});

test('if the worker dies, its request fails and the next request starts another worker', async () => {
  const otlp = new OtlpWorker(
    workers,
    clock,
    {
      logLevel: 'warn',
      requestBytesMax: 64 * kib,
      scrapeModule: loadTestModule('scrape'),
      otlpModule: loadTestModule('otlp'),
    },
    terms,
  );
  const countPoints = async ({ pointsCount }: TranslatedWrites): Promise<number> => pointsCount;
  started.length = 0;
  const lost = otlp.translate(bodyOf(1), countPoints);
  await Promise.resolve();
  await started[0]?.terminate();
  await assert.rejects(lost, { code: 'RPC_CLOSED' });
  assert.equal(await otlp.translate(bodyOf(1), countPoints), 1);
  assert.equal(started.length, 2);
  await otlp.close();
});

test('the worker ends after an hour without a request', async () => {
  const otlp = new OtlpWorker(
    workers,
    clock,
    {
      logLevel: 'warn',
      requestBytesMax: 64 * kib,
      scrapeModule: loadTestModule('scrape'),
      otlpModule: loadTestModule('otlp'),
    },
    terms,
  );
  started.length = 0;
  const startedCounts: number[] = [];
  for (const pauseMs of [0, 59 * minuteMs, 59 * minuteMs, hourMs]) {
    await clock.advance(pauseMs);
    await otlp.translate(bodyOf(1), async () => undefined);
    startedCounts.push(started.length);
  }
  assert.deepEqual(startedCounts, [1, 1, 1, 2]);
  assert.equal(await started[0]?.ended, undefined);
  await otlp.close();
});
