// The translation of data points. test/differential/otlp.long.test.ts compares it with a real Prometheus.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { kib, mib } from '../../base/index.ts';
import { protobufOfJson } from './json.ts';
import { LabelCache } from './label-cache.ts';
import {
  atMs,
  attributesOf,
  type Json,
  otlpJson,
  samplesIn,
  translated,
} from '../../../test/fixtures/wire/otlp-requests.ts';
import { translateOtlp } from './translate.ts';

const shop = { 'service.name': 'shop', 'service.instance.id': '1' };
const time = atMs(1000);
const cumulative = { aggregationTemporality: 2 };
const samplesOf = (...metrics: Json[]): string[] => samplesIn(translated(otlpJson(shop, metrics)));
const gauge = (...dataPoints: Json[]): Json => ({ name: 'g', gauge: { dataPoints } });
const target = 'instance="1",job="shop"';

test('gauges and sums become one series for each set of attributes', () => {
  const dataPoints = [
    { ...time, asInt: '-3', attributes: attributesOf({ 'http.route': '/a' }) },
    { ...time, asDouble: 0.5 },
  ];
  assert.deepEqual(
    samplesOf(
      { name: 'queue.size', unit: 'By', gauge: { dataPoints } },
      { name: 'hits', unit: '{hit}', sum: { ...cumulative, isMonotonic: true, dataPoints } },
      { name: 'open', sum: { ...cumulative, dataPoints } },
    ),
    ['queue_size_bytes', 'hits_total', 'open'].flatMap((name) => [
      `${name}{http_route="/a",${target}} -3 @1000`,
      `${name}{${target}} 0.5 @1000`,
    ]),
  );
});

test('histograms and summaries become the same series as after a scrape', () => {
  const histogram = { ...time, count: '6', sum: 9.5, bucketCounts: ['1', '2', '3'], explicitBounds: [0.005, 1e-7] };
  const summary = { ...time, count: 4, sum: 2, quantileValues: [{ quantile: 0.99, value: 7 }] };
  assert.deepEqual(
    samplesOf(
      { name: 'h', histogram: { ...cumulative, dataPoints: [histogram] } },
      { name: 's', summary: { dataPoints: [summary] } },
    ),
    [
      `h_sum{${target}} 9.5 @1000`,
      `h_count{${target}} 6 @1000`,
      `h_bucket{${target},le="0.005"} 1 @1000`,
      `h_bucket{${target},le="0.0000001"} 3 @1000`,
      `h_bucket{${target},le="+Inf"} 6 @1000`,
      `s_sum{${target}} 2 @1000`,
      `s_count{${target}} 4 @1000`,
      `s{${target},quantile="0.99"} 7 @1000`,
    ],
  );
});

test('exemplars go to the bucket of their value, with the labels of their trace', () => {
  const exemplar = (value: number, attributes: Readonly<Record<string, string>> = {}): Json => ({
    ...atMs(990),
    asDouble: value,
    traceId: '0AF7651916CD43DD8448EB211C80319C',
    filteredAttributes: attributesOf(attributes),
  });
  const trace = 'trace_id,0af7651916cd43dd8448eb211c80319c';
  const exemplars = [exemplar(0.1, { 'user.id': 'ä' }), exemplar(0.2), exemplar(7, { long: 'x'.repeat(90) })];
  const histogram = { ...time, count: 3, bucketCounts: [1, 1, 1], explicitBounds: [0.1, 1], exemplars };
  assert.deepEqual(samplesOf({ name: 'h', histogram: { ...cumulative, dataPoints: [histogram] } }), [
    `h_count{${target}} 3 @1000`,
    `h_bucket{${target},le="0.1"} 1 @1000`,
    `h_bucket{${target},le="0.1"} # {${trace},user.id,ä} 0.1 @990`,
    `h_bucket{${target},le="1"} 2 @1000`,
    `h_bucket{${target},le="1"} # {${trace}} 0.2 @990`,
    `h_bucket{${target},le="+Inf"} 3 @1000`,
    `h_bucket{${target},le="+Inf"} # {${trace}} 7 @990`,
  ]);
  const withoutTrace = { ...atMs(990), asInt: '-5', traceId: '00'.repeat(16), spanId: '' };
  assert.deepEqual(samplesOf(gauge({ ...time, asInt: 1, exemplars: [withoutTrace, { traceId: 'ab' }] })), [
    `g{${target}} 1 @1000`,
    `g{${target}} # {} -5 @990`,
  ]);
});

