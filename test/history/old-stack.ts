// The system that Timbala replaces, made of the real programs, which have all watched the world of world.ts:
//
// - a pair of Prometheus 3 and 2 with sidecars, which scrapes throughout, and its bucket;
// - a second bucket, with two shards of the Prometheus Operator, and two tenants' pairs behind two Thanos receivers;
// - one Thanos Query for all of that, and a VictoriaMetrics.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { hourMs } from '../../src/base/index.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy, WriteRequestBuilder } from '../../src/wire/index.ts';
import { histogramOf } from '../fixtures/import/downsampling.ts';
import { until, writeHeaders } from '../fixtures/server/node.ts';
import { freeAddress } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { findProgram, prometheusAt, startPrometheus, victoriaMetricsLaunch } from '../support/servers.ts';
import {
  anchorMs,
  beganMs,
  daysAgoMs,
  draw,
  intervalMs,
  type LabelSet,
  type Span,
  Target,
  timesIn,
  type WorldSeries,
} from './world.ts';

const onPath = (process.env['PATH'] ?? '')
  .split(delimiter)
  .flatMap((directory) => findProgram(join(directory, 'prometheus')) ?? [])
  .flatMap((path) => prometheusAt(path) ?? []);
const prometheusOf = (major: number): string | undefined =>
  onPath.find((each) => each.major === major && findProgram(join(dirname(each.path), 'promtool')))?.path;
const programs = {
  thanos: findProgram('thanos'),
  'victoria-metrics': findProgram('victoria-metrics'),
  'Prometheus 3 with promtool': prometheusOf(3),
  'Prometheus 2 with promtool': prometheusOf(2),
};
const missing = Object.entries(programs).flatMap(([name, path]) => (path ? [] : name));
export const withoutOldStack = missing.length > 0 && `SKIPPED, NOT PROVED: the PATH lacks ${missing.join(', ')}`;
const thanos = programs.thanos ?? '';
const pairBinaries = { a: prometheusOf(3) ?? '', b: prometheusOf(2) ?? '' };

export const ofPair = [new Target('web-1'), new Target('web-2')];
export const ofShards = [new Target('pod-0'), new Target('pod-1')];
export const ofTenants = { shop: new Target('cart-1'), blog: new Target('page-1') };
export const ofVictoria = new Target('vm-1');

/** Thanos makes hourly blocks of ten days or more, and five-minute blocks of 40 hours or more. */
const eras = {
  hourly: { startMs: daysAgoMs(22), endMs: daysAgoMs(11) },
  fiveMinutes: { startMs: daysAgoMs(11), endMs: daysAgoMs(3) },
  raw: { startMs: daysAgoMs(3), endMs: anchorMs },
} as const;
export const shardsSpan: Span = eras.fiveMinutes;
export const receivedSpan: Span = { startMs: daysAgoMs(6), endMs: daysAgoMs(3) };
export const victoriaSpan: Span = { startMs: daysAgoMs(1), endMs: anchorMs };
/** The first server of the pair has missed these times. */
const gapsOfA = [15, 6, 2].map((days) => ({
  startMs: daysAgoMs(days) + 0.4 * hourMs,
  endMs: daysAgoMs(days) + 3.7 * hourMs,
}));

const run = promisify(execFile);
const flagsOf = (labels: LabelSet): string[] =>
  Object.entries(labels).map(([name, value]) => `--label=${name}="${value}"`);

/** The servers of web-1 scrape on either side of each minute's end, so their windows of five minutes end almost a scrape apart. */
const offsetMsOf = (server: string, instance = ''): number =>
  (instance === 'web-1' && { a: 59_900, b: 100 }[server]) || 1 + draw(intervalMs - 2, server, instance);

function lineOf({ labels: { __name__: name, ...labels } }: WorldSeries): string {
  return `${name}{${Object.entries(labels)
    .map(([label, value]) => `${label}="${value}"`)
    .join()}}`;
}

