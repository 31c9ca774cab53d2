// /federate of a node and of a real Prometheus that hold the same samples: the same bytes, in the text format and in protobuf. Then a
// real Prometheus scrapes a node, and has what the node has.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { type NativeHistogram, staleMarkerHigh, staleMarkerLow } from '../../src/model/index.ts';
import { postWrite } from '../fixtures/server/node.ts';
import { encodeHistogramMessage, encodeLabelFields, WriteRequestBuilder, wrapSnappy } from '../../src/wire/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { metricKey, PrometheusApi } from '../support/prometheus-api.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';
import { skipReason } from './pair.ts';

const prometheus = findPrometheus(3, false);
const scrapedMaxMs = 20 * secondMs;

type Value = number | NativeHistogram | 'stale';
/** Labels, and samples with their age. */
type Series = readonly [labels: Readonly<Record<string, string>>, ...samples: (readonly [ageMs: number, Value])[]];

const histogram: NativeHistogram = {
  schema: 3,
  hasFloatCounts: true,
  isGauge: false,
  isReset: false,
  count: 17,
  sum: 18.4,
  zeroThreshold: 0.001,
  zeroCount: 2,
  customBounds: [],
  positive: { indexes: [-3, -2, 4], counts: [5, 4, 3] },
  negative: { indexes: [0, 2], counts: [1, 2] },
};
const classic: NativeHistogram = {
  ...histogram,
  schema: -53,
  zeroThreshold: 0,
  zeroCount: 0,
  count: 12,
  customBounds: [0.005, 1, 2.5, 1e7],
  positive: { indexes: [0, 2, 4], counts: [5, 4, 3] },
  negative: { indexes: [], counts: [] },
};
/** The sum of its buckets is 0.30000000000000004. */
const rounded: NativeHistogram = { ...classic, count: 0.3, positive: { indexes: [0, 2], counts: [0.1, 0.2] } };

const numbers = [0, -0, 1, -1, 0.1, 1e-5, 123_456, 1_234_567, 1e21, Number.NaN, Infinity, -Infinity];
const data: readonly Series[] = [
  ...numbers.map((value, i): Series => [{ __name__: 'numbers', i: String(i).padStart(2, '0') }, [secondMs, value]]),
  [{ __name__: 'latest', instance: 'a:1', job: 'b' }, [3 * minuteMs, 1], [2 * minuteMs, 2]],
  [{ __name__: 'latest', instance: 'old' }, [6 * minuteMs, 1]],
  [{ __name__: 'latest', instance: 'ended' }, [2 * minuteMs, 1], [minuteMs, 'stale']],
  [{ __name__: 'latest', instance: 'back' }, [2 * minuteMs, 'stale'], [minuteMs, 3]],
  [{ __name__: 'texts', Upper: 'x', text: 'a "b" \\ \n ü 😀 {}' }, [minuteMs, 1]],
  [{ __name__: 'wörter.zahl_1', 'ort.name': 'x', '1st_a': 'y' }, [minuteMs, 1]],
  [{ __name__: 'latency', instance: 'a' }, [2 * minuteMs, histogram], [minuteMs, { ...histogram, sum: 20 }]],
  [{ __name__: 'queue' }, [minuteMs, { ...histogram, isGauge: true }]],
  [{ __name__: 'sizes', job: 'a' }, [minuteMs, classic]],
  [{ __name__: 'sizes', job: 'rounded' }, [minuteMs, rounded]],
  [{ __name__: 'changing' }, [2 * minuteMs, 5], [minuteMs, histogram]],
];
const selectors = [
  ['numbers'],
  ['latest'],
  ['latest{instance="back"}', '{job="b"}', 'latest'],
  ['texts', '{"wörter.zahl_1"}', 'sizes'],
  ['latency', 'queue', 'sizes', 'changing'],
  ['nothing'],
  [],
];
const protobuf = 'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited';
const accepts = [
  '',
  '*/*',
  'text/plain;version=0.0.4;escaping=allow-utf-8',
  'text/plain;escaping=dots;q=0.5',
  'text/plain;version=1.0.0,text/plain;escaping=values;q=0.2,*/*;q=0.1',
  protobuf,
  `text/plain;q=0.3,${protobuf};escaping=allow-utf-8;q=0.6,application/openmetrics-text;version=1.0.0;q=0.9`,
];

