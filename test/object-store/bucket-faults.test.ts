// The faults of buckets that a healthy S3 server can't show, from a small server on loopback.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { inspect } from 'node:util';
import { mib } from '../../src/base/index.ts';
import type { BucketPatience } from '../../src/node/s3/bucket-client.ts';
import { S3Objects } from '../../src/node/s3/s3-objects.ts';
import { hasOpenssl, TestCertificates } from '../fixtures/node/certificates.ts';
import type { ObjectPlace, ObjectStore } from '../../src/ports/index.ts';
import { freePort } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { bytesOf, keysOf, runProgram, textAt } from './test-objects.ts';

const variables = {
  AWS_ACCESS_KEY_ID: 'HIDDEN-id',
  AWS_SECRET_ACCESS_KEY: 'HIDDEN-key',
  AWS_SESSION_TOKEN: 'HIDDEN-token',
};
const directory = temporaryDirectory('bucket');
const servers: Server[] = [];
after(() => {
  removeDirectory(directory);
  for (const server of servers) server.close().closeAllConnections();
});

async function listen(server: Server): Promise<number> {
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Gives the answers in their order, and the last one again and again. */
async function serve(...answers: RequestListener[]): Promise<{ endpoint: string; requests: IncomingMessage[] }> {
  const requests: IncomingMessage[] = [];
  const listener: RequestListener = (request, response) =>
    (answers[requests.push(request) - 1] ?? answers.at(-1))?.(request, response);
  // It never says "100 Continue".
  return {
    endpoint: `http://127.0.0.1:${await listen(createServer(listener).on('checkContinue', listener))}`,
    requests,
  };
}

function open(
  place: Partial<ObjectPlace> & { endpoint: string },
  patience: Partial<BucketPatience> = {},
): Promise<ObjectStore> {
  return S3Objects.open({ url: 's3://b/p', ...place }, variables, {
    idleMs: 20_000,
    wholeMs: 20_000,
    pausesMs: [1, 1],
    ...patience,
  });
}

const answer =
  (status: number, body = '', headers = {}): RequestListener =>
  (_, response) =>
    response.writeHead(status, headers).end(body);
const object = (text: string): RequestListener => answer(200, text, { etag: '"1"' });
const refusal = (status: number, code: string, more = ''): RequestListener =>
  answer(status, `<Error><Code>${code}</Code>${more}</Error>`);
const entry = (key: string): string =>
  `<Contents><Key>${key}</Key><LastModified>2024-01-31T00:00:00.000Z</LastModified><Size>1</Size></Contents>`;
const page = (keys: string[], rest = '<IsTruncated>false</IsTruncated>'): string =>
  `<?xml version="1.0"?>\n<ListBucketResult xmlns="x">${keys.map(entry).join('\n')}${rest}</ListBucketResult>`;
const half: RequestListener = (_, response) =>
  response.writeHead(200, { etag: '"1"', 'content-length': 4 }).write('ha', () => response.destroy());

test('what may pass is tried again, with a checksum of the body under the signature', async () => {
  const server = await serve(
    refusal(503, 'SlowDown'),
    answer(429),
    refusal(400, 'BadDigest'),
    (request) => request.destroy(),
    object(''),
  );
  await (await open(server, { pausesMs: [1, 1, 1, 1] })).put('key', bytesOf('body'));
  assert.equal(server.requests.length, 5);
  const { url, headers } = server.requests[4] ?? assert.fail();
  assert.deepEqual([url, headers['content-md5']], ['/b/p/key', createHash('md5').update('body').digest('base64')]);
  assert.match(headers.authorization ?? '', /SignedHeaders=content-md5;.*x-amz-security-token/);
});

test('a refusal names the object and the remedy, and no key', async () => {
  const echo = `<Message>${Object.values(variables).join(' ')}</Message>`;
  const cases: [RequestListener, RegExp, number][] = [
    [refusal(403, 'InvalidAccessKeyId', echo), /^OBJECTS_DENIED: .*check the credentials from the environment$/, 1],
    [refusal(400, 'ExpiredToken'), /^OBJECTS_DENIED: .*check the credentials/, 3],
    [refusal(403, 'AccessDenied'), /^OBJECTS_DENIED: .*s3:PutObject.*lock .* refuses to replace/, 1],
    [refusal(409, 'ObjectLockedByBucketPolicy'), /^OBJECTS_DENIED: .*until the lock ends/, 1],
    [refusal(403, 'RequestTimeTooSkewed'), /^OBJECTS_DENIED: .*set the clock/, 1],
    [refusal(404, 'NoSuchBucket'), /^OBJECTS_MISSING: .*create the bucket b,/, 1],
    [refusal(403, 'QuotaExceeded'), /^OBJECTS_FULL: .*make room/, 1],
    [answer(507), /^OBJECTS_FULL: /, 1],
    [refusal(400, 'AuthorizationHeaderMalformed', '<Region>eu-west-1</Region>'), /set the region to eu-west-1/, 1],
    [answer(307, '', { location: '/elsewhere' }), /^OBJECTS_FAILED: .*redirects are not followed/, 1],
    [answer(500), /^OBJECTS_FAILED: .*status 500, after 3 attempts; check the state/, 3],
    [answer(404, '<html>'), /^OBJECTS_FAILED: .*is the server's S3 API/, 1],
    [answer(200, '<html>'), /^OBJECTS_FAILED: .*is the server's S3 API/, 3],
  ];
  for (const [listener, expected, attemptsCount] of cases) {
    const server = await serve(listener);
    const objects = await open(server);
    const operations = [
      () => objects.put('a/key', bytesOf('x')),
      () => objects.get('a/key'),
      () => keysOf(objects, 'a/'),
      () => objects.remove('a/key'),
    ];
    for (const operate of operations) {
      await assert.rejects(operate, (error: Error) => {
        assert.match(error.message, expected);
        assert.match(error.message, / s3:\/\/b\/p\/a\/(key)? at http:/);
        assert.doesNotMatch(inspect(error), /HIDDEN/);
        return true;
      });
    }
    assert.equal(server.requests.length, operations.length * attemptsCount, String(expected));
  }
});

test('a write whose answer is lost has succeeded if the bucket denies its repetition, and has these bytes', async () => {
  const lost: RequestListener = (request) => request.destroy();
  const put = async (stored: string): Promise<void> =>
    (await open(await serve(lost, refusal(403, 'AccessDenied'), object(stored)))).put('key', bytesOf('body'));
  await put('body');
  await assert.rejects(put('body of another'), { code: 'OBJECTS_DENIED' });
});

test('a large body waits for a refusal, but not for ever for "100 Continue"', async () => {
  const body = new Uint8Array(8 * mib);
  const refusing = await serve(refusal(403, 'QuotaExceeded'));
  await assert.rejects((await open(refusing)).put('key', body), { code: 'OBJECTS_FULL' });
  assert.ok((refusing.requests[0]?.socket.bytesRead ?? Infinity) < 4096);
  const silent = await serve((request, response) => request.resume().on('end', () => object('')(request, response)));
  await (await open(silent)).put('key', body);
});

test('half an answer is never taken for the whole', async () => {
  assert.equal(await textAt(await open(await serve(half, object('half'))), 'key'), 'half');
  const cases: [RequestListener, RegExp][] = [
    [half, /in the middle of the response/],
    [(_, response) => response.writeHead(200, { etag: '"1"' }).write('ha', () => response.destroy()), /in the middle/],
    [({ socket }) => socket.end('HTTP/1.1 200 OK\r\nETag: "1"\r\n\r\nha'), /has no length/],
    [answer(206, 'ha', { 'content-range': 'bytes 1-2/9' }), /another range/],
    [answer(206, 'half', { 'content-range': 'bytes 0-3/9' }), /another range/],
  ];
  for (const [listener, expected] of cases) {
    await assert.rejects((await open(await serve(listener))).get('key', { offset: 1, sizeBytes: 4 }), expected);
  }
});

test('a server may ignore a range, and may call a removed object missing', async () => {
  const objects = await open(await serve(object('012345'), refusal(404, 'NoSuchKey')));
  assert.equal(await textAt(objects, 'key', { offset: 2, sizeBytes: 3 }), '234');
  await objects.remove('key');
});

test('a server that is away, stands still or trickles does not hold a request for ever', async () => {
  const away = await open({ endpoint: `http://127.0.0.1:${await freePort()}` });
  await assert.rejects(away.get('key'), /OBJECTS_FAILED: .*ECONNREFUSED.*3 attempts; check the endpoint/);
  for (const stall of [() => undefined, (_, response) => response.write('a')] satisfies RequestListener[]) {
    await assert.rejects((await open(await serve(stall), { idleMs: 50 })).get('key'), /no response for 0.05 s/);
  }
  const trickling = await serve((_, response) => {
    const timer = setInterval(() => response.write('a'), 5);
    response.on('close', () => clearInterval(timer));
  });
  await assert.rejects((await open(trickling, { wholeMs: 100 })).get('key'), /not complete after 0.1 s/);
});

test('lists are read in both encodings, without folders and without keys that lead elsewhere', async () => {
  const more = '<IsTruncated>true</IsTruncated><NextContinuationToken>a+/=&amp;</NextContinuationToken>';
  const server = await serve(
    answer(200, page(['p/a+%41&amp;lt;&#34;&#x9;', 'p/folder/', 'p/../out', 'other/key'], more)),
    answer(200, page(['p%2Fb+%2B%C3%B6'], '<IsTruncated>false</IsTruncated><EncodingType>url</EncodingType>')),
  );
  assert.deepEqual(await keysOf(await open(server)), ['a+%41&lt;"\t', 'b +ö']);
  assert.match(server.requests[1]?.url ?? '', /continuation-token=a%2B%2F%3D%26$/);
});

test('a list that may be incomplete is an error', async () => {
  const truncated = '<IsTruncated>true</IsTruncated>';
  const whole = page(['p/a']);
  const circle = page(['p/a'], `${truncated}<NextContinuationToken>same</NextContinuationToken>`);
  for (const body of [whole.slice(0, -5), whole.replace('<Size>1</Size>', ''), page(['p/a'], truncated), circle]) {
    await assert.rejects(keysOf(await open(await serve(answer(200, body)))), { code: 'OBJECTS_FAILED' });
  }
});

test('with {bucket}, the bucket is in the name of the host', async () => {
  const { endpoint, requests } = await serve(object(''));
  await (await open({ url: 's3://127', endpoint: endpoint.replace('127', '{bucket}') })).get('key');
  assert.equal(requests[0]?.url, '/key');
});

test('new keys in the file apply to the next request, also if it is empty for a moment', async () => {
  const credentialsFile = join(directory, 'keys');
  const write = (id: string): void =>
    writeFileSync(credentialsFile, `aws_access_key_id=${id}\naws_secret_access_key=s`);
  const { endpoint, requests } = await serve(object(''));
  write('old');
  const objects = await open({ endpoint, credentialsFile }, { pausesMs: [100] });
  await objects.get('key');
  write('');
  const reading = objects.get('key');
  write('new');
  await reading;
  assert.deepEqual(
    requests.map(({ headers }) => /Credential=(\w+)/.exec(headers.authorization ?? '')?.[1]),
    ['old', 'new'],
  );
});

test('a private authority is trusted only with its file', { skip: !hasOpenssl && 'openssl is missing' }, async () => {
  const certificates = new TestCertificates();
  certificates.make('ca', undefined, '');
  certificates.make('s3', 'ca', 'IP:127.0.0.1');
  const server = createSecureServer(
    { key: certificates.read('s3.key'), cert: certificates.read('s3.crt') },
    object('safe'),
  );
  const endpoint = `https://127.0.0.1:${await listen(server)}`;
  assert.equal(await textAt(await open({ endpoint, caFile: join(certificates.directory, 'ca.crt') }), 'key'), 'safe');
  await assert.rejects((await open({ endpoint })).get('key'), /OBJECTS_FAILED: .*name its CA file/);
  await assert.rejects(open({ endpoint, caFile: join(certificates.directory, 'ca.key') }), /has no certificate/);
  const plain = (await serve(object(''))).endpoint.replace('http', 'https');
  await assert.rejects((await open({ endpoint: plain })).get('key'), /does not speak TLS/);
});

test('the code for buckets and that of AWS are loaded only when they are used', async () => {
  const { endpoint, requests } = await serve(object(''));
  const Expiration = '2100-01-01T00:00:00Z';
  const role = await serve(
    answer(200, JSON.stringify({ AccessKeyId: 'role', SecretAccessKey: 's', Token: 't', Expiration })),
  );
  const program = `
    const loaded = new Set();
    (await import('node:module')).registerHooks({ resolve: (name, context, next) => (loaded.add(name), next(name, context)) });
    const show = () => console.log(loaded.has('aws4fetch'), loaded.has('@aws-sdk/credential-provider-node'));
    await openObjectStore({ url: '${directory}' }, 'write');
    show();
    Object.assign(process.env, ${JSON.stringify(variables)});
    await openObjectStore({ url: 's3://b' }, 'write');
    show();
    delete process.env.AWS_ACCESS_KEY_ID;
    await (await openObjectStore({ url: 's3://b', credentials: 'aws' }, 'read')).get('key');
    show();`;
  const printed = await runProgram(program, {
    HOME: directory,
    AWS_ENDPOINT_URL: endpoint,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONTAINER_CREDENTIALS_FULL_URI: role.endpoint,
  });
  assert.equal(printed, 'false false\ntrue false\ntrue true\n');
  assert.match(requests[0]?.headers.authorization ?? '', /Credential=role\//);
});
