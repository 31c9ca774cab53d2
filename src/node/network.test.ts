// Mutual TLS on streams: a peer without a certificate of the authority can neither send nor receive a byte. The openssl
// program makes the certificates; without it, the tests are skipped.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { suite, test } from 'node:test';
import { startIdleMs } from '../../test/support/waiting.ts';
import type { NetworkStream, StreamHandlers } from '../ports/index.ts';
import { Authority, parseCertificates } from './certificates.ts';
import { handshakeMs, NodeNetwork, type StreamSecurity } from './network.ts';
import { hasOpenssl, signsNobody, TestCertificates } from '../../test/fixtures/node/certificates.ts';

const certificates = new TestCertificates();
const { directory } = certificates;
const makeCertificate = certificates.make.bind(certificates);
const read = certificates.read.bind(certificates);

const nodeHosts = 'DNS:node.example,IP:127.0.0.1';

/** Creates an authority, and a key and a certificate for a node. */
function certify(name: string): StreamSecurity {
  makeCertificate(`${name}-ca`, undefined, '');
  makeCertificate(name, `${name}-ca`, nodeHosts, ...signsNobody);
  return { key: read(`${name}.key`), certificate: read(`${name}.crt`), authority: read(`${name}-ca.crt`) };
}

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
    const network = await NodeNetwork.secured(certify('one'));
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
      NodeNetwork.secured({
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
    const page = readFileSync(new URL('../../docs/operating/production.md', import.meta.url), 'utf8');
    const commands = page.match(/^openssl req[^]*?(?=^```)/gm)?.join('') ?? assert.fail('no commands');
    const { status, stderr } = spawnSync('sh', ['-ec', commands], { cwd: directory, encoding: 'utf8' });
    assert.equal(status, 0, stderr);
    const [authority] = parseCertificates(read('ca.crt'), 'ca');
    const chain = parseCertificates(read('node.crt'), 'node');
    assert.deepEqual([authority.ca, chain[0].ca], [true, false]);
    const judge = new Authority([authority], chain);
    assert.deepEqual(judge.doubts(Date.now()), []);
    assert.equal(judge.faultOf(chain[0], '10.0.0.1'), undefined);
  });

  test('has a time limit for the handshake', async () => {
    const network = await NodeNetwork.secured(certify('five'));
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
    const [one, two] = [certify('three'), certify('four')];
    const mine = await NodeNetwork.secured(one);
    // With each of these clients, only one side accepts the certificate of the other.
    const unknownToUs = await NodeNetwork.secured({ ...two, authority: one.authority });
    const trustsOthers = await NodeNetwork.secured({ ...one, authority: two.authority });
    for (const client of [new NodeNetwork(), unknownToUs, trustsOthers]) {
      const { byServer, byClient } = await exchange(mine, client);
      assert.deepEqual([byServer, byClient], ['', '']);
    }
  });
});
