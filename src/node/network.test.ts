// Mutual TLS on streams: a peer without a certificate of the authority can neither send nor receive a byte. The openssl
// program makes the certificates; without it, the tests are skipped.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import tls from 'node:tls';
import { after, suite, test } from 'node:test';
import { startIdleMs } from '../../test/support/waiting.ts';
import type { NetworkStream, PeerCertificates, StreamProtection, StreamHandlers } from '../ports/index.ts';
import { Authority, parseCertificates } from './certificates.ts';
import { NodeNetwork } from './network.ts';
import { handshakeMs } from './tls-sockets.ts';
import { hasOpenssl, signsNobody, TestCertificates } from '../../test/fixtures/node/certificates.ts';

const certificates = new TestCertificates();
const { directory } = certificates;
const makeCertificate = certificates.make.bind(certificates);
const read = certificates.read.bind(certificates);

const nodeHosts = 'DNS:node.example,IP:127.0.0.1';

/** Creates an authority, and a key and a certificate for a node. */
function certify(name: string): PeerCertificates {
  makeCertificate(`${name}-ca`, undefined, '');
  makeCertificate(name, `${name}-ca`, nodeHosts, ...signsNobody);
  return { key: read(`${name}.key`), certificate: read(`${name}.crt`), authority: read(`${name}-ca.crt`) };
}

async function protectedBy(protection: StreamProtection): Promise<NodeNetwork> {
  const network = new NodeNetwork();
  await network.protect(protection);
  return network;
}

const secured = (certificates: PeerCertificates): Promise<NodeNetwork> => protectedBy({ keys: [], certificates });

const hosts = ['node.example', '127.0.0.1', 'other.example', '127.0.0.2'];

/** Connects a client of one network to an echo server of the other, and returns what the client receives. */
async function exchange(server: NodeNetwork, client: NodeNetwork) {
  const seen = { byServer: '', byClient: '', certified: new Set<string>(), faults: new Set<string>() };
  const note = (stream: NetworkStream): void => {
    for (const host of hosts) {
      const fault = stream.certificateFault(host);
      if (fault === undefined) seen.certified.add(host);
      else seen.faults.add(fault);
    }
  };
  const listener = await server.listen({ host: '127.0.0.1', port: 0 }, (stream): StreamHandlers => ({
    onBytes(bytes) {
      note(stream);
      seen.byServer += Buffer.from(bytes).toString();
      stream.write(bytes);
      stream.close();
    },
    onEnd: () => undefined,
  }));
  await new Promise<void>((resolve) => {
    const stream = client.connect(listener.address, {
      onBytes(bytes) {
        note(stream);
        seen.byClient += Buffer.from(bytes).toString();
      },
      onEnd: () => resolve(),
    });
    stream.write(Buffer.from('a question'));
  });
  listener.close();
  return seen;
}

