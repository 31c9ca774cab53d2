// The HTTP port over real sockets, in some tests byte by byte.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type ListenOptions, Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startIdleMs } from '../../../test/support/waiting.ts';
import { mib } from '../../base/index.ts';
import type { HttpHandler, HttpServer, Log } from '../../ports/index.ts';
import { SocketHttp } from './server.ts';

interface Served {
  readonly server: HttpServer;
  readonly url: string;
  readonly errors: string[];
  open(text: string): Promise<{ socket: Socket; closed: Promise<string> }>;
}

/** A test that fails leaves its server open, which would keep the process alive. */
const servers: HttpServer[] = [];
after(() => Promise.all(servers.map((server) => server.close(0))));

async function serve(handlers: Readonly<Record<string, HttpHandler>>, host = '127.0.0.1'): Promise<Served> {
  const errors: string[] = [];
  const log: Log = {
    debug() {},
    info() {},
    warn() {},
    error: (event) => void errors.push(event),
    child: () => log,
  };
  const routes = Object.entries(handlers).map(([path, handler]) => ({ methods: ['GET', 'POST'], path, handler }));
  const server = await new SocketHttp(log).listen(host, 0, routes);
  servers.push(server);
  const open = async (text: string): Promise<{ socket: Socket; closed: Promise<string> }> => {
    const socket = connect(server.address.port, '127.0.0.1');
    let received = '';
    socket.on('data', (data) => {
      received += data.toString('latin1');
    });
    socket.on('error', () => {});
    const closed = new Promise<string>((resolve) => socket.on('close', () => resolve(received)));
    await new Promise((resolve) => socket.once('connect', resolve));
    socket.write(text);
    return { socket, closed };
  };
  return { server, url: `http://127.0.0.1:${server.address.port}`, errors, open };
}

const ok = (body: string): { status: number; headers: Record<string, string>; body: string } => ({
  status: 200,
  headers: {},
  body,
});
const readText: HttpHandler = async (request) => {
  try {
    const body = await request.readBody(10, (bytes) => new Uint8Array(bytes));
    return ok(Buffer.from(body).toString());
  } catch (error) {
    return { status: 413, headers: {}, body: String(error) };
  }
};

test('bodies with a length and chunked bodies are read completely, and refused above the limit', async () => {
  const { server, url, open } = await serve({ '/': readText });
  const post = async (body: string): Promise<string> => (await fetch(url, { method: 'POST', body })).text();
  assert.equal(await post('0123456789'), '0123456789');
  assert.equal(await post(''), '');
  assert.match(
    await post('01234567890'),
    /HTTP_BODY_TOO_LARGE: request body of 11 bytes exceeds the limit of 10 bytes/,
  );
  const head = 'POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n';
  assert.match(await (await open(`${head}3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n`)).closed, /\r\n\r\nabcde$/);
  const large = `${head}8\r\n01234567\r\n8\r\n01234567\r\n0\r\n\r\n`;
  assert.match(await (await open(large)).closed, /HTTP_BODY_TOO_LARGE: request body exceeds the limit of 10 bytes/);
  await server.close(100);
});

test('the handler learns if the client disconnects while it sends its body', async () => {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  const { server, open } = await serve({
    '/': async (request) => {
      await request.readBody(100, (bytes) => new Uint8Array(bytes)).catch(resolve);
      return ok('');
    },
  });
  const { socket } = await open('POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 50\r\n\r\nabc');
  await sleep(20);
  socket.destroy();
  assert.match(String(await promise), /HTTP_DISCONNECTED/);
  await server.close(100);
});

test('a reservation counts what has arrived, and may refuse or abort a body', async () => {
  const taken: number[] = [];
  const abandons: ((error: Error) => void)[] = [];
  const reservation = {
    take: (count: number) => {
      taken.push(count);
      if (taken.length > 2) throw new Error('no room');
    },
    onAbandon: (abandon?: (error: Error) => void) => void (abandon && abandons.push(abandon)),
  };
  const { server, open } = await serve({
    '/': async (request) => {
      const body = request.readBody(mib, (bytes) => new Uint8Array(bytes), reservation);
      return ok(await body.then((bytes) => `${bytes.length} bytes`, String));
    },
  });
  const head = `POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: ${mib}\r\n\r\n`;
  const first = await open(`${head}abc`);
  while (taken.length < 1) await sleep(5);
  assert.deepEqual(taken, [3], 'not what was promised');
  abandons[0]?.(new Error('slower than others'));
  // The server discards the rest of the body.
  first.socket.write('x'.repeat(mib - 3));
  assert.match(await first.closed, /Error: slower than others$/);
  const second = await open(`${head}abc`);
  while (taken.length < 2) await sleep(5);
  second.socket.write('x'.repeat(mib - 3));
  assert.match(await second.closed, /Error: no room$/);
  await server.close(100);
});

