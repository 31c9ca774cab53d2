// A real Prometheus writes blocks, `timbala import` sends them to a node, and both give the same samples. So does another Prometheus
// that has the node as its `remote_read`, and one that gets the samples back as blocks. Once for each encoding of chunks.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Client } from 'undici';
import { encodeLabelFields, WriteRequestBuilder } from '../../bench/load/write-request.ts';
import { sendBody } from '../../bench/load/sender.ts';
import { hourMs, SeededRandom } from '../../src/base/index.ts';
import { encodeHistogramMessage } from '../../src/wire/index.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { metricKey, PrometheusApi } from '../support/prometheus-api.ts';
import { testRandom } from '../support/seeds.ts';
import { findPrometheus, repositoryRoot, startPrometheus, startTimbala } from '../support/servers.ts';

const prometheus = findPrometheus(3);
const intervalMs = 15_000;
const endMs = Math.floor(Date.now() / hourMs) * hourMs;
const startMs = endMs - 5 * hourMs;
const staleMarker = new Float64Array(Uint32Array.of(2, 0x7ff00000).buffer);

/** Values as people's metrics have them, and those that break decoders. */
const valuesOf: readonly ((random: SeededRandom, step: number, before: number) => number)[] = [
  (random, _step, before) => before + random.below(100),
  (random) => random.float() * 1e3 - 500,
  (random) => Math.round(random.float() * 1000) / 100,
  () => 42,
  (random) => [0, -0, Infinity, -Infinity, NaN, 5e-324, 1.7976931348623157e308][random.below(7)] ?? 0,
  (_random, step) => step % 2,
];

async function fill(url: string): Promise<void> {
  const random = testRandom(11);
  const client = new Client(url);
  const builder = new WriteRequestBuilder();
  for (const [kind, next] of valuesOf.entries()) {
    for (let i = 0; i < 5; i++) {
      const fields = encodeLabelFields([
        ['__name__', `kind_${kind}`],
        ['ü', `"${i}"`],
      ]);
      // Some are regular, some late by any number of milliseconds, some pause for long.
      const timesMs: number[] = [];
      for (let timeMs = startMs + i; timeMs < endMs; timeMs += intervalMs) {
        if (i === 2 && random.below(50) === 0) timeMs += hourMs / 4;
        timesMs.push(timeMs + (i > 2 ? random.below([2, 9000][i - 3] ?? 2) : 0));
      }
      const values = new Float64Array(timesMs.length);
      for (let step = 0; step < timesMs.length; step++) values[step] = next(random, step, values[step - 1] ?? 0);
      // As a target that goes away: the last sample is a stale marker.
      const halves = new Uint32Array(values.buffer);
      halves.set(new Uint32Array(staleMarker.buffer), 2 * (timesMs.length - 1));
      halves.set(new Uint32Array(staleMarker.buffer), 2 * (timesMs.length >> 1));
      builder.addSeries(fields, timesMs, values);
    }
  }
  builder.addSeries(encodeLabelFields([['__name__', 'native']]), [], new Float64Array(), 0, 0, nativeHistograms());
  await sendBody(client, builder.finish());
  await client.destroy();
}

/** A counter that begins anew, gets new buckets, and changes its schema. */
function nativeHistograms(): Uint8Array[] {
  return Array.from({ length: (endMs - startMs) / intervalMs }, (_, step) => {
    const count = 1 + (step % 500);
    const positive = { indexes: [-3, step < 700 ? 4 : 5], counts: [2 * count, count] };
    const histogram = {
      schema: step < 900 ? 3 : 1,
      hasFloatCounts: false,
      isGauge: false,
      isReset: false,
      count: 4 * count,
      sum: step / 7,
      zeroThreshold: 2 ** -128,
      zeroCount: 0,
      customBounds: [],
      positive,
      negative: { indexes: [2], counts: [count] },
    };
    return encodeHistogramMessage(histogram, startMs + step * intervalMs);
  });
}

async function allSamples({ url }: ServerProcess): Promise<string[]> {
  const result = await new PrometheusApi(url).raw('{__name__=~"kind_.+"}[6h]', endMs);
  return result.map(({ metric, values }) => `${metricKey(metric)} ${JSON.stringify(values)}`).sort();
}

/** As Prometheus prints them. */
async function allHistograms({ url }: ServerProcess): Promise<string> {
  const query = new URLSearchParams({ query: 'native[6h]', time: String(endMs / 1000) });
  const text = await (await fetch(`${url}/api/v1/query?${query.toString()}`)).text();
  assert.equal(text.split('"sum"').length - 1, (endMs - startMs) / intervalMs, text.slice(0, 200));
  return text;
}

