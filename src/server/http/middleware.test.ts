import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '../../../sim/clock.ts';
import { guardsWith } from '../../../test/fixtures/server/guards.ts';
import { writeHeaders } from '../../../test/fixtures/server/node.ts';
import { readParameterTexts, writeHandler, type WriteQueue } from '../../api/index.ts';
import { mib, secondMs } from '../../base/index.ts';
import type { BodyReservation, HttpHandler, HttpRequest } from '../../ports/index.ts';
import { WriteAdmission } from '../cluster/write-admission.ts';
import { writeQueueBytesMax } from '../common/bounds.ts';
import type { Access } from '../common/route.ts';
import { guarded, type Guards } from './middleware.ts';

const clock = new SimClock(0);

const answerOf = (access: Access, handler: HttpHandler, guards: Guards): HttpHandler =>
  guarded({ access, tenancy: 'one', methods: ['POST'], path: '/', handler }, guards).handler;

interface SentRequest extends HttpRequest {
  readonly isRead: () => boolean;
}

/** The body arrives in one piece. */
function post(lengthBytes: number, headers: Readonly<Record<string, string>>): SentRequest {
  let isRead = false;
  return {
    method: 'POST',
    path: '/',
    parameters: {},
    queryText: '',
    contentLength: lengthBytes,
    clientAddress: '127.0.0.1',
    header: (name) => headers[name],
    onDisconnect: () => {},
    readBody: async (_bytesMax, allocate, reservation?: BodyReservation) => {
      isRead = true;
      reservation?.take(lengthBytes);
      return allocate(lengthBytes);
    },
    isRead: () => isRead,
  };
}

const read: HttpHandler = async (request) => {
  await request.readBody(mib, (lengthBytes) => new Uint8Array(lengthBytes));
  return { status: 204, headers: {} };
};

test('if waiting writes use up their memory, a write is refused without keeping its body, and queries continue', async () => {
  const guards = guardsWith(clock);
  const held = guards.writeRoom.enter(0);
  held.take(writeQueueBytesMax);
  const codes: string[] = [];
  const observer = { skipped: () => {}, refused: (_request: unknown, code: string) => void codes.push(code) };
  const limits = { bodyBytesMax: mib, retryAfterSeconds: 1 };
  const write = answerOf('write', writeHandler({} as WriteQueue, limits, observer), guards);
  const request = post(1000, writeHeaders);
  const { status, headers, body } = await write(request);
  assert.deepEqual([status, headers['retry-after'], request.isRead()], [503, '1', false]);
  assert.match(String(body), /^WRITE_QUEUE_FULL: too many writes are waiting for the disk; send again/);
  assert.deepEqual(codes, ['WRITE_QUEUE_FULL']);
  const query = answerOf('read', () => ({ status: 200, headers: {} }), guards);
  assert.equal((await query(post(1000, {}))).status, 200);
});

test('an overloaded member refuses writes without keeping their bodies, ends one connection a second, and serves queries', async () => {
  const time = new SimClock(0);
  const guards = guardsWith(clock, { admission: new WriteAdmission(time) });
  for (let i = 0; i < 100; i++) void guards.admission?.run('default', () => new Promise(() => {}));
  const observer = { skipped: () => {}, refused: () => {} };
  const limits = { bodyBytesMax: mib, retryAfterSeconds: 1 };
  const write = answerOf('write', writeHandler({} as WriteQueue, limits, observer), guards);
  const connections = [];
  for (const pauseMs of [5 * secondMs, 0, secondMs]) {
    await time.advance(pauseMs);
    const request = post(1000, writeHeaders);
    const { status, headers, body } = await write(request);
    assert.deepEqual([status, headers['retry-after'], request.isRead()], [503, '1', false]);
    assert.match(String(body), /^WRITE_OVERLOADED: /);
    connections.push(headers['connection']);
  }
  assert.deepEqual(connections, ['close', undefined, 'close']);
  assert.equal((await answerOf('read', read, guards)(post(1000, {}))).status, 204);
});

test('once tenants are on, a write counts for its tenant, and must wait if that has more than its share', async () => {
  const isTakenBeside = async (tenant: string, areTenantsOn: boolean): Promise<boolean> => {
    const guards = guardsWith(clock, {
      tenantSwitch: { isOn: areTenantsOn, turnOn: () => assert.fail('nobody is bound') },
    });
    guards.writeRoom.enter(0, [tenant]).take(writeQueueBytesMax / 2);
    return (await answerOf('write', read, guards)(post(1000, writeHeaders))).status === 204;
  };
  const taken = [
    await isTakenBeside('default', true),
    await isTakenBeside('shop', true),
    await isTakenBeside('default', false),
  ];
  assert.deepEqual(taken, [false, true, true]);
});

test('forms of waiting queries have a limit in bytes, which clients share, and free their memory with the answer', async () => {
  const guards = guardsWith(clock);
  const answers = Promise.withResolvers<void>();
  const query = answerOf(
    'read',
    async (request) => {
      await readParameterTexts(request);
      await answers.promise;
      return { status: 200, headers: {} };
    },
    guards,
  );
  const form = { 'content-type': 'application/x-www-form-urlencoded' };
  const formBytes = 8 * mib;
  const from = (clientAddress: string) => query({ ...post(formBytes, form), clientAddress });
  const waiting = [from('192.0.2.1'), from('192.0.2.1')];
  const refused = await from('192.0.2.1');
  assert.equal(refused.status, 503);
  assert.match(String(refused.body), /"unavailable".*QUERY_QUEUE_FULL: the bodies of waiting requests may take 32 MiB/);
  waiting.push(from('192.0.2.2'));
  assert.equal((await from('192.0.2.3')).status, 503);
  assert.equal(guards.formRoom.heldBytes, 3 * formBytes);
  answers.resolve();
  for (const { status } of await Promise.all(waiting)) assert.equal(status, 200);
  assert.equal(guards.formRoom.heldBytes, 0);
});
