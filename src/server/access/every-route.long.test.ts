// Goes through every route as every kind of caller: a stranger, an anonymous client, a certificate alone, a local admin, and a token.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { Agent, fetch } from 'undici';
import { hasOpenssl, signsNobody, TestCertificates } from '../../../test/fixtures/node/certificates.ts';
import { newKeyFile, startTestNode, type TestNode } from '../../../test/fixtures/server/node.ts';
import { bearer, keyHeaders, newToken } from '../../../test/fixtures/server/tokens.ts';
import { LocalCredentials, localSecretBytes, localSecretName, type Role, roleNames } from '../../access/index.ts';
import { NodeHashes } from '../../node/index.ts';
import { otlpGrpcPath } from '../../wire/index.ts';
import type { OptionName } from '../common/options.ts';

const key = newKeyFile();
const senderStatuses = new Map([
  ['/api/v1/write', '511'],
  ['/api/v1/push', '511'],
  ['/write', '511'],
  ['/v1/metrics', '429'],
  ['/api/v1/otlp/v1/metrics', '429'],
  [otlpGrpcPath, '429'],
]);

async function withOptions(
  given: Partial<Record<OptionName, string>>,
  use: (started: TestNode) => Promise<void>,
): Promise<void> {
  const started = await startTestNode(undefined, { 'allow-anonymous': '', ...given });
  await started.node.ready.then(() => use(started)).finally(() => started.node.close());
}

const withNode = (anonymous: string, use: (started: TestNode) => Promise<void>): Promise<void> =>
  withOptions({ 'key-file': key, 'allow-anonymous': anonymous }, use);

/** What a command sends that has read the secret, and has connected to this port. */
function localHeaders({ node, disk }: TestNode, port = node.address.port): Record<string, string> {
  const secret = new Uint8Array(localSecretBytes);
  using file = disk.open(localSecretName, 'read');
  file.read(secret, 0);
  return bearer(new LocalCredentials(new NodeHashes(), secret).make({ host: '127.0.0.1', port }));
}

/** `refusal`: the status and the code for a route that needs another role than these. */
async function walk(
  { node, url }: TestNode,
  headers: Record<string, string>,
  roles: readonly Role[],
  refusal: string,
  dispatcher?: Agent,
): Promise<void> {
  assert.ok(node.routes.length > 100);
  for (const { path, methods, access } of node.routes) {
    for (const method of methods.filter((each) => each !== 'HEAD')) {
      // A handler that changes something refuses the unknown parameter.
      const address = `${dispatcher ? url.replace('http:', 'https:') : url}${path}?whatever=1`;
      const answer = await fetch(address, { method, headers, redirect: 'manual', ...(dispatcher && { dispatcher }) });
      const text = answer.status < 400 ? await answer.body?.cancel() : await answer.text();
      const [code] = /LOG_IN_NEEDED|LOG_IN_REFUSED(?!: the web)|ROLE_MISSING|OPERATOR_NEEDED/.exec(text ?? '') ?? [];
      const isAllowed =
        access === 'public' ||
        roles.some((role) => role === access || role === 'admin' || (role === 'import' && access === 'write'));
      const expected = refusal.replace(/^\d+/, (status) => senderStatuses.get(path) ?? status);
      assert.equal(
        code && `${answer.status} ${code}`,
        isAllowed ? undefined : expected,
        `${roles.join()}: ${method} ${path}`,
      );
      if (code) assert.match(text ?? '', /timbala token create|does not have this key/);
    }
  }
}

test('a stranger gets only the probes and the login, also from loopback', () =>
  withNode('', async (started) => {
    await walk(started, {}, [], '401 LOG_IN_NEEDED');
    await walk(started, bearer('timbala_guessed'), [], '401 LOG_IN_REFUSED');
    await walk(started, keyHeaders(newKeyFile()), [], '401 LOG_IN_REFUSED');
  }));

test('a token has its role and no other, and the key has all', () =>
  withNode('', async (started) => {
    for (const role of roleNames)
      await walk(started, bearer(await newToken(started.url, key, role, `--role=${role}`)), [role], '403 ROLE_MISSING');
    await walk(started, keyHeaders(key), ['admin'], '');
  }));

for (const role of roleNames) {
  test(`--allow-anonymous=${role} gives that role and no other, and none to an unknown token`, () =>
    withNode(role, async (started) => {
      await walk(started, {}, [role], '401 LOG_IN_NEEDED');
      await walk(started, bearer('of-a-proxy'), [role], '401 LOG_IN_REFUSED');
      await walk(started, bearer('timbala_guessed'), [], '401 LOG_IN_REFUSED');
    }));
}

test('without a key, a client reads and writes, and only the secret of the data directory makes an admin', () =>
  withOptions({}, async (started) => {
    await walk(started, {}, ['read', 'write'], '401 LOG_IN_NEEDED');
    await walk(started, localHeaders(started, 1), ['read', 'write'], '401 LOG_IN_REFUSED');
    await walk(started, localHeaders(started), ['admin'], '');
  }));

suite('a certificate alone', { skip: hasOpenssl ? false : 'SKIPPED, NOT PROVED: no openssl' }, () => {
  const certificates = new TestCertificates();
  const path = join(certificates.directory, 'web.yml');
  const tls = {
    cert_file: 'node.crt',
    key_file: 'node.key',
    client_ca_file: 'ca.crt',
    client_auth_type: 'RequireAndVerifyClientCert',
  };
  const kinds: readonly (readonly [
    given: Partial<Record<OptionName, string>>,
    chosen: Role[] | undefined,
    roles: Role[],
  ])[] = [
    [{ 'key-file': key }, undefined, ['read', 'write']],
    [{ 'key-file': key, 'allow-anonymous': 'none' }, undefined, ['read', 'write']],
    [{ 'key-file': key, 'allow-anonymous': 'read' }, ['backup'], ['read', 'backup']],
    [{ 'key-file': key }, [], []],
    [{}, undefined, ['read', 'write']],
    [{}, ['read'], ['read']],
    [{}, ['admin'], ['admin']],
  ];
  test('has the roles of certificate_roles, beside those of everybody', async () => {
    certificates.make('ca', undefined, '');
    certificates.make('node', 'ca', 'IP:127.0.0.1', ...signsNobody);
    const connect = {
      ca: certificates.read('ca.crt'),
      cert: certificates.read('node.crt'),
      key: certificates.read('node.key'),
    };
    for (const [given, certificate_roles, roles] of kinds) {
      writeFileSync(path, JSON.stringify({ tls_server_config: tls, timbala: { certificate_roles } }));
      const dispatcher = new Agent({ connect });
      await withOptions({ ...given, 'web-config-file': path }, async (started) => {
        await walk(started, {}, roles, '401 LOG_IN_NEEDED', dispatcher);
        if (!given['key-file']) await walk(started, localHeaders(started), ['admin'], '', dispatcher);
      }).finally(() => dispatcher.destroy());
    }
  });
});
