// What scrapes, discovery and notifications say when a real server can't be reached.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeHttpClient } from '../../src/node/index.ts';
import type { ClientOptions } from '../../src/ports/index.ts';
import { freeAddress } from '../support/ports.ts';
import { demandingTls, skip, startServer, tlsOf } from './company.ts';

async function assertExplained(url: string, expected: RegExp, tls = {}): Promise<void> {
  const client = new NodeHttpClient();
  const options = { tls } as ClientOptions;
  const isExplained = ({ message }: Error): boolean =>
    expected.test(message) && !/SSL routines|\.c:\d|\n/.test(message);
  const listener = { onHead: () => false, onData() {} };
  await assert.rejects(client.get(new URL(url), options, AbortSignal.timeout(20_000), listener), isExplained);
  await assert.rejects(client.post(url, 'text/plain', '', 20_000, options), isExplained);
}

test('a wrong scheme is named in both directions, and so is a closed port', { skip }, async () => {
  const plain = await startServer();
  const secure = await startServer(tlsOf('ours'));
  await assertExplained(plain.url.replace('http:', 'https:'), /speaks HTTP, not HTTPS; set scheme: http,/);
  await assertExplained(secure.url.replace('https:', 'http:'), /set scheme: https/);
  await assertExplained(`http://${await freeAddress()}`, /connection refused; .*ECONNREFUSED/);
});

test('a failed handshake names the setting that mends it', { skip }, async () => {
  const { url } = await startServer({ ...demandingTls(), minVersion: 'TLSv1.3' });
  await assertExplained(url, /unknown CA; set ca_file/);
  await assertExplained(url, /client certificate.*cert_file/, { rejectUnauthorized: false });
  await assertExplained(url, /max_version/, { maxVersion: 'TLSv1.2' });
});
