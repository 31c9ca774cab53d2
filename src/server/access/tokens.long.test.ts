// Tokens and the key's credential at whole nodes and clusters.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { TestCluster } from '../../../test/fixtures/server/cluster.ts';
import { isReady, newKeyFile, startTestNode, type TestNode, until } from '../../../test/fixtures/server/node.ts';
import { bearer, keyHeaders, newToken, tokenCommand } from '../../../test/fixtures/server/tokens.ts';
import { freePorts } from '../../../test/support/ports.ts';
import { minuteMs } from '../../base/index.ts';

const key = newKeyFile();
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
  const [file, other] = [beside('grafana.token'), beside('other.token')];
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
  const [rotated, next] = [beside('rotated'), newKeyFile()];
  writeFileSync(rotated, `${readFileSync(next, 'utf8')}\n${readFileSync(key, 'utf8')}`);
  const { node, url } = await start(t, undefined, { 'key-file': rotated });
  const statuses = (): Promise<number[]> => Promise.all([key, next].map((each) => statusWith(url, keyHeaders(each))));
  assert.deepEqual(await statuses(), [200, 200]);
  writeFileSync(rotated, readFileSync(next));
  await node.reload();
  assert.deepEqual(await statuses(), [401, 200]);
});

test('Status lists the programs that still come without a credential, but only to operators', async (t) => {
  const { url } = await start(t, undefined, { 'key-file': key, 'allow-anonymous': 'read,write' });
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
