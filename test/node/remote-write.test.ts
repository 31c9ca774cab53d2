// Remote write 2.0 over HTTP. Its senders read the number of written samples from headers, and treat an answer without
// them as a failure.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { wrapSnappy } from '../../src/wire/index.ts';
import {
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  until,
  writeBody,
  writeHeaders,
} from '../fixtures/server/node.ts';
import { freeAddress } from '../support/ports.ts';

const headersOfSecond = {
  ...writeHeaders,
  'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
};
const kinds = ['samples', 'histograms', 'exemplars'];

const written = ({ headers }: Response): (string | null)[] =>
  kinds.map((kind) => headers.get(`x-prometheus-remote-write-${kind}-written`));

const post = ({ url }: TestNode, series: readonly SymbolizedSeries[]): Promise<Response> =>
  postWrite(url, wrapSnappy(encodeSymbolizedRequest(series)), headersOfSecond);

const sampleOf = (labels: Readonly<Record<string, string>>, timestampMs: number): SymbolizedSeries => ({
  labels: Object.entries(labels).flat(),
  timestampsMs: [timestampMs],
  values: Float64Array.of(3),
});

const exemplarOf = (traceId: string, timestampMs: number) => ({
  labels: ['trace_id', traceId],
  value: 0.5,
  timestampMs,
});

async function valuesOf({ url }: TestNode, query: string): Promise<string[]> {
  const response = await fetch(`${url}/api/v1/query?query=${encodeURIComponent(query)}`);
  const { data } = (await response.json()) as { data: { result: { value: [number, string] }[] } };
  return data.result.map(({ value }) => value[1]);
}

for (const what of ['alone', 'in a cluster']) {
  let running: TestNode;

  before(async () => {
    const options = what === 'alone' ? {} : { 'gossip-bind-addr': await freeAddress() };
    running = await startTestNode(undefined, options);
    await running.node.ready;
    await until(async () => (await postWrite(running.url, writeBody([]))).status === 204, 'writes are taken');
  });

  after(() => running.node.close());

  test(`a node ${what} reports how much of each kind was written, also if it was there before`, async () => {
    const nowMs = Date.now();
    const series = [
      sampleOf({ __name__: 'a', i: '1' }, nowMs),
      sampleOf({ __name__: 'a', i: '2' }, nowMs),
      { labels: ['__name__', 'a', 'i', '1'], exemplars: ['x', 'y'].map((id) => exemplarOf(id, nowMs)) },
    ];
    for (let i = 0; i < 2; i++) {
      const response = await post(running, series);
      assert.deepEqual([response.status, written(response)], [204, ['2', '0', '2']]);
    }
    assert.deepEqual(await valuesOf(running, 'a'), ['3', '3']);
    const alone = await post(running, series.slice(2));
    assert.deepEqual([alone.status, written(alone)], [204, ['0', '0', '2']], 'exemplars without samples');
    const answer = await fetch(`${running.url}/api/v1/query_exemplars?query=rate(a[5m])`);
    const exemplars = ['x', 'y'].map((id) => ({ labels: { trace_id: id }, value: '0.5', timestamp: nowMs / 1000 }));
    assert.deepEqual(await answer.json(), {
      status: 'success',
      data: [{ seriesLabels: { __name__: 'a', i: '1' }, exemplars }],
    });
    const first = await postWrite(running.url, writeBody([oneSample({ __name__: 'b' }, nowMs, 1)]));
    assert.deepEqual([first.status, written(first)], [204, [null, null, null]], 'senders of 1.0 would trust them');
  });

  test(`a node ${what} does not fail a write because of an exemplar`, async () => {
    const nowMs = Date.now();
    const exemplars = [exemplarOf('z'.repeat(200), nowMs), exemplarOf('z', nowMs)];
    const response = await post(running, [
      sampleOf({ __name__: 'd' }, nowMs),
      { labels: ['__name__', 'd'], exemplars },
    ]);
    assert.deepEqual([response.status, written(response)], [204, ['1', '0', '1']]);
    assert.equal(response.headers.get('x-timbala-skipped-samples'), null);
    const metrics = await (await fetch(`${running.url}/metrics`)).text();
    assert.match(metrics, /^timbala_rejected_samples_total\{reason="EXEMPLAR_INVALID"\} 1$/m);
  });

  test(`a node ${what} answers 400 to a partly invalid request, and stores the rest`, async () => {
    const nowMs = Date.now();
    const response = await post(running, [sampleOf({ __name__: 'c' }, nowMs), sampleOf({ nameless: 'x' }, nowMs)]);
    assert.deepEqual([response.status, written(response)], [400, ['1', '0', '0']]);
    assert.match(
      await response.text(),
      /^SAMPLES_SKIPPED: 1 samples .*series \{nameless="x"\}: the metric name is missing/,
    );
    assert.deepEqual(await valuesOf(running, 'c'), ['3']);
  });

  test(`a node ${what} reports that nothing of a refused request was written`, async () => {
    const corrupt = await postWrite(running.url, Uint8Array.of(120), headersOfSecond);
    assert.deepEqual([corrupt.status, written(corrupt)], [400, ['0', '0', '0']]);
    const packed = await postWrite(running.url, Uint8Array.of(0), { ...headersOfSecond, 'content-encoding': 'gzip' });
    assert.deepEqual([packed.status, written(packed)], [415, ['0', '0', '0']]);
  });
}
