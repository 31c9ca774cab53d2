// OTLP over HTTP and gRPC to a whole node in this thread. Tests with real senders are in test/otlp/ and test/e2e/otlp-sdk.test.mjs.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { ProblemsPage } from '../../src/api/problem-pages.ts';
import { mib, minuteMs } from '../../src/base/index.ts';
import { FieldReader } from '../../src/wire/field-reader.ts';
import { protobufOfJson } from '../../src/wire/otlp/index.ts';
import { grpcBodyOf } from '../../src/wire/grpc.ts';
import { otlpGrpcPath } from '../../src/wire/index.ts';
import { grpcCall, grpcSession } from '../fixtures/node/grpc.ts';
import { atMs, attributesOf, type Json, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import { newKeyFile, startTestNode, type TestNode, until } from '../fixtures/server/node.ts';
import { newToken } from '../fixtures/server/tokens.ts';
import { freeAddress } from '../support/ports.ts';

const path = '/v1/metrics';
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

async function problemsOf({ url }: TestNode): Promise<string> {
  const { data } = (await (await fetch(`${url}/api/v1/status/problems`)).json()) as { data: ProblemsPage };
  return data.problems.map(({ what, remedy }) => `${what} ${remedy}`).join('\n');
}

/** The page is cached for a moment. */
async function untilProblem(node: TestNode, text: RegExp): Promise<string> {
  await until(async () => text.test(await problemsOf(node)), String(text));
  return problemsOf(node);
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
    { name: 'vague', sum: { dataPoints } },
  ]);
  const answer = await post(json, body);
  assert.equal(answer.status, 200);
  const { partialSuccess } = (await answer.json()) as { partialSuccess: Record<string, string> };
  assert.equal(partialSuccess['rejectedDataPoints'], '2');
  assert.match(partialSuccess['errorMessage'] ?? '', /metric "vague".*cumulative or deltas.*; OUT_OF_BOUNDS_FUTURE: /);
  const inProtobuf = fieldsOf(await (await post(protobuf, Uint8Array.from(protobufOfJson(body)))).bytes());
  assert.deepEqual(inProtobuf, { '1.1': 2, '1.2': partialSuccess['errorMessage'] });
  assert.deepEqual(await namesOf('{__name__=~"good|early|vague"}'), ['good']);
  const metrics = await (await fetch(`${running.url}/metrics`)).text();
  assert.match(metrics, /timbala_rejected_samples_total\{reason="OTLP_TEMPORALITY"\} 2/);
  assert.ok(running.log.lines.some(({ fields }) => fields['reason'] === 'OTLP_TEMPORALITY'));
  await untilProblem(
    running,
    /refused data of .*127.0.0.1 \(OTLP_TEMPORALITY: metric "vague".*\(OUT_OF_BOUNDS_FUTURE: /,
  );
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

test('deltas of sums and of both kinds of histograms add up, also with the header for start timestamps', async (t) => {
  const node = await startTestNode();
  t.after(() => node.node.close());
  await node.node.ready;
  const endMs = Date.now();
  for (const [i, count] of [5, 3, 6, 6].entries()) {
    const timeMs = endMs - (3 - i) * minuteMs;
    const answer = await post(json, otlpJson(shop, counted(1, timeMs - minuteMs, timeMs, count)), node);
    assert.equal(await answer.text(), '{}');
  }
  const expected = {
    'increase(runs_total{__temporality__="delta"}[5m])': 20,
    'histogram_quantile(0.9, sum by (le) (rate(classic_bucket[5m])))': 1.8,
    'histogram_count(sum(increase(native[5m])))': 20,
    'increase(runs_total[5m]) / on (job) level': 20 / 6,
  };
  for (const [query, value] of Object.entries(expected))
    for (const usesStarts of [false, true])
      assert.deepEqual(await valuesOf(node, query, endMs, usesStarts), [value], query);
  assert.match(await (await fetch(`${node.url}/api/v1/metadata?metric=runs_total`)).text(), /"type":"counter"/);

  const rules = [
    { record: 'copied', expr: 'sum without (instance) (runs_total)' },
    { record: 'runs:increase', expr: 'increase(runs_total[10m])' },
    { record: 'runs:again', expr: 'sum(runs:increase)' },
  ];
  const body = JSON.stringify({ name: 'deltas', interval: '1s', query_offset: '0s', rules });
  const stored = await fetch(`${node.url}/prometheus/config/v1/rules/shop`, { method: 'POST', body });
  assert.ok(stored.ok, await stored.text());
  await until(async () => (await valuesOf(node, 'runs:again', Date.now()))[0] === 20, 'the rules have run');
  assert.deepEqual(await valuesOf(node, 'copied', Date.now()), []);
  await untilProblem(node, /A rule ignores deltas. It is "copied" .* metric "runs_total"/);
});

test('deltas of one millisecond are added up, and a request that is sent twice counts once', async (t) => {
  const node = await startTestNode();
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

test('replicas without an id get their own series, and Status names a job whose resources are equal', async () => {
  const endMs = Date.now();
  const replicas = [
    { host: 'web-1', perMinute: 600, startMs: endMs - 100 * minuteMs, lagMs: 0 },
    { host: 'web-2', perMinute: 120, startMs: endMs - 50 * minuteMs, lagMs: 7000 },
  ];
  const send = async (resourceOf: (host: string) => Record<string, string>): Promise<void> => {
    for (let ago = 6; ago >= 0; ago--)
      for (const { host, perMinute, startMs, lagMs } of replicas) {
        const metrics = counted(2, startMs, endMs - ago * minuteMs - lagMs, perMinute * (50 - ago));
        await post(json, otlpJson(resourceOf(host), metrics.slice(0, 1)));
      }
  };
  await send((host) => ({ 'service.name': 'cart', 'host.name': host }));
  const joined = 'round(rate(runs_total{job="cart"}[5m]) * on (job, instance) group_left (host_name) target_info)';
  assert.deepEqual(await valuesOf(running, `sort(${joined})`, endMs), [2, 10]);
  await send(() => ({ 'service.name': 'twins' }));
  await untilProblem(
    running,
    /wrote the same series, so their rates are wrong: "twins". Give each .* service.instance.id/,
  );
});

test('a gRPC call passes the same checks as a request, and gets the status that makes its sender retry or give up', async (t) => {
  const key = newKeyFile();
  const node = await startTestNode(undefined, { 'key-file': key, 'allow-anonymous': 'read' });
  t.after(() => node.node.close());
  await node.node.ready;
  const authorization = `Bearer ${await newToken(node.url, key, 'sender', '--role=write')}`;
  const session = grpcSession(t, node.url);
  const messageOf = (name: string): Uint8Array => protobufOfJson(otlpJson(shop, [gauge(name, Date.now())]));
  const zipped = grpcBodyOf(gzipSync(messageOf('zipped'))).fill(1, 0, 1);
  const plain = grpcBodyOf(messageOf('plain'));
  const refused = grpcBodyOf(messageOf('refused'));
  const calls: [Uint8Array, Record<string, string>, string, RegExp?][] = [
    [plain, { authorization }, '0'],
    [zipped, { authorization, 'grpc-encoding': 'gzip' }, '0'],
    [plain, { authorization, 'grpc-encoding': 'gzip', 'content-type': 'application/grpc+proto' }, '0'],
    [refused, {}, '14', /^LOG_IN_NEEDED/],
    [refused, { authorization: 'Bearer wrong' }, '14', /^LOG_IN_REFUSED/],
    [refused, { authorization, 'grpc-encoding': 'zstd' }, '3', /compress with gzip/],
    [Buffer.concat([refused, refused]), { authorization }, '3', /not exactly one gRPC message/],
    [refused.subarray(0, 9), { authorization }, '3', /not exactly one gRPC message/],
    [new Uint8Array(), { authorization }, '3', /not exactly one gRPC message/],
    [grpcBodyOf(new Uint8Array(40 * mib)).subarray(0, 9), { authorization }, '8', /^HTTP_BODY_TOO_LARGE/],
    [
      refused,
      { authorization, ':path': otlpGrpcPath.replace('metrics.v1.Metrics', 'trace.v1.Trace') },
      '12',
      /only metrics/,
    ],
    [refused, { authorization, ':path': '/api/v1/write' }, '12', /only metrics/],
  ];
  for (const [body, headers, status, text] of calls) {
    const answer = await grpcCall(session, body, headers);
    assert.equal(answer.status, status, answer.text);
    assert.equal(answer.isTrailed, status === '0');
    if (text) assert.match(answer.text, text);
    else assert.deepEqual([...answer.body], [0, 0, 0, 0, 0]);
  }
  // Java's exporter chooses HTTP/1.1 if it has TLS.
  const headers = { authorization, 'content-type': 'application/grpc' };
  const older = await fetch(node.url + otlpGrpcPath, {
    method: 'POST',
    headers,
    body: Buffer.from(grpcBodyOf(messageOf('older'))),
  });
  assert.deepEqual([older.status, older.headers.get('grpc-status')], [200, '0']);
  assert.deepEqual(await valuesOf(node, 'count({job="shop"})', Date.now()), [3]);
  assert.deepEqual(await valuesOf(node, 'refused', Date.now()), []);
});

test('Status names a sender at a wrong path, but not one of traces', async () => {
  const send = (at: string, agent: string) =>
    fetch(running.url + at, { method: 'POST', headers: { 'user-agent': agent } });
  await send('/otlp/v1/metrics', 'astray');
  assert.match(await (await send('/v1/traces', 'tracer')).text(), /only metrics/);
  const problems = await untilProblem(running, /astray at 127.0.0.1 \(wrong path: send OTLP to \/v1\/metrics\)/);
  assert.doesNotMatch(problems, /tracer/);
});
