// HTTPS over real sockets: its limits, its versions, and which clients it accepts.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import https, { type RequestOptions } from 'node:https';
import { connect } from 'node:net';
import { before, suite, test, type TestContext } from 'node:test';
import { connect as connectSecurely } from 'node:tls';
import { minuteMs, secondMs } from '../../base/index.ts';
import type { HttpServer, HttpTls, Log } from '../../ports/index.ts';
import { hasOpenssl, signsNobody, TestCertificates } from '../../../test/fixtures/node/certificates.ts';
import { grpcCall, grpcSession } from '../../../test/fixtures/node/grpc.ts';
import { SocketHttp } from './server.ts';

suite('HTTPS', { skip: hasOpenssl ? false : 'SKIPPED, NOT PROVED: no openssl' }, () => {
  const certificates = new TestCertificates();
  const pem = (name: string): string => certificates.read(`${name}.crt`);
  before(() => {
    certificates.make('root', undefined, '');
    certificates.make('node', 'root', 'IP:127.0.0.1', ...signsNobody);
    for (const team of ['red', 'blue']) {
      certificates.make(team, 'root', '');
      certificates.make(`${team}-client`, team, `DNS:${team}.example`, ...signsNobody);
    }
  });

  const settings = (more: Partial<HttpTls> = {}): HttpTls => ({
    certificate: pem('node'),
    key: certificates.read('node.key'),
    clients: 'any',
    clientAuthority: undefined,
    clientNames: undefined,
    minVersion: 'TLSv1.2',
    maxVersion: 'TLSv1.3',
    ciphers: [],
    curves: [],
    offersHttp2: true,
    ...more,
  });

  async function serve(t: TestContext, more?: Partial<HttpTls>): Promise<HttpServer> {
    const log: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => log };
    const routes = [{ methods: ['GET'], path: '/', handler: () => ({ status: 200, headers: {} }) }];
    const server = await new SocketHttp(log).listen('127.0.0.1', 0, routes, { tls: settings(more), grpcPath: '/' });
    t.after(() => server.close(0));
    return server;
  }

  const statusOf = ({ address }: HttpServer, options: RequestOptions = {}): Promise<number | 'refused' | undefined> =>
    new Promise((resolve) => {
      https
        .get({ ...address, ca: pem('root'), agent: false, ...options }, (answer) => resolve(answer.resume().statusCode))
        .on('error', () => resolve('refused'));
    });

  const clientOf = (team: string, chain = pem(team)): RequestOptions => ({
    cert: pem(`${team}-client`) + chain,
    key: certificates.read(`${team}-client.key`),
  });

  test('only a client without HTTP/1.1 gets HTTP/2, after the check of its certificate, and not if it is withdrawn', async (t) => {
    const rules = { clients: 'verified', clientAuthority: pem('red') } as const;
    const server = await serve(t, rules);
    const chosen = async (ALPNProtocols: string[]): Promise<unknown> => {
      const { cert, key } = clientOf('red');
      const socket = connectSecurely({ ...server.address, ca: pem('root'), cert, key, ALPNProtocols });
      t.after(() => socket.destroy());
      return once(socket, 'secureConnect').then(
        () => socket.alpnProtocol,
        () => 'refused',
      );
    };
    const answerOf = async (team: string): Promise<string> => {
      const { cert, key } = clientOf(team);
      const session = grpcSession(t, `https://127.0.0.1:${server.address.port}`, { ca: pem('root'), cert, key });
      return (await grpcCall(session, new Uint8Array())).status ?? 'refused';
    };
    assert.deepEqual([await chosen(['h2', 'http/1.1']), await chosen(['h2'])], ['http/1.1', 'h2']);
    assert.deepEqual([await answerOf('red'), await answerOf('blue')], ['12', 'refused']);
    server.setTls(settings({ ...rules, offersHttp2: false }));
    assert.deepEqual([await chosen(['h2', 'http/1.1']), await chosen(['h2'])], ['http/1.1', 'refused']);
  });

  test('a URL may be as long, and take as long, as without TLS', async (t) => {
    const created = t.mock.method(https, 'createServer');
    const server = await serve(t);
    assert.equal(await statusOf(server, { path: `/?${'a'.repeat(900_000)}` }), 200);
    assert.equal(created.mock.calls[0]?.result?.headersTimeout, 30 * secondMs);
  });

  test('a connection whose handshake takes too long is closed', async (t) => {
    const { createServer } = https;
    t.mock.method(https, 'createServer', (options: https.ServerOptions, handler: () => void) => {
      assert.equal(options.handshakeTimeout, 30 * secondMs);
      return createServer({ ...options, handshakeTimeout: 50 }, handler);
    });
    const { address } = await serve(t);
    await once(connect(address).resume(), 'close', { signal: AbortSignal.timeout(10 * secondMs) });
  });

  test('a connection without a request does not delay a stop', { timeout: 20 * secondMs }, async (t) => {
    const idle = await serve(t);
    await once(connectSecurely({ ...idle.address, ca: pem('root') }).resume(), 'session');
    await idle.close(minuteMs);
    const stalled = await serve(t);
    connect(stalled.address)
      .on('error', () => {})
      .write('\x16');
    assert.equal(await statusOf(stalled), 200);
    await stalled.close(10);
  });

  test('an intermediate authority admits its own clients only, also after a change', async (t) => {
    const server = await serve(t, { clients: 'verified', clientAuthority: pem('red') });
    const statuses = () =>
      Promise.all([clientOf('red'), clientOf('red', ''), clientOf('blue'), {}].map((each) => statusOf(server, each)));
    assert.deepEqual(await statuses(), [200, 200, 'refused', 'refused']);
    server.setTls(settings({ clients: 'verified', clientAuthority: pem('blue') }));
    assert.deepEqual(await statuses(), ['refused', 'refused', 200, 'refused']);
  });

  test('a running server can begin to ask for certificates, and an empty list of names admits nobody', async (t) => {
    const server = await serve(t);
    const rules = { clients: 'verified', clientAuthority: pem('root') } as const;
    server.setTls(settings({ ...rules, clientNames: ['red.example'] }));
    assert.deepEqual([await statusOf(server, clientOf('red')), await statusOf(server)], [200, 'refused']);
    server.setTls(settings({ ...rules, clientNames: [] }));
    assert.equal(await statusOf(server, clientOf('red')), 'refused');
  });

  test('an authority without a certificate is refused', async (t) => {
    for (const clientAuthority of ['', 'not PEM\n']) {
      await assert.rejects(serve(t, { clients: 'verified', clientAuthority }), /HTTP_TLS: client_ca/);
    }
  });

  test('clients of TLS 1.0 and 1.1 can connect if, and only if, the least version allows them', async (t) => {
    const found = [];
    for (const minVersion of ['TLSv1', 'TLSv1.1', 'TLSv1.2'] as const) {
      const server = await serve(t, { minVersion });
      for (const maxVersion of ['TLSv1', 'TLSv1.1', 'TLSv1.3'] as const) {
        found.push(await statusOf(server, { minVersion: 'TLSv1', maxVersion, ciphers: 'DEFAULT:@SECLEVEL=0' }));
      }
    }
    assert.deepEqual(found, [200, 200, 200, 'refused', 200, 200, 'refused', 'refused', 200]);
  });
});
