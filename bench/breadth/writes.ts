// The ways in: OTLP as a collector sends it, and remote write. Each turn sends new samples of the same series.
import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import snappy from 'snappyjs';
import { mib, secondMs } from '../../src/base/index.ts';
import { grpcBodyOf } from '../../src/wire/grpc.ts';
import { unwrapSnappy } from '../../src/wire/index.ts';
import { protobufOfJson } from '../../src/wire/otlp/index.ts';
import { grpcCall } from '../../test/fixtures/node/grpc.ts';
import { atMs, attributesOf, type Json, translated } from '../../test/fixtures/wire/otlp-requests.ts';
import { cpuMeter } from '../../test/support/usage.ts';
import { openClient } from '../load/client.ts';
import type { Peer } from '../peer.ts';
import { progress } from '../report.ts';
import { type BenchOptions, rotated, scaled } from '../run.ts';
import { type Started, untilIdle, withArguments, withGroup } from '../side-by-side.ts';
import { instant } from './read.ts';
import type { Survey } from './survey.ts';

const intervalMs = 15 * secondMs;
const resourcesCountUsual = 100;
const requestsPerScrape = 10;
const scrapesPerTurn = 6;
const warmUpTurnsCount = 2;
const cumulative = { aggregationTemporality: 2 };
const bounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** The metrics of one resource. `count` grows from scrape to scrape. */
interface Shape {
  readonly metricsCount: number;
  readonly pointsPerMetric: number;
  readonly samplesPerPoint: number;
  readonly dataOf: (dataPoints: Json[]) => Json;
  readonly valuesOf: (count: number, timeMs: number) => Json;
  /** After so many scrapes, a resource is replaced by a new one. They take turns. */
  readonly lifeScrapesCount?: number;
}

const sums: Shape = {
  metricsCount: 10,
  pointsPerMetric: 10,
  samplesPerPoint: 1,
  dataOf: (dataPoints) => ({ sum: { ...cumulative, isMonotonic: true, dataPoints } }),
  valuesOf: (count) => ({ asInt: String(count) }),
};

function bucketsOf(count: number, length: number): { readonly totals: Json; readonly bucketCounts: string[] } {
  const counts = Array.from({ length }, (_, at) => Math.ceil(count / (1 + Math.abs(at - 4))));
  const total = counts.reduce((sum, each) => sum + each);
  return { totals: { count: String(total), sum: total * 0.137 }, bucketCounts: counts.map(String) };
}

const explicitHistograms: Shape = {
  metricsCount: 2,
  pointsPerMetric: 4,
  samplesPerPoint: bounds.length + 3,
  dataOf: (dataPoints) => ({ histogram: { ...cumulative, dataPoints } }),
  valuesOf(count) {
    const { totals, bucketCounts } = bucketsOf(count, bounds.length + 1);
    return { ...totals, bucketCounts, explicitBounds: bounds };
  },
};

const exponentialHistograms: Shape = {
  metricsCount: 4,
  pointsPerMetric: 5,
  samplesPerPoint: 1,
  dataOf: (dataPoints) => ({ exponentialHistogram: { ...cumulative, dataPoints } }),
  valuesOf(count) {
    const { totals, bucketCounts } = bucketsOf(count, 30);
    return { ...totals, scale: 3, positive: { offset: -40, bucketCounts } };
  },
};

/** Three buckets of each point have the exemplar of another trace. */
const withExemplars: Shape = {
  ...explicitHistograms,
  valuesOf: (count, timeMs) => ({
    ...explicitHistograms.valuesOf(count, timeMs),
    exemplars: [0.02, 0.07, 0.3].map((asDouble, at) => ({
      ...atMs(timeMs - at),
      asDouble,
      traceId: `${timeMs}${count}${at}`.padStart(32, 'a'),
      spanId: `${count}${at}`.padStart(16, 'b'),
    })),
  }),
};

const deltas: Shape = {
  ...sums,
  dataOf: (dataPoints) => ({ sum: { aggregationTemporality: 1, isMonotonic: true, dataPoints } }),
  valuesOf: (count) => ({ asInt: String(count % 17) }),
};

