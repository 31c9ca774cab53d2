// What a sender with a wrong credential or tenant is told, what the operator is told, and how the sender gets in again.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import {
  newKeyFile,
  oneSample,
  postWrite,
  startTestNode,
  type TestNode,
  writeBody,
  writeHeaders,
} from '../../../test/fixtures/server/node.ts';
import { bearer, keyHeaders, newToken } from '../../../test/fixtures/server/tokens.ts';
import { dayMs } from '../../base/index.ts';
import { protocol, protocolHeader } from '../../model/index.ts';
import { encodeOtlpError } from '../../wire/index.ts';

const key = newKeyFile();
const command = { [protocolHeader]: String(protocol.own) };

async function start(t: TestContext, given: Parameters<typeof startTestNode>[1]): Promise<TestNode> {
  const started = await startTestNode(undefined, given);
  t.after(() => started.node.close());
  await started.node.ready;
  return started;
}

const textAt = async (url: string, headers: Record<string, string> = keyHeaders(key)): Promise<string> =>
  (await fetch(url, { headers })).text();
const write = (url: string, metric: string, headers: object, timeMs = Date.now()): Promise<Response> =>
  postWrite(url, writeBody([oneSample({ __name__: metric }, timeMs, 1)]), { ...writeHeaders, ...headers });

test('each fault of a credential gets a status after which the sender retries, and the node names the sender', async (t) => {
  const { url, log } = await start(t, { 'key-file': key });
  const reader = bearer(await newToken(url, key, 'reader', '--role=read'));
  const teams = bearer(await newToken(url, key, 'teams', '--role=write', '--tenant=lab,shop'));
  const unbound = bearer(await newToken(url, key, 'unbound', '--role=write'));
  assert.equal((await write(url, 'up', { ...teams, 'x-scope-orgid': 'shop' })).status, 204);
  const faults = [
    [{}, 401, 'LOG_IN_NEEDED'],
    [bearer('timbala_revoked'), 401, 'LOG_IN_REFUSED'],
    [reader, 403, 'ROLE_MISSING'],
    [teams, 400, 'TENANT_NEEDED'],
    [{ ...teams, 'x-scope-orgid': 'a b' }, 400, 'TENANT_INVALID'],
    [{ ...teams, 'x-scope-orgid': 'shoq' }, 403, 'TENANT_REFUSED'],
    [{ ...unbound, 'x-scope-orgid': 'shop' }, 403, 'TENANT_REFUSED'],
  ] as const;
  for (const [headers, plainStatus, code] of faults) {
    const post = (path: string, more: object = {}): Promise<Response> =>
      fetch(url + path, {
        method: 'POST',
        headers: { ...headers, 'user-agent': 'Vector/1 (x86)', ...more },
        body: 'x',
      });
    const refused = await post('/api/v1/push');
    const { error } = (await refused.json()) as { error: string };
    assert.deepEqual([refused.status, refused.headers.get('retry-after'), error.split(':')[0]], [511, '5', code]);
    for (const [type, encoding] of [
      ['application/x-protobuf', 'protobuf'],
      ['application/json', 'json'],
    ] as const) {
      const ofOtlp = await post('/api/v1/otlp/v1/metrics', { 'content-type': type });
      assert.deepEqual([ofOtlp.status, ofOtlp.headers.get('content-type')], [429, type]);
      assert.deepEqual(Buffer.from(await ofOtlp.bytes()), Buffer.from(encodeOtlpError(encoding, error)));
    }
    const ofPeople = await Promise.all([post('/api/v1/write', command), post('/api/v1/import/prometheus')]);
    assert.deepEqual(
      ofPeople.map(({ status }) => status),
      [plainStatus, plainStatus],
    );
    assert.match(JSON.stringify(log.lines), new RegExp(`"access-refused"[^}]*"${code}: [^}]*"clientIP":"127.0.0.1"`));
    assert.match(await textAt(`${url}/api/v1/status/node`), new RegExp(`Vector/1 at 127.0.0.1 \\(${code}: `));
    assert.match(
      await textAt(`${url}/metrics`),
      new RegExp(`^timbala_write_refusals_total{code="${code}"} [1-9]`, 'm'),
    );
  }
  assert.doesNotMatch(await textAt(`${url}/api/v1/status/node`, reader), /Vector/);
});

