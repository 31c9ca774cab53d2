// The real SDKs of Node.js and Python, and the real collector, send a known workload with the settings of the guide. They use gRPC and
// HTTP, deltas and cumulative values. Each has a token, loses a response, and is restarted. In the cluster, a member is killed.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, test, type TestContext } from 'node:test';
import { present, sumOf } from '../../src/base/index.ts';
import { newKeyFile, until } from '../fixtures/server/node.ts';
import { newToken } from '../fixtures/server/tokens.ts';
import { blocksOf } from '../support/documented-commands.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { documentedUpstream, startBalancer, withoutNginx } from '../support/nginx.ts';
import { freeAddress } from '../support/ports.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { findProgram, repositoryRoot, startTimbala } from '../support/servers.ts';
import { byJob } from './support.ts';

/** .ci/programs.sh installs both. The first is a Python that has the SDK. */
const python = findProgram(process.env['TIMBALA_TEST_OTEL_PYTHON'] ?? 'no Python with the SDK');
const otelcol = findProgram('otelcol');
const skip = !(python && otelcol) && 'SKIPPED, NOT PROVED: it needs otelcol on the PATH, and TIMBALA_TEST_OTEL_PYTHON';

const guide = readFileSync(join(repositoryRoot, 'docs/operating/senders/opentelemetry.md'), 'utf8');
const documented = (language: string): string => present(blocksOf(guide, language)[0], language);
const directory = temporaryDirectory('otlp-senders');
after(() => removeDirectory(directory));
const key = newKeyFile();
const extraArguments = [`--key-file=${key}`, '--allow-anonymous=read'];

interface Sender {
  readonly job: string;
  readonly sdk: 'node' | 'python';
  readonly protocol: string;
  readonly isDelta: boolean;
  readonly url: string;
}

/** `run` gives each process a resource of its own, as a restart gives a pod another name. */
function startSender(t: TestContext, { job, sdk, protocol, isDelta, url }: Sender, token: string, run: number) {
  const lines = documented('ini')
    .replace('http://timbala.example:9080', url)
    .replace('TOKEN', token)
    .trim()
    .split('\n');
  const env = {
    ...Object.fromEntries(lines.map((line) => line.split(/=(.*)/, 2))),
    ...(!isDelta && { OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE: 'cumulative' }),
    OTEL_EXPORTER_OTLP_PROTOCOL: protocol,
    OTEL_SERVICE_NAME: job,
    OTEL_RESOURCE_ATTRIBUTES: `k8s.pod.name=pod-${run}`,
    // Python takes seconds, and Node.js milliseconds. Either is enough for a busy machine.
    OTEL_EXPORTER_OTLP_TIMEOUT: sdk === 'node' ? '100000' : '100',
  };
  const [program, file] = sdk === 'node' ? [process.execPath, 'sender.mjs'] : [present(python, 'Python'), 'sender.py'];
  const child = spawn(program, [join(import.meta.dirname, file)], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  t.after(() => child.kill('SIGKILL'));
  const printed = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async serve(requestsCount: number): Promise<void> {
      child.stdin.write(`${requestsCount}\n`);
      assert.equal((await printed.next()).value, 'exported', job);
    },
    end: () => Promise.all([once(child, 'exit'), child.stdin.end()]),
  };
}

