// /api/v1/export on whole nodes, and `timbala export` when its connection breaks. src/api/export.long.test.ts has the slices.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import type { ActiveQueries } from '../../src/api/index.ts';
import { dayMs, kib } from '../../src/base/index.ts';
import { parseArguments } from '../../src/cli/arguments.ts';
import { runExportCommand } from '../../src/cli/export.ts';
import { SystemClock } from '../../src/node/index.ts';
import { encodeHistogramMessage, encodeLabelFields, wrapSnappy, WriteRequestBuilder } from '../../src/wire/index.ts';
import { histogramOf } from '../fixtures/import/downsampling.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { oneSample, postWrite, startTestNode, type TestNode, until, writeBody } from '../fixtures/server/node.ts';
import { freePorts } from '../support/ports.ts';
import { countsOf, startMs, writeLoad } from './export-support.ts';

async function start(t: TestContext): Promise<TestNode> {
  const node = await startTestNode();
  t.after(() => node.node.close());
  await node.node.ready;
  return node;
}

const exportUrl = ({ url }: TestNode, form = 'match[]=load'): string => `${url}/api/v1/export?${form}`;

async function activeAt({ url }: TestNode): Promise<ActiveQueries['queries']> {
  return ((await (await fetch(`${url}/api/v1/status/active_queries`)).json()) as { data: ActiveQueries }).data.queries;
}

/** Nothing of its body has been read. */
const begun = async (url: string): Promise<IncomingMessage> => (await once(get(url), 'response'))[0];

/** The text up to the end or the break. */
async function restOf(response: IncomingMessage): Promise<string> {
  let text = '';
  response.on('data', (piece: Buffer) => (text += piece.toString())).on('error', () => undefined);
  await new Promise((resolve) => response.once('close', resolve));
  return text;
}

test('GET and POST give each server of a pair, plain or compressed', async (t) => {
  const node = await start(t);
  const series = ['a', 'b'].map((server, value) => oneSample({ __name__: 'm', __replica__: server }, startMs, value));
  await postWrite(node.url, writeBody(series));
  const expected = ['a', 'b']
    .map(
      (server, value) =>
        `{"metric":{"__name__":"m","__replica__":"${server}"},"values":[${value}],"timestamps":[${startMs}]}\n`,
    )
    .join('');
  for (const encoding of ['identity', 'gzip', 'deflate']) {
    const response = await fetch(exportUrl(node, 'match=m'), { headers: { 'accept-encoding': encoding } });
    assert.equal(response.headers.get('content-encoding') ?? 'identity', encoding);
    assert.equal(await response.text(), expected);
  }
  const post = (form: string) => fetch(exportUrl(node, ''), { method: 'POST', body: new URLSearchParams(form) });
  assert.equal(await (await post('match[]=m&reduce_mem_usage=1')).text(), expected);
  const nothing = await post('match[]=other');
  assert.deepEqual([nothing.status, await nothing.text()], [200, '']);
  for (const refused of ['match[]=m&extra_label=a=b', 'match[]=m&extra_filters[]={a="b"}', 'start=1'])
    assert.equal((await post(refused)).status, 400, refused);
  assert.deepEqual(await activeAt(node), []);
});

test('native histograms are left out only on request', async (t) => {
  const node = await start(t);
  await writeLoad(node.url, 20, 2000);
  const builder = new WriteRequestBuilder();
  const histograms = [encodeHistogramMessage(histogramOf([1, 2], false), startMs)];
  builder.addSeries(encodeLabelFields([['__name__', 'zz']]), [], new Float64Array(), 0, 0, histograms);
  await postWrite(node.url, wrapSnappy(builder.take()));
  const refused = await fetch(exportUrl(node, 'match[]=load&match[]=zz&partial_response=true'));
  assert.match(`${refused.status} ${await refused.text()}`, /^422 .*EXPORT_INCOMPLETE: .*zz.*skip_histograms=true/);
  const rest = await fetch(exportUrl(node, 'match[]=load&match[]=zz&skip_histograms=true'));
  assert.deepEqual(countsOf(await rest.text()), { seriesCount: 20, samplesCount: 40_000 });
});

