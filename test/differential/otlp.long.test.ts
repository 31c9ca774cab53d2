// The same OTLP requests to a real Prometheus and to a node: the same series. Native histograms are compared as they are translated,
// by handing the translation to Prometheus, too.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minuteMs, SeededRandom } from '../../src/base/index.ts';
import { translationStrategies } from '../../src/wire/index.ts';
import { protobufOfJson } from '../../src/wire/otlp/index.ts';
import { atMs, attributesOf, type Json, otlpJson, translated } from '../fixtures/wire/otlp-requests.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { metricKey, PrometheusApi } from '../support/prometheus-api.ts';
import { testSeed as seed } from '../support/seeds.ts';
import { findPrometheus, startPrometheus, startTimbala } from '../support/servers.ts';
import { skipReason } from './pair.ts';

const metricsCount = 200;
const pointsEach = 3;
const spanMs = 10 * minuteMs;
const prometheus = findPrometheus(3, false);

const nameParts = ['http', 'server.duration', 'total', 'bytes', 'cpu_ratio', 'k8s/pod', 'größe'];
const units = ['', '1', 's', 'ms', 'By', 'By/s', '{request}', '{request}/s', '%', 'widgets'];
const keys = ['http.route', 'http_route', 'le', 'job', '1st', '_hidden', 'a..b', '__r..s__', 'ü', 'empty'];
const values = ['/a', '', 'ö 😀', 'a"b\\c'];

/** Valid metrics of all kinds, each with some data points of one series. */
function randomMetrics(random: SeededRandom, endMs: number, aggregationTemporality = 2): Json[] {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
  const counts = (length: number): number[] => Array.from({ length }, () => random.below(5));
  const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);
  const pointOf: Record<string, () => Json> = {
    gauge: () => ({ asDouble: random.below(100) / 7 }),
    sum: () => ({ asInt: String(random.below(100)) }),
    histogram: () => {
      const bucketCounts = counts(4);
      return { bucketCounts, count: sum(bucketCounts), sum: 3.5, explicitBounds: [1e-7, 0.25, 1e21] };
    },
    exponentialHistogram: () => {
      const positive = counts(9);
      const negative = counts(3);
      const zeroCount = random.below(3);
      return {
        scale: random.below(15) - 4,
        count: sum(positive) + sum(negative) + zeroCount,
        sum: 3.5,
        zeroCount,
        // Without a threshold, the two differ on purpose (docs/promql.md).
        zeroThreshold: pick([1e-128, 1e-120]),
        positive: { offset: random.below(40) - 20, bucketCounts: positive },
        negative: { offset: -2, bucketCounts: negative },
      };
    },
    summary: () => ({
      count: 4,
      sum: 5.5,
      quantileValues: [
        { quantile: 0.5, value: 1 },
        { quantile: 1, value: 3 },
      ],
    }),
  };
  /** Prometheus leaves out those of gauges. */
  const exemplarsOf = (kind: string, timeMs: number): Json[] =>
    kind === 'gauge' || kind === 'summary'
      ? []
      : [0.1, 0.2, 3].slice(random.below(4)).map((value, i) => ({
          ...atMs(timeMs + i),
          asDouble: value,
          traceId: `0af7651916cd43dd8448eb211c80${String(1000 + random.below(9000))}`,
          spanId: 'b7ad6b7169203331',
          filteredAttributes: attributesOf({ 'user.id': 'ö'.repeat(random.below(100)), trace_id: 'other' }),
        }));
  return Array.from({ length: metricsCount }, (_, i) => {
    const kind = pick(Object.keys(pointOf));
    const attributes = attributesOf(Object.fromEntries(counts(4).map(() => [pick(keys), pick(values)])));
    const dataPoints = Array.from({ length: pointsEach }, (_, at) => ({
      ...atMs(endMs - spanMs + (at * spanMs) / pointsEach),
      startTimeUnixNano: `${endMs - 2 * spanMs + i + at}000000`,
      exemplars: exemplarsOf(kind, endMs - spanMs + (at * spanMs) / pointsEach),
      attributes,
      flags: random.below(10) === 0 ? 1 : 0,
      ...pointOf[kind]?.(),
    }));
    const data = { aggregationTemporality, isMonotonic: random.below(2) === 0, dataPoints };
    // The number keeps them apart.
    return { name: `${pick(nameParts)}.${pick(nameParts)}.x${i}`, unit: pick(units), [kind]: data };
  });
}

