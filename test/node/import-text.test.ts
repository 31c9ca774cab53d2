// POST /api/v1/import/prometheus on a whole node. src/server/routes.long.test.ts tests who may send it.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { startTestNode, streamedSeries, type TestNode } from '../fixtures/server/node.ts';

let running: TestNode;
before(async () => {
  running = await startTestNode();
  await running.node.ready;
});
after(() => running.node.close());

const timeMs = Date.now() - 60_000;

/** The status and the text of the answer. The content type is that of curl. */
async function post(
  body: string | Uint8Array<ArrayBuffer>,
  rest = '',
  headers: Record<string, string> = {},
): Promise<string> {
  const answer = await fetch(`${running.url}/api/v1/import/prometheus${rest}`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-www-form-urlencoded', ...headers },
    body,
  });
  return `${answer.status} ${await answer.text()}`.trim();
}

const stored = (metric: string): Promise<string[]> => streamedSeries(running.url, metric, 0, Date.now());

test('a sample has its own time, that of the parameter, or that of its arrival', async () => {
  const text = `a{n="1+%41"} 1 ${timeMs}\r\na{n="2"} 2 ${(timeMs + 1) / 1000}\na{n="3"} 3`;
  assert.equal(await post(text, `?timestamp=${timeMs + 2}`), '204');
  assert.deepEqual(await stored('a'), [
    `__name__=a,n=1+%41 ${timeMs},1`,
    `__name__=a,n=2 ${timeMs + 1},2`,
    `__name__=a,n=3 ${timeMs + 2},3`,
  ]);
  const sentMs = Date.now();
  assert.equal(await post('now 7'), '204');
  const [, storedMs] = /^__name__=now (\d+),7$/.exec((await stored('now')).join()) ?? [];
  assert.ok(Number(storedMs) >= sentMs);
});

test('labels of the parameters and of the path replace those of the text', async () => {
  const line = `b{job="old",gone="1"} 1 ${timeMs}\n`;
  assert.equal(await post(line, '?extra_label=job=x=y&extra_label=gone='), '204');
  assert.equal(await post(line, '/metrics/job/a%2Fb/path@base64/L3Zhcg/gone@base64/=?extra_label=z=1'), '200');
  assert.deepEqual(await stored('b'), [
    `__name__=b,job=a/b,path=/var,z=1 ${timeMs},1`,
    `__name__=b,job=x=y ${timeMs},1`,
  ]);
});

test('a page of metrics in gzip brings its metadata, and its bounds are those of a scrape', async () => {
  const page =
    '# HELP c_seconds One\\nmore.\n# TYPE c_seconds histogram\n# UNIT c_seconds seconds\nc_seconds_bucket{le="1"} 2\n';
  assert.equal(await post(gzipSync(page), `?timestamp=${timeMs}`, { 'content-encoding': 'gzip' }), '204');
  assert.deepEqual(await stored('c_seconds_bucket'), [`__name__=c_seconds_bucket,le=1.0 ${timeMs},2`]);
  const answer = await fetch(`${running.url}/api/v1/metadata?metric=c_seconds`);
  assert.deepEqual(await answer.json(), {
    status: 'success',
    data: { c_seconds: [{ type: 'histogram', help: 'One\nmore.', unit: 'seconds' }] },
  });
});

test('a request with a mistake names it, and stores nothing', async () => {
  const gzip = { 'content-encoding': 'gzip' };
  const good = Array.from({ length: 60_000 }, (_, i) => `d 1 ${timeMs - i}\n`).join('');
  assert.equal(
    await post(`${good}d one`),
    '400 TEXT_INVALID: line 60001: the value "one" is not a number; nothing was stored',
  );
  assert.match(await post('# TYPE d gauged 1'), /^400 TEXT_INVALID: line 1: .*--data-binary/);
  assert.match(await post('d 1\nd {count:1, sum:1} 1'), /^400 TEXT_INVALID: line 2: .*native histograms/);
  assert.match(await post('d 1', '?extra_label=job'), /^400 REQUEST_NOT_UNDERSTOOD: extra_label/);
  assert.match(await post('d 1', '?timestamp=today'), /^400 REQUEST_NOT_UNDERSTOOD: timestamp/);
  assert.match(await post('d 1', '/metrics/job/a/b'), /^400 REQUEST_NOT_UNDERSTOOD: the path/);
  assert.match(await post('d 1', '/metrics/job@base64/_w'), /^400 REQUEST_NOT_UNDERSTOOD: the value of job@base64/);
  assert.match(await post('d 1', '', gzip), /^400 WIRE_CORRUPT: the body is not gzip/);
  assert.match(await post(gzipSync(`d 1\n${'\n'.repeat(33 * 2 ** 20)}`), '', gzip), /^413 WIRE_TOO_LARGE/);
  assert.match(await post(gzipSync(gzipSync('d 1')), '', gzip), /^400 TEXT_INVALID: line 1: .*gzip/);
  assert.match(await post('d 1', '', { 'content-encoding': 'zstd' }), /^415 /);
  assert.match(await post('d 1', '', { 'content-type': 'application/vnd.google.protobuf' }), /^415 /);
  assert.match(await post('d 1', '', { origin: 'https://other.example' }), /^403 .*ORIGIN_REFUSED/);
  assert.deepEqual(await stored('d'), []);
});

test('samples that the node can not store are named, and the others are stored', async () => {
  const answer = await post(`e 1 ${timeMs}\ne 2 ${timeMs + 3_600_000}\ne{__tenant__="a"} 3\n`);
  assert.match(answer, /^400 SAMPLES_SKIPPED: 2 samples can not be stored, all others are/);
  assert.deepEqual(await stored('e'), [`__name__=e ${timeMs},1`]);
});
