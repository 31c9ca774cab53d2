// What an import needs of a node, and what it says if the node refuses it.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { suite, test, type TestContext } from 'node:test';
import { hashSync } from 'bcryptjs';
import { removeDirectory, temporaryDirectory } from '../../test/support/processes.ts';
import { SystemClock } from '../node/index.ts';
import { hasOpenssl, signsNobody, TestCertificates } from '../../test/fixtures/node/certificates.ts';
import { startTestNode, writeBody } from '../../test/fixtures/server/node.ts';
import { nodeAt } from './asked-node.ts';
import { demandNode, writeToNode } from './write-to-node.ts';

const body = writeBody([{ labels: ['__name__', 'load'], timestampsMs: [Date.now()], values: Float64Array.of(1) }]);

async function write(address: string): Promise<void> {
  await demandNode(nodeAt(address), new SystemClock());
  assert.deepEqual(await writeToNode(nodeAt(address), body, new SystemClock()), []);
}

/** Returns HOST:PORT. */
async function startNode(t: TestContext, webConfig: string, port = 0): Promise<string> {
  const directory = temporaryDirectory('web-config');
  const file = join(directory, 'web.yml');
  writeFileSync(file, webConfig);
  const given = { 'http-bind-addr': `127.0.0.1:${port}`, ...(webConfig && { 'web-config-file': file }) };
  const { node, url } = await startTestNode(undefined, given);
  t.after(async () => {
    await node.close();
    removeDirectory(directory);
  });
  await node.ready;
  return new URL(url).host;
}

async function startProxy(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('the roles write and read are enough, and a refused log-in comes with its remedy', async (t) => {
  const hash = hashSync('secret', 4);
  const users = `basic_auth_users: {sender: '${hash}', viewer: '${hash}'}\n`;
  const host = await startNode(t, `${users}timbala: {roles: {sender: [write, read], viewer: [read]}}`);
  await write(`http://sender:secret@${host}`);
  await assert.rejects(write(host), /401 LOG_IN_NEEDED: .*set TIMBALA_HTTP_ADDR=http:\/\/NAME:PASSWORD@127/);
  await assert.rejects(write(`http://sender:wrong@${host}`), /401 LOG_IN_REFUSED: .*correct the name and the password/);
  await assert.rejects(write(`http://viewer:secret@${host}`), /403 ROLE_MISSING: .*a user with the role write/);
});

test('a node may listen on a port that browsers block', async (t) => {
  await write(await startNode(t, '', 10_080));
});

test('a write follows a redirect, and takes no page of a proxy for a success', async (t) => {
  const host = await startNode(t, '');
  await write(
    await startProxy(t, ({ url }, answer) => answer.writeHead(308, { location: `http://${host}${url}` }).end()),
  );
  const page = nodeAt(await startProxy(t, (_request, answer) => answer.end('<h1>Log in</h1>')));
  await assert.rejects(writeToNode(page, body, new SystemClock()), /200 is not a Timbala node's response/);
});

suite('a refusal by TLS', { skip: hasOpenssl ? false : 'SKIPPED, NOT PROVED: no openssl' }, () => {
  const certificates = new TestCertificates();
  const path = (name: string): string => join(certificates.directory, name);
  const section = (name: string, more = ''): string =>
    `tls_server_config: {cert_file: ${path(name)}.crt, key_file: ${path(name)}.key, ${more}}`;

  test('is named with its remedy', async (t) => {
    certificates.make('ca', undefined, '');
    certificates.make('node', 'ca', 'IP:127.0.0.1', ...signsNobody);
    certificates.make('other', 'ca', 'DNS:other.example', ...signsNobody);
    const host = await startNode(t, section('node'));
    await assert.rejects(write(`https://${host}`), /not trusted. Set NODE_EXTRA_CA_CERTS/);
    await assert.rejects(write(host), /if the node has TLS, use https:\/\/127/);
    await assert.rejects(write(`https://${await startNode(t, '')}`), /this port has no TLS/);

    process.env['TIMBALA_NODE_CA_FILE'] = path('ca.crt');
    await write(`https://${host}`);
    await assert.rejects(
      write(`https://${await startNode(t, section('other'))}`),
      /a host name that is in the node's cert/,
    );
    const demand = `client_auth_type: RequireAndVerifyClientCert, client_ca_file: ${path('ca.crt')}`;
    await assert.rejects(write(`https://${await startNode(t, section('node', demand))}`), /client certificate/);
  });
});