interface SeriesEntry {
  readonly metric: Readonly<Record<string, string>>;
  readonly values?: unknown;
  readonly histograms?: unknown;
}

/** All samples of a job, without its name. */
async function seriesOf(url: string, job: string, timeMs: number): Promise<SeriesEntry[]> {
  const { data } = await new PrometheusApi(url).query({ query: `{job="${job}"}[1h]`, timeMs });
  const entries = (data as unknown as { result: SeriesEntry[] }).result;
  return entries
    .map((entry) => ({ ...entry, metric: { ...entry.metric, job: '' } }))
    .sort((a, b) => (metricKey(a.metric) < metricKey(b.metric) ? -1 : 1));
}

async function exemplarsOf(url: string, job: string): Promise<readonly object[]> {
  const response = await fetch(`${url}/api/v1/query_exemplars?query={job="${job}"}`);
  return ((await response.json()) as { data: object[] }).data;
}

async function post(url: string, path: string, type: string, body: Uint8Array<ArrayBuffer>): Promise<string> {
  const response = await fetch(`${url}/api/v1/${path}`, { method: 'POST', headers: { 'content-type': type }, body });
  const text = await response.text();
  assert.ok(response.ok, `${response.status} ${text}`);
  return text;
}

const promoted = { promote_resource_attributes: ['k8s.pod/name', 'http.route', 'absent'] };
const sections = [
  ...translationStrategies
    .slice(1)
    .map((name) => ({ ...promoted, translation_strategy: name, keep_identifying_resource_attributes: true })),
  { promote_all_resource_attributes: true, ignore_resource_attributes: ['host.name'], promote_scope_metadata: true },
  {
    convert_histograms_to_nhcb: true,
    label_name_underscore_sanitization: false,
    label_name_preserve_multiple_underscores: false,
  },
];
test('the section otlp has the same effect', { skip: !prometheus && skipReason }, async (t) => {
  assert(prometheus);
  const directory = temporaryDirectory('otlp-settings');
  t.after(() => removeDirectory(directory));
  const nowMs = Date.now();
  const metrics = randomMetrics(new SeededRandom(seed + 1), nowMs);
  const scope = { name: 'http', version: '2', attributes: attributesOf({ 'team.name': 't' }) };
  const resourceOf = (labels: Record<string, string>) => ({
    resource: { attributes: attributesOf({ 'service.name': 'shop', ...labels }) },
    scopeMetrics: [{ scope, schemaUrl: 'u', metrics: metrics.slice(1) }, { metrics: metrics.slice(0, 1) }],
  });
  const resourceMetrics = [
    resourceOf({ 'host.name': 'h', 'k8s.pod/name': 'p', 'http.route': 'r' }),
    resourceOf({ 'service.instance.id': 'other', 'os.type': 'linux' }),
  ];
  // Without the prefix `key`, nothing would remain of that name.
  const body = Buffer.from(JSON.stringify({ resourceMetrics }).replaceAll('"ü"', '"üa"'));
  for (const [index, otlp] of sections.entries()) {
    const config = JSON.stringify({ otlp });
    const extraArguments = ['--web.enable-otlp-receiver'];
    const servers: ServerProcess[] = await Promise.all([
      startPrometheus({ directory: `${directory}/theirs-${index}`, binary: prometheus.path, config, extraArguments }),
      startTimbala({
        directory: `${directory}/ours-${index}`,
        config: JSON.stringify({ otlp, timbala: { derive_otlp_instance: false } }),
      }),
    ]);
    const storedBy = async ({ url }: { url: string }): Promise<SeriesEntry[]> => {
      await post(url, 'otlp/v1/metrics', 'application/json', body);
      return seriesOf(url, 'shop', nowMs);
    };
    const [expected = [], stored] = await Promise.all(servers.map(storedBy)).finally(() =>
      Promise.all(servers.map((server) => server.kill())),
    );
    assert.ok(expected.length > metricsCount);
    assert.deepEqual(stored, expected, config);
  }
});

