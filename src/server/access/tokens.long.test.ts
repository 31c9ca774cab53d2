// Tokens and the key's credential at whole nodes and clusters.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { hashSync } from 'bcryptjs';
import { SimDisk } from '../../../sim/disk.ts';
import { TestCluster } from '../../../test/fixtures/server/cluster.ts';
import { isReady, newKeyFile, startTestNode, type TestNode, until } from '../../../test/fixtures/server/node.ts';
import { bearer, keyHeaders, newToken, tokenCommand } from '../../../test/fixtures/server/tokens.ts';
import { Shell } from '../../../test/support/documented-commands.ts';
import { freePorts } from '../../../test/support/ports.ts';
import { minuteMs } from '../../base/index.ts';

const key = newKeyFile();
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');
const basic = (user: string, password: string) => ({
  authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
});
const beside = (name: string): string => join(dirname(key), name);

async function start(t: TestContext, ...given: Parameters<typeof startTestNode>): Promise<TestNode> {
  const started = await startTestNode(...given);
  t.after(() => started.node.close());
  await started.node.ready;
  return started;
}

const get = (url: string, path: string, headers = {}): Promise<Response> => fetch(`${url}/api/v1/${path}`, { headers });
const statusWith = async (url: string, headers: object): Promise<number> =>
  (await get(url, 'query?query=1', headers)).status;

test('a token is created once, works in three ways, and ends with its revocation', async (t) => {
  const { url, log } = await start(t, undefined, { 'key-file': key, 'http-admin': 'off' });
  const run = (...words: string[]): Promise<string> => tokenCommand(url, key, ...words);
  const file = beside('grafana.token');
  const other = beside('other.token');
  await run('create', 'grafana', '--role=read', `--output=${file}`);
  const token = readFileSync(file, 'utf8');
  assert.match(token, /^timbala_[\da-f]{64}$/);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  await assert.rejects(run('create', 'grafana', '--role=admin', `--output=${other}`), /TOKEN_EXISTS/);
  await assert.rejects(run('create', 'second', '--role=admin', `--output=${file}`), /FILE_NOT_WRITTEN: .* exists/);
  await assert.rejects(run('create', 'a/b', '--role=read'), /TOKEN_INVALID/);
  await assert.rejects(run('create', 'a', '--role=read,reed'), /COMMAND_INVALID: --role/);
  assert.deepEqual([existsSync(other), readFileSync(file, 'utf8')], [false, token]);
  assert.equal(await run('list'), 'NAME     ROLES  TENANTS\ngrafana  read\n');

  assert.match(await (await fetch(`${url}/login`)).text(), /<label>Token .*timbala token create/s);
  const loggedIn = await fetch(`${url}/login`, {
    method: 'POST',
    body: new URLSearchParams({ password: token }),
    redirect: 'manual',
  });
  const [cookie] = (loggedIn.headers.get('set-cookie') ?? '').split(';');
  const ways = [bearer(token), { authorization: `Basic ${btoa(`anybody:${token}`)}` }, { cookie }];
  for (const headers of ways) assert.equal(await statusWith(url, headers), 200);
  assert.doesNotMatch(await (await get(url, 'documents', keyHeaders(key))).text(), /grafana/);

  await run('revoke', 'grafana');
  await assert.rejects(run('revoke', 'grafena'), /TOKEN_NOT_FOUND/);
  // The name is free again, but its earlier logins stay ended.
  await run('create', 'grafana', '--role=read');
  for (const headers of ways) assert.equal(await statusWith(url, headers), 401);
  const lines = JSON.stringify([log.infos, log.lines]);
  for (const action of ['create', 'revoke'])
    assert.match(
      lines,
      new RegExp(`admin-done","fields":{"path":"/api/v1/admin/tokens/${action}","params":{"name":"grafana"`),
    );
  assert.ok(!lines.includes(token.slice(-64)));
});

test('a token from before the key outlasts it, and works from the web file after a downgrade', async (t) => {
  const open = await startTestNode();
  const token = await newToken(open.url, key, 'shop', '--role=read,admin', '--tenant=shop');
  await assert.rejects(
    tokenCommand(`http://x:${token}@${new URL(open.url).host}`, undefined, 'list'),
    /OPERATOR_NEEDED/,
  );
  writeFileSync(beside('web.yml'), await tokenCommand(open.url, undefined, 'list', '--yaml'));
  await open.node.close();
  for (const [disk, given] of [
    [open.disk, { 'key-file': key }],
    [new SimDisk(), { 'web-config-file': beside('web.yml') }],
  ] as const) {
    const { url } = await start(t, disk, given);
    assert.match(await (await get(url, 'status/user', bearer(token))).text(), /"name":"shop".*"tenants":\["shop"\]/);
    assert.equal(await statusWith(url, {}), 401);
  }
});

