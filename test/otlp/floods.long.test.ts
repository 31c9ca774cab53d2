// Floods of HTTP/2 against a real node with little memory. While their connections are open, a sender that retries gets through, and the
// node stays within its memory. Every flood has a fixed size.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { ClientHttp2Session } from 'node:http2';
import { after, afterEach, beforeEach, test, type TestContext } from 'node:test';
import { ByteWriter, kib, mib } from '../../src/base/index.ts';
import { grpcLimits } from '../../src/node/http/grpc-server.ts';
import { writeBytes } from '../../src/wire/field-writer.ts';
import { grpcBodyOf } from '../../src/wire/grpc.ts';
import { otlpGrpcPath } from '../../src/wire/index.ts';
import { protobufOfJson } from '../../src/wire/otlp/index.ts';
import { beginGrpcCall, grpcCall, grpcSession } from '../fixtures/node/grpc.ts';
import { until } from '../fixtures/server/node.ts';
import { atMs, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from '../support/processes.ts';
import { startTimbala } from '../support/servers.ts';
import { byJob } from './support.ts';

const memoryMib = 512;
const directory = temporaryDirectory('otlp-floods');
let node: ServerProcess;
beforeEach(async () => {
  node = await startTimbala({ directory, extraArguments: [`--memory=${memoryMib}MiB`] });
});
afterEach(() => node.kill());
after(() => removeDirectory(directory));

async function sessionsOf(t: TestContext, count: number): Promise<ClientHttp2Session[]> {
  const sessions: ClientHttp2Session[] = [];
  while (sessions.length < count) {
    const session = grpcSession(t, node.url, { maxSessionMemory: 100, maxSendHeaderBlockLength: mib });
    await once(session, 'remoteSettings');
    sessions.push(session);
  }
  return sessions;
}

/** Calls `send` so often on each connection, until it is closed. */
const onEach = (
  sessions: ClientHttp2Session[],
  count: number,
  send: (session: ClientHttp2Session) => Promise<unknown>,
) =>
  Promise.all(
    sessions.flatMap((session) =>
      Array.from({ length: count }, async () => session.closed || session.destroyed || send(session)),
    ),
  );

/** The start of a message of 8 MiB. Resolves when it is sent or refused. */
function upload(session: ClientHttp2Session, chunks: readonly Uint8Array[], headers = {}): Promise<unknown> {
  const stream = beginGrpcCall(session, headers).resume();
  return new Promise((resolve) => {
    const write = (at: number): void =>
      void (at < chunks.length && !stream.closed ? stream.write(chunks[at], () => write(at + 1)) : resolve(at));
    stream.once('close', resolve);
    write(0);
  });
}

const large = grpcBodyOf(new Uint8Array(8 * mib));

async function assertServes(t: TestContext): Promise<void> {
  const dataPoints = [{ ...atMs(Date.now()), asInt: 1 }];
  const body = grpcBodyOf(
    protobufOfJson(otlpJson({ 'service.name': t.name }, [{ name: 'alive', gauge: { dataPoints } }])),
  );
  await until(async () => (await grpcCall(grpcSession(t, node.url), body)).status === '0', 'a call succeeds');
  assert.equal((await byJob(node.url, 'alive'))[t.name], 1);
  const { peakBytes } = node.memory();
  t.diagnostic(`peak: ${Math.round(peakBytes / mib)} MiB`);
  assert.ok(peakBytes < memoryMib * mib);
}

test('6,000 calls that never finish, with headers near the limit', async (t) => {
  const headers = { padding: 'x'.repeat(grpcLimits.headersBytes - 2 * kib) };
  await onEach(await sessionsOf(t, 60), 100, (session) => upload(session, [large.subarray(0, 100 * kib)], headers));
  await assertServes(t);
});

test('bodies that come byte by byte', async (t) => {
  const bytes = Array.from({ length: 300 }, (_, i) => large.subarray(i, i + 1));
  await onEach(await sessionsOf(t, 10), 100, (session) => upload(session, bytes));
  await assertServes(t);
});

test('calls that are cancelled at once', async (t) => {
  const sessions = await sessionsOf(t, 10);
  const headers = { ':method': 'POST', ':path': otlpGrpcPath, 'content-type': 'application/grpc' };
  const cancelled = (session: ClientHttp2Session): Promise<unknown> => {
    const cancel = new AbortController();
    const stream = session.request(headers, { signal: cancel.signal }).on('error', () => {});
    stream.write(large.subarray(0, 100), () => cancel.abort());
    return new Promise((resolve) => stream.once('close', resolve));
  };
  for (let round = 0; round < 100 && sessions.some(({ destroyed }) => !destroyed); round++)
    await onEach(sessions, 90, cancelled);
  assert.ok(
    sessions.every(({ closed, destroyed }) => closed || destroyed),
    'the node has ended these connections',
  );
  await assertServes(t);
});

test('huge headers', async (t) => {
  const headers = Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`padding-${i}`, `${i}`.repeat(20 * kib)]));
  await onEach(await sessionsOf(t, 20), 50, async (session) =>
    assert.equal((await grpcCall(session, large.subarray(0, 10), headers)).status, undefined),
  );
  await assertServes(t);
});

test('more large calls than there is room for', async (t) => {
  const unknownField = new ByteWriter();
  writeBytes(unknownField, 15, new Uint8Array(4 * mib));
  const body = grpcBodyOf(unknownField.view());
  const statuses: unknown[] = [];
  await onEach(await sessionsOf(t, 5), 10, async (session) => statuses.push((await grpcCall(session, body)).status));
  assert.deepEqual(new Set(statuses).union(new Set(['14'])), new Set(['0', '14']));
  await assertServes(t);
});

test('more connections than the node keeps', async (t) => {
  const sessions = await sessionsOf(t, 1.5 * grpcLimits.connectionsCount);
  const openCount = (): number => sessions.filter(({ closed, destroyed }) => !closed && !destroyed).length;
  await until(() => openCount() <= grpcLimits.connectionsCount, 'the oldest are dismissed');
  await assertServes(t);
});