interface Protocol {
  /** Undefined: gRPC. */
  readonly pathOf?: (peerName: string) => string;
  readonly headers: Readonly<Record<string, string>>;
  readonly bodiesOf: (json: Uint8Array) => Uint8Array[];
}

export const otlp: Required<Protocol> = {
  pathOf: (name) => (name === 'victoriametrics' ? '/opentelemetry/v1/metrics' : '/api/v1/otlp/v1/metrics'),
  headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'gzip' },
  bodiesOf: (json) => [gzipSync(protobufOfJson(json))],
};

const otlpAsJson: Protocol = {
  ...otlp,
  headers: { 'content-type': 'application/json' },
  bodiesOf: (json) => [json],
};

const remoteWrite2: Protocol = {
  pathOf: () => '/api/v1/write',
  headers: {
    'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
    'content-encoding': 'snappy',
    'x-prometheus-remote-write-version': '2.0.0',
  },
  bodiesOf: (json) => translated(json).bodies.map((body) => snappy.compress(unwrapSnappy(body, 32 * mib))),
};

const grpc: Protocol = {
  headers: { 'grpc-encoding': 'gzip' },
  // The first byte says that the message is compressed.
  bodiesOf: (json) => otlp.bodiesOf(json).map((message) => grpcBodyOf(message).fill(1, 0, 1)),
};

interface Write {
  readonly name: string;
  readonly shape: Shape;
  readonly protocol: Protocol;
  readonly isLackedBy?: (peer: Peer) => boolean;
}

