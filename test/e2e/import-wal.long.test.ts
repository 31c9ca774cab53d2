// A real Prometheus scrapes floats and native histograms, takes late samples, deletes some, and is killed. Its directory
// is imported, and then the node answers as this Prometheus does.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { postWrite } from '../fixtures/server/node.ts';
import { encodeHistogramMessage, encodeLabelFields, WriteRequestBuilder, wrapSnappy } from '../../src/wire/index.ts';
import { freePort } from '../support/ports.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { metricKey, PrometheusApi } from '../support/prometheus-api.ts';
import { findPrometheus, repositoryRoot, startPrometheus, startTimbala } from '../support/servers.ts';
import { directoryBytes } from '../support/usage.ts';

const prometheus = findPrometheus(3, false);
const all = '{job=~"app|self|late"}';

/** A counter that begins anew, a gauge that comes and goes, and a classic histogram with exemplars. */
async function startTarget(t: TestContext): Promise<number> {
  let served = 0;
  let created = 0;
  const server = createServer((_, response) => {
    if (served++ % 7 === 0) created = (Date.now() - 50) / 1000;
    response.setHeader('content-type', 'application/openmetrics-text; version=1.0.0; charset=utf-8');
    const lines = [
      '# TYPE orders counter',
      '# HELP orders Orders so far.',
      `orders_total ${served} # {trace_id="t${served}"} 1`,
      `orders_created ${created}`,
      '# TYPE heat gauge',
      `heat{room="always"} ${Math.sin(served)}`,
      `heat{room="deleted"} ${served}`,
      ...(served % 9 < 5 ? [`heat{room="sometimes"} ${served / 3}`] : []),
      '# TYPE size histogram',
      ...(served % 20 < 17
        ? [
            `size_bucket{le="1.0"} ${served}`,
            `size_bucket{le="+Inf"} ${3 * served}`,
            `size_count ${3 * served}`,
            `size_sum ${served / 7}`,
            `size_created ${created}`,
          ]
        : []),
      '# EOF\n',
    ];
    response.end(lines.join('\n'));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

const storage = 'storage: {tsdb: {out_of_order_time_window: 3h}}';
const scraping = (targetPort: number, ownPort: number): string => `${storage}
global: {scrape_interval: 200ms, scrape_timeout: 200ms, evaluation_interval: 1m}
scrape_configs:
  - job_name: app
    convert_classic_histograms_to_nhcb: true
    always_scrape_classic_histograms: true
    static_configs: [{targets: ['127.0.0.1:${targetPort}']}]
  - job_name: self
    scrape_interval: 500ms
    scrape_native_histograms: true
    static_configs: [{targets: ['127.0.0.1:${ownPort}']}]
`;

/** Floats and gauge histograms with float counts, of the last hour, the newest first. */
async function sendLateSamples(url: string): Promise<void> {
  const builder = new WriteRequestBuilder();
  const [floats, histograms] = ['late_float', 'late_histogram'].map((name) =>
    encodeLabelFields([
      ['__name__', name],
      ['job', 'late'],
    ]),
  ) as [Uint8Array, Uint8Array];
  const nowMs = Date.now();
  for (let i = 0; i < 100; i++) {
    const timeMs = nowMs - i * 30_000;
    const side = { indexes: [i % 3], counts: [i + 0.5] };
    const shape = {
      schema: 1,
      hasFloatCounts: true,
      isGauge: true,
      isReset: false,
      zeroThreshold: 0,
      customBounds: [],
    };
    const histogram = { ...shape, count: 2 * i + 1, sum: -i, zeroCount: 0, positive: side, negative: side };
    builder.addSeries(floats, [timeMs], Float64Array.of(i));
    builder.addSeries(histograms, [], new Float64Array(), 0, 0, [encodeHistogramMessage(histogram, timeMs)]);
  }
  const response = await postWrite(url, wrapSnappy(builder.take()));
  assert.equal(response.status, 204, await response.text());
}

/** Rejects if the status is not 0. */
async function importInto(node: ServerProcess, directory: string): Promise<string> {
  const words = [join(repositoryRoot, 'scripts', 'timbala.mjs'), 'import', directory, `--http-addr=${node.url}`];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, words);
  return stderr + stdout;
}

type Series = { readonly metric: Record<string, string> };

async function ask(url: string, path: string, form: Record<string, string>): Promise<Series[]> {
  const headers = { 'x-prometheus-use-start-timestamps': 'true' };
  const response = await fetch(`${url}/api/v1/${path}`, { method: 'POST', body: new URLSearchParams(form), headers });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  const { result } = (JSON.parse(text) as { data: { result: Series[] } }).data;
  return result.toSorted((a, b) => (metricKey(a.metric) < metricKey(b.metric) ? -1 : 1));
}

/** `fromMs` and `endMs`: the time in which Prometheus has scraped. */
async function compare(node: string, source: string, fromMs: number, endMs: number): Promise<void> {
  const range = { start: String(fromMs / 1000), end: String(endMs / 1000), step: '0.1' };
  const questions: [path: string, form: Record<string, string>][] = [
    ['query', { query: `${all}[2h]`, time: range.end }],
    ...[
      '{job="app"}',
      'rate(orders_total[2s])',
      'resets(size[3s])',
      'histogram_count(rate(size[2s]))',
      'start_timestamp(orders_total)',
      'start_timestamp(size)',
      'histogram_count(prometheus_http_request_duration_seconds)',
      'count_over_time(late_histogram[1h])',
    ].map((query): [string, Record<string, string>] => ['query_range', { query, ...range }]),
  ];
  for (const [path, form] of questions) {
    const ours = await ask(node, path, form);
    const theirs = await ask(source, path, form);
    assert.ok(theirs.length > 0 || form['query']?.startsWith('start_'), `Prometheus answers ${form['query']}`);
    assert.equal(ours.length, theirs.length, form['query']);
    for (const [i, series] of theirs.entries()) assert.deepEqual(ours[i], series);
  }
}

async function importKilled(t: TestContext, compression: string, features: string): Promise<void> {
  const root = temporaryDirectory('import-wal');
  const servers: ServerProcess[] = [];
  t.after(async () => {
    for (const server of servers) await server.kill();
    removeDirectory(root);
  });
  const port = await freePort();
  const directory = join(root, 'source');
  const data = join(root, 'source', 'data');
  const config = scraping(await startTarget(t), port);
  const start = async (text: string, ...more: string[]): Promise<ServerProcess> => {
    const extraArguments = [
      `--storage.tsdb.wal-compression-type=${compression}`,
      '--storage.tsdb.samples-per-chunk=8',
      '--scrape.discovery-reload-interval=100ms',
      `--enable-feature=exemplar-storage,metadata-wal-records,promql-experimental-functions${features}`,
      ...more,
    ];
    const server = await startPrometheus({
      binary: prometheus?.path ?? '',
      directory,
      port,
      config: text,
      extraArguments,
    });
    servers.push(server);
    return server;
  };
  const fromMs = Date.now();
  // Blocks of one second soon lead to a checkpoint.
  let source = await start(config, '--storage.tsdb.min-block-duration=1s', '--storage.tsdb.max-block-duration=3s');
  while (!readdirSync(join(data, 'wal')).some((name) => /^checkpoint\.\d+$/.test(name))) {
    assert.ok(Date.now() < fromMs + 3 * minuteMs, 'Prometheus writes a checkpoint');
    await sleep(200);
  }
  await source.stop();
  // An orderly stop writes chunks_head.
  source = await start(config);
  await sleep(4000);
  await source.stop();
  source = await start(config);
  await sendLateSamples(source.url);
  await sleep(2000);
  const deletion = new URLSearchParams({ 'match[]': 'heat{room="deleted"}' });
  await fetch(`${source.url}/api/v1/admin/tsdb/delete_series`, { method: 'POST', body: deletion });

  const early = await startTimbala({ directory: join(root, 'early') });
  const node = await startTimbala({ directory: join(root, 'node') });
  servers.push(early, node);
  const runningMs = Date.now() - 1000;
  await importInto(early, data);
  await compare(early.url, source.url, fromMs, runningMs);

  await source.kill();
  const endMs = Date.now();
  for (const name of ['wbl', 'chunks_head']) assert.ok(directoryBytes(join(data, name)) > 0, name);
  assert.match(await importInto(node, data), /Imported: [\d,]+ samples in \d+ blocks? and 1 WAL/);
  source = await start(storage);
  await compare(node.url, source.url, fromMs, endMs);
  const starts = await ask(node.url, 'query', { query: 'start_timestamp(size)[2m:100ms]', time: String(endMs / 1000) });
  assert.equal(/,"[1-9]/.test(JSON.stringify(starts)), features.includes('st-storage'), 'start timestamps are kept');
  const ours = new PrometheusApi(node.url);
  const theirs = new PrometheusApi(source.url);
  const recent = { query: 'orders_total', start: String(runningMs / 1000), end: String((endMs + hourMs) / 1000) };
  const { data: exemplars } = await theirs.call<unknown[]>('query_exemplars', recent);
  assert.equal(exemplars?.length, 1);
  assert.deepEqual((await ours.call('query_exemplars', recent)).data, exemplars);
  assert.match(JSON.stringify(await ours.get('metadata', { metric: 'orders_total' })), /Orders so far/);

  // The same samples once more, from the chunks of a snapshot.
  const { data: snapshot } = await theirs.call<{ name: string }>('admin/tsdb/snapshot', {});
  await early.kill();
  rmSync(join(root, 'early'), { recursive: true });
  const empty = await startTimbala({ directory: join(root, 'early') });
  servers.push(empty);
  await importInto(empty, join(data, 'snapshots', snapshot?.name ?? ''));
  const query = '{job=~"app|self"}[2h]';
  const time = String(endMs / 1000);
  for (const form of [
    { query, time },
    { query: 'start_timestamp(size)[1m:100ms]', time },
  ]) {
    assert.deepEqual(await ask(empty.url, 'query', form), await ask(source.url, 'query', form));
  }
}

const skip = prometheus ? false : 'SKIPPED, NOT PROVED: no Prometheus 3 on the PATH';
test('the directory of a killed Prometheus gives the same answers (snappy)', { skip }, (t) =>
  importKilled(t, 'snappy', ''),
);
test('the directory of a killed Prometheus gives the same answers (zstd, start timestamps)', { skip }, (t) =>
  importKilled(t, 'zstd', ',st-storage'),
);
