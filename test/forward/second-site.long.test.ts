// A real Prometheus and OpenTelemetry's SDK push to three members behind nginx, which forward to a second site. The link fails for two
// minutes, and a member is killed meanwhile. Whatever the second site then lacks must lie in a gap that Status names.
import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { OTLPMetricExporter } from '@opentelemetry/exporter-metrics-otlp-proto';
import { AggregationType, MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import type { ProblemsPage } from '../../src/api/index.ts';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { dataAt, eventually, scratchFolder, serve, textType } from '../scrape/support.ts';
import { Shell } from '../support/documented-commands.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { documentedUpstream, startBalancer, withoutNginx } from '../support/nginx.ts';
import { ServerProcess } from '../support/processes.ts';
import {
  findProgram,
  findPrometheus,
  startPrometheus,
  startTimbala,
  victoriaMetricsLaunch,
} from '../support/servers.ts';
import { forwarding } from './site.ts';

const prometheus = findPrometheus(2);
const skip = withoutNginx || (!prometheus && 'SKIPPED, NOT PROVED: Prometheus is not installed');
const outageMs = 2 * minuteMs;

/** A counter and an exponential histogram, four times a second. */
function startSdk(url: string): MeterProvider {
  const exporter = new OTLPMetricExporter({ url: `${url}/api/v1/otlp/v1/metrics` });
  const provider = new MeterProvider({
    readers: [new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 250 })],
    views: [{ instrumentName: 'latency', aggregation: { type: AggregationType.EXPONENTIAL_HISTOGRAM } }],
  });
  const meter = provider.getMeter('shop');
  const latency = meter.createHistogram('latency');
  let ordersCount = 0;
  meter.createObservableCounter('orders').addCallback((result) => {
    result.observe(++ordersCount);
    latency.record(ordersCount);
  });
  return provider;
}

/** Each as its time and its series. Both servers of a pair count. */
async function samplesAt(url: string): Promise<Set<string>> {
  type Points = [seconds: number, value: unknown][];
  type Matrix = { result: { metric: object; values?: Points; histograms?: Points }[] };
  const query = encodeURIComponent('{__name__=~"m|orders_total|latency",__replica__=~".*"}[1h]');
  const { result } = await dataAt<Matrix>(url, `query?query=${query}`);
  return new Set(
    result.flatMap(({ metric, values = [], histograms = [] }) =>
      [...values, ...histograms].map(([seconds]) => `${Math.round(seconds * secondMs)} ${JSON.stringify(metric)}`),
    ),
  );
}

