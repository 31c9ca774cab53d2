// OTLP over HTTP to a whole node in this thread. Tests with real senders are in test/e2e/otlp-sdk.test.mjs.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { minuteMs } from '../../src/base/index.ts';
import { FieldReader } from '../../src/wire/field-reader.ts';
import { protobufOfJson } from '../../src/wire/otlp/index.ts';
import { atMs, attributesOf, type Json, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import { startTestNode, type TestNode } from '../fixtures/server/node.ts';
import { freeAddress } from '../support/ports.ts';

const path = '/api/v1/otlp/v1/metrics';
const json = { 'content-type': 'application/json; charset=utf-8' };
const protobuf = { 'content-type': 'application/x-protobuf' };
const shop = { 'service.name': 'shop' };
let running: TestNode;

before(async () => {
  running = await startTestNode();
  await running.node.ready;
});
after(() => running.node.close());

function post(headers: Record<string, string>, body: Uint8Array<ArrayBuffer>, { url } = running): Promise<Response> {
  return fetch(url + path, { method: 'POST', headers, body });
}

const gauge = (name: string, timeMs: number): Json => ({
  name,
  gauge: { dataPoints: [{ ...atMs(timeMs), asInt: 1 }] },
});

async function namesOf(selector: string): Promise<string[]> {
  const response = await fetch(`${running.url}/api/v1/query?query=${encodeURIComponent(selector)}`);
  const { data } = (await response.json()) as { data: { result: { metric: Record<string, string> }[] } };
  return data.result.map(({ metric }) => metric['__name__'] ?? '').sort();
}

/** The strings and numbers in a protobuf message, by their field numbers. */
function fieldsOf(message: Uint8Array, path: readonly number[] = []): Record<string, string | number> {
  const reader = FieldReader.of(message);
  const found: Record<string, string | number> = {};
  while (reader.next()) {
    const key = [...path, reader.field].join('.');
    if (key === '1') Object.assign(found, fieldsOf(reader.bytes(), [1]));
    else found[key] = key.endsWith('2') ? reader.text() : reader.unsigned();
  }
  return found;
}

test('protobuf and JSON are accepted, plain or compressed, and answered in the same encoding', async () => {
  const nowMs = Date.now();
  const bodyOf = (name: string): Uint8Array<ArrayBuffer> => otlpJson(shop, [gauge(name, nowMs)]);
  const answers = await Promise.all([
    post(json, bodyOf('a')),
    post({ ...json, 'content-encoding': 'gzip' }, Uint8Array.from(gzipSync(bodyOf('b')))),
    post(protobuf, Uint8Array.from(protobufOfJson(bodyOf('c')))),
    post({ ...protobuf, 'content-encoding': 'gzip' }, Uint8Array.from(gzipSync(protobufOfJson(bodyOf('d'))))),
  ]);
  const told = await Promise.all(
    answers.map(async (answer) => [answer.status, answer.headers.get('content-type'), await answer.text()]),
  );
  const whole = [200, 'application/json', '{}'];
  const empty = [200, 'application/x-protobuf', ''];
  assert.deepEqual(told, [whole, whole, empty, empty]);
  assert.deepEqual(await namesOf('{job="shop"}'), ['a', 'b', 'c', 'd']);
});

test('type, help and unit are stored once per metric, however many series it has', async () => {
  const point = { ...atMs(Date.now()), count: 1, sum: 1 };
  const data = { aggregationTemporality: 2, dataPoints: [point] };
  const common = { description: 'Time.', unit: 's' };
  const metrics = [
    { name: 'request.duration', ...common, histogram: data },
    { name: 'call.duration', ...common, summary: data },
    { name: 'cpu.time', ...common, sum: { ...data, isMonotonic: true } },
  ];
  await post(json, otlpJson(shop, metrics));
  const response = await fetch(`${running.url}/api/v1/metadata`);
  const { data: known } = (await response.json()) as { data: Record<string, unknown> };
  const told = (type: string): Json[] => [{ type, help: 'Time.', unit: 'seconds' }];
  assert.deepEqual(known['request_duration_seconds'], told('histogram'));
  assert.deepEqual(known['call_duration_seconds'], told('summary'));
  assert.deepEqual(known['cpu_time_seconds_total'], told('counter'));
  assert.deepEqual(
    Object.keys(known).filter((name) => /_(?:sum|count|bucket)$/.test(name)),
    [],
  );
});

test('rejected data points are reported, counted and logged, and the rest is stored', async () => {
  const nowMs = Date.now();
  const dataPoints = [{ ...atMs(nowMs), asInt: 1 }];
  const body = otlpJson(shop, [
    gauge('good', nowMs),
    gauge('early', nowMs + 3_600_000),
    { name: 'delta', sum: { aggregationTemporality: 1, dataPoints } },
  ]);
  const answer = await post(json, body);
  assert.equal(answer.status, 200);
  const { partialSuccess } = (await answer.json()) as { partialSuccess: Record<string, string> };
  assert.equal(partialSuccess['rejectedDataPoints'], '2');
  assert.match(partialSuccess['errorMessage'] ?? '', /metric "delta".*deltatocumulative.*; OUT_OF_BOUNDS_FUTURE: /);
  const inProtobuf = fieldsOf(await (await post(protobuf, Uint8Array.from(protobufOfJson(body)))).bytes());
  assert.deepEqual(inProtobuf, { '1.1': 2, '1.2': partialSuccess['errorMessage'] });
  assert.deepEqual(await namesOf('{__name__=~"good|early|delta"}'), ['good']);
  const metrics = await (await fetch(`${running.url}/metrics`)).text();
  assert.match(metrics, /timbala_rejected_samples_total\{reason="OTLP_TEMPORALITY"\} 2/);
  assert.ok(running.log.lines.some(({ fields }) => fields['reason'] === 'OTLP_TEMPORALITY'));
});

test('unreadable requests are refused in their own encoding, with a remedy', async () => {
  const bomb = Uint8Array.from(gzipSync(new Uint8Array(40 * 1024 * 1024)));
  const refused: [Record<string, string>, Uint8Array<ArrayBuffer>, number, RegExp][] = [
    [{ 'content-type': 'text/plain' }, bomb, 415, /send application\/x-protobuf or application\/json/],
    [{ ...json, 'content-encoding': 'zstd' }, bomb, 415, /compress with gzip, or not at all/],
    [{ ...json, 'content-encoding': 'gzip' }, bomb, 413, /WIRE_TOO_LARGE: at most 32 MiB after decompression/],
    [{ ...json, 'content-encoding': 'gzip' }, Uint8Array.of(1), 400, /WIRE_CORRUPT: the body is not gzip/],
    [json, Uint8Array.of(1), 400, /WIRE_CORRUPT: the body is not JSON/],
    [protobuf, Uint8Array.of(10, 9), 400, /WIRE_CORRUPT: protobuf: .*nothing was stored/],
  ];
  for (const [headers, body, status, message] of refused) {
    const answer = await post(headers, body);
    assert.equal(answer.status, status);
    const isProtobuf = headers === protobuf;
    assert.equal(answer.headers.get('content-type'), isProtobuf ? 'application/x-protobuf' : 'application/json');
    const bytes = await answer.bytes();
    const told = isProtobuf ? fieldsOf(bytes)['2'] : (JSON.parse(Buffer.from(bytes).toString()) as Json)['message'];
    assert.match(String(told), message);
  }
});

test('a node that can not write now answers 503, so that senders repeat the request', async () => {
  const alone = await startTestNode(undefined, { 'gossip-bind-addr': await freeAddress(), peers: await freeAddress() });
  try {
    const answer = await post(json, otlpJson(shop, [gauge('a', Date.now())]), alone);
    assert.equal(answer.status, 503);
    assert.equal(answer.headers.get('retry-after'), '1');
    assert.match(await answer.text(), /CLUSTER_NOT_JOINED/);
  } finally {
    await alone.node.close();
  }
});

/** A metric of each kind with a temporality, which has counted `count` from `startMs` to `timeMs`. */
function counted(aggregationTemporality: number, startMs: number, timeMs: number, count: number): Json[] {
  const times = { startTimeUnixNano: `${startMs}000000`, ...atMs(timeMs) };
  const of = (point: Json): Json => ({
    aggregationTemporality,
    isMonotonic: true,
    dataPoints: [{ ...times, ...point }],
  });
  return [
    { name: 'runs', description: 'Runs.', sum: of({ asInt: count }) },
    { name: 'classic', histogram: of({ count, sum: count, bucketCounts: [count, 0], explicitBounds: [2] }) },
    { name: 'native', exponentialHistogram: of({ count, sum: count, positive: { bucketCounts: [count] } }) },
    { name: 'summed', summary: of({ count, sum: count, quantileValues: [{ quantile: 0.5, value: 1 }] }) },
    { name: 'level', gauge: of({ asInt: count }) },
  ];
}

async function valuesOf({ url }: TestNode, query: string, timeMs: number, usesStarts = false): Promise<number[]> {
  const response = await fetch(
    `${url}/api/v1/query?${new URLSearchParams({ query, time: String(timeMs / 1000) }).toString()}`,
    {
      headers: { 'x-prometheus-use-start-timestamps': String(usesStarts) },
    },
  );
  const { data, warnings } = (await response.json()) as {
    data: { result: { value: [number, string] }[] };
    warnings?: string[];
  };
  assert.equal(warnings, undefined);
  return data.result.map(({ value }) => Number(value[1]));
}

test('start times of all kinds are stored, so that increase finds what a counter had at its first export', async () => {
  const endMs = Date.now();
  const startMs = endMs - 2 * minuteMs;
  for (const timeMs of [endMs - minuteMs, endMs]) {
    await post(json, otlpJson({ 'service.name': 'short' }, counted(2, startMs, timeMs, 7)));
  }
  const names = await namesOf('{job="short"}');
  assert.equal(names.length, 10);
  for (const name of new Set(names)) {
    assert.deepEqual(
      await valuesOf(running, `max(start_timestamp(${name}{job="short"}))`, endMs, true),
      [startMs / 1000],
      name,
    );
  }
  for (const query of ['increase(runs_total[5m])', 'histogram_count(increase(native[5m]))']) {
    assert.deepEqual(await valuesOf(running, query, endMs, true), [7]);
    assert.deepEqual(await valuesOf(running, query, endMs), [0], 'without the header');
  }
});

test('with its option a node stores deltas as they come, and the documented queries add them up', async (t) => {
  const node = await startTestNode(undefined, { 'otlp-native-delta-ingestion': 'on' });
  t.after(() => node.node.close());
  await node.node.ready;
  const endMs = Date.now();
  for (const [i, count] of [5, 3, 6, 6].entries()) {
    const timeMs = endMs - (3 - i) * minuteMs;
    const answer = await post(json, otlpJson(shop, counted(1, timeMs - minuteMs, timeMs, count)), node);
    assert.equal(await answer.text(), '{}');
  }
  const expected = {
    'sum_over_time(runs_total[5m])': 20,
    'histogram_quantile(0.9, sum by (le) (sum_over_time(classic_bucket[5m])))': 1.8,
    'histogram_count(sum(sum_over_time(native[5m])))': 20,
  };
  for (const [query, value] of Object.entries(expected)) assert.deepEqual(await valuesOf(node, query, endMs), [value]);
  assert.deepEqual(await valuesOf(node, 'increase(runs_total[5m])', endMs, true), [20]);
  assert.match(await (await fetch(`${node.url}/api/v1/metadata?metric=runs_total`)).text(), /"type":"unknown"/);
});

test('deltas of one millisecond are added up, and a request that is sent twice counts once', async (t) => {
  const node = await startTestNode(undefined, { 'otlp-native-delta-ingestion': 'on' });
  t.after(() => node.node.close());
  await node.node.ready;
  const endMs = Date.now();
  const body = otlpJson(
    shop,
    [5, 3, 3].flatMap((count) => counted(1, endMs - count, endMs, count)),
  );
  for (const _ of [1, 2]) assert.equal(await (await post(json, body, node)).text(), '{}');
  const sums = ['runs_total', 'classic_bucket{le="2"}', 'classic_count', 'classic_sum'];
  for (const query of [...sums, 'histogram_count(native)', 'histogram_sum(native)']) {
    assert.deepEqual(await valuesOf(node, query, endMs), [11], query);
  }
  assert.deepEqual(await valuesOf(node, 'level', endMs), [5]);
  // The two halves of (1, 2] at scale 1, (1, 4] at scale −1, and an empty point that is coarser still.
  const dataPoints = [
    {
      scale: 1,
      count: 4,
      zeroCount: 1,
      positive: { bucketCounts: [1, 1] },
      negative: { offset: 4, bucketCounts: [1] },
    },
    { scale: -4 },
    { scale: -1, count: 13, zeroCount: 2, positive: { offset: -1, bucketCounts: [7, 4] } },
    { scale: 0, count: 99 },
  ].map((point) => ({ ...atMs(endMs), ...point }));
  const mixed = otlpJson(shop, [{ name: 'mixed', exponentialHistogram: { aggregationTemporality: 1, dataPoints } }]);
  assert.match(await (await post(json, mixed, node)).text(), /"rejectedDataPoints":"1".*HISTOGRAM_INVALID/);
  const { data } = JSON.parse(await (await fetch(`${node.url}/api/v1/query?query=mixed`)).text());
  const { count, buckets } = data.result[0].histogram[1];
  assert.deepEqual(
    [count, buckets.map(([, from, to, inside]: string[]) => [from, to, inside].map(Number))],
    [
      '17',
      [
        [-16, -4, 1],
        [-1e-128, 1e-128, 3],
        [0.25, 1, 7],
        [1, 4, 6],
      ],
    ],
  );
});

test('the smallest node stores a large request with start times', async (t) => {
  const node = await startTestNode(undefined, { memory: '384MiB' });
  t.after(() => node.node.close());
  await node.node.ready;
  const startMs = Date.now() - 60 * minuteMs;
  const dataPoints = Array.from({ length: 20_000 }, (_, i) => ({
    attributes: attributesOf({ id: String(i % 200) }),
    startTimeUnixNano: `${startMs}000000`,
    ...atMs(startMs + i + 1),
    asInt: i,
  }));
  const answer = await post(json, otlpJson(shop, [{ name: 'large', gauge: { dataPoints } }]), node);
  assert.equal(await answer.text(), '{}');
  assert.deepEqual(await valuesOf(node, 'sum(count_over_time(large[2h]))', Date.now()), [dataPoints.length]);
});
