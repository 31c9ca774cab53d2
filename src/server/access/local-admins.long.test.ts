// A real node without a key, and commands that find its secret. Other listeners and other starts gain nothing from them.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, test, type TestContext } from 'node:test';
import { SimDisk } from '../../../sim/disk.ts';
import { newKeyFile, startTestNode } from '../../../test/fixtures/server/node.ts';
import { bearer, newToken, tokenCommand } from '../../../test/fixtures/server/tokens.ts';
import { removeDirectory, ServerProcess, temporaryDirectory } from '../../../test/support/processes.ts';
import { timbalaLaunch } from '../../../test/support/servers.ts';
import { localSecretName } from '../../access/index.ts';
import { askApi, nodeAt } from '../../client/index.ts';

const directory = temporaryDirectory('local-admins');
const dataDirectory = join(directory, 'data');
const secretPath = join(dataDirectory, localSecretName);
const launch = await timbalaLaunch({ directory, extraArguments: ['--allow-anonymous='] });
let node = await ServerProcess.start(launch);
after(async () => {
  await node.kill();
  removeDirectory(directory);
});

const deleteStatus = async (headers: Record<string, string>): Promise<number> =>
  (await fetch(`${node.url}/api/v1/admin/tsdb/delete_series?match[]=m`, { method: 'POST', headers })).status;

/** Runs a command against a listener that names this directory. Returns the headers Authorization that it has got. */
async function overheard(t: TestContext, named: string, host = '127.0.0.1', port = 0): Promise<string[]> {
  const heard: string[] = [];
  const server = createServer(({ url, headers }, response) => {
    if (headers.authorization) heard.push(headers.authorization);
    if (url === '/-/data-directory') response.end(named);
    else response.writeHead(401, { connection: 'close' }).end();
  }).listen(port, host);
  t.after(() => server.close());
  await once(server, 'listening');
  const url = `http://${host}:${(server.address() as AddressInfo).port}`;
  await assert.rejects(tokenCommand(url, undefined, 'list'), /CLUSTER_NOT_REACHED.*401/);
  server.closeAllConnections();
  await once(server.close(), 'close');
  return heard;
}

test('a command is an admin, and its token gives the same rights to another client', async () => {
  assert.equal(await deleteStatus({}), 401);
  assert.equal(await deleteStatus(bearer(await newToken(node.url, undefined, 'alice', '--role=admin'))), 204);
  assert.equal(statSync(secretPath).mode & 0o777, 0o600);
});

test('a snapshot leaves the secret out', async () => {
  const { name } = await askApi<{ name: string }>(nodeAt(node.url, {}), 'admin/tsdb/snapshot', new URLSearchParams());
  assert.ok(existsSync(join(dataDirectory, 'snapshots', name, 'MANIFEST')));
  assert.ok(!existsSync(join(dataDirectory, 'snapshots', name, localSecretName)));
});

test('a listener that names the directory of the node gets nothing that the node accepts', async (t) => {
  const port = Number(new URL(node.url).port);
  const secret = readFileSync(secretPath);
  for (const heard of [await overheard(t, dataDirectory), await overheard(t, dataDirectory, '127.0.0.2', port)]) {
    assert.equal(heard.length, 1);
    const [authorization = ''] = heard;
    assert.ok(!authorization.includes(secret.toString('hex')));
    assert.equal(await deleteStatus({ authorization }), 401);
  }
});

test('a listener cannot make a command read another file through a link', async (t) => {
  const trap = join(directory, 'trap');
  mkdirSync(trap);
  symlinkSync(secretPath, join(trap, localSecretName));
  assert.deepEqual(await overheard(t, trap), []);
});

test('what a listener got at the address of a stopped node is void after the start, and a running command goes on', async (t) => {
  const asked = nodeAt(node.url, {});
  await askApi(asked, 'admin/tokens');
  await node.stop();
  const [authorization = ''] = await overheard(t, dataDirectory, '127.0.0.1', Number(new URL(node.url).port));
  assert.match(authorization, /^Bearer timbala-local:/);
  chmodSync(secretPath, 0o644);
  node = await ServerProcess.start(launch);
  assert.equal(await deleteStatus({ authorization }), 401);
  assert.equal(statSync(secretPath).mode & 0o777, 0o600);
  await askApi(asked, 'admin/tokens');
});

test('a refused backup or snapshot stays on the Status page until one from its address is admitted', async () => {
  const problems = async (): Promise<string> => (await fetch(`${node.url}/api/v1/status/node`)).text();
  for (const path of ['backup', 'admin/tsdb/snapshot']) {
    assert.doesNotMatch(await problems(), /was refused/);
    const refusal = await fetch(`${node.url}/api/v1/${path}`, { method: 'POST' });
    assert.match(await refusal.text(), /has only the roles read and write.*timbala token create NAME --role=.*sudo/);
    assert.match(await problems(), /backup, comparison or snapshot of these clients was refused.*127.0.0.1/);
    await askApi(nodeAt(node.url, {}), 'admin/tsdb/snapshot', new URLSearchParams());
  }
});

test('a node with a key has no secret, and does not tell its directory', async (t) => {
  const disk = new SimDisk();
  const started = await startTestNode(disk, { 'key-file': newKeyFile() });
  t.after(() => started.node.close());
  assert.ok(!disk.exists(localSecretName));
  assert.equal((await fetch(`${started.url}/-/data-directory`)).status, 404);
});
