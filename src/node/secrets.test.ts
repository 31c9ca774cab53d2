import assert from 'node:assert/strict';
import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { NodeNetwork } from './network.ts';
import { readGossipKeys, readStreamSecurity } from './secrets.ts';

/** A self-signed certificate for 127.0.0.1 that may sign others. */
const testCertificate = `-----BEGIN CERTIFICATE-----
MIIBhjCCASygAwIBAgIUQkVs33QTyk7F15aWUKSQX9djMpowCgYIKoZIzj0EAwIw
DzENMAsGA1UEAwwEdGVzdDAgFw0yNjEyMTgxNzMyMzFaGA8yMTI2MTEyNDE3MzIz
MVowDzENMAsGA1UEAwwEdGVzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABIYW
UA3veCfMt8+hnTt2365ITh8XSW4EwkX0gs62u54zW57Js3X1klJ/UQRSUiVMIZFC
RBENu731AwWa8wDYUvujZDBiMB0GA1UdDgQWBBRxlKh+udRj/9CZBjyEpxDjwf/3
tDAfBgNVHSMEGDAWgBRxlKh+udRj/9CZBjyEpxDjwf/3tDAPBgNVHRMBAf8EBTAD
AQH/MA8GA1UdEQQIMAaHBH8AAAEwCgYIKoZIzj0EAwIDSAAwRQIgB5HKDfDWaNFw
1+PkPEtRt55Pq3gkmcw5cC+RGNcfxgMCIQDjH5HuJlBpg8g+IG5FnimFTS7XBeX3
GQvNC4FUU4lEpQ==
-----END CERTIFICATE-----
`;
const testKey = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQglYrF3d4M1I/vK4a5
RECTBDtC53/E4Yx+wF08fi4tHc2hRANCAASGFlAN73gnzLfPoZ07dt+uSE4fF0lu
BMJF9ILOtrueM1ueybN19ZJSf1EEUlIlTCGRQkQRDbu99QMFmvMA2FL7
-----END PRIVATE KEY-----
`;

const directory = mkdtempSync(join(tmpdir(), 'timbala-secrets-'));
after(() => rmSync(directory, { recursive: true }));

function file(content: string | Uint8Array): string {
  const path = join(directory, 'file');
  writeFileSync(path, content);
  return path;
}

const base64 = (length: number, fill: number): string => Buffer.alloc(length, fill).toString('base64');

test('gossip keys are read one per line, in order, with every key length of AES', async () => {
  const path = file(`${base64(32, 1)}\n\n  ${base64(16, 2)}\r\n${base64(24, 3)}`);
  assert.deepEqual(
    (await readGossipKeys(path)).map((key) => [key.length, key[0]]),
    [
      [32, 1],
      [16, 2],
      [24, 3],
    ],
  );
});

test('keys are read from files with comments, byte-order marks and line ends of any system', async () => {
  const text = `# made in May\r\n${base64(32, 1)} # the new one\r\n\r\n${base64(16, 2)}\r\n`;
  const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le');
  for (const content of [text, `\ufeff${text}`, utf16, Buffer.from(utf16).swap16()]) {
    assert.deepEqual(
      (await readGossipKeys(file(content))).map((key) => [key.length, key[0]]),
      [
        [32, 1],
        [16, 2],
      ],
    );
  }
  await assert.rejects(() => readGossipKeys(file(utf16.subarray(2))), /GOSSIP_KEY: .*save it as UTF-8/);
});

test('an invalid key is refused with its file and line, but not shown', async () => {
  for (const wrong of [base64(31, 7), 'secret!!', `${base64(32, 1)} x`, `${base64(32, 1)}=`]) {
    const path = file(`${base64(32, 1)}\n${wrong}\n`);
    await assert.rejects(
      () => readGossipKeys(path),
      ({ message }) => /^GOSSIP_KEY: .*file, line 2: .*timbala key create/.test(message) && !message.includes(wrong),
    );
  }
  await assert.rejects(() => readGossipKeys(file('\n')), /GOSSIP_KEY: .* has no key/);
  await assert.rejects(() => readGossipKeys(join(directory, 'none')), /GOSSIP_KEY: .*none can't be read: ENOENT/);
});

test('missing, empty and invalid certificate files are refused by name', async () => {
  const path = (name: string, content: string): string => {
    writeFileSync(join(directory, name), content);
    return join(directory, name);
  };
  const [certificate, key] = [path('crt', testCertificate), path('key', testKey)];
  const readAll = (changed: object): Promise<unknown> =>
    readStreamSecurity({ certificate, key, authority: certificate, ...changed }, 0);
  const missing = join(directory, 'none');
  await assert.rejects(() => readAll({ authority: missing }), /PEER_TLS: .*none can't be read: ENOENT/);
  const empty = path('empty', '\n');
  await assert.rejects(
    () => readAll({ authority: empty }),
    /PEER_TLS: --peer-tls-ca .*empty has no certificate in PEM/,
  );
  await assert.rejects(
    () => readAll({ certificate: empty }),
    /PEER_TLS: --peer-tls-cert .*empty has no certificate in PEM/,
  );
  await assert.rejects(() => readAll({ key: empty }), /PEER_TLS: --peer-tls-key .*empty has no private key in PEM/);
  await assert.rejects(() => readAll({ authority: key }), /PEER_TLS: --peer-tls-ca .*key has no certificate/);
  const damaged = path('damaged', testCertificate.replace('MII', 'AAA'));
  await assert.rejects(() => readAll({ authority: damaged }), /PEER_TLS: --peer-tls-ca .*damaged certificate/);
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const other = path('other', String(privateKey.export({ type: 'pkcs8', format: 'pem' })));
  await assert.rejects(() => readAll({ key: other }), /PEER_TLS: --peer-tls-key .*does not match the certificate/);
  await readAll({});
});

test('there is a warning if the own certificate can sign others, or expires soon', async () => {
  const path = file(testCertificate);
  const keyPath = join(directory, 'its-key');
  writeFileSync(keyPath, testKey);
  const { validFromDate, validToDate } = new X509Certificate(testCertificate);
  const doubts = async (date: Date, addedMs: number): Promise<string> =>
    (
      await readStreamSecurity({ certificate: path, key: keyPath, authority: path }, date.getTime() + addedMs)
    ).doubts.join('\n');
  assert.match(
    await doubts(validFromDate, 1),
    /^the certificate of this node can sign .*basicConstraints=critical,CA:FALSE$/,
  );
  assert.match(await doubts(validFromDate, -1), /check the clock/);
  assert.match(await doubts(validToDate, -1), /renew it/);
});

test('an empty authority is refused, because it would mean all that browsers trust', async () => {
  await assert.rejects(
    NodeNetwork.secured({ certificate: testCertificate, key: testKey, authority: '' }),
    /PEER_TLS: the peer CA certificate has no certificate/,
  );
});