test('after a failed link and a killed member, the second site lacks only what Status names', { skip }, async (t) => {
  const folder = scratchFolder();
  const shell = new Shell();
  t.after(() => shell.close());
  chmodSync(folder, 0o755);
  const second = await startTimbala({ directory: join(folder, 'second') });
  t.after(() => second.kill());
  let isLinkUp = true;
  let scrapesCount = 0;
  const address = await serve(t, (request, response) => {
    const { method, headers, url } = request;
    if (method === 'GET') return void response.writeHead(200, textType).end(`m ${++scrapesCount}\n`);
    if (!isLinkUp) return void request.socket.destroy();
    const onward = httpRequest(second.url + url, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502)),
    );
    request.pipe(onward.on('error', () => response.destroy()));
  });
  const path = join(folder, 'timbala.yml');
  const entry = { url: `http://${address}/api/v1/write`, send_native_histograms: true, pushed: true };
  writeFileSync(path, JSON.stringify(forwarding({ second: entry })));
  const cluster = await LocalCluster.start({
    directory: folder,
    nodesCount: 3,
    extraArguments: [`--config-file=${path}`],
  });
  t.after(() => cluster.kill());
  const [first = assert.fail(), , killed = assert.fail()] = cluster.nodes;
  const nginx = await startBalancer(
    folder,
    documentedUpstream,
    cluster.nodes.map(({ url }) => Number(new URL(url).port)),
  );
  t.after(() => nginx.kill());

  const targets = Array.from({ length: 10 }, (_, index) => ({ targets: [address], labels: { instance: `h${index}` } }));
  const sender = await startPrometheus({
    directory: join(folder, 'prometheus'),
    binary: prometheus?.path ?? '',
    config: JSON.stringify({
      global: { scrape_interval: '1s', external_labels: { __replica__: 'a' } },
      scrape_configs: [{ job_name: 'node', static_configs: targets }],
      remote_write: [{ url: `${nginx.url}/api/v1/write`, queue_config: { batch_send_deadline: '200ms' } }],
    }),
  });
  t.after(() => sender.kill());
  const sdk = startSdk(nginx.url);
  t.after(() => sdk.shutdown());
  await eventually(async () =>
    assert.match([...(await samplesAt(second.url))].join(), /(?=.*"latency")(?=.*"__replica__":"a")/),
  );

  const status = () => dataAt<ProblemsPage>(first.url, 'status/problems');
  isLinkUp = false;
  const outage = sleep(outageMs);
  await sleep(outageMs / 4);
  await killed.kill();
  await sleep(outageMs / 4);
  await killed.spawn();
  await Promise.all([killed.ready(), outage]);
  const { forwarding: failing = [] } = await status();
  assert.deepEqual(
    failing.map(({ state, delayMs }) => [state, delayMs > outageMs - 10 * secondMs]),
    cluster.nodes.map(() => ['failing', true]),
  );
  assert.ok(failing.some(({ outageMsMax }) => (outageMsMax ?? 0) > outageMs));
  isLinkUp = true;
  await Promise.all([sender.stop(), sdk.shutdown()]);

  const gapCommands = async (): Promise<string[]> =>
    (await status()).problems.flatMap(({ line = '' }) => (line.startsWith('timbala forward ') ? line : []));
  const stored = await samplesAt(first.url);
  const commands = await gapCommands();
  await eventually(async () =>
    assert.deepEqual(
      (await status()).forwarding?.map(({ delayMs }) => delayMs),
      [0, 0, 0],
    ),
  );
  const isNamed = (sample: string): boolean =>
    commands.some((command) => {
      const [fromMs = 0, toMs = 0] = command.match(/\d{4}-\S+Z/g)?.map(Date.parse) ?? [];
      return Number.parseInt(sample) >= fromMs && Number.parseInt(sample) <= toMs;
    });
  const missing = await eventually(async () => {
    const lacking = [...stored.difference(await samplesAt(second.url))];
    assert.deepEqual(
      lacking.filter((sample) => !isNamed(sample)),
      [],
    );
    // The gap of the crash is five minutes wide, but a crash loses only about a second of one member.
    assert.ok(lacking.length < 0.03 * stored.size, `${lacking.length} of ${stored.size} samples are missing`);
    return lacking;
  });
  t.diagnostic(`of ${stored.size} samples, ${missing.length} are missing; Status offers: ${commands.join('; ')}`);

  assert.ok(commands.length > 0);
  for (const line of await gapCommands()) await shell.run(`${line} --http-addr=${first.url}`);
  await eventually(async () => assert.deepEqual(await gapCommands(), []));
  assert.deepEqual(await samplesAt(second.url), await samplesAt(first.url));

  // The command sends no start timestamps, so those of the SDK's samples in the gaps are left to `sync`.
  const sites = `${first.url} ${second.url}`;
  const compared = await shell.run(`timbala compare ${sites} --series || true`);
  const differences = [...compared.matchAll(/^ +(.*): ([\d,]+) samples? in A, ([\d,]+) in B$/gm)];
  assert.equal(differences.length === 0, compared.includes('have the same samples'), compared);
  for (const [, series = '', inFirst, inSecond] of differences)
    assert.ok(series.endsWith('(start timestamps)') && Number(inFirst) - Number(inSecond) <= missing.length, compared);
  t.diagnostic(`after timbala forward: ${compared}`);
  await shell.run(`timbala sync ${sites}`);
  t.diagnostic(`after timbala sync: ${await shell.run(`timbala compare ${sites}`)}`);
});

test('other receivers accept samples with start timestamps', { skip }, async (t) => {
  const folder = scratchFolder();
  const victoria = findProgram('victoria-metrics');
  const receivers = [await startPrometheus({ directory: join(folder, 'prometheus'), binary: prometheus?.path ?? '' })];
  t.after(() => Promise.all(receivers.map((each) => each.kill())));
  if (victoria)
    receivers.push(
      await ServerProcess.start(await victoriaMetricsLaunch({ directory: join(folder, 'victoria'), binary: victoria })),
    );
  const entries = receivers.map(
    ({ url }, index) => [`r${index}`, { url: `${url}/api/v1/write`, pushed: true }] as const,
  );
  const node = await startTimbala({
    directory: folder,
    config: JSON.stringify(forwarding(Object.fromEntries(entries))),
  });
  t.after(() => node.kill());
  await startSdk(node.url).shutdown();
  for (const { url } of receivers)
    await eventually(async () =>
      assert.match(JSON.stringify(await dataAt(url, 'query?query=orders_total[1h]')), /"1"\]/),
    );
});
