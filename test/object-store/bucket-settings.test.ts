// Addresses and keys of buckets. Nothing here sends a request.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { accessKeySource } from '../../src/node/s3/access-keys.ts';
import { type AwsVariables, bucketAddress } from '../../src/node/s3/bucket-address.ts';
import type { AccessKeys, ObjectPlace } from '../../src/ports/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';

const directory = temporaryDirectory('keys');
after(() => removeDirectory(directory));
const credentialsFile = join(directory, 'keys');

test('the bucket is in the name of the host for Amazon and with {bucket}, and otherwise in the path', () => {
  const both = { AWS_ENDPOINT_URL: 'http://all', AWS_ENDPOINT_URL_S3: 'http://b.example:9000/' };
  const cases: [Partial<ObjectPlace>, AwsVariables, string][] = [
    [{}, {}, 'https://b.s3.us-east-1.amazonaws.com'],
    [{ url: 's3://b.c' }, { AWS_DEFAULT_REGION: 'eu-west-1' }, 'https://s3.eu-west-1.amazonaws.com/b.c'],
    [{ region: 'cn-north-1' }, { AWS_REGION: 'eu-west-1' }, 'https://b.s3.cn-north-1.amazonaws.com.cn'],
    [{ region: 'eusc-de-east-1' }, {}, 'https://b.s3.eusc-de-east-1.amazonaws.eu'],
    [{ region: 'us-iso-east-1' }, {}, 'https://b.s3.us-iso-east-1.c2s.ic.gov'],
    [{}, { AWS_USE_FIPS_ENDPOINT: 'true' }, 'https://b.s3-fips.us-east-1.amazonaws.com'],
    [{}, { AWS_USE_DUALSTACK_ENDPOINT: 'true' }, 'https://b.s3.dualstack.us-east-1.amazonaws.com'],
    [{ endpoint: 'https://example' }, { AWS_USE_FIPS_ENDPOINT: 'true' }, 'https://example/b'],
    [{}, both, 'http://b.example:9000/b'],
    [{ endpoint: 'https://example/s3' }, both, 'https://example/s3/b'],
    [{ endpoint: 'https://{bucket}.example' }, {}, 'https://b.example'],
  ];
  for (const [place, variables, url] of cases)
    assert.equal(bucketAddress({ url: 's3://b', ...place }, variables).url, url);
});

test('slashes at the end of an address make no difference', () => {
  const of = (url: string): string[] => [bucketAddress({ url }, {}).place, bucketAddress({ url }, {}).prefix];
  for (const end of ['', '/', '//']) {
    assert.deepEqual(of(`s3://b${end}`), ['s3://b', '']);
    assert.deepEqual(of(`s3://b/p/q${end}`), ['s3://b/p/q', 'p/q/']);
  }
});

test('a wrong address is refused without being repeated', () => {
  const urls = [
    's3://',
    's3://id:HIDDEN@b/p',
    's3://HIDDEN/x@b',
    's3://b?key=HIDDEN',
    's3://b/p?key=HIDDEN',
    's3://host:9000/b',
    's3://b/../c',
  ];
  const endpoints = [
    'host:9000',
    'ftp://host',
    'https://id:HIDDEN@host',
    'https://id:1/HIDDEN@host',
    'http://host?HIDDEN',
    'http://a b',
  ];
  const places = [
    ...urls.map((url) => ({ url })),
    ...endpoints.map((endpoint) => ({ endpoint })),
    { region: 'a/HIDDEN' },
  ];
  for (const place of places) {
    assert.throws(
      () => bucketAddress({ url: 's3://b', ...place }, {}),
      /OBJECTS_INVALID: (?!.*HIDDEN)/,
      JSON.stringify(place),
    );
  }
});

async function keysIn(
  text: string,
  variables: AwsVariables = {},
  place: Partial<ObjectPlace> = { credentialsFile },
): Promise<AccessKeys> {
  writeFileSync(credentialsFile, text);
  return await (await accessKeySource({ url: 's3://b', ...place }, 'region', variables, async () => ({}))).read();
}

test('keys come from the file, however it was saved, or else from variables', async () => {
  const keys = { accessKeyId: 'id', secretAccessKey: 'a/b+c=', sessionToken: '' };
  const profiles =
    '\ufeff# note\r\n[default]\r\naws_access_key_id = id ; ours\r\naws_secret_access_key=a/b+c=\r\n' +
    '[ b ]\r\naws_access_key_id=b\naws_secret_access_key=c\naws_session_token=d';
  const variables = { AWS_ACCESS_KEY_ID: 'env', AWS_SECRET_ACCESS_KEY: 'secret\n', AWS_SESSION_TOKEN: 'token' };
  assert.deepEqual(await keysIn(profiles, variables), keys);
  assert.deepEqual(Object.values(await keysIn(profiles, { AWS_PROFILE: 'b' })), ['b', 'c', 'd']);
  assert.deepEqual(await keysIn('export AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY="a/b+c="'), keys);
  const shared = { AWS_SHARED_CREDENTIALS_FILE: credentialsFile };
  assert.deepEqual(await keysIn(profiles, shared, {}), keys);
  assert.deepEqual(Object.values(await keysIn(profiles, { ...shared, ...variables }, {})), ['env', 'secret', 'token']);
});

test('missing and mistaken keys are named, and not shown', async () => {
  await assert.rejects(keysIn('', {}, {}), /OBJECTS_INVALID: the environment has no AWS_ACCESS_KEY_ID; set/);
  await assert.rejects(
    keysIn('id:HIDDEN'),
    /INVALID: (?!.*HIDDEN).*keys has no AWS_ACCESS_KEY_ID; write .* below \[default\]/,
  );
  await assert.rejects(keysIn('aws_access_key_id=“HIDDEN”'), /INVALID: (?!.*HIDDEN).*copy the key again/);
  await assert.rejects(keysIn('', {}, { credentialsFile: directory }), /OBJECTS_INVALID: .*can't be read/);
  await assert.rejects(keysIn('', {}, { credentialsFile, credentials: 'aws' }), /choose one/);
});
