import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import { certificates } from './certificates.ts';
import { NodeNetwork } from './network.ts';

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

const texts = { certificate: testCertificate, key: testKey, authority: testCertificate };
const paths = { certificate: 'node.crt', key: 'node.key', authority: 'ca.crt' };

test('empty and invalid files are refused by name', () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  for (const [changed, message] of [
    [{ authority: '\n' }, /PEER_TLS: --peer-tls-ca ca.crt has no certificate in PEM/],
    [{ certificate: '\n' }, /PEER_TLS: --peer-tls-cert node.crt has no certificate in PEM/],
    [{ key: '\n' }, /PEER_TLS: --peer-tls-key node.key has no private key in PEM/],
    [{ authority: testKey }, /--peer-tls-ca ca.crt has no certificate/],
    [{ authority: testCertificate.replace('MII', 'AAA') }, /--peer-tls-ca .*damaged certificate/],
    [
      { key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })) },
      /--peer-tls-key .*does not match the certificate/,
    ],
  ] as const)
    assert.throws(() => certificates.checkOwn({ ...texts, ...changed }, paths), message);
});

test('there is a doubt if the own certificate can sign others', () => {
  assert.match(certificates.checkOwn(texts, paths).doubts.join(), /^the certificate of this node can sign .*CA:FALSE$/);
});

test('an empty authority is refused, because it would mean all that browsers trust', async () => {
  const protection = { keys: [], certificates: { ...texts, authority: '' } };
  await assert.rejects(new NodeNetwork().protect(protection), /PEER_TLS: the peer CA certificate has no certificate/);
});