test('a data point without a value ends its series, for every kind of metric', () => {
  const dataPoints = [{ ...time, flags: 1, bucketCounts: [0, 0], explicitBounds: [1] }];
  assert.deepEqual(
    samplesOf(
      gauge(...dataPoints),
      { name: 'h', histogram: { ...cumulative, dataPoints } },
      { name: 'e', exponentialHistogram: { ...cumulative, dataPoints } },
    ),
    [
      `g{${target}}`,
      `h_count{${target}}`,
      `h_bucket{${target},le="1"}`,
      `h_bucket{${target},le="+Inf"}`,
      `e{${target}}`,
    ].map((series) => `${series} stale @1000`),
  );
});

test('attributes with the same label name are joined, and no attribute replaces a label that identifies the series', () => {
  const attributes = [
    ...attributesOf({ 'a.b': '2', a_b: '3', 'a-b': '1', __name__: 'x', job: 'x', le: 'x', none: '' }),
    { key: 'list', value: { arrayValue: { values: [{ intValue: '9007199254740993' }, { boolValue: true }, {}] } } },
    { key: 'map', value: { kvlistValue: { values: [{ key: 'b', value: { doubleValue: 1e21 } }, { key: 'a' }] } } },
    { key: 'bytes', value: { bytesValue: 'AAE=' } },
  ];
  const [counted, bucket] = samplesOf({
    name: 'h',
    histogram: { ...cumulative, dataPoints: [{ ...time, attributes, count: 1 }] },
  });
  const common = String.raw`a_b="1;2;3",bytes="AAE=",instance="1",job="shop"`;
  const others = String.raw`list="[9007199254740993,true,null]",map="{\"a\":null,\"b\":1e+21}"`;
  assert.equal(counted, `h_count{${common},le="x",${others}} 1 @1000`);
  assert.equal(bucket, `h_bucket{${common},le="+Inf",${others}} 1 @1000`);
});

test('target_info has the other attributes of the resource, often enough for queries', () => {
  const minutes = (count: number): Json => ({ ...atMs(count * 60_000), asInt: 1 });
  const infoOf = (resource: Record<string, string>, ...points: Json[]): string[] =>
    samplesIn(translated(otlpJson(resource, [gauge(...points)]))).filter((sample) => sample.startsWith('target_info'));
  const series = `target_info{${target},k8s_pod_name="p"}`;
  const pod = { ...shop, 'k8s.pod.name': 'p' };
  assert.deepEqual(
    infoOf(pod, minutes(9), minutes(10), minutes(4)),
    [240_000, 390_000, 540_000, 600_000].map((timeMs) => `${series} 1 @${timeMs}`),
  );
  assert.deepEqual(infoOf(shop, minutes(1)), []);
  assert.deepEqual(infoOf({ 'telemetry.sdk.language': 'go' }, minutes(1)), []);
  assert.deepEqual(infoOf({ ...pod, 地点: 'x' }, minutes(1)), [`${series} 1 @60000`]);
  // A data point without a time counts as one of 1970.
  assert.equal(infoOf(pod, minutes(0), minutes(30_000_000)).length, 1001);
});

test('invalid data points are refused alone, with a reason that names the metric', () => {
  const point = { ...time, asInt: 1 };
  const { pointsCount, refusals, bodies } = translated(
    otlpJson(shop, [
      { name: 'd', sum: { aggregationTemporality: 'AGGREGATION_TEMPORALITY_UNSPECIFIED', dataPoints: [point, point] } },
      { name: 'u', histogram: { dataPoints: [point] } },
      { name: '…', gauge: { dataPoints: [point] } },
      gauge({ ...point, attributes: attributesOf({ 地点: 'x' }) }, point),
      {
        name: 'e',
        exponentialHistogram: {
          ...cumulative,
          dataPoints: [
            { ...time, scale: -5 },
            { ...time, count: 1 },
          ],
        },
      },
    ]),
  );
  assert.deepEqual(samplesIn({ bodies }), [`g{${target}} 1 @1000`]);
  assert.equal(pointsCount, 1);
  assert.deepEqual(
    refusals.map(({ reason, pointsCount: count }) => [reason, count]),
    [
      ['OTLP_TEMPORALITY', 3],
      ['OTLP_NAME', 2],
      ['HISTOGRAM_INVALID', 2],
    ],
  );
  assert.match(refusals[0]?.text ?? '', /^metric "d": it does not say whether its values are cumulative or deltas/);
});

