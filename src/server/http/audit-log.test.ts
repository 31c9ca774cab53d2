// What the log of a whole node says about changes: who asked for them, and what came of it.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { SimDisk } from '../../../sim/disk.ts';
import type { LogFields } from '../../ports/index.ts';
import { startTestNode, type TestNode } from '../../../test/fixtures/server/node.ts';

const deletePath = '/api/v1/admin/tsdb/delete_series';
const directory = mkdtempSync(join(tmpdir(), 'timbala-audit-'));
let started: TestNode;

before(async () => {
  const file = join(directory, 'web.yml');
  const hash = hashSync('secret', 4);
  writeFileSync(
    file,
    `basic_auth_users: {alice: "${hash}", grafana: "${hash}"}\ntimbala: {roles: {alice: [admin], grafana: [read]}}`,
  );
  started = await startTestNode(undefined, { 'web-config-file': file });
  await started.node.ready;
});

after(async () => {
  await started.node.close();
  rmSync(directory, { recursive: true });
});

const fieldsOf = ({ log }: TestNode, event: string): LogFields[] =>
  [...log.infos, ...log.lines].filter((line) => line.event === event).map(({ fields }) => fields);
const last = (event: string): LogFields => fieldsOf(started, event).at(-1) ?? {};

async function post(path: string, credentials: string, form: string[][] = []): Promise<string> {
  const headers = { authorization: `Basic ${btoa(credentials)}`, 'user-agent': 'test', 'x-forwarded-for': '192.0.2.7' };
  const body = new URLSearchParams(form as [string, string][]);
  return (await fetch(started.url + path, { method: 'POST', headers, body })).text();
}

test('a delete is logged with its selectors, user and address, before it acts and with its answer', async () => {
  const selectors = ['orders{shop="a&b=\\"c\\"\\n"}', '{job=~"ä.+"}'];
  await post(
    `${deletePath}?end=1700000000`,
    'alice:secret',
    selectors.map((selector) => ['match[]', selector]),
  );
  const asked = {
    path: deletePath,
    params: { 'match[]': selectors, end: '1700000000' },
    user: 'alice',
    clientIP: '127.0.0.1',
    headers: { 'User-Agent': 'test', 'X-Forwarded-For': '192.0.2.7' },
  };
  assert.deepEqual(last('admin-started'), asked);
  assert.deepEqual(last('admin-done'), { ...asked, status: 204 });
  const events = started.log.infos.map(({ event }) => event).filter((event) => /^(admin|series)-/.test(event));
  assert.deepEqual(events, ['admin-started', 'series-deleted', 'admin-done']);
});

test('a snapshot is logged with its name', async () => {
  const { data } = JSON.parse(await post('/api/v1/admin/tsdb/snapshot', 'alice:secret')) as { data: unknown };
  assert.deepEqual([last('admin-done')['user'], last('admin-done')['result']], ['alice', data]);
});

test('a change that fails is logged with the reason', async () => {
  await post('/api/v1/admin/cluster/remove?node=10.0.0.2:7946', 'alice:secret');
  const { params, user, status, reason } = last('admin-failed');
  assert.deepEqual([params, user, status], [{ node: '10.0.0.2:7946' }, 'alice', 400]);
  assert.match(String(reason), /^CLUSTER_STANDALONE/);
});

test('a change that is not allowed is logged with its selector, and without the password', async () => {
  await post(deletePath, 'grafana:secret', [['match[]', 'up']]);
  await post(deletePath, 'alice:guessed', [['match[]', 'down']]);
  const lines = fieldsOf(started, 'admin-refused');
  assert.deepEqual(
    lines.map(({ params, user, status }) => [params, user, status]),
    [
      [{ 'match[]': ['up'] }, 'grafana', 403],
      [{ 'match[]': ['down'] }, undefined, 401],
    ],
  );
  assert.doesNotMatch(JSON.stringify(lines), /secret|guessed|Basic/);
});

test('refusals without a user are logged at a bounded rate, and do not hide those of users', async () => {
  for (let count = 0; count < 70; count++) await post(deletePath, 'alice:guessed');
  await post(deletePath, 'grafana:secret');
  const anonymous = fieldsOf(started, 'admin-refused').filter(({ user }) => user === undefined);
  assert.equal(anonymous.length, 60);
  assert.equal(last('admin-refused')['user'], 'grafana');
  assert.ok(Number(last('admin-refused')['unloggedCount']) >= 10);
});

test('a retention that differs from the last start is logged with both values', async () => {
  const disk = new SimDisk();
  const logged: LogFields[][] = [];
  for (const given of [{ retention: '30d' }, { retention: '30d' }, { retention: '7d,5GB' }, {}]) {
    const each = await startTestNode(disk, given);
    await each.node.ready;
    await each.node.close();
    logged.push(fieldsOf(each, 'retention-set'));
  }
  assert.deepEqual(logged, [
    [{ retention: '30d', previous: undefined, node: 'test:1' }],
    [],
    [{ retention: '7d,5GB', previous: '30d', node: 'test:1' }],
    [{ retention: 'default', previous: '7d,5GB', node: 'test:1' }],
  ]);
});
