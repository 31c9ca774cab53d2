// The ways to a bucket, and to the keys of its role.
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { suite, test } from 'node:test';
import { mib } from '../../src/base/index.ts';
import { S3Objects } from '../../src/node/s3/s3-objects.ts';
import type { ObjectPlace } from '../../src/ports/index.ts';
import { bytesOf, keysOf, runProgram, textAt } from '../object-store/test-objects.ts';
import { freeAddress } from '../support/ports.ts';
import { demandingTls, filesOf, pathOf, proxyLogIn, skip, startProxy, startServer, tlsOf } from './company.ts';

const { ca_file: caFile, cert_file: certFile, key_file: keyFile } = filesOf('ours');

const open = (
  endpoint: string,
  place: Partial<ObjectPlace> = {},
  variables = {},
  idleMs = 20_000,
): Promise<S3Objects> =>
  S3Objects.open(
    { url: 's3://metrics/site', endpoint, ...place },
    { AWS_ACCESS_KEY_ID: 'test-id', AWS_SECRET_ACCESS_KEY: 'test-key', ...variables },
    { idleMs, wholeMs: 20_000, pausesMs: [1] },
  );
const read = async (...all: Parameters<typeof open>): Promise<string> => await textAt(await open(...all), 'key');

suite('with TLS', { skip }, () => {
  test('an intermediate authority is trusted by itself, and its sibling is not', async () => {
    const ours = await startServer(tlsOf('ours'));
    const theirs = await startServer(tlsOf('theirs'));
    assert.equal(await read(ours.url, { caFile }), 'object');
    assert.equal(await read(theirs.url, {}, { AWS_CA_BUNDLE: pathOf('root.crt') }), 'object');
    // A connection to it is still open.
    await assert.rejects(read(theirs.url, { caFile }), /OBJECTS_FAILED: .*name its CA file/);
  });

  test('the certificate of the client is shown, and a renewed one at once', async () => {
    const { url } = await startServer(demandingTls());
    await assert.rejects(read(url, { caFile }), /refused TLS .*a client certificate/);
    const renewed = { certFile: pathOf('renewed.crt'), keyFile: pathOf('renewed.key') };
    const renew = (side: 'ours' | 'theirs'): void => {
      copyFileSync(filesOf(side).cert_file, renewed.certFile);
      copyFileSync(filesOf(side).key_file, renewed.keyFile);
    };
    renew('theirs');
    const objects = await open(url, { caFile, ...renewed });
    await assert.rejects(objects.get('key'), /OBJECTS_FAILED/);
    renew('ours');
    assert.equal(await textAt(objects, 'key'), 'object');
  });

  test('unfit files are refused before a request', async () => {
    const wrong: [Partial<ObjectPlace>, RegExp][] = [
      [{ certFile }, /ours-client.crt needs its key/],
      [{ keyFile }, /ours-client.key needs its certificate/],
      [{ certFile, keyFile: certFile }, /ours-client.crt has no private key/],
      [{ certFile, keyFile: filesOf('theirs').key_file }, /theirs-client.key can't be used: .*belong together/],
    ];
    for (const [place, message] of wrong)
      await assert.rejects(open('https://127.0.0.1:1', place), { code: 'OBJECTS_INVALID', message });
  });

  test('one tunnel carries all requests, through a proxy with or without TLS', async () => {
    for (const proxy of [await startProxy(), await startProxy({ tls: tlsOf('ours', 'proxy') })]) {
      const { outsideUrl, requests, bodies } = await startServer(demandingTls());
      const objects = await open(outsideUrl, { caFile, certFile, keyFile }, { https_proxy: proxy.urlWithLogIn });
      await objects.put('key', new Uint8Array(2 * mib));
      assert.equal(await textAt(objects, 'key'), 'object');
      assert.deepEqual(proxy.asked(), [`CONNECT ${new URL(outsideUrl).host}`]);
      assert.equal(proxy.requests[0]?.headers['proxy-authorization'], proxyLogIn);
      assert.deepEqual([bodies[0]?.length, requests[0]?.headers['proxy-authorization']], [2 * mib, undefined]);
    }
  });

  test('a tunnel does not weaken the checks of certificates', async () => {
    const proxy = await startProxy();
    const foreign = await startProxy({ tls: tlsOf('theirs') });
    const through = async (url: string, tls: ReturnType<typeof tlsOf>): Promise<string> =>
      await read((await startServer(tls)).outsideUrl, { caFile }, { HTTPS_PROXY: url });
    await assert.rejects(through(proxy.url, tlsOf('theirs')), /name its CA file/);
    await assert.rejects(through(proxy.url, tlsOf('ours', 'proxy')), /does not match certificate's altnames/);
    await assert.rejects(through(foreign.urlWithLogIn, tlsOf('ours')), /name its CA file/);
    assert.deepEqual(foreign.asked(), []);
  });

  test('the keys of a role come the same way', async () => {
    const keys = '<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>';
    const action = 'AssumeRoleWithWebIdentity';
    const result = `<${action}Result><Credentials>${keys}</Credentials></${action}Result>`;
    const sts = await startServer(demandingTls(), (_, response) =>
      response.end(`<${action}Response>${result}</${action}Response>`),
    );
    const bucket = await startServer();
    const proxy = await startProxy();
    writeFileSync(pathOf('token'), 'of-the-pod');
    const place = { url: 's3://b', endpoint: bucket.url, credentials: 'aws', caFile, certFile, keyFile };
    await runProgram(`await (await openObjectStore(${JSON.stringify(place)}, 'read')).get('key');`, {
      HOME: pathOf('.'),
      HTTPS_PROXY: proxy.url,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_ENDPOINT_URL_STS: sts.outsideUrl,
      AWS_ROLE_ARN: 'arn:aws:iam::1:role/test',
      AWS_WEB_IDENTITY_TOKEN_FILE: pathOf('token'),
    });
    assert.deepEqual(proxy.asked(), [`CONNECT ${new URL(sts.outsideUrl).host}`]);
    assert.match(String(sts.bodies[0]), /WebIdentityToken=of-the-pod/);
    assert.match(bucket.requests[0]?.headers.authorization ?? '', /Credential=role\//);
  });

  test('a plain request goes to the proxy as it is, with the host that was signed', async () => {
    for (const proxy of [await startProxy(), await startProxy({ tls: tlsOf('ours', 'proxy') })]) {
      const { outsideUrl, requests } = await startServer();
      assert.equal(await read(outsideUrl, { caFile }, { HTTP_PROXY: proxy.urlWithLogIn }), 'object');
      assert.deepEqual(proxy.asked(), [`GET ${outsideUrl}/metrics/site/key`]);
      assert.equal(proxy.requests[0]?.headers['proxy-authorization'], proxyLogIn);
      assert.equal(requests[0]?.headers.host, new URL(outsideUrl).host);
    }
  });
});

test('a failure names the proxy, and never its password', async () => {
  const refusing = async (refusal: number | 'silent'): Promise<string> => (await startProxy({ refusal })).urlWithLogIn;
  const cases: [scheme: string, proxy: string, RegExp][] = [
    ['https', await refusing(407), /through the proxy http:\/\/127.*responded with 407 [\w ]+; check NAME:PASSWORD@/],
    ['http', await refusing(407), /through the proxy http:\/\/127.*status 407; check NAME:PASSWORD@/],
    [
      'https',
      await refusing(403),
      /responded with 403 Forbidden; check that the proxy allows .*add outside.test to NO_PROXY/,
    ],
    ['https', await refusing(502), /responded with 502 Bad Gateway, after 2 attempts/],
    ['https', `me:HIDDEN@${await freeAddress()}`, /through the proxy http:\/\/127.*ECONNREFUSED/],
    ['https', 'socks5://me:HIDDEN@proxy.test', /OBJECTS_INVALID: HTTPS_PROXY is not of the form/],
    ['https', await refusing('silent'), /through the proxy .*no response for 0.05 s/],
  ];
  for (const [scheme, proxy, expected] of cases) {
    const idleMs = expected.source.includes('no response') ? 50 : undefined;
    await assert.rejects(
      read(`${scheme}://outside.test`, {}, { HTTP_PROXY: proxy, HTTPS_PROXY: proxy }, idleMs),
      (error: Error) => {
        assert.match(error.message, expected);
        return !error.message.includes('HIDDEN');
      },
    );
  }
});

/** Has the bucket `metrics` at `top`, and takes a list below that for the request of an object, as S3 does. */
const bucketAt =
  (top: string): RequestListener =>
  ({ url = '' }, response) => {
    if (url.startsWith(`${top}?`))
      response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>');
    else if (url.includes('?')) response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>');
    else response.writeHead(200, { etag: '"1"' }).end('object');
  };

test('an endpoint with the name of the bucket is named as the mistake, and gets no object', async () => {
  const variables = { HTTP_PROXY: (await startProxy()).url, NO_PROXY: '' };
  const inPath = await startServer(undefined, bucketAt('/metrics/'));
  const inHost = await startServer(undefined, bucketAt('/'));
  const endpoints = [
    `${inPath.url}/metrics`,
    `${inPath.url}/metrics/site/`,
    inHost.outsideUrl.replace('outside', 'metrics.s3'),
  ];
  const expected = { code: 'OBJECTS_INVALID', message: /the endpoint .*leave out the name metrics/ };
  for (const endpoint of endpoints) {
    const objects = await open(endpoint, {}, variables);
    await assert.rejects(keysOf(objects), expected);
    await assert.rejects(objects.put('key', bytesOf('lost')), expected);
    // Release 0.3.0 has moved parts there.
    assert.equal(await textAt(objects, 'key'), 'object');
  }
  assert.deepEqual(
    [...inPath.requests, ...inHost.requests].filter(({ method }) => method !== 'GET'),
    [],
  );
  await assert.rejects(
    keysOf(await open(`${inPath.url}/other`)),
    /OBJECTS_INVALID: .*leave out buckets and directories/,
  );
  // Somebody has made the folder that seemed to be missing.
  await assert.rejects(
    keysOf(await open(`${(await startServer()).url}/metrics`)),
    /not a list .*leave out the name metrics/,
  );
});

test('a server whose own address has the name of the bucket works, at the cost of one list', async () => {
  const { url, requests } = await startServer(undefined, bucketAt('/metrics/metrics/'));
  const objects = await open(`${url}/metrics`);
  for (const key of ['a', 'b']) await objects.put(key, bytesOf(key));
  assert.deepEqual(
    requests.map(({ method }) => method),
    ['GET', 'PUT', 'PUT'],
  );
});