/** Forwards each connection to the next of `urls()`. While `isDeaf` it drops responses, as a network may after a request is stored. */
async function startProxy(t: TestContext, urls: () => readonly string[]) {
  const sockets = new Set<Socket>();
  let turn = 0;
  const server = createServer((client) => {
    const member = connect(Number(new URL(urls()[turn++ % urls().length] ?? '').port), '127.0.0.1');
    client.pipe(member).on('data', (chunk: Buffer) => proxy.isDeaf || client.write(chunk));
    for (const socket of [client, member]) {
      sockets.add(socket.on('error', () => {}));
      socket.on('close', () => [client, member].forEach((each) => sockets.delete(each.destroy())));
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const cut = (): void => sockets.forEach((socket) => socket.destroy());
  t.after(() => {
    server.close();
    cut();
  });
  const proxy = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, isDeaf: false, cut };
  return proxy;
}

/** Returns the URL of its receiver. */
async function startCollector(t: TestContext, exporter: string, url: string, token: string): Promise<string> {
  const address = await freeAddress();
  const file = join(directory, `${address}.yml`);
  const config = documented('yaml')
    .replace('0.0.0.0:4318', address)
    .replace('http://timbala.example:9080', url)
    .replace('TOKEN', token)
    .replaceAll('otlp_http', exporter)
    .replace('otlp_grpc:', 'otlp_grpc:\n    tls: { insecure: true }')
    .replace(/^service:$/m, 'service:\n  telemetry: { metrics: { level: none } }');
  writeFileSync(file, config);
  const launch = { name: 'otelcol', command: present(otelcol, 'otelcol'), commandArguments: [`--config=file:${file}`] };
  const collector = await ServerProcess.spawn({
    ...launch,
    url: `http://${address}`,
    logFile: `${file}.log`,
    readyPath: '',
  });
  t.after(() => collector.kill());
  await until(async () => collector.exited || fetch(collector.url).then(Boolean, () => false), 'the collector listens');
  assert.ok(!collector.exited, collector.logTail());
  return collector.url;
}

async function exportsCount(urls: readonly string[]): Promise<number> {
  const pages = await Promise.all(urls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
  const counts = pages
    .join('')
    .match(/(?<=^timbala_http_requests_total\{.*"\/(?:v1\/metrics|opentelemetry).*code="200".* )\d+$/gm);
  return sumOf(counts ?? [], Number);
}

async function runWorkload(
  t: TestContext,
  urls: () => readonly string[],
  kill?: () => Promise<unknown>,
): Promise<void> {
  const [url = ''] = urls();
  const token = await newToken(url, key, 'sender', '--role=write');
  const proxy = await startProxy(t, urls);
  const ways = [
    { way: 'grpc', protocol: 'grpc', url: proxy.url },
    { way: 'http', protocol: 'http/protobuf', url: proxy.url },
    { way: 'otlp_grpc', protocol: 'http/protobuf', url: await startCollector(t, 'otlp_grpc', proxy.url, token) },
    { way: 'otlp_http', protocol: 'http/protobuf', url: await startCollector(t, 'otlp_http', proxy.url, token) },
  ];
  const senders = ways.flatMap(({ way, ...to }) =>
    (['node', 'python'] as const).flatMap((sdk) =>
      [true, false]
        .filter((isDelta) => to.url === proxy.url || isDelta === (sdk === 'node'))
        .map((isDelta): Sender => ({ ...to, sdk, isDelta, job: `${sdk} ${way} ${isDelta ? 'delta' : 'cumulative'}` })),
    ),
  );
  const totalOf = (metric: string, of = ''): string =>
    `${of}(sum by (job) (increase(${metric}{__temporality__="delta"}[1h]) or last_over_time(${metric}{__temporality__=""}[1h])))`;
  const ofAll = (value: number) => Object.fromEntries(senders.map(({ job }) => [job, value]));
  let total = 0;
  let running = senders.map((sender) => startSender(t, sender, token, 1));
  const serve = (count: number): Promise<unknown> => {
    total += count;
    return Promise.all(running.map((sender) => sender.serve(count)));
  };
  const stored = (): Promise<void> =>
    until(async () => {
      const totals = Object.values(await byJob(url, totalOf('shop_requests_total')));
      return totals.filter((each) => each >= total).length === senders.length;
    }, `${total} requests are stored`);

  await serve(10).then(stored);
  proxy.isDeaf = true;
  const unanswered = serve(25);
  await stored();
  const beforeRetries = await exportsCount(urls());
  proxy.isDeaf = false;
  proxy.cut();
  await unanswered;
  // Six of the SDKs, and each collector with at least one batch. The gRPC exporter of Node.js never retries.
  await until(async () => (await exportsCount(urls())) >= beforeRetries + 8, 'all have retried');
  await kill?.();
  await serve(5);
  await Promise.all(running.map((sender) => sender.end()));
  running = senders.map((sender) => startSender(t, sender, token, 2));
  await serve(60);
  await Promise.all(running.map((sender) => sender.end())).then(stored);

  for (const query of [
    totalOf('shop_requests_total'),
    totalOf('http_server_request_duration_seconds_count'),
    totalOf('cart_size', 'histogram_count'),
  ])
    assert.deepEqual(await byJob(url, query), ofAll(100), query);
  const queries = documented('promql').replaceAll('$__rate_interval', '1000s').split('\n\n');
  for (const [index, expected] of [0.1, 0.2, 0.19].entries()) {
    const found = await byJob(url, present(queries[index], 'a query'));
    for (const { job } of senders.filter(({ isDelta }) => isDelta))
      assert.ok(Math.abs((found[job] ?? NaN) - expected) < 1e-12, `${job}: ${queries[index]} is ${found[job]}`);
  }
  assert.doesNotMatch(await (await fetch(`${url}/api/v1/status/problems`)).text(), /senders/);
}

test('one node counts exactly', { skip }, async (t) => {
  const node = await startTimbala({ directory: join(directory, 'alone'), extraArguments });
  t.after(() => node.kill());
  await runWorkload(t, () => [node.url]);
});

test('three members count exactly, although one is killed', { skip }, async (t) => {
  const cluster = await LocalCluster.start({ directory, nodesCount: 3, extraArguments });
  t.after(() => cluster.kill());
  await runWorkload(
    t,
    () => cluster.running.map(({ url }) => url),
    async () => cluster.nodes[2]?.kill(),
  );
});

test('gRPC passes nginx with the lines of the guide, also if members are down', { skip: withoutNginx }, async (t) => {
  const node = await startTimbala({ directory: join(directory, 'proxied'), extraArguments });
  t.after(() => node.kill());
  const address = await freeAddress();
  const ports = [await freeAddress(), node.url, await freeAddress()].map((each) => Number(each.split(':').at(-1)));
  const nginx = await startBalancer(
    directory,
    documentedUpstream + documented('nginx').replace('4317', address),
    ports,
  );
  t.after(() => nginx.kill());
  const sender = { job: 'shop', sdk: 'node', protocol: 'grpc', isDelta: true, url: `http://${address}` } as const;
  const running = startSender(t, sender, await newToken(node.url, key, 'sender', '--role=write'), 1);
  for (const count of [5, 10, 15]) await running.serve(count);
  assert.deepEqual(await byJob(node.url, 'increase(shop_requests_total[1h])'), { shop: 30 });
});