test('the credential of the key holds for five minutes in both directions, and ends with the key', async (t) => {
  for (const [offsetMinutes, status] of [
    [-6, 401],
    [4, 200],
    [6, 401],
  ] as const) {
    const { url } = await start(t, undefined, { 'key-file': key }, undefined, offsetMinutes * minuteMs);
    assert.equal(await statusWith(url, keyHeaders(key)), status);
  }
  const rotated = beside('rotated');
  const next = newKeyFile();
  writeFileSync(rotated, `${readFileSync(next, 'utf8')}\n${readFileSync(key, 'utf8')}`);
  const { node, url } = await start(t, undefined, { 'key-file': rotated });
  const statuses = (): Promise<number[]> => Promise.all([key, next].map((each) => statusWith(url, keyHeaders(each))));
  assert.deepEqual(await statuses(), [200, 200]);
  writeFileSync(rotated, readFileSync(next));
  await node.reload();
  assert.deepEqual(await statuses(), [401, 200]);
});

test('Status lists the programs that still come without a credential, but only to operators', async (t) => {
  const local = await start(t, undefined, { 'key-file': key, 'allow-anonymous': 'read,write' });
  assert.doesNotMatch(
    await (await get(local.url, 'status/node', keyHeaders(key))).text(),
    /Clients need no credential/,
  );
  const { url } = await start(t, undefined, { 'key-file': key, 'allow-anonymous': 'read,write,rules' });
  const problems = async (headers: object): Promise<string> => (await get(url, 'status/node', headers)).text();
  await get(url, 'labels', { 'user-agent': 'Mozilla/5.0' });
  assert.match(await problems(keyHeaders(key)), /Clients need no credential/);
  await fetch(`${url}/api/v1/import/prometheus`, { method: 'POST', body: 'up 1' });
  assert.match(await problems(keyHeaders(key)), /without a credential from 127\.0\.0\.1 \(write\)\./);
  assert.doesNotMatch(await problems({}), /without a credential from/);
});

test('every member accepts a token, a new one before it is ready, and revoke names those that are away', async (t) => {
  const cluster = new TestCluster(await freePorts(3), [], { 'key-file': key });
  await cluster.start();
  t.after(() => cluster.close());
  await cluster.ready();
  const headers = bearer(await newToken(cluster.at(0).url, key, 'grafana', '--role=read'));
  for (const { url } of cluster.nodes) assert.equal(await statusWith(url, headers), 200);
  const statusWhenReady = async (disk?: SimDisk): Promise<number> => {
    await cluster.startAgain(2, disk);
    await until(() => isReady(cluster.at(2)), 'the member is ready');
    return (await get(cluster.at(2).url, 'status/user', headers)).status;
  };
  await cluster.at(2).node.close();
  assert.equal(await statusWhenReady(new SimDisk()), 200);

  await cluster.at(2).node.close();
  const printed = await tokenCommand(cluster.at(1).url, key, 'revoke', 'grafana');
  assert.match(printed, new RegExp(`did not respond.*: ${cluster.names[2]}\\.`));
  assert.equal(await statusWith(cluster.at(0).url, headers), 401);
  assert.equal(await statusWhenReady(), 401);
});

test('beside a key, a client without a credential creates no token, and Status lists those that it may have made before', async (t) => {
  const open = await startTestNode();
  const stranger = await newToken(open.url, undefined, 'stranger', '--role=admin');
  await open.node.close();
  const { url } = await start(t, open.disk, { 'key-file': key, 'allow-anonymous': 'admin' });
  const refusal = /can't add tokens; run timbala token create NAME --role=ROLE --key-file=FILE/;
  await assert.rejects(newToken(url, undefined, 'grafana', '--role=read'), refusal);
  const operator = await newToken(url, key, 'operator', '--role=admin');
  const createBy = (token: string, name: string) =>
    newToken(url.replace('//', `//x:${token}@`), undefined, name, '--role=read');
  await Promise.all([createBy(operator, 'grafana'), createBy(stranger, 'traded')]);
  const problems = async (): Promise<string> => (await get(url, 'status/node', keyHeaders(key))).text();
  assert.match(await problems(), /older than the key[^:]*: stranger, traded\./);
  for (const name of ['stranger', 'traded']) await tokenCommand(url, key, 'revoke', name);
  assert.doesNotMatch(await problems(), /older than the key/);
});