test('an export that waits for its client is listed, holds up no query, and never looks complete if it is ended', async (t) => {
  const node = await start(t);
  await writeLoad(node.url, 50, 6000);
  // The export's lines are far more than the buffers of a socket take.
  const url = exportUrl(node, 'match[]=load&max_rows_per_line=1');
  const read = await begun(url);
  const ended = await begun(url);
  const left = await begun(url);
  left.destroy();
  await until(async () => (await activeAt(node)).length === 2, 'the export of a client that has gone has ended');
  assert.equal((await fetch(`${node.url}/api/v1/query?query=count_over_time(load[30d])`)).status, 200);
  const [, listed] = await activeAt(node);
  assert.partialDeepStrictEqual(listed, { endpoint: 'export', state: 'running', params: { 'match[]': ['load'] } });

  assert.ok((await fetch(`${node.url}/api/v1/admin/queries/end?id=${listed?.id}`, { method: 'POST' })).ok);
  const [cutLine = '', errorLine = ''] = (await restOf(ended)).split('\n').slice(-3);
  assert.equal(ended.complete, false);
  assert.throws(() => JSON.parse(cutLine));
  assert.partialDeepStrictEqual(JSON.parse(errorLine), { status: 'error', errorType: 'canceled' });

  assert.deepEqual(countsOf(await restOf(read)), { seriesCount: 50, samplesCount: 300_000 });
  assert.ok(read.complete);
  assert.deepEqual(await activeAt(node), []);
});

test('an export goes on when a slice has reached the time limit of a query', async (t) => {
  const node = await start(t);
  await writeLoad(node.url, 50, 6000);
  const response = await begun(exportUrl(node, 'match[]=load&max_rows_per_line=1'));
  const monotonicMs = SystemClock.prototype.monotonicMs.bind(new SystemClock());
  t.mock.method(SystemClock.prototype, 'monotonicMs', () => monotonicMs() + dayMs);
  assert.deepEqual(countsOf(await restOf(response)), { seriesCount: 50, samplesCount: 300_000 });
});

/** Passes requests on. `treat` decides about each export: the status to answer with, or the bytes after which the connection breaks. */
async function proxyOf(
  t: TestContext,
  node: TestNode,
  treat: () => { status?: number; bytesMax?: number },
): Promise<string> {
  const proxy = createServer((request, response) => {
    const { status, bytesMax = Infinity } = request.url === '/api/v1/export' ? treat() : {};
    if (status) return void response.writeHead(status).end();
    const { method, headers } = request;
    const passed = forward(node.url + request.url, { method, headers }, (answer) => {
      let leftBytes = bytesMax;
      response.writeHead(answer.statusCode ?? 0, answer.headers);
      answer.on('data', (piece: Buffer) => {
        if (piece.length <= leftBytes) response.write(piece);
        else if (leftBytes >= 0) response.write(piece.subarray(0, leftBytes), () => response.destroy());
        leftBytes -= piece.length;
      });
      answer.on('end', () => void (leftBytes >= 0 && response.end()));
    });
    request.pipe(passed);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close().closeAllConnections());
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

async function commandText(url: string): Promise<{ text: string; told: string }> {
  const command = parseArguments(['export', 'load', '--format=jsonl', `--http-addr=${url}`], {});
  assert.ok(command.kind === 'export');
  const result = { text: '', told: '' };
  await runExportCommand(command, {
    clock: new SystemClock(),
    isTerminal: false,
    tell: (text) => void (result.told += text),
    writeText: async (text) => void (result.text = Buffer.concat(await Array.fromAsync(text)).toString()),
    openDirectory: () => assert.fail(),
  });
  return result;
}

test('the command writes the same file after interruptions, and from a node without the route', async (t) => {
  const node = await start(t);
  await writeLoad(node.url, 5, 25_000);
  const whole = await commandText(node.url);
  assert.deepEqual(countsOf(whole.text), { seriesCount: 5, samplesCount: 125_000 });
  assert.equal(whole.told, 'Exported: 125,000 samples.\n');
  let requestsCount = 0;
  const breaking = await proxyOf(t, node, () => ({ bytesMax: [700 * kib, 10, 900 * kib][requestsCount++ % 3] ?? 0 }));
  assert.deepEqual(await commandText(breaking), whole);
  assert.ok(requestsCount > 3);
  assert.deepEqual(await commandText(await proxyOf(t, node, () => ({ status: 404 }))), whole);
  await assert.rejects(commandText(await proxyOf(t, node, () => ({ bytesMax: kib }))), { code: 'EXPORT_INTERRUPTED' });
});

test('a member exports the samples of the whole cluster, also while another is down', async (t) => {
  const cluster = new TestCluster(await freePorts(4));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  await writeLoad(cluster.at(0).url, 40, 500);
  const assertWhole = async (): Promise<void> => {
    let text = '';
    // On a busy machine, members miss each other's deadlines, and rightly refuse to answer.
    await until(async () => {
      const response = await fetch(exportUrl(cluster.at(1)));
      text = await response.text();
      return response.status !== 503;
    }, 'the export is answered');
    assert.deepEqual(countsOf(text), { seriesCount: 40, samplesCount: 20_000 });
  };
  await assertWhole();
  await cluster.at(3).node.close();
  await assertWhole();
});