test('Prometheus and a node store the same series', { skip: !prometheus && skipReason }, async (t) => {
  assert(prometheus);
  const directory = temporaryDirectory('otlp');
  t.after(() => removeDirectory(directory));
  const extraArguments = ['--web.enable-otlp-receiver', '--enable-feature=exemplar-storage'];
  const [peer, ours] = await Promise.all([
    startPrometheus({ directory: `${directory}/prometheus`, binary: prometheus.path, extraArguments }),
    startTimbala({ directory: `${directory}/timbala` }),
  ]);
  t.after(() => Promise.all([peer.kill(), ours.kill()]));
  const nowMs = Date.now();
  const metrics = randomMetrics(new SeededRandom(seed), nowMs);
  const requestOf = (job: string): Uint8Array<ArrayBuffer> =>
    otlpJson({ 'service.name': job, 'service.instance.id': 'i', 'host.name': 'h', 'k8s.pod/name': 'p' }, metrics);

  await post(peer.url, 'otlp/v1/metrics', 'application/json', requestOf('json'));
  const expected = await seriesOf(peer.url, 'json', nowMs);
  assert.ok(expected.length > metricsCount && expected.some(({ histograms }) => histograms));

  await post(
    peer.url,
    'otlp/v1/metrics',
    'application/x-protobuf',
    Uint8Array.from(protobufOfJson(requestOf('proto'))),
  );
  assert.deepEqual(await seriesOf(peer.url, 'proto', nowMs), expected, 'what JSON is rewritten to means the same');

  for (const body of translated(requestOf('translated')).bodies) {
    await post(peer.url, 'write', 'application/x-protobuf;proto=io.prometheus.write.v2.Request', body);
  }
  assert.deepEqual(await seriesOf(peer.url, 'translated', nowMs), expected);

  assert.equal(await post(ours.url, 'otlp/v1/metrics', 'application/json', requestOf('json')), '{}');
  const stored = await seriesOf(ours.url, 'json', nowMs);
  assert.deepEqual(stored, expected);
  const exemplars = await exemplarsOf(peer.url, 'json');
  assert.ok(exemplars.length > metricsCount / 2);
  assert.deepEqual(await exemplarsOf(ours.url, 'json'), exemplars);
});

test(
  'both store the same deltas, and the same start times of cumulative values',
  { skip: !prometheus && skipReason },
  async (t) => {
    assert(prometheus);
    const directory = temporaryDirectory('otlp-deltas');
    t.after(() => removeDirectory(directory));
    const features = 'otlp-native-delta-ingestion,st-storage,use-start-timestamps,promql-experimental-functions';
    const servers = await Promise.all([
      startPrometheus({
        directory: `${directory}/prometheus`,
        binary: prometheus.path,
        extraArguments: ['--web.enable-otlp-receiver', `--enable-feature=${features}`],
      }),
      startTimbala({ directory: `${directory}/timbala` }),
    ]);
    t.after(() => Promise.all(servers.map((server) => server.kill())));
    const nowMs = Date.now();
    const requests = [
      otlpJson({ 'service.name': 'deltas' }, randomMetrics(new SeededRandom(seed + 2), nowMs, 1)),
      otlpJson({ 'service.name': 'totals' }, randomMetrics(new SeededRandom(seed + 3), nowMs, 2)),
    ];
    const [expected, stored] = await Promise.all(
      servers.map(async ({ url }) => {
        for (const request of requests) await post(url, 'otlp/v1/metrics', 'application/json', request);
        const starts: string[] = [];
        const series = (await seriesOf(url, 'deltas', nowMs))
          .map((entry) => ({ ...entry, metric: { ...entry.metric, __temporality__: '' } }))
          .sort((a, b) => (metricKey(a.metric) < metricKey(b.metric) ? -1 : 1));
        for (const name of new Set((await seriesOf(url, 'totals', nowMs)).map(({ metric }) => metric['__name__']))) {
          const response = await fetch(
            `${url}/api/v1/query?time=${nowMs / 1000}&query=max(start_timestamp(${name}{job="totals"}))`,
            {
              headers: { 'x-prometheus-use-start-timestamps': 'true' },
            },
          );
          const { data } = (await response.json()) as { data: { result: { value: [number, string] }[] } };
          starts.push(...data.result.map(({ value }) => `${name} ${value[1]}`));
        }
        return { series, starts };
      }),
    );
    assert.ok(
      expected && expected.starts.length > metricsCount && expected.starts.every((text) => !text.endsWith(' 0')),
    );
    assert.deepEqual(stored, expected);
  },
);
