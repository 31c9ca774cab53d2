// Pushed samples in the shipped program: between two sites, through a stop, with a full queue, and back to the last release.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request as post } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { loadDefaults, prepareLoad } from '../../bench/load/generator.ts';
import { send } from '../../bench/load/sender.ts';
import { metricsAt } from '../../bench/node-calls.ts';
import { type WrittenSample, writtenSamples } from '../../sim/scrape/written.ts';
import type { ProblemsPage } from '../../src/api/index.ts';
import { hourMs, mib, secondMs } from '../../src/base/index.ts';
import { unwrapSnappy, wrapSnappy } from '../../src/wire/index.ts';
import { newKeyFile, oneSample, postWrite, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { bearer, newToken } from '../fixtures/server/tokens.ts';
import { encodeSymbolizedRequest } from '../fixtures/wasm/wire-symbols.ts';
import { dataAt, type Ending, eventually, scratchFolder, serve, textType } from '../scrape/support.ts';
import { blocksOf, pages, Shell } from '../support/documented-commands.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { freePorts } from '../support/ports.ts';
import { type LaunchOptions, ServerProcess } from '../support/processes.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { onSmallDisk, withoutMounts } from '../support/small-disk.ts';
import { forwarding } from './site.ts';

async function start(t: Ending, launch: LaunchOptions): Promise<ServerProcess> {
  const node = await ServerProcess.start(launch);
  t.after(() => node.kill());
  return node;
}

/** The receiver keeps the samples that it accepts. A GET is a scrape, whose value is its number. */
async function startReceiver(t: Ending) {
  const receiver = { status: 503, scrapesCount: 0, samples: [] as WrittenSample[] };
  const address = await serve(t, async (request, response) => {
    if (request.method === 'GET') return response.writeHead(200, textType).end(`m ${++receiver.scrapesCount}\n`);
    const body = await buffer(request).catch(() => undefined);
    if (body && receiver.status === 204) receiver.samples.push(...writtenSamples(unwrapSnappy(body, 32 * mib)));
    return response.writeHead(receiver.status).end();
  });
  return {
    receiver,
    address,
    file: (pushed: boolean) => forwarding({ central: { url: `http://${address}`, pushed } }),
  };
}

const statusOf = (url: string, headers = {}) => dataAt<ProblemsPage>(url, 'status/problems', headers);

test("two sites with the manual's entry store each sample once, and come to rest", async (t) => {
  const folder = scratchFolder();
  const key = newKeyFile();
  const shell = new Shell();
  const ports = await freePorts(2);
  t.after(() => shell.close());
  const documented = pages.flatMap(({ text }) => blocksOf(text, 'yaml')).find((each) => each.includes('other-site'));
  const sites = await Promise.all(
    ports.map(async (port, index) => {
      const directory = join(folder, `${index}`);
      const config = documented?.replace('https://site-b.example:9080', `http://127.0.0.1:${ports[1 - index]}`) ?? '';
      const { url } = await start(
        t,
        await timbalaLaunch({ directory, port, config, extraArguments: [`--key-file=${key}`] }),
      );
      const forOther = await newToken(url, key, 'other-site', '--role=write');
      return { url, directory, forOther, client: bearer(await newToken(url, key, 'client', '--role=admin')) };
    }),
  );
  for (const [index, { directory }] of sites.entries())
    writeFileSync(join(directory, 'other-site.token'), sites[1 - index]?.forOther ?? '');

  for (const [index, { url, client }] of sites.entries()) {
    const timeMs = Date.now() - hourMs;
    const counter = oneSample({ __name__: 'written_total', at: `${index}` }, timeMs, 1);
    const body = wrapSnappy(encodeSymbolizedRequest([{ ...counter, starts: new Map([[timeMs, timeMs - hourMs]]) }]));
    const type = { 'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request' };
    assert.equal((await postWrite(url, body, { ...writeHeaders, ...type, ...client })).status, 204);
    const text = { method: 'POST', headers: client, body: `text{at="${index}"} 2\n` };
    assert.ok((await fetch(`${url}/api/v1/import/prometheus`, text)).ok);
  }
  const counts = () =>
    Promise.all(
      sites.map(async ({ url, client }) => {
        const { sentCount, unsentCounts, delayMs } = (await statusOf(url, client)).forwarding?.[0] ?? assert.fail();
        return { sentCount, returnedCount: unsentCounts?.from_timbala, delayMs };
      }),
    );
  const atRest = sites.map(() => ({ sentCount: 2, returnedCount: 2, delayMs: 0 }));
  await eventually(async () => assert.deepEqual(await counts(), atRest));
  // A sample that went back would leave within two seconds.
  await sleep(3 * secondMs);
  assert.deepEqual(await counts(), atRest);
  const [a, b] = sites.map(({ url }) => url);
  t.diagnostic((await shell.run(`timbala compare ${a} ${b} --key-file=${key}`)).trim());
  t.diagnostic(`each site: ${JSON.stringify(atRest[0])}`);
});

test('a write that is acknowledged while the node stops is forwarded', async (t) => {
  const { receiver, file } = await startReceiver(t);
  receiver.status = 204;
  const node = await start(t, await timbalaLaunch({ directory: scratchFolder(), config: JSON.stringify(file(true)) }));
  await eventually(async () => assert.ok((await statusOf(node.url)).forwarding));
  const body = writeBody([oneSample({ __name__: 'last' }, Date.now(), 1)]);
  const headers = { ...writeHeaders, 'content-length': body.length, expect: '100-continue' };
  const request = post(`${node.url}/api/v1/write`, { method: 'POST', headers });
  await once(request, 'continue');
  const stopped = node.stop();
  await sleep(secondMs);
  const [response] = (await once(request.end(body), 'response')) as [IncomingMessage];
  assert.deepEqual([response.resume().statusCode, (await stopped).code], [204, 0]);
  assert.deepEqual(
    receiver.samples.map(({ labels }) => labels.metricName),
    ['last'],
  );
});

test(
  'with the receiver down and the queue full, no write fails, and memory stays within its limit',
  { skip: withoutMounts },
  async (t) => {
    const directory = scratchFolder();
    const { file } = await startReceiver(t);
    const memoryBytes = 512 * mib;
    const config = JSON.stringify(file(true));
    const launch = await timbalaLaunch({ directory, config, extraArguments: [`--memory=${memoryBytes / mib}MiB`] });
    // The queue takes a twentieth of this disk.
    const node = await start(t, onSmallDisk(launch, directory, 400 * mib));
    const startMs = Date.now() - 2 * hourMs;
    const { bodies, samplesCount } = prepareLoad({ ...loadDefaults, targetsCount: 50, startMs, durationMs: hourMs });
    // The sender throws if a write fails.
    const { retriesCount } = await send(node.url, bodies);
    const { line = '' } = await eventually(async () => {
      const { problems } = await statusOf(node.url);
      return problems.find(({ what }) => what.includes('the queue was full')) ?? assert.fail(JSON.stringify(problems));
    });
    const queueBytes = (await metricsAt(node.url))('timbala_forward_queue_bytes');
    const { peakBytes } = node.memory();
    t.diagnostic(
      `${samplesCount} samples, ${retriesCount} retries; queue ${queueBytes} B; peak ${peakBytes} B of ${memoryBytes}`,
    );
    assert.equal(retriesCount, 0);
    assert.ok(queueBytes <= 20 * mib && peakBytes < memoryBytes);
    assert.ok(Date.parse(/--start=(\S+)/.exec(line)?.[1] ?? '') < startMs + loadDefaults.intervalsMs[0], line);
  },
);

test('a node with a backlog goes back to the last release, and loses no sample', async (t) => {
  const directory = scratchFolder();
  const { receiver, address, file } = await startReceiver(t);
  const launch = (checkout?: string) => {
    const scrape_configs = [{ job_name: 'node', scrape_interval: '500ms', static_configs: [{ targets: [address] }] }];
    const config = JSON.stringify({ scrape_configs, ...file(true) });
    return timbalaLaunch({ directory, config, extraArguments: ['--scrape=on'] }, checkout);
  };
  const earlierCheckout = release(lastReleaseVersion);
  const startMs = Date.now() - hourMs;
  const node = await start(t, await launch());
  let pushedCount = 0;
  // The queue has scrapes before, between and after pushed requests.
  await eventually(async () => {
    const body = writeBody([oneSample({ __name__: 'pushed' }, startMs + ++pushedCount, 1)]);
    assert.equal((await postWrite(node.url, body)).status, 204);
    assert.ok(receiver.scrapesCount >= 8);
  });
  assert.equal((await node.stop()).code, 0);

  const earlier = await start(t, await launch(earlierCheckout));
  receiver.status = 204;
  type Matrix = { result: { values: [number, string][] }[] };
  const stored = (await dataAt<Matrix>(earlier.url, 'query?query=m[1h]')).result[0]?.values ?? [];
  const valuesOf = (name: string) =>
    receiver.samples.flatMap(({ labels, value }) => (labels.metricName === name ? `${value}` : []));
  await eventually(() =>
    assert.deepEqual(
      stored.filter(([, value]) => !valuesOf('m').includes(value)),
      [],
    ),
  );
  assert.ok(stored.length >= 7);
  await eventually(() =>
    assert.equal(
      new Set(receiver.samples.flatMap(({ labels, timeMs }) => (labels.metricName === 'pushed' ? timeMs : []))).size,
      pushedCount,
    ),
  );
  assert.doesNotMatch(readFileSync(earlier.logFile, 'utf8'), /forwarding-gap/);
});
