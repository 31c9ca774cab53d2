// HTTP/2 beside HTTP/1.1 on one port: the choice between them, the limits, and the end of connections.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { beginGrpcCall, grpcAnswerOf, grpcCall, grpcSession } from '../../../test/fixtures/node/grpc.ts';
import { codeOf, minuteMs } from '../../base/index.ts';
import type { HttpHandler, Log } from '../../ports/index.ts';
import { grpcBodyOf } from '../../wire/grpc.ts';
import { otlpGrpcPath } from '../../wire/index.ts';
import { timeLimits } from './connections.ts';
import { grpcLimits } from './grpc-server.ts';
import { SocketHttp } from './server.ts';

const message = grpcBodyOf(Uint8Array.of(1, 2, 3));

/** The handler sends the body back once `gate` has resolved. `outcomes` has what became of each body. */
async function serve(t: TestContext, gate: Promise<unknown> = Promise.resolve()) {
  const log: Log = { debug() {}, info() {}, warn() {}, error: (event) => assert.fail(event), child: () => log };
  const seen = { begunCount: 0, outcomes: [] as string[] };
  const handler: HttpHandler = async (request) => {
    seen.begunCount++;
    const body = await request.readBody(1000, (length) => new Uint8Array(length)).catch(codeOf);
    seen.outcomes.push(typeof body === 'string' ? body : 'read');
    await gate;
    const headers = request.header('x-close') ? { connection: 'close' } : {};
    return {
      status: 200,
      headers,
      body,
      trailers: { 'grpc-status': '0', 'grpc-message': request.header('host') ?? '' },
    };
  };
  const routes = [otlpGrpcPath, '/other'].map((path) => ({ methods: ['POST'], path, handler }));
  const server = await new SocketHttp(log).listen('127.0.0.1', 0, routes, { grpcPath: otlpGrpcPath });
  t.after(() => server.close(0));
  return { server, seen, url: `http://127.0.0.1:${server.address.port}` };
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await tick();
}

test('the first bytes decide, also if they come one by one', async (t) => {
  const { server } = await serve(t);
  const firstAnswer = async (text: string): Promise<Buffer> => {
    const socket = connect({ ...server.address, noDelay: true });
    t.after(() => socket.destroy());
    for (const part of [text[0], text[1], text.slice(2)]) {
      await new Promise((resolve) => socket.write(part ?? '', resolve));
      await tick();
    }
    return ((await once(socket, 'data')) as [Buffer])[0];
  };
  assert.match(String(await firstAnswer('POST /other HTTP/1.1\r\nhost: a\r\n\r\n')), /^HTTP\/1.1 200/);
  const settingsFrame = 4;
  assert.equal((await firstAnswer('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'))[3], settingsFrame);
});

test('a call reaches its handler with its host and body, and HTTP/2 reaches nothing else', async (t) => {
  const { url, seen } = await serve(t);
  const session = grpcSession(t, url);
  const stream = beginGrpcCall(session, { ':authority': 'node.example' });
  for (const byte of message) await new Promise((resolve) => stream.write(Uint8Array.of(byte), resolve));
  const { status, text, body } = await grpcAnswerOf(stream.end());
  assert.deepEqual([status, text, [...body]], ['0', 'node.example', [...message]]);
  assert.equal((await grpcCall(session, message, { ':path': '/other' })).status, '12');
  assert.match(String((await grpcCall(session, message, { 'content-type': 'text/plain' })).body), /use HTTP\/1.1/);
  assert.equal((await grpcCall(session, message, { large: 'x'.repeat(grpcLimits.headersBytes) })).status, undefined);
  assert.equal(seen.begunCount, 1);
});

test('a cancelled call has no body, and one that announces too much is refused before it ends', async (t) => {
  const { url, seen } = await serve(t);
  const session = grpcSession(t, url);
  const cancel = new AbortController();
  const headers = { ':method': 'POST', ':path': otlpGrpcPath, 'content-type': 'application/grpc' };
  session
    .request(headers, { signal: cancel.signal })
    .on('error', () => {})
    .write(message);
  await until(() => seen.begunCount === 1);
  cancel.abort();
  await until(() => seen.outcomes.length === 1);
  const large = beginGrpcCall(session);
  large.write(grpcBodyOf(new Uint8Array(2000)).subarray(0, 10));
  assert.equal((await grpcAnswerOf(large)).status, '0');
  assert.deepEqual(seen.outcomes, ['HTTP_DISCONNECTED', 'HTTP_BODY_TOO_LARGE']);
});

test('at the limit of calls, a slow upload gives way. If all have arrived, the next call is refused', async (t) => {
  const gate = Promise.withResolvers<void>();
  const { url, seen } = await serve(t, gate.promise);
  const slow = grpcAnswerOf(beginGrpcCall(grpcSession(t, url)));
  await until(() => seen.begunCount === 1);
  const nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs + minuteMs);
  const { callsCount, callsOfConnectionCount } = grpcLimits;
  const sessions = Array.from({ length: callsCount / callsOfConnectionCount }, () => grpcSession(t, url));
  const calls = sessions.flatMap((session) =>
    Array.from({ length: callsOfConnectionCount }, () => grpcCall(session, message)),
  );
  assert.equal((await slow).resetCode, constants.NGHTTP2_REFUSED_STREAM);
  await until(() => seen.outcomes.length === callsCount + 1);
  assert.equal((await grpcCall(grpcSession(t, url), message)).resetCode, constants.NGHTTP2_REFUSED_STREAM);
  gate.resolve();
  assert.ok((await Promise.all(calls)).every(({ status }) => status === '0'));
});

test('`connection: close` and a stop send GOAWAY, and the calls that have begun finish', async (t) => {
  const gate = Promise.withResolvers<void>();
  const { server, url, seen } = await serve(t, gate.promise);
  const dismissed = grpcSession(t, url);
  const dismissal = Promise.all([grpcCall(dismissed, message, { 'x-close': '1' }), once(dismissed, 'goaway')]);
  const session = grpcSession(t, url);
  const unfinished = beginGrpcCall(session);
  await until(() => seen.begunCount === 2);
  gate.resolve();
  assert.equal((await dismissal)[0].status, '0');
  const closing = server.close(10 * minuteMs);
  await once(session, 'goaway');
  assert.equal((await grpcAnswerOf(unfinished.end(message))).status, '0');
  await closing;
});

test('a silent connection ends, and so does one that makes no call', async (t) => {
  const { server, url } = await serve(t);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const silent = connect(server.address).resume();
  const session = grpcSession(t, url);
  await once(session, 'remoteSettings');
  t.mock.timers.tick(timeLimits.headersMs);
  await Promise.all([once(silent, 'close'), once(session, 'goaway')]);
});