/** Pushes what a server has seen of a target, with a native histogram and a series without a target. */
export async function push(url: string, target: Target, span: Span, server: LabelSet, headers = {}): Promise<void> {
  const builder = new WriteRequestBuilder();
  const timesMs = timesIn(span, offsetMsOf(Object.values(server).join(), target.instance));
  const fieldsOf = (labels: LabelSet) => encodeLabelFields(Object.entries({ ...labels, ...server }).sort());
  const pushed = { labels: { __name__: 'batch_size', source: target.instance }, at: () => 7 };
  for (const { labels, at } of [target.up, pushed, ...target.families().flatMap(([, , series]) => series)]) {
    const ownMs = timesMs.filter((timeMs) => at(timeMs) !== undefined);
    const spelled = labels['le' as keyof typeof labels] === '1' ? { ...labels, le: '1.0' } : labels;
    builder.addSeries(
      fieldsOf(spelled),
      ownMs,
      Float64Array.from(ownMs, (timeMs) => at(timeMs) ?? NaN),
    );
  }
  const histograms = timesMs.map((timeMs) => {
    const count = Math.floor((timeMs - receivedSpan.startMs) / 1000);
    return encodeHistogramMessage(histogramOf([count, 2 * count], false), timeMs);
  });
  // VictoriaMetrics would turn them into series of other names.
  if (target !== ofVictoria)
    builder.addSeries(
      fieldsOf({ __name__: 'size', instance: target.instance }),
      [],
      new Float64Array(),
      0,
      0,
      histograms,
    );
  const body = wrapSnappy(builder.take().slice());
  const response = await fetch(url, { method: 'POST', body, headers: { ...writeHeaders, ...headers } });
  assert.ok(response.ok, await response.text());
}

