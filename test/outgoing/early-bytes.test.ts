// A server's first bytes may arrive after a connection is made, and before the request has taken it.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { Worker } from 'node:worker_threads';
import { startRequest } from '../../src/node/outgoing/request.ts';
import { skip, tlsOf } from './company.ts';

/** Answers without waiting for the request, as an exporter made with netcat does. */
const server = `
  const { parentPort, workerData: tls } = require('node:worker_threads');
  const answer = (socket) => socket.on('error', () => {}).resume().write('HTTP/1.1 200 OK\\r\\ncontent-length: 4\\r\\n\\r\\nup 1');
  const server = tls ? require('node:tls').createServer(tls, answer) : require('node:net').createServer(answer);
  server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
`;

async function askSlowly(t: TestContext, scheme: 'http' | 'https'): Promise<string> {
  // The server needs a thread of its own, because this one is held up as on a busy machine.
  const worker = new Worker(server, { eval: true, execArgv: [], workerData: scheme === 'https' && tlsOf('ours') });
  t.after(() => worker.terminate());
  const [port] = await once(worker, 'message');
  const route = { tls: { rejectUnauthorized: false } };
  const sent = startRequest(new URL(`${scheme}://localhost:${port}/`), { idleMs: 20_000 }, route);
  const take = sent.onSocket.bind(sent);
  sent.onSocket = (...given) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
    take(...given);
  };
  const [answer] = (await once(sent.end(), 'response')) as [IncomingMessage];
  return await text(answer);
}

test('a server that answers before it is asked is heard', async (t) => {
  assert.equal(await askSlowly(t, 'http'), 'up 1');
});

test('a quick TLS handshake does not fail the request', { skip }, async (t) => {
  assert.equal(await askSlowly(t, 'https'), 'up 1');
});