suite('mutual TLS', { skip: hasOpenssl ? false : 'SKIPPED: no openssl' }, () => {
  test('connects nodes of the same authority', async () => {
    const network = await secured(certify('one'));
    const { byServer, byClient, certified } = await exchange(network, network);
    assert.deepEqual([byServer, byClient], ['a question', 'a question']);
    assert.deepEqual(certified, new Set(['node.example', '127.0.0.1']), 'on both sides');
  });

  test('asks for no certificate on a plain stream', async () => {
    const { certified } = await exchange(new NodeNetwork(), new NodeNetwork());
    assert.deepEqual(certified, new Set(hosts));
  });

  test('refuses certificates that a node has signed, and accepts those of a named intermediate authority', async () => {
    makeCertificate('root', undefined, '');
    // Without CA:FALSE, this certificate may sign others.
    makeCertificate('careless', 'root', nodeHosts);
    makeCertificate('forged', 'careless', nodeHosts, ...signsNobody);
    makeCertificate('middle', 'root', '');
    makeCertificate('below', 'middle', nodeHosts, ...signsNobody);
    const network = (name: string, chain = ''): Promise<NodeNetwork> =>
      secured({
        key: read(`${name}.key`),
        certificate: read(`${name}.crt`) + chain,
        authority: read('root.crt'),
      });
    const careless = await network('careless');
    assert.deepEqual(
      (await exchange(careless, careless)).certified,
      new Set(['node.example', '127.0.0.1']),
      'it goes on',
    );
    const forged = await network('forged', read('careless.crt'));
    for (const [server, client] of [
      [careless, forged],
      [forged, careless],
    ] as const) {
      const { faults } = await exchange(server, client);
      assert.match([...faults].join(), /signed by "CN=careless".*must not sign others/);
    }
    const below = await network('below', read('middle.crt'));
    assert.deepEqual((await exchange(below, below)).certified, new Set(['node.example', '127.0.0.1']));
  });

  test('works with the documented commands, whose certificates can not sign others', () => {
    const page = readFileSync(new URL('../../docs/operating/cluster.md', import.meta.url), 'utf8');
    const commands = page.match(/^openssl req[^]*?(?=^```)/gm)?.join('') ?? assert.fail('no commands');
    const { status, stderr } = spawnSync('sh', ['-ec', commands], { cwd: directory, encoding: 'utf8' });
    assert.equal(status, 0, stderr);
    const [authority] = parseCertificates(read('ca.crt'), 'ca');
    const chain = parseCertificates(read('node.crt'), 'node');
    assert.deepEqual([authority.ca, chain[0].ca], [true, false]);
    const judge = new Authority([authority], chain);
    assert.deepEqual(judge.own.doubts, []);
    assert.equal(judge.faultOf(chain[0], '10.0.0.1'), undefined);
  });

  test('has a time limit for the handshake', async () => {
    const network = await secured(certify('five'));
    const listener = await network.listen({ host: '127.0.0.1', port: 0 }, () => assert.fail('nobody has come'));
    const idleMs = startIdleMs();
    const silent = connect(listener.address.port, '127.0.0.1')
      .on('error', () => undefined)
      .resume();
    await new Promise((resolve) => silent.once('close', resolve));
    assert.ok(idleMs() < 2 * handshakeMs);
    listener.close();
  });

  test('refuses plain streams and certificates of another authority, on both sides', async () => {
    const one = certify('three');
    const two = certify('four');
    const mine = await secured(one);
    // With each of these clients, only one side accepts the certificate of the other.
    const unknownToUs = await secured({ ...two, authority: one.authority });
    const trustsOthers = await secured({ ...one, authority: two.authority });
    for (const client of [new NodeNetwork(), unknownToUs, trustsOthers]) {
      const { byServer, byClient } = await exchange(mine, client);
      assert.deepEqual([byServer, byClient], ['', '']);
    }
  });
});

suite('TLS with a key', () => {
  const [key, next, wrong] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte)) as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
  ];
  const passes = async (server: NodeNetwork, client: NodeNetwork): Promise<boolean> =>
    (await exchange(server, client)).byServer.endsWith('a question');

  test('admits each of its keys, and neither another nor none, on both sides', async () => {
    const mine = await protectedBy({ keys: [key, next] });
    for (const each of [key, next]) assert.ok(await passes(mine, await protectedBy({ keys: [each] })));
    for (const other of [await protectedBy({ keys: [wrong] }), new NodeNetwork()])
      assert.deepEqual([await passes(mine, other), await passes(other, mine)], [false, false]);
  });

  test('takes no trusted certificate for the key', { skip: !hasOpenssl }, async (t) => {
    const { key: privateKey, certificate, authority } = certify('public');
    const trusted = tls.getCACertificates();
    tls.setDefaultCACertificates([authority]);
    t.after(() => tls.setDefaultCACertificates(trusted));
    const server = tls.createServer({ key: privateKey, cert: certificate }, (socket) =>
      socket.on('error', () => {}).end('hello'),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    const client = await protectedBy({ keys: [key] });
    const to = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const outcome = await new Promise((resolve) => client.connect(to, { onBytes: resolve, onEnd: resolve }));
    assert.match(String(outcome), /PEER_KEY/);
  });

  test('also speaks plain if that is allowed, but prefers the key', async () => {
    const both = await protectedBy({ keys: [key], allowsPlain: true });
    for (const other of [new NodeNetwork(), await protectedBy({ keys: [key] }), both])
      assert.deepEqual([await passes(both, other), await passes(other, both)], [true, true]);
  });

  test('is never plain with certificates', { skip: !hasOpenssl }, async () => {
    const mine = await protectedBy({ keys: [key], certificates: certify('never'), allowsPlain: true });
    assert.deepEqual([await passes(mine, new NodeNetwork()), await passes(new NodeNetwork(), mine)], [false, false]);
  });

  test('ends the streams of a key that is removed, and no others', async () => {
    const server = await protectedBy({ keys: [key, next] });
    const listener = await server.listen({ host: '127.0.0.1', port: 0 }, (stream) => ({
      onBytes: (bytes) => stream.write(bytes),
      onEnd: () => undefined,
    }));
    const open = async (own: Uint8Array): Promise<() => Promise<string>> => {
      let tell = (_outcome: string): void => undefined;
      let hasEnded = false;
      const stream = (await protectedBy({ keys: [own] })).connect(listener.address, {
        onBytes: () => tell('echo'),
        onEnd: () => {
          hasEnded = true;
          tell('end');
        },
      });
      after(() => stream.close());
      const ask = (): Promise<string> =>
        new Promise((resolve) => {
          tell = resolve;
          if (hasEnded) resolve('end');
          else stream.write(Uint8Array.of(1));
        });
      assert.equal(await ask(), 'echo');
      return ask;
    };
    const ofRemoved = await open(key);
    const ofKept = await open(next);
    await server.protect({ keys: [next] });
    assert.deepEqual([await ofRemoved(), await ofKept()], ['end', 'echo']);
    listener.close();
  });
});