async function timbala(...commandArguments: string[]): Promise<{ status: number | null; output: string }> {
  const program = join(repositoryRoot, 'scripts', 'timbala.mjs');
  const child = spawn(process.execPath, [program, ...commandArguments], { stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const status = await new Promise<number | null>((resolve) => child.once('close', resolve));
  return { status, output };
}

/** The directory of a snapshot, which has blocks of all that Prometheus holds. */
async function snapshot(url: string, directory: string): Promise<string> {
  const response = await fetch(`${url}/api/v1/admin/tsdb/snapshot`, { method: 'POST' });
  const { data } = (await response.json()) as { data: { name: string } };
  return join(directory, 'data', 'snapshots', data.name);
}

/** Prometheus notes what it deletes in a file of the block, and keeps the samples there: they must not come back by an import. */
async function importAfterDeletion(blocks: string, root: string, servers: ServerProcess[]): Promise<void> {
  cpSync(blocks, join(root, 'deleted', 'data'), { recursive: true });
  const source = await startPrometheus({ binary: prometheus?.path ?? '', directory: join(root, 'deleted') });
  servers.push(source);
  const all = await allSamples(source);
  const [from, to] = [startMs + hourMs, startMs + 3 * hourMs].map((timeMs) => timeMs / 1000);
  for (const deletion of ['match[]=kind_1', `match[]=kind_2&match[]=kind_5&start=${from}&end=${to}`]) {
    const response = await fetch(`${source.url}/api/v1/admin/tsdb/delete_series?${deletion}`, { method: 'POST' });
    assert.equal(response.status, 204);
  }
  const expected = await allSamples(source);
  assert.equal(expected.length, all.length - 5);
  assert.ok(expected.join().length < (0.9 * all.join().length * expected.length) / all.length, 'some are half deleted');
  await source.kill();
  const node = await startTimbala({ directory: join(root, 'node-after-deletion') });
  servers.push(node);
  const imported = await timbala('import', join(root, 'deleted', 'data'), `--http-addr=${node.url}`);
  assert.equal(imported.status, 0, imported.output);
  assert.deepEqual(await allSamples(node), expected, 'without what was deleted');
}

async function importFrom(t: TestContext, encoding: string): Promise<void> {
  const root = temporaryDirectory('import');
  const servers: ServerProcess[] = [];
  t.after(async () => {
    for (const server of servers) await server.kill();
    removeDirectory(root);
  });
  const from = join(root, 'prometheus');
  const source = await startPrometheus({
    binary: prometheus?.path ?? '',
    directory: from,
    config: `storage: {tsdb: {chunk_encoding: {floats: ${encoding}}}}`,
  });
  servers.push(source);
  await fill(source.url);
  const blocks = await snapshot(source.url, from);
  const node = await startTimbala({ directory: join(root, 'node') });
  servers.push(node);
  const address = `--http-addr=${node.url}`;

  const tried = await timbala('import', blocks, address, '--dry-run');
  assert.equal(tried.status, 0, tried.output);
  assert.match(tried.output, /sent nothing: 3\d,\d+ samples in \d blocks?/);
  assert.deepEqual(await allSamples(node), []);

  const expected = await allSamples(source);
  assert.equal(expected.length, 5 * valuesOf.length);
  for (let round = 0; round < 2; round++) {
    const imported = await timbala('import', blocks, address);
    assert.equal(imported.status, 0, imported.output);
    assert.deepEqual(await allSamples(node), expected, 'also when it is repeated');
  }

  const reader = await startPrometheus({
    binary: prometheus?.path ?? '',
    directory: join(root, 'reader'),
    config: `remote_read: [{url: '${node.url}/api/v1/read', read_recent: true}]`,
  });
  servers.push(reader);
  assert.deepEqual(await allSamples(reader), expected, 'a Prometheus without data reads them from the node');
  const histograms = await allHistograms(source);
  assert.ok((await allHistograms(node)) === histograms, 'native histograms, too');
  assert.ok((await allHistograms(reader)) === histograms, 'which the other Prometheus reads as well');
  const metrics = await (await fetch(`${reader.url}/metrics`)).text();
  assert.ok(/^prometheus_remote_read_client_queries_total.*response_type="chunked"/m.test(metrics), 'as chunks');

  const exported = join(root, 'exported');
  const selectors = ['{__name__=~"kind_.+|native"}', 'kind_1'];
  const blocksMade = await timbala(
    'export',
    ...selectors,
    address,
    '--format=tsdb',
    `--output=${join(exported, 'data')}`,
  );
  assert.match(blocksMade.output, /Exported: 3\d,\d+ samples/);
  const heir = await startPrometheus({ binary: prometheus?.path ?? '', directory: exported });
  servers.push(heir);
  assert.deepEqual(await allSamples(heir), expected, 'a Prometheus takes over blocks that were exported');
  assert.ok((await allHistograms(heir)) === histograms, 'with native histograms');

  const labelled = await timbala('import', blocks, address, '--label=region=eu', '--label', '__name__=never');
  assert.equal(labelled.status, 0, labelled.output);
  const { data } = await new PrometheusApi(node.url).query({
    query: 'count(last_over_time({region="eu", __name__=~"kind_.+"}[6h]))',
    timeMs: endMs,
  });
  assert.equal(data?.resultType === 'vector' && data.result[0]?.value[1], String(5 * valuesOf.length));

  await importAfterDeletion(blocks, root, servers);

  const chunks = join(blocks, readdirSync(blocks)[0] ?? '', 'chunks', '000001');
  const bytes = readFileSync(chunks);
  bytes[100] = (bytes[100] ?? 0) ^ 1;
  writeFileSync(chunks, bytes);
  const damaged = await timbala('import', blocks, address, '--label=region=');
  assert.equal(damaged.status, 1);
  assert.match(damaged.output, /chunks\/000001, offset \d+: the checksum of a chunk is wrong/);
  assert.match(damaged.output, /1 chunk or series could not be read; all others were imported/);
}

for (const encoding of ['xor', 'xor2']) {
  test(`a node gives the samples that it has imported from blocks as Prometheus does (${encoding})`, async (t) => {
    if (!prometheus) {
      t.skip('SKIPPED, NOT PROVED: no Prometheus 3 on the PATH');
      return;
    }
    await importFrom(t, encoding);
  });
}