test('a stalled body is aborted, and its connection closed', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const arrived = Promise.withResolvers<void>();
  const reservation = { take: () => arrived.resolve(), onAbandon: () => {} };
  const { server, open } = await serve({
    '/': async (request) =>
      ok(await request.readBody(9, (bytes) => new Uint8Array(bytes), reservation).then(String, String)),
  });
  const { socket, closed } = await open('POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 5\r\n\r\nab');
  await arrived.promise;
  t.mock.timers.tick(30_000);
  await once(socket, 'data');
  t.mock.timers.tick(2000);
  assert.match(await closed, /connection: close[^]*HTTP_BODY_STALLED: nothing more .* for 30 s, after 2 bytes; send/i);
  t.mock.timers.reset();
  await server.close(100);
});

test('a stream is read only as fast as the client receives it, and ended when the client disconnects', async () => {
  let pulledCount = 0;
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const { promise: left, resolve: leave } = Promise.withResolvers<void>();
  const endless = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        pulledCount++;
        yield new Uint8Array(64 * 1024);
      }
    } finally {
      release();
    }
  };
  const { server, open } = await serve({
    '/': (request) => {
      request.onDisconnect(leave);
      return { status: 200, headers: {}, body: endless() };
    },
  });
  const { socket } = await open('GET / HTTP/1.1\r\nhost: x\r\n\r\n');
  socket.pause();
  // The server pulls until the buffers are full, and then no more.
  for (let isFull = false; !isFull;) {
    const pulledBefore = pulledCount;
    await sleep(100);
    assert.ok(pulledCount < 500, `${pulledCount} chunks in buffers`);
    isFull = pulledCount > 0 && pulledCount === pulledBefore;
  }
  socket.destroy();
  await Promise.all([released, left]);
  await server.close(100);
});

test('unread answers have a common limit, and the one that has waited longest is cut first', async () => {
  const body = new Uint8Array(20 * mib);
  const { server, url, open } = await serve({
    '/': () => ({ status: 200, headers: {}, body }),
    '/small': () => ok('read'),
  });
  const readers: { socket: Socket; closed: Promise<string> }[] = [];
  const cut: number[] = [];
  for (let i = 0; i < 5; i++) {
    const reader = await open('GET / HTTP/1.1\r\nhost: x\r\n\r\n');
    reader.socket.pause();
    readers.push(reader);
    // The system accepts as much of each answer as it can before the next one begins.
    assert.equal(await (await fetch(`${url}/small`)).text(), 'read');
  }
  for (const [index, { socket, closed }] of readers.entries()) {
    socket.resume();
    const received = await Promise.race([closed.then(() => true), sleep(500, false)]);
    if (received) cut.push(index);
    socket.destroy();
  }
  assert.ok(cut.length > 0 && cut.length < 5, `${cut.length} of 5 were cut`);
  assert.deepEqual(cut, [...cut.keys()]);
  await server.close(100);
});

test('a connection without a request does not delay a stop', async () => {
  const { server, open } = await serve({});
  const { closed } = await open('');
  const idleMs = startIdleMs();
  await server.close(10_000);
  assert.equal(await closed, '');
  assert.ok(idleMs() < 5000);
});

test('a handler that throws gives 500, and a stream that throws is cut', async () => {
  const { server, url, errors, open } = await serve({
    '/throws': () => {
      throw new Error('at once');
    },
    '/breaks': () => ({
      status: 200,
      headers: {},
      body: (async function* () {
        yield new Uint8Array(10);
        throw new Error('later');
      })(),
    }),
  });
  const answer = await fetch(`${url}/throws`);
  assert.equal(answer.status, 500);
  assert.equal(await answer.text(), 'at once\n');
  const received = await (await open('GET /breaks HTTP/1.1\r\nhost: x\r\n\r\n')).closed;
  assert.doesNotMatch(received, /\r\n0\r\n\r\n$/, 'no last chunk: the client can tell');
  assert.deepEqual(errors, ['http-handler-failed', 'http-handler-failed']);
  await server.close(100);
});

test('every refusal waits for the body, so that a proxy which asks to close the connection sees no reset', async () => {
  const { server, open } = await serve({ '/': () => ({ status: 511, headers: {}, body: 'no' }), '/small': readText });
  const half = 'x'.repeat(mib);
  const bodies = [
    [`content-length: ${2 * mib}\r\n\r\n${half}`, half],
    [`transfer-encoding: chunked\r\n\r\n100000\r\n${half}\r\n`, `100000\r\n${half}\r\n0\r\n\r\n`],
  ] as const;
  const statuses = { 'POST /': 511, 'POST /small': 413, 'PUT /': 405, 'POST /other': 404, 'POST /%ff': 404 };
  for (const [request, status] of Object.entries(statuses)) {
    for (const [start, rest] of bodies) {
      const { socket, closed } = await open(`${request} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n${start}`);
      await sleep(20);
      assert.equal(socket.bytesRead, 0, request);
      socket.write(rest);
      assert.match(await closed, new RegExp(`^HTTP/1.1 ${status} `));
      assert.equal(socket.errored, null);
    }
  }
  await server.close(100);
});

