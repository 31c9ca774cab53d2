import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { NodeHttpClient } from './http-client.ts';

test('user and password of a URL are sent as a log-in, and appear in no error', async () => {
  const seen: (string | undefined)[] = [];
  const server = createServer(({ url, headers }, response) => {
    seen.push(`${url} ${headers.authorization}`);
    response.writeHead(202).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = (server.address() as AddressInfo).port;
  const client = new NodeHttpClient();
  const post = async (url: string): Promise<number> => (await client.post(url, 'application/json', '{}', 5000)).status;
  assert.equal(await post(`http://tracer:a%40b@127.0.0.1:${address}/v1/traces`), 202);
  assert.equal(await post(`http://127.0.0.1:${address}/plain`), 202);
  assert.deepEqual(seen, [`/v1/traces Basic ${btoa('tracer:a@b')}`, '/plain undefined']);
  await new Promise((resolve) => server.close(resolve));
  await assert.rejects(post(`http://tracer:hidden@127.0.0.1:${address}/`), (error: Error) => {
    assert.match(error.message, /^HTTP_NOT_SENT: http:\/\/127\.0\.0\.1:/);
    return !error.message.includes('hidden');
  });
});

test('if the status is enough, a body that never ends fails no request', async (t) => {
  const server = createServer(({ url = '' }, response) => response.writeHead(Number(url.slice(1))).write('begun'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close().closeAllConnections());
  const post = async (status: number, timeoutMs: number) => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${status}`;
    const answer = await new NodeHttpClient().post(url, 'text/plain', '', timeoutMs, { isStatusEnough: true });
    return [answer.status, answer.body];
  };
  assert.deepEqual(await post(200, 3_600_000), [200, '']);
  assert.deepEqual(await post(400, 2000), [400, 'begun']);
});

test('an answer has its headers, and the beginning of its body', async (t) => {
  const server = createServer((_, response) => response.writeHead(503, { 'Retry-After': '7' }).end('ä'.repeat(1e6)));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { status, headers, body } = await new NodeHttpClient().post(url, 'text/plain', '', 5000);
  assert.deepEqual([status, headers['retry-after'], body], [503, '7', 'ä'.repeat(65_536)]);
});