test('the other refusals of OTLP are Status messages too', async (t) => {
  const file = join(dirname(key), 'rate.yml');
  writeFileSync(file, 'rate_limit: {interval: 1h, burst: 1}');
  const { url } = await start(t, { 'web-config-file': file });
  for (const [status, code] of [
    [403, /^ORIGIN_REFUSED/],
    [503, /^REQUESTS_TOO_MANY/],
  ] as const) {
    const headers = { 'content-type': 'application/json', origin: 'https://other.example' };
    const refused = await fetch(`${url}/api/v1/otlp/v1/metrics`, { method: 'POST', headers, body: '{}' });
    assert.equal(refused.status, status);
    assert.match(((await refused.json()) as { message: string }).message, code);
  }
});

test('a client without tenants may name only default, whether tenants are on or not', async (t) => {
  const { url } = await start(t, { 'key-file': key, 'allow-anonymous': 'admin' });
  const unbound = bearer(await newToken(url, key, 'grafana', '--role=read,write'));
  const statusesWith = async (tenant: string): Promise<number[]> => {
    const asked = [{}, unbound].flatMap((credential) => {
      const headers = { ...credential, ...(tenant && { 'x-scope-orgid': tenant }) };
      return [write(url, 'up', headers), fetch(`${url}/api/v1/query?query=up`, { headers })];
    });
    return (await Promise.all(asked)).map(({ status }) => status);
  };
  const served = [204, 200, 204, 200];
  assert.deepEqual(await statusesWith('default'), served);
  assert.deepEqual(await statusesWith('mimir'), [511, 403, 511, 403]);
  assert.match(await textAt(`${url}/api/v1/status/node`), /grafana with node at 127.0.0.1 \(TENANT_REFUSED/);

  await write(url, 'up', bearer(await newToken(url, key, 'shop', '--role=write', '--tenant=shop')));
  for (const tenant of ['mimir', 'default|shop']) assert.deepEqual(await statusesWith(tenant), [511, 403, 511, 403]);
  const refusal = await textAt(`${url}/api/v1/labels`, { ...unbound, 'x-scope-orgid': 'mimir' });
  assert.match(refusal, /remove the header X-Scope-OrgID or set it to default, or use a token from .* --tenant=mimir/);
  // Both remedies work.
  for (const tenant of ['', 'default']) assert.deepEqual(await statusesWith(tenant), served);
  const bound = bearer(await newToken(url, key, 'mimir', '--role=write', '--tenant=mimir'));
  assert.equal((await write(url, 'up', { ...bound, 'x-scope-orgid': 'mimir' })).status, 204);
});

test('a reader learns that a problem exists, but not which sender is refused', async (t) => {
  const { url } = await start(t, { 'key-file': key });
  const reader = bearer(await newToken(url, key, 'on-call', '--role=read'));
  const ofTenant = bearer(await newToken(url, key, 'shop', '--role=read', '--tenant=shop'));
  assert.equal((await write(url, 'up', bearer('timbala_revoked'))).status, 511);
  for (const page of ['problems', 'node']) {
    const text = await textAt(`${url}/api/v1/status/${page}`, reader);
    assert.match(text, /"problems":\[\{"level":"warning","what":"1 problem is shown only to admins/);
    assert.doesNotMatch(text, /writes were refused/);
  }
  assert.match(await textAt(`${url}/api/v1/status/problems`, ofTenant), /"problems":\[\]/);
});

test('max_sample_age limits a client without a credential, unless it is a command or may import by name', async (t) => {
  const file = join(dirname(key), 'limits.yml');
  writeFileSync(file, 'timbala: {limits: {max_sample_age: 30d}}');
  for (const [roles, expected] of [
    ['', ''],
    ['admin', 'command'],
    ['read,write', ''],
    ['admin,import', 'command sender'],
  ]) {
    const { url } = await start(t, { 'config-file': file, 'allow-anonymous': roles ?? '' });
    await write(url, 'up', {});
    await write(url, 'sender', {}, Date.now() - 60 * dayMs);
    await write(url, 'command', command, Date.now() - 60 * dayMs);
    const { data } = JSON.parse(await textAt(`${url}/api/v1/label/__name__/values`, {})) as { data: string[] };
    assert.equal(data.filter((name) => ['command', 'sender'].includes(name)).join(' '), expected, roles);
  }
});
