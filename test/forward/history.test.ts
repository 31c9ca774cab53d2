// What `timbala forward` sends of the stored series, and when it gives up.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../sim/clock.ts';
import { filesOf, writtenSamples } from '../../sim/scrape/written.ts';
import { mib, minuteMs, secondMs } from '../../src/base/index.ts';
import { HistorySender, holdSeries } from '../../src/forward/index.ts';
import { Labels, SampleBuffer } from '../../src/model/index.ts';
import { NodeHashes } from '../../src/node/index.ts';
import { type HttpClient, sleep } from '../../src/ports/index.ts';
import { type StreamedSeries, unwrapSnappy } from '../../src/wire/index.ts';
import { FloatChunkEncoder } from '../../src/wire/prometheus-chunks/index.ts';
import { forwarding, parsedFile, startMs } from './site.ts';
import { SnappyKernel } from '../../src/wasm/index.ts';
import { loadTestModule } from '../fixtures/wasm/modules.ts';

async function* stored(all: readonly Record<string, string>[], timeMs = 0): AsyncGenerator<StreamedSeries> {
  const samples = new SampleBuffer();
  samples.timestampsMs[0] = timeMs;
  samples.count = 1;
  for (const series of all) {
    const labels = Object.entries(series).map(([name, value]) => [Buffer.from(name), Buffer.from(value)] as const);
    yield { queryIndex: 0, labels, chunks: [...new FloatChunkEncoder().chunks(samples)] };
  }
}

/** Sends 100 series in each step, which take 50 requests. The receiver rejects the steps before `firstAccepted`. */
async function send(stepsCount: number, firstAccepted: number, body: string) {
  const clock = new SimClock(startMs);
  const stepMs = 10 * minuteMs;
  let requestsCount = 0;
  const post: HttpClient['post'] = async (_url, _type, request) => {
    requestsCount++;
    const [sample] = writtenSamples(unwrapSnappy(request as Uint8Array, mib));
    await sleep(clock, secondMs);
    return { status: (sample?.timeMs ?? 0) < firstAccepted * stepMs ? 400 : 204, headers: {}, body };
  };
  const file = parsedFile(JSON.stringify(forwarding({ central: { queue_config: { max_samples_per_send: 2 } } })));
  const sender = new HistorySender(file.settings.forward.entries[0] ?? assert.fail(), Labels.empty, {
    clock,
    client: { post, get: () => assert.fail(), lookUp: () => assert.fail() },
    files: filesOf(),
    hashes: new NodeHashes(),
    snappy: new SnappyKernel(loadTestModule('snappy')),
    userAgent: '',
    memoryBytes: mib,
  });
  const series = Array.from({ length: 100 }, (_, index) => ({ __name__: 'm', meter: `${index}` }));
  const sendAll = async (): Promise<void> => {
    for (let fromMs = 0; fromMs < stepsCount * stepMs; fromMs += stepMs)
      await sender.send(await holdSeries(stored(series, fromMs), true), { fromMs, toMs: fromMs });
  };
  const error = await clock.runUntil(sendAll().then(() => '', String));
  return { error, requestsCount, sentCount: sender.counts.sent };
}

test('the command soon stops if the receiver rejects everything, whether it blames the samples or not', async () => {
  for (const body of ['out of bounds', 'no such path']) {
    const { error, requestsCount } = await send(1000, Infinity, body);
    assert.match(error, new RegExp(`FORWARD_INCOMPLETE.*${body}`));
    assert.ok(requestsCount < 600, `${requestsCount} requests`);
  }
});

test('the later part of a range is sent if only its beginning is too old', async () => {
  const { error, sentCount } = await send(8, 5, 'out of bounds');
  assert.deepEqual([error, sentCount], ['', 300]);
});

test('the metrics of a node are left out unless a job scrapes it, but not the results of rules about them', async () => {
  const countOf = async (names: readonly string[], withOwnMetrics = false): Promise<number> => {
    const all = names.map((name) => ({ __name__: name, instance: 'a', job: 'timbala' }));
    return (await holdSeries(stored(all), withOwnMetrics)).length;
  };
  const own = ['up', 'timbala_head_series', 'process_start_time_seconds'];
  assert.deepEqual([await countOf(own), await countOf(own, true)], [0, 3]);
  assert.equal(await countOf([...own, 'ALERTS', 'instance:timbala_writes:rate5m']), 2);
  assert.equal(await countOf([...own, 'scrape_duration_seconds']), 4);
});