function writeRequest(nowMs: number): Uint8Array<ArrayBuffer> {
  const request = new WriteRequestBuilder();
  for (const [labels, ...samples] of data) {
    const fields = encodeLabelFields(Object.entries(labels));
    for (const [ageMs, value] of samples) {
      const timeMs = nowMs - ageMs;
      if (typeof value === 'object') {
        request.addSeries(fields, [], new Float64Array(), 0, 0, [encodeHistogramMessage(value, timeMs)]);
        continue;
      }
      const values = Float64Array.of(value === 'stale' ? 0 : value);
      if (value === 'stale') new Uint32Array(values.buffer).set([staleMarkerLow, staleMarkerHigh]);
      request.addSeries(fields, [timeMs], values);
    }
  }
  return wrapSnappy(request.take());
}

async function ask(url: string, matches: readonly string[], accept: string): Promise<unknown> {
  const query = new URLSearchParams(matches.map((match): [string, string] => ['match[]', match]));
  const response = await fetch(`${url}/federate?${query.toString()}`, { headers: { accept } });
  const body = Buffer.from(await response.arrayBuffer());
  const type = response.headers.get('content-type');
  return { status: response.status, type, body: type?.startsWith('text') ? body.toString() : body.toString('latin1') };
}

test('/federate answers as a real Prometheus does', { skip: prometheus ? false : skipReason }, async (t) => {
  assert(prometheus);
  const directory = temporaryDirectory('federate');
  t.after(() => removeDirectory(directory));
  const config = 'storage:\n  tsdb:\n    out_of_order_time_window: 1h\n';
  const peer = await startPrometheus({ directory: `${directory}/prometheus`, binary: prometheus.path, config });
  t.after(() => peer.kill());
  const node = await startTimbala({ directory: `${directory}/timbala` });
  t.after(() => node.kill());
  const body = writeRequest(Date.now());
  for (const url of [peer.url, node.url]) {
    const written = await postWrite(url, body);
    assert.equal(written.status, 204, await written.text());
  }
  for (const accept of accepts) {
    for (const matches of selectors) {
      const expected = await ask(peer.url, matches, accept);
      assert.deepEqual(await ask(node.url, matches, accept), expected, `${matches.join()} as ${accept}`);
    }
  }
  await t.test('a real Prometheus scrapes it', async () => {
    const scraper = await startPrometheus({
      directory: `${directory}/scraper`,
      binary: prometheus.path,
      config: [
        'scrape_configs:',
        scrapeJob(node.url, 'numbers|latest|texts|wörter.*', false),
        scrapeJob(node.url, 'latency|queue', true),
      ].join('\n'),
    });
    t.after(() => scraper.kill());
    const ours = new PrometheusApi(node.url);
    const theirs = new PrometheusApi(scraper.url);
    const endMs = Date.now() + scrapedMaxMs;
    for (const metric of ['numbers', 'latest', 'texts', 'latency', 'queue', '{"wörter.zahl_1"}']) {
      const query = `last_over_time(${metric}[1h]) and ${metric}`;
      const expected = await ours.query({ query, timeMs: Date.now() });
      let found = await theirs.query({ query, timeMs: Date.now() });
      while ((found.data?.result.length ?? 0) === 0 && Date.now() < endMs) {
        await sleep(200);
        found = await theirs.query({ query, timeMs: Date.now() });
      }
      assert.ok((expected.data?.result.length ?? 0) > 0, metric);
      assert.deepEqual(valuesOf(found), valuesOf(expected), metric);
    }
  });
});

/** With protobuf, which histograms need, Prometheus asks for escaped names. */
const scrapeJob = (url: string, metrics: string, hasHistograms: boolean): string => `
  - job_name: federate-${hasHistograms}
    scrape_interval: 1s
    honor_labels: true
    scrape_native_histograms: ${hasHistograms}
    metrics_path: /federate
    params: {'match[]': ['{__name__=~"${metrics}"}']}
    static_configs: [{targets: ['${url.slice('http://'.length)}']}]
`;

/** Without the time of the query, and without the job of the scrape, which series get that have none. */
function valuesOf({ data: answered }: Awaited<ReturnType<PrometheusApi['query']>>): unknown {
  if (answered?.resultType !== 'vector') return answered;
  return answered.result
    .map(({ metric, value, ...rest }) => ({
      metric: metricKey(metric).replace(/,\["job","federate-\w+"\]/, ''),
      // Prometheus writes −0 as 0 in the text format.
      value: value?.[1].replace(/^-0$/, '0'),
      histogram: Object.values(rest).flat()[1],
    }))
    .sort((a, b) => (a.metric < b.metric ? -1 : 1));
}