test('a large request becomes several bodies, with a limit for their size', () => {
  const bounds = Array.from({ length: 100 }, (_, i) => i);
  const point = { ...time, count: 1, bucketCounts: bounds.map(() => 0), explicitBounds: bounds };
  const dataPoints = Array.from({ length: 100 }, (_, i) => ({
    ...point,
    attributes: attributesOf({ id: `${i}`.padEnd(200, '.') }),
  }));
  const request = otlpJson(shop, [{ name: 'h', histogram: { ...cumulative, dataPoints } }]);
  const translation = translated(request);
  assert.ok(translation.bodies.length > 1);
  assert.ok(translation.bodies.every(({ length }) => length < 1.01 * mib));
  assert.equal(new Set(samplesIn(translation)).size, 100 * 102);
  assert.throws(() => translated(request, 64 * kib), /WIRE_TOO_LARGE: .*send_batch_max_size/);
});

test('JSON may use the field names of the schema, and numbers or strings for integers', () => {
  const camel = { ...atMs(1_766_257_200_123), asDouble: 'NaN' };
  const snake = { time_unix_nano: 1_766_257_200_123_000_000, as_double: 'NaN', exemplars: null, unknown: [{}] };
  assert.deepEqual(samplesOf(gauge(snake)), samplesOf(gauge(camel)));
  assert.deepEqual(samplesOf(gauge(camel)), [`g{${target}} NaN @1766257200123`]);
  for (const [json, reason] of [
    ['{', /the body is not JSON/],
    ['[]', /the request must be an object, but it is a list/],
    ['{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":5}]}]}]}', /name must be a text, but it is 5/],
  ] as const) {
    assert.throws(() => protobufOfJson(new TextEncoder().encode(json)), { code: 'WIRE_CORRUPT', message: reason });
  }
});

test('integers that JSON has as numbers keep their digits', () => {
  const samplesWith = (point: string): string[] =>
    samplesIn(
      translated(
        new TextEncoder().encode(
          `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"g","gauge":{"dataPoints":[${point}]}}]}]}]}`,
        ),
      ),
    );
  const withId = (id: string): string => `{"attributes":[{"key":"id","value":{"intValue":${id}}}],"asDouble":1e20}`;
  for (const id of ['1234567890123456789', '9007199254740993', '9223372036854775807', '-9223372036854775808']) {
    assert.deepEqual(samplesWith(withId(id)), [`g{id="${id}"} 100000000000000000000 @0`]);
  }
  const times = '"startTimeUnixNano":1.766257100001e+18,"timeUnixNano":1766257200123999999';
  assert.deepEqual(samplesWith(`{${times},"asInt":9007199254740994}`), [
    'g{} 9007199254740994 @1766257200123 since 1766257100001',
  ]);
  for (const id of ['9223372036854775808', '"9223372036854775808"', '1e300', '0.5', '12345678901234567.5']) {
    assert.throws(() => samplesWith(withId(id)), /WIRE_CORRUPT: intValue must be (?:an|a signed) integer/, id);
  }
});

test('damaged requests are either refused or read', async () => {
  const whole = protobufOfJson(
    otlpJson({ ...shop, a: 'b' }, [
      gauge({ ...time, asInt: 1, attributes: attributesOf({ c: 'd' }) }),
      { name: 'h', histogram: { ...cumulative, dataPoints: [{ ...time, bucketCounts: [1], explicitBounds: [1] }] } },
      {
        name: 'e',
        exponentialHistogram: { ...cumulative, dataPoints: [{ ...time, positive: { bucketCounts: [1] } }] },
      },
    ]),
  ).slice();
  const read = (request: Uint8Array): void => {
    try {
      translateOtlp(request, mib, new LabelCache(0));
    } catch (error) {
      assert.match(String(error), /WIRE_(?:CORRUPT|TOO_LARGE)/);
    }
  };
  for (let length = 0; length < whole.length; length++) read(whole.subarray(0, length));
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(whole.length - 1), fc.nat(255)), { minLength: 1, maxLength: 4 }),
      (changes) => {
        const damaged = whole.slice();
        for (const [at, byte] of changes) damaged[at] = byte;
        read(damaged);
      },
    ),
  );
  await fc.assert(fc.property(fc.uint8Array(), read));
});

test('the null that JavaScript writes for NaN and the infinities never becomes 0', () => {
  const summary = { dataPoints: [{ ...time, count: 0, sum: null, quantileValues: [{ quantile: 0.5, value: null }] }] };
  const metrics = [gauge({ ...time, asDouble: null }), { name: 's', summary }];
  const [ofGauge, sum, , quantile] = samplesOf(...metrics);
  for (const sample of [ofGauge, sum, quantile]) assert.match(sample ?? '', /NaN/);
  assert.deepEqual(samplesOf(gauge({ ...time, asDouble: null, asInt: '5' })), [`g{${target}} 5 @1000`]);
});
