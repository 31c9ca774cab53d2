// A whole node in the calling thread, for tests: real HTTP and kernels, a simulated disk, no worker threads. Test-only.
import { setTimeout as sleep } from 'node:timers/promises';
import { minuteMs } from '../base/index.ts';
import { SocketHttp } from '../node/http/index.ts';
import {
  NodeHttpClient,
  NodeAesGcm,
  NodeHashes,
  NodeNetwork,
  openObjectStore,
  operatorFiles,
  settingChecks,
  SystemClock,
  SystemRandom,
} from '../node/index.ts';
import { SampleBuffer } from '../model/index.ts';
import type { Http, Log, LogFields } from '../ports/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { nextLanesOption } from '../../test/support/lanes.ts';
import { loadTestModules } from '../wasm/test-modules.ts';
import { encodeReadRequest, encodeWriteRequest, readChunkFrames, wrapSnappy, type WriteSeries } from '../wire/index.ts';
import { FloatChunkDecoder } from '../wire/prometheus-chunks/index.ts';
import type { ClusterStatusPage } from './cluster/status.ts';
import { parseConfig } from './config.ts';
import { InlineWorkers } from './inline-workers.ts';
import type { OptionName } from './options.ts';
import { type StartedNode, startNode } from './node.ts';
import type { NodeRoute } from './route.ts';

/** Keeps its lines, so that a test can check them. */
export class TestLog implements Log {
  /** Warnings and errors. */
  readonly lines: { readonly level: string; readonly event: string; readonly fields: LogFields }[] = [];
  readonly infos: TestLog['lines'] = [];

  debug(): void {}

  info(event: string, fields: LogFields = {}): void {
    this.infos.push({ level: 'info', event, fields });
  }

  warn(event: string, fields: LogFields = {}): void {
    this.lines.push({ level: 'warn', event, fields });
  }

  error(event: string, fields: LogFields = {}): void {
    this.lines.push({ level: 'error', event, fields });
  }

  child(): Log {
    return this;
  }
}

export interface TestNode {
  readonly node: StartedNode;
  readonly url: string;
  readonly disk: SimDisk;
  readonly log: TestLog;
}

/** A clock with a constant error. */
class OffsetClock extends SystemClock {
  readonly #offsetMs: number;

  constructor(offsetMs: number) {
    super();
    this.#offsetMs = offsetMs;
  }

  override nowMs(): number {
    return super.nowMs() + this.#offsetMs;
  }
}

/** `disk` may hold the data of an earlier node. `http` can wrap the sockets. The caller closes the node. */
export async function startTestNode(
  disk = new SimDisk(),
  given: Readonly<Partial<Record<OptionName, string>>> = {},
  http: (sockets: Http) => Http = (sockets) => sockets,
  clockOffsetMs = 0,
  interfaceFiles = new Map<string, Uint8Array>(),
): Promise<TestNode> {
  const log = new TestLog();
  const clock = new OffsetClock(clockOffsetMs);
  const ports = {
    clock,
    random: new SystemRandom(),
    log,
    network: new NodeNetwork(),
    cipher: new NodeAesGcm(),
    openDisk: () => disk,
    lowerThreadPriority: () => {},
    client: new NodeHttpClient(),
    files: operatorFiles,
    hashes: new NodeHashes(),
  };
  const config = parseConfig(
    { 'http-bind-addr': '127.0.0.1:0', 'http-advertise-addr': 'test:1', ...nextLanesOption(), ...given },
    'box',
  );
  const node = await startNode(
    config,
    loadTestModules(),
    {
      clock,
      log,
      disk,
      http: http(new SocketHttp(log)),
      workers: new InlineWorkers(ports),
      network: ports.network,
      random: ports.random,
      gossipKeys: async () => [],
      hashes: ports.hashes,
      client: ports.client,
      files: operatorFiles,
      settingChecks,
      openObjects: openObjectStore,
      usage: () => ({ cpuSeconds: 1.5, residentBytes: 1000 }),
      // A bug fails the test.
      bugs: () => ({ count: 0, lastMs: 0 }),
      // Its workers have no threads.
      threads: { usage: async () => [], profile: async () => [] },
    },
    {
      version: '1.2.3',
      runtimeVersion: 'v0',
      hostName: 'box',
      workingDirectory: '/',
      processorsCount: 2,
      memoryBytes: config.memoryBytes ?? 2 ** 32,
      interfaceFiles,
    },
  );
  return { node, url: `http://127.0.0.1:${node.address.port}`, disk, log };
}

/** Of a node whose web interface has the one page `query`. */
export async function routesOfNode(): Promise<readonly NodeRoute[]> {
  const files = new Map([['pages.json', new TextEncoder().encode('["query"]')]]);
  const { node } = await startTestNode(undefined, {}, undefined, 0, files);
  await node.ready.finally(() => node.close());
  return node.routes;
}

export const isReady = async ({ url }: TestNode): Promise<boolean> => (await fetch(`${url}/-/ready`)).status === 200;

export async function clusterStatusOf({ url }: TestNode): Promise<ClusterStatusPage> {
  const response = await fetch(`${url}/api/v1/status/cluster`);
  return ((await response.json()) as { data: ClusterStatusPage }).data;
}

/** The limit ends only a test that hangs. */
export async function until(condition: () => Promise<boolean> | boolean, what: string): Promise<void> {
  const endMs = Date.now() + 5 * minuteMs;
  while (!(await condition())) {
    if (Date.now() >= endMs) throw new Error(`not within five minutes: ${what}`);
    await sleep(50);
  }
}

export const writeHeaders = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };

export function writeBody(series: readonly WriteSeries[]): Uint8Array<ArrayBuffer> {
  return wrapSnappy(encodeWriteRequest(series));
}

/** One sample of a series. */
export function oneSample(labels: Readonly<Record<string, string>>, timestampMs: number, value: number): WriteSeries {
  return { labels: Object.entries(labels).flat(), timestampsMs: [timestampMs], values: Float64Array.of(value) };
}

export function postWrite(
  url: string,
  body: Uint8Array<ArrayBuffer>,
  headers: Readonly<Record<string, string>> = writeHeaders,
): Promise<Response> {
  return fetch(`${url}/api/v1/write`, { method: 'POST', headers, body });
}

/**
 * The answer of a streamed remote read for one metric: each series with its samples as text. Throws if the answer is
 * incomplete.
 */
export async function streamedSeries(url: string, metric: string, startMs: number, endMs: number): Promise<string[]> {
  const matchers = [{ name: '__name__', operator: '=', value: metric }] as const;
  const body = wrapSnappy(encodeReadRequest([{ startMs, endMs, matchers }], 'chunks'));
  const response = await fetch(`${url}/api/v1/read`, { method: 'POST', headers: writeHeaders, body });
  if (!response.ok || !response.body) throw new Error(`${response.status} ${await response.text()}`);
  const decoder = new FloatChunkDecoder();
  const series: string[] = [];
  for await (const { labels, chunks } of readChunkFrames(response.body)) {
    const samples = new SampleBuffer();
    for (const { encoding, data } of chunks) decoder.decode(encoding, data, samples);
    const texts = Array.from(samples.timestampsMs.subarray(0, samples.count), (timeMs, i) => [
      timeMs,
      samples.values[i],
    ]);
    series.push(
      `${labels.map((pair) => pair.map((text) => Buffer.from(text).toString()).join('=')).join()} ${texts.join(' ')}`,
    );
  }
  return series;
}