const isVictoria = ({ name }: Peer): boolean => name === 'victoriametrics';
/** With their usual settings, the peers store no deltas and serve no gRPC. Neither did 0.10.0. */
const isPeerOrOld = ({ isOurs, checkout }: Peer): boolean =>
  !isOurs ||
  (checkout !== undefined && /"version": "0\.10\./.test(readFileSync(join(checkout, 'package.json'), 'utf8')));

const writes: readonly Write[] = [
  { name: 'OTLP sums', shape: sums, protocol: otlp },
  { name: 'OTLP explicit histograms', shape: explicitHistograms, protocol: otlp },
  { name: 'OTLP exponential histograms', shape: exponentialHistograms, protocol: otlp },
  { name: 'OTLP as JSON', shape: sums, protocol: otlpAsJson, isLackedBy: isVictoria },
  { name: 'remote write 2.0', shape: sums, protocol: remoteWrite2, isLackedBy: isVictoria },
  { name: 'OTLP with exemplars', shape: withExemplars, protocol: otlp, isLackedBy: isVictoria },
  { name: 'OTLP with deltas', shape: deltas, protocol: otlp, isLackedBy: isPeerOrOld },
  { name: 'OTLP with churn', shape: { ...sums, lifeScrapesCount: 3 }, protocol: otlp },
  { name: 'OTLP by gRPC', shape: sums, protocol: grpc, isLackedBy: isPeerOrOld },
];

/** Each load has metrics of its own. */
const prefixOf = (write: Write): string => `load${writes.indexOf(write)}`;

function resourceMetrics(write: Write, resource: number, startMs: number, scrape: number): Json {
  const { metricsCount, pointsPerMetric, dataOf, valuesOf, lifeScrapesCount } = write.shape;
  const id = lifeScrapesCount ? `${resource}-${Math.floor((scrape + resource) / lifeScrapesCount)}` : resource;
  const timeMs = startMs + (scrape + 1) * intervalMs;
  const attributes = attributesOf({
    'service.name': `service-${resource % 20}`,
    'service.namespace': prefixOf(write),
    'service.instance.id': `instance-${id}`,
    'k8s.pod.name': `service-${resource % 20}-5c8b7f9d64-${id}`,
    'k8s.node.name': `node-${resource % 7}`,
    'telemetry.sdk.language': 'java',
  });
  const pointOf = (_: unknown, point: number): Json => ({
    attributes: attributesOf({
      'http.route': `/api/v1/resource/${point}`,
      'http.request.method': 'GET',
      'http.response.status_code': '200',
    }),
    startTimeUnixNano: `${startMs}000000`,
    ...atMs(timeMs),
    ...valuesOf((scrape + 1) * (resource + point + 1), timeMs),
  });
  const metrics = Array.from({ length: metricsCount }, (_, metric) => ({
    name: `${prefixOf(write)}.http.server.operation${metric}`,
    unit: 's',
    description: 'What the server spends on a kind of request.',
    ...dataOf(Array.from({ length: pointsPerMetric }, pointOf)),
  }));
  return { resource: { attributes }, scopeMetrics: [{ scope: { name: 'server', version: '1.2.3' }, metrics }] };
}

function* bodiesOfTurn(write: Write, resourcesCount: number, startMs: number, turn: number): Generator<Uint8Array> {
  const resourcesPerRequest = Math.ceil(resourcesCount / requestsPerScrape);
  for (let scrape = turn * scrapesPerTurn; scrape < (turn + 1) * scrapesPerTurn; scrape++) {
    for (let first = 0; first < resourcesCount; first += resourcesPerRequest) {
      const length = Math.min(resourcesPerRequest, resourcesCount - first);
      const some = Array.from({ length }, (_, at) => resourceMetrics(write, first + at, startMs, scrape));
      yield* write.protocol.bodiesOf(Buffer.from(JSON.stringify({ resourceMetrics: some })));
    }
  }
}

async function sendByHttp(
  { peer, server }: Started,
  { pathOf, headers }: Required<Protocol>,
  bodies: readonly Uint8Array[],
): Promise<void> {
  const client = openClient(server.url);
  for (const body of bodies) {
    const response = await client.request({ method: 'POST', path: pathOf(peer.name), headers, body });
    const text = await response.body.text();
    if (response.statusCode >= 300)
      throw new Error(`${peer.name} answered a write with ${response.statusCode}: ${text}`);
  }
  await client.close();
}

async function sendByGrpc(
  { peer, server }: Started,
  { headers }: Protocol,
  bodies: readonly Uint8Array[],
): Promise<void> {
  const session = connect(server.url);
  for (const body of bodies) {
    const { status, text } = await grpcCall(session, body, headers);
    if (status !== '0') throw new Error(`${peer.name} answered a call with ${status}: ${text}`);
  }
  session.close();
}

/** The time counts until the server is idle, so that work which it puts off is paid for. */
async function cpuMsOf(started: Started, protocol: Protocol, bodies: readonly Uint8Array[]): Promise<number> {
  const { pathOf } = protocol;
  const usedMs = cpuMeter(started.server.pid);
  await (pathOf ? sendByHttp(started, { ...protocol, pathOf }, bodies) : sendByGrpc(started, protocol, bodies));
  await untilIdle([started]);
  return usedMs();
}

export async function measureWrites(options: BenchOptions, size: string, survey: Survey): Promise<void> {
  const chosen = survey.chosen(size, writes);
  if (chosen.length === 0) return;
  progress(`Q8 ${size}, writes`);
  const resourcesCount = scaled(resourcesCountUsual, options.scale);
  const turnsCount = warmUpTurnsCount + survey.rounds;
  const endMs = Date.now();
  const startMs = endMs - turnsCount * scrapesPerTurn * intervalMs;
  await withGroup(
    options,
    withArguments(options.peers, { prometheus: ['--web.enable-otlp-receiver', '--enable-feature=exemplar-storage'] }),
    async (group) => {
      await untilIdle(group);
      for (const write of chosen) {
        const { name, shape, protocol, isLackedBy } = write;
        const able = group.filter(({ peer }) => !isLackedBy?.(peer));
        const samplesCount =
          scrapesPerTurn * resourcesCount * shape.metricsCount * shape.pointsPerMetric * shape.samplesPerPoint;
        for (let turn = 0; turn < turnsCount; turn++) {
          const bodies = [...bodiesOfTurn(write, resourcesCount, startMs, turn)];
          for (const each of rotated(able, turn)) {
            const usedMs = await cpuMsOf(each, protocol, bodies);
            if (turn >= warmUpTurnsCount) survey.add(size, name, 'µs a sample', each, (1000 * usedMs) / samplesCount);
          }
        }
        const stored = instant(name, `{job=~"${prefixOf(write)}/.*", instance=~"instance-1(-.*)?"}`);
        await survey.compare(`${size}: ${name}`, able, stored, endMs);
      }
    },
  );
}