test('a token counts with what its file has added, and a password does not', async (t) => {
  writeFileSync(
    beside('exact.yml'),
    JSON.stringify({
      basic_auth_users: { alice: hashSync('secret', 4) },
      timbala: { tokens: [{ name: 'echoed', sha256: sha256('echoed\n'), roles: ['read'] }] },
    }),
  );
  const { url } = await start(t, undefined, { 'key-file': key, 'web-config-file': beside('exact.yml') });
  const token = await newToken(url, key, 'sender', '--role=read');
  const accepted = [
    ...[`${token}\n`, `${token}\r\n`, ` ${token} `, `\uFEFF${token}\r\n`, 'echoed\n'].map((secret) =>
      basic('any', secret),
    ),
    bearer(Buffer.from(`\uFEFF${token}`).toString('latin1')),
    basic('alice', 'secret'),
  ];
  for (const headers of accepted) assert.equal(await statusWith(url, headers), 200, JSON.stringify(headers));
  assert.equal(await statusWith(url, basic('alice', 'secret\n')), 401);
});

test('the hash of an empty secret admits nobody, Status names it, and the key or an edit lets the admin in again', async (t) => {
  const file = beside('blank.yml');
  const blanks = ['', '\n', ' '];
  const tokens = blanks.map((blank, index) => ({ name: `blank-${index}`, sha256: sha256(blank), roles: ['admin'] }));
  writeFileSync(file, JSON.stringify({ basic_auth_users: { alice: hashSync('', 4) }, timbala: { tokens } }));
  const { node, url } = await start(t, undefined, { 'key-file': key, 'web-config-file': file });
  for (const password of blanks) {
    assert.equal(await statusWith(url, basic('alice', password)), 401);
    const body = new URLSearchParams({ user: 'alice', password });
    assert.ok((await fetch(`${url}/login`, { method: 'POST', body, redirect: 'manual' })).status >= 400);
    const form = new URLSearchParams({ name: 'blank', sha256: sha256(password), role: 'read' });
    const created = await fetch(`${url}/api/v1/admin/tokens/create`, {
      method: 'POST',
      headers: keyHeaders(key),
      body: form,
    });
    assert.match(await created.text(), /TOKEN_INVALID: this is the hash of an empty secret/);
  }
  const named = async (): Promise<string[]> =>
    (await (await get(url, 'status/node', keyHeaders(key))).text()).match(/[\w-]+(?=\\" has the hash of an empty)/g) ??
    [];
  await until(async () => (await named()).includes('alice'), 'the password is tested');
  assert.deepEqual((await named()).sort(), ['alice', 'blank-0', 'blank-1', 'blank-2']);
  writeFileSync(file, JSON.stringify({ timbala: { tokens: [{ ...tokens[0], sha256: sha256('real') }] } }));
  await node.reload();
  assert.deepEqual([await statusWith(url, bearer('real')), await named()], [200, []]);
});

test("revoke fails, also when it is repeated, until no member's file has the token", async (t) => {
  const files = [0, 1, 2].map((index) => beside(`member-${index}.yml`));
  const fileWith = (index: number, ...more: object[]): void =>
    writeFileSync(
      files[index] ?? '',
      JSON.stringify({ timbala: { tokens: [{ name: 'own', sha256: sha256('own'), roles: ['read'] }, ...more] } }),
    );
  for (const index of files.keys()) fileWith(index);
  const cluster = new TestCluster(await freePorts(3), [], (index) => ({
    'key-file': key,
    'web-config-file': files[index] ?? '',
  }));
  await cluster.start();
  t.after(() => cluster.close());
  await cluster.ready();
  const { url } = cluster.at(0);
  const token = await newToken(url, key, 'contractor', '--role=read');
  fileWith(2, { name: 'renamed', sha256: sha256(token), roles: ['read'] });
  await cluster.at(2).node.reload();
  const inFile = new RegExp(`TOKEN_IN_FILE: .*: ${cluster.names[2]} has it in ${files[2]}, line 1\\.`);
  for (const _ of 'ab') await assert.rejects(tokenCommand(url, key, 'revoke', 'contractor'), inFile);
  assert.equal(await statusWith(url, bearer(token)), 401);
  fileWith(2);
  await cluster.at(2).node.reload();
  assert.equal(await tokenCommand(url, key, 'revoke', 'contractor'), 'Revoked the token contractor.\n');
  assert.equal(await statusWith(cluster.at(2).url, bearer(token)), 401);

  await newToken(url, key, 'own', '--role=read');
  await assert.rejects(
    tokenCommand(url, key, 'revoke', 'own'),
    new RegExp(`TOKEN_IN_FILE: .* this node has it in ${files[0]}`),
  );
});

test('config check fails at the hash of an empty token or password', async (t) => {
  const shell = new Shell();
  t.after(() => shell.close());
  const tokens = [{ name: 'deploy', sha256: sha256('\n'), roles: ['admin'] }];
  writeFileSync(
    join(shell.directory, 'web.yml'),
    JSON.stringify({ basic_auth_users: { alice: hashSync('', 4) }, timbala: { tokens } }),
  );
  await assert.rejects(
    shell.run('timbala config check web.yml'),
    /the token "deploy" has the hash of an empty secret.*the user "alice" has/s,
  );
});