test('a refused body keeps its connection; one above every limit is answered at once, and may still arrive', async () => {
  const { server, open } = await serve({ '/': () => ({ status: 503, headers: {}, body: 'no' }) });
  const { socket, closed } = await open('POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 5\r\n\r\nabcde');
  socket.write('POST / HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 0\r\n\r\n');
  assert.equal((await closed).match(/HTTP\/1\.1 503/g)?.length, 2);
  const long = await open(`POST / HTTP/1.1\r\nhost: x\r\ncontent-length: ${100 * mib}\r\n\r\n`);
  await once(long.socket, 'data');
  assert.ifError(await new Promise((written) => long.socket.write(new Uint8Array(8 * mib), written)));
  assert.match(await long.closed, /connection: close[^]*no$/i);
  await server.close(100);
});

test('path parameters are decoded, and a path that can’t be decoded is not found', async () => {
  const { server, url } = await serve({ '/label/:name/values': (request) => ok(request.parameters['name'] ?? '') });
  assert.equal(await (await fetch(`${url}/label/a%2Fb%C3%A9/values`)).text(), 'a/bé');
  assert.equal((await fetch(`${url}/label/%ff/values`)).status, 404);
  assert.equal((await fetch(`${url}/label/a/b/values`)).status, 404);
  await server.close(100);
});

test('closing finishes active requests, then cuts those that take too long', async () => {
  const slowEntered = Promise.withResolvers<void>();
  const neverEntered = Promise.withResolvers<void>();
  const { server, url, open } = await serve({
    '/slow': async () => {
      slowEntered.resolve();
      await sleep(100);
      return ok('done');
    },
    '/never': () => {
      neverEntered.resolve();
      return new Promise(() => {});
    },
  });
  const slow = fetch(`${url}/slow`);
  const never = await open('GET /never HTTP/1.1\r\nhost: x\r\n\r\n');
  await Promise.all([slowEntered.promise, neverEntered.promise]);
  const idleMs = startIdleMs();
  const closing = server.close(300);
  assert.equal(await (await slow).text(), 'done');
  await assert.rejects(fetch(`${url}/slow`), /fetch failed/);
  await closing;
  assert.equal(await never.closed, '');
  assert.ok(idleMs() < 2000);
});

test('the error for a port in use names the port', async () => {
  const { server } = await serve({});
  const { port } = server.address;
  await assert.rejects(serveOn(port), new RegExp(`HTTP_BIND_FAILED: 127\\.0\\.0\\.1:${port}: .*EADDRINUSE`));
  await server.close(100);
});

function serveOn(port: number): Promise<HttpServer> {
  const log: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => log };
  return new SocketHttp(log).listen('127.0.0.1', port, []);
}

test('without IPv6 on the machine, every interface means all of IPv4', async (t) => {
  const { listen } = Server.prototype;
  // Simulates the error of a kernel without IPv6, which a test can't turn off.
  t.mock.method(Server.prototype, 'listen', function (this: Server, options: ListenOptions, ...more: never[]) {
    if (options.host !== '::') return listen.call(this, options, ...more);
    process.nextTick(() => this.emit('error', Object.assign(new Error('listen'), { code: 'EAFNOSUPPORT' })));
    return this;
  });
  const events: string[] = [];
  const log: Log = { debug() {}, info: (event) => void events.push(event), warn() {}, error() {}, child: () => log };
  const routes = [{ methods: ['GET'], path: '/', handler: async () => ok('here') }];
  const server = await new SocketHttp(log).listen('', 0, routes);
  assert.deepEqual([server.address.host, events], ['0.0.0.0', ['http-ipv4-only']]);
  assert.equal(await (await fetch(`http://127.0.0.1:${server.address.port}`)).text(), 'here');
  await server.close(0);
  await assert.rejects(new SocketHttp(log).listen('::', 0, routes), /HTTP_BIND_FAILED/, 'as it was asked for');
});

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));

test(
  'localhost is served over IPv4 and IPv6, until the server closes',
  { skip: !hasIpv6 && 'SKIPPED, NOT PROVED: no IPv6' },
  async () => {
    const { server } = await serve({ '/': ({ clientAddress }) => ok(clientAddress) }, 'localhost');
    const ask = async (host: string): Promise<string> => (await fetch(`http://${host}:${server.address.port}/`)).text();
    assert.deepEqual([await ask('127.0.0.1'), await ask('[::1]')], ['127.0.0.1', '::1']);
    await assert.rejects(ask('127.0.0.2'), /fetch failed/);
    await server.close(1000);
    await assert.rejects(ask('[::1]'), /fetch failed/);
  },
);