export class OldStack {
  readonly directory = temporaryDirectory('history');
  readonly buckets = { pair: join(this.directory, 'pair-bucket'), others: join(this.directory, 'other-bucket') };
  /** By replica. */
  readonly servers = new Map<string, ServerProcess>();
  victoriaUrl = '';
  queryUrl = '';
  readonly #processes: ServerProcess[] = [];
  readonly #sidecars: string[] = [];
  #readers: ServerProcess[] = [];
  readonly #exporter = createServer((request, response) => {
    const target = ofPair.find(({ instance }) => request.url === `/${instance}`);
    const nowMs = Date.now();
    const lines = target
      ?.families()
      .flatMap(([name, type, all]) => [
        `# TYPE ${type === 'counter' ? `${name}_total` : name} ${type}`,
        ...all.map((each) => `${lineOf(each).replace(/instance="[^"]*",job="shop",?/, '')} ${each.at(nowMs)}`),
      ]);
    response.setHeader('content-type', 'text/plain; version=0.0.4').end(`${lines?.join('\n')}\n`);
  });

  directoryOf(replica: string): string {
    return join(this.directory, replica, 'data');
  }

  /** The pair's prometheus.yml. */
  configOf(externalLabels: LabelSet): string {
    const address = `127.0.0.1:${(this.#exporter.address() as AddressInfo).port}`;
    const groups = ofPair.map(({ instance }) => ({
      targets: [address],
      labels: { instance, __metrics_path__: `/${instance}` },
    }));
    return JSON.stringify({
      global: { scrape_interval: '5s', external_labels: { cluster: 'eu', ...externalLabels } },
      scrape_configs: [{ job_name: 'shop', static_configs: groups }],
    });
  }

  async start(): Promise<void> {
    await once(this.#exporter.listen(0, '127.0.0.1'), 'listening');
    for (const bucket of Object.values(this.buckets)) mkdirSync(bucket);
    await Promise.all([this.#startServer('a'), this.#startServer('b'), this.#startVictoria()]);
    await Promise.all(ofShards.map((target, shard) => this.#uploadShard(target, shard)));
    await Promise.all(['0', '1'].map((replica) => this.#receive(replica)));
  }

  /** Compacts and downsamples both buckets. With `expires`, old raw and five-minute blocks are removed too. */
  async compact(expires: boolean): Promise<void> {
    const retention = expires ? ['--retention.resolution-raw=2d', '--retention.resolution-5m=10d'] : [];
    for (const bucket of Object.values(this.buckets)) {
      const flags = [
        `--data-dir=${bucket}-compactor`,
        `--http-address=${await freeAddress()}`,
        '--consistency-delay=0s',
        '--delete-delay=0s',
      ];
      // Blocks of 14 days would make the eras depend on the date.
      await run(thanos, [
        'compact',
        this.#objectsFlag(bucket),
        ...flags,
        '--debug.max-compaction-level=3',
        ...retention,
      ]);
      const cleanup = ['tools', 'bucket', 'cleanup', '--delete-delay=0s', '--consistency-delay=0s'];
      await run(thanos, [...cleanup, this.#objectsFlag(bucket)]);
    }
  }

  /** The resolutions of the pair's blocks that hold this time. */
  resolutionsAt(timeMs: number): number[] {
    const metas = globSync(join(this.buckets.pair, '*', 'meta.json')).map((file) =>
      JSON.parse(readFileSync(file, 'utf8')),
    );
    const holding = metas.filter(({ minTime, maxTime }) => minTime <= timeMs && timeMs < maxTime);
    return [...new Set<number>(holding.map(({ thanos: { downsample } }) => downsample.resolution))].sort(
      (a, b) => a - b,
    );
  }

  /** Starts Thanos Query and its store gateways anew, so that they know the buckets as they are now. */
  async startQuery(): Promise<void> {
    await Promise.all(this.#readers.map((reader) => reader.kill()));
    const stores = await Promise.all(
      Object.values(this.buckets).map((bucket) =>
        this.#startThanos('store', [this.#objectsFlag(bucket), `--data-dir=${bucket}-store`]),
      ),
    );
    const endpoints = [...this.#sidecars, ...stores.map(({ grpc }) => grpc)];
    const { server } = await this.#startThanos('query', [
      ...['replica', 'receive_replica'].map((name) => `--query.replica-label=${name}`),
      ...endpoints.map((endpoint) => `--endpoint=${endpoint}`),
    ]);
    this.#readers = [server, ...stores.map((store) => store.server)];
    this.queryUrl = server.url;
    const api = new PrometheusApi(server.url);
    const connectedCount = async (): Promise<number> => {
      const { data = {} } = await api.get<Record<string, { lastError: unknown; labelSets: unknown[] }[]>>('stores', {});
      return Object.values(data).flatMap((all) =>
        all.filter(({ lastError, labelSets }) => !lastError && labelSets.length > 0),
      ).length;
    };
    await until(async () => (await connectedCount()) === endpoints.length, 'Thanos Query reaches its stores');
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((each) => each.kill()));
    this.#exporter.close();
    removeDirectory(this.directory);
  }

  #objectsFlag(bucket: string): string {
    return `--objstore.config=${JSON.stringify({ type: 'FILESYSTEM', config: { directory: bucket } })}`;
  }

  async #startThanos(component: string, flags: readonly string[]): Promise<{ server: ServerProcess; grpc: string }> {
    const http = await freeAddress();
    const grpc = await freeAddress();
    const server = await ServerProcess.start({
      name: `thanos ${component}`,
      command: thanos,
      commandArguments: [component, `--http-address=${http}`, `--grpc-address=${grpc}`, ...flags],
      url: `http://${http}`,
      readyPath: '/-/ready',
      logFile: join(this.directory, `${component}-${http}.log`),
      readyTimeoutMs: 180_000,
    });
    this.#processes.push(server);
    return { server, grpc };
  }

  /** Has `promtool` write what a server has seen in a span: blocks of six hours, or one block if the span is older than the raw era. */
  async #writeBlocks(
    server: string,
    targets: readonly Target[],
    span: Span,
    directory: string,
    more: WorldSeries[] = [],
  ): Promise<void> {
    const isMissed = (timeMs: number): boolean =>
      server === 'a' && gapsOfA.some(({ startMs, endMs }) => timeMs >= startMs && timeMs < endMs);
    const ofTargets = targets.flatMap((target) => [...target.families(), ['up', 'gauge', [target.up]] as const]);
    const families = [...ofTargets, ...more.map((each) => [each.labels['__name__'], 'gauge', [each]] as const)];
    const lines = families.flatMap(([name, type, all]) => [
      `# TYPE ${name} ${type}`,
      ...all.flatMap((series) => {
        const start = lineOf(series);
        return timesIn(span, offsetMsOf(server, series.labels['instance'])).flatMap((timeMs) => {
          const value = isMissed(timeMs) ? undefined : series.at(timeMs);
          return value === undefined ? [] : `${start} ${value} ${timeMs / 1000}`;
        });
      }),
    ]);
    const file = join(this.directory, `${server}.om`);
    writeFileSync(file, `${lines.join('\n')}\n# EOF\n`);
    const promtool = join(dirname(server === 'b' ? pairBinaries.b : pairBinaries.a), 'promtool');
    const duration = span.startMs < eras.raw.startMs ? '100000h' : '6h';
    await run(promtool, [
      'tsdb',
      'create-blocks-from',
      `--max-block-duration=${duration}`,
      'openmetrics',
      file,
      directory,
    ]);
  }

  async #upload(directory: string, bucket: string, labels: LabelSet): Promise<void> {
    await run(thanos, [
      'tools',
      'bucket',
      'upload-blocks',
      this.#objectsFlag(bucket),
      `--path=${directory}`,
      ...flagsOf(labels),
    ]);
  }

  /** The server's directory overlaps the bucket by the raw era. */
  async #startServer(replica: 'a' | 'b'): Promise<void> {
    const expired = join(this.directory, `${replica}-expired`);
    const own = this.directoryOf(replica);
    for (const span of Object.values(eras))
      await this.#writeBlocks(replica, ofPair, span, span === eras.raw ? own : expired);
    for (const directory of [expired, own])
      await this.#upload(directory, this.buckets.pair, { cluster: 'eu', replica });
    await this.#writeBlocks(replica, ofPair, { startMs: anchorMs, endMs: beganMs }, own);
    const server = await startPrometheus({
      binary: pairBinaries[replica],
      directory: dirname(own),
      config: this.configOf({ replica }),
      extraArguments: ['min', 'max'].map((end) => `--storage.tsdb.${end}-block-duration=2h`),
    });
    this.#processes.push(server);
    this.servers.set(replica, server);
    this.#sidecars.push(
      (await this.#startThanos('sidecar', [`--prometheus.url=${server.url}`, `--tsdb.path=${own}`])).grpc,
    );
  }

  /** Each shard records a sum of its own targets under the same name. */
  async #uploadShard(target: Target, shard: number): Promise<void> {
    const pod = `prometheus-main-${shard === 0 ? '' : `shard-${shard}-`}0`;
    const directory = join(this.directory, pod);
    const recorded = { labels: { __name__: 'job:capacity:sum', job: 'shop' }, at: () => 10 ** shard };
    await this.#writeBlocks(pod, [target], shardsSpan, directory, [recorded]);
    await this.#upload(directory, this.buckets.others, {
      cluster: 'ops',
      prometheus: 'monitoring/main',
      prometheus_replica: pod,
    });
  }

  /** A receiver uploads its head when it stops. */
  async #receive(replica: string): Promise<void> {
    const address = await freeAddress();
    const { server } = await this.#startThanos('receive', [
      this.#objectsFlag(this.buckets.others),
      `--tsdb.path=${join(this.directory, `receiver-${replica}`)}`,
      `--remote-write.address=${address}`,
      `--receive.capnproto-address=${await freeAddress()}`,
      ...['min', 'max'].map((end) => `--tsdb.${end}-block-duration=100000h`),
      ...flagsOf({ receive_replica: replica }),
    ]);
    for (const [tenant, target] of Object.entries(ofTenants)) {
      for (const pod of ['prometheus-k8s-0', 'prometheus-k8s-1']) {
        const sender = { cluster: 'us', prometheus: 'monitoring/k8s', prometheus_replica: pod };
        const send = () =>
          push(`http://${address}/api/v1/receive`, target, receivedSpan, sender, { 'thanos-tenant': tenant });
        // The first request of a tenant only opens its database.
        await until(
          () =>
            send().then(
              () => true,
              (error: unknown) => (/not ready/.test(`${error as Error}`) ? false : Promise.reject(error)),
            ),
          'the receiver takes a tenant',
        );
      }
    }
    await server.stop(180_000);
  }

  async #startVictoria(): Promise<void> {
    const binary = programs['victoria-metrics'] ?? '';
    const server = await ServerProcess.start(
      await victoriaMetricsLaunch({ binary, directory: join(this.directory, 'victoria') }),
    );
    this.#processes.push(server);
    this.victoriaUrl = server.url;
    await push(server.writeUrl, ofVictoria, victoriaSpan, { cluster: 'vm' });
    await fetch(`${server.url}/internal/force_flush`, { method: 'POST' });
  }
}
