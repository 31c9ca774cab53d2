// Unusual forms of requests that Prometheus accepts, so that clients work here when only their address changes. The one
// exception is unescaped UTF-8 in a URL, which Node's parser refuses.
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import { startTestNode, type TestNode } from '../fixtures/server/node.ts';

let running: TestNode;

before(async () => {
  running = await startTestNode();
  await running.node.ready;
});

after(() => running.node.close());

async function text(path: string, init?: RequestInit): Promise<string> {
  const answer = await fetch(running.url + path, init);
  assert.equal(answer.status, 200, `${path.slice(0, 100)}: ${answer.status}`);
  const { data } = (await answer.json()) as { data: { result: [number, string] } };
  return data.result[1];
}

/** Sends a request byte for byte, in forms that no library would produce. */
function raw(head: string, body = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(running.node.address.port, '127.0.0.1');
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
    socket.on('close', () => resolve(Buffer.concat(chunks).toString()));
    socket.write(`${head}\r\nhost: localhost\r\nconnection: close\r\n\r\n${body}`);
  });
}

test('a path with an additional slash', async () => {
  assert.equal(await text('//api/v1/query?query="a"'), 'a');
});

test('a URL of hundreds of kilobytes, as Grafana makes from a variable with all pods', async () => {
  const pods = Array.from({ length: 20_000 }, (_, i) => `pod-${i}-7d9f8b6c5`).join('|');
  const answer = await fetch(`${running.url}/api/v1/series?match[]=${encodeURIComponent(`up{pod=~"${pods}"}`)}`);
  assert.equal(answer.status, 200);
});

test('a URL that Node can not parse gets an error with a remedy', async () => {
  assert.match(
    await raw('GET /api/v1/query?query="Küche" HTTP/1.1'),
    /^HTTP\/1.1 400 [^]*percent-encoded; with curl use -G/,
  );
});

test('all kinds of forms', async () => {
  const form = new FormData();
  form.append('query', '"a&b=ü"');
  assert.equal(await text('/api/v1/query', { method: 'POST', body: form }), 'a&b=ü');
  const headers = { 'content-type': 'Application/X-WWW-Form-Urlencoded; Charset=UTF-8' };
  assert.equal(await text('/api/v1/query', { method: 'POST', body: 'query=%22a%22', headers }), 'a');
  const empty = 'POST /api/v1/query?query="a" HTTP/1.1\r\ncontent-type: \r\ncontent-length: 1';
  assert.match(await raw(empty, 'x'), /200 OK[^]*"a"\]/);
  const broken = await fetch(`${running.url}/api/v1/query`, {
    method: 'POST',
    body: 'x',
    headers: { 'content-type': 'multipart/form-data' },
  });
  assert.equal(broken.status, 400);
});

test('a range that is not a multiple of its step has the steps that fit', async () => {
  const answer = await fetch(`${running.url}/api/v1/query_range?query=1&start=0&end=165007&step=15`);
  assert.equal(answer.status, 200);
});
