// The query log of a node, and refused credentials in the audit log.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { encodeReadRequest, wrapSnappy } from '../../src/wire/index.ts';
import { startTestNode, until, writeHeaders } from '../fixtures/server/node.ts';
import { Shell } from '../support/documented-commands.ts';
import { linesOf, someLines } from '../support/query-log.ts';
import { Client, webConfig } from '../tenants/support.ts';

function shellOf(t: TestContext): Shell {
  const shell = new Shell();
  t.after(() => shell.close());
  return shell;
}

async function nodeWith(t: TestContext, path: string, web = '') {
  const shell = shellOf(t);
  const configFile = join(shell.directory, 'timbala.yml');
  const webFile = join(shell.directory, 'web.yml');
  writeFileSync(configFile, `global: {query_log_file: ${path}}`);
  writeFileSync(webFile, web);
  const started = await startTestNode(undefined, {
    'config-file': configFile,
    ...(web && { 'web-config-file': webFile }),
  });
  t.after(() => started.node.close());
  await started.node.ready;
  return { ...started, shell, file: join(shell.directory, path) };
}

test('every read is logged with its user, tenant, dashboard and outcome, and a reload opens the file again', async (t) => {
  const { url, file, shell } = await nodeWith(t, 'queries.log', webConfig);
  const shop = new Client(url, 'shop');
  await shop.write({ __name__: 'orders' }, 1);
  await shop.send('/api/v1/query?query=orders', { headers: { 'x-dashboard-uid': 'sales', 'x-panel-id': '4' } });
  const [first] = await someLines(file, 1);
  assert.deepEqual(first, {
    ...first,
    user: 'shop',
    tenant: 'shop',
    dashboard: 'sales',
    panel: '4',
    outcome: 'success',
  });
  assert.match(JSON.stringify(first?.['stats']), /"samplesRead":1,"seriesTouched":1/);

  renameSync(file, `${file}.1`);
  assert.equal((await new Client(url, 'operator').send('/-/reload', { method: 'POST' })).status, 200);
  const paths = [
    '/federate',
    ...['series', 'labels', 'label/job/values', 'cardinality', 'search/metric_names'].map((path) => `/api/v1/${path}`),
  ];
  await shop.get('format_query', { query: 'orders' });
  for (const path of paths) await shop.send(`${path}?match[]=orders`);
  await shop.get('query_exemplars', { query: 'orders' });
  const hidden = `# ${'x'.repeat(100_000)}\norders`;
  await shop.send('/api/v1/query', { method: 'POST', body: new URLSearchParams({ query: hidden }) });
  await shop.get('query', { query: 'orders{' });
  const matchers = [{ name: '__name__', operator: '=', value: 'orders' } as const];
  await shop.send('/api/v1/read', {
    method: 'POST',
    headers: writeHeaders,
    body: wrapSnappy(encodeReadRequest([{ startMs: 0, endMs: 1000, matchers }])),
  });
  const expected = [
    ...paths.map((path) => [path, 'orders', 'success']),
    ['/api/v1/query_exemplars', 'orders', 'success'],
    ['/api/v1/query', hidden, 'success'],
    ['/api/v1/query', 'orders{', 'bad_data'],
    ['/api/v1/read', '{__name__="orders"}', 'success'],
  ];
  assert.deepEqual(
    (await someLines(file, expected.length)).map(({ httpRequest, params, outcome }) => [
      httpRequest?.path,
      params.query,
      outcome,
    ]),
    expected,
  );
  assert.equal(linesOf(`${file}.1`).length, 1);

  await shell.run(
    'timbala export orders --format=csv --tenant=shop',
    {},
    { TIMBALA_HTTP_ADDR: url, TIMBALA_TOKEN: 'root' },
  );
  const [exported] = await someLines(
    file,
    1,
    ({ user, httpRequest }) => user === 'root' && httpRequest?.path === '/api/v1/read',
  );
  assert.deepEqual([exported?.['outcome'], /orders/.test(exported?.params.query ?? '')], ['success', true]);
  await shell.run('timbala backup --to=backups', {}, { TIMBALA_HTTP_ADDR: url, TIMBALA_TOKEN: 'operator' });
  await someLines(file, 1, ({ user, httpRequest }) => user === 'operator' && httpRequest?.path === '/api/v1/backup');
});

test('large forms cost no other read its line, and only their first times are parsed', async (t) => {
  const { url, file } = await nodeWith(t, 'queries.log');
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  const post = async (path: string, body: string) =>
    (await fetch(`${url}/api/v1/${path}`, { method: 'POST', headers, body })).text();
  await post('query', `query=1&unused=${'x'.repeat(9 << 20)}`);
  await Promise.all(Array.from({ length: 11 }, () => post('query', `query=2%23${'x'.repeat(800_000)}`)));
  await post('labels', `start=never${'&start=1'.repeat(99_000)}`);
  const lines = (): string[] => readFileSync(file, 'utf8').split('\n').slice(0, -1);
  await until(() => lines().at(-1)?.includes('/labels') === true, 'the last line is written');
  assert.equal(lines().length, 13);
  assert.doesNotMatch(lines().at(-1) ?? '', /"start":/);
});

test('a full disk, a pipe without a reader and a missing directory fail no query, and the lost lines are counted', async (t) => {
  const pipe = join(shellOf(t).directory, 'pipe');
  execFileSync('mkfifo', [pipe]);
  for (const [path, reason] of [
    ['/dev/full', /ENOSPC/],
    [pipe, /ENXIO/],
    ['missing/log', /ENOENT/],
  ] as const) {
    if (path === '/dev/full' && !existsSync(path)) continue;
    const client = new Client((await nodeWith(t, path)).url);
    for (let i = 0; i < 5; i++) assert.deepEqual(await client.values('vector(1)'), ['1']);
    await until(
      async () => (await client.send('/metrics')).text.includes('timbala_query_log_lost_lines_total 5\n'),
      'five lost lines',
    );
    assert.match((await client.get('status/problems')).text, reason);
  }
});

test('refused passwords and tokens are in the audit log, without what was typed', async (t) => {
  const { url, log } = await nodeWith(t, 'queries.log', webConfig);
  const query = (authorization?: string) =>
    fetch(`${url}/api/v1/query?query=1`, { headers: authorization ? { authorization } : {} });
  await query();
  for (let i = 0; i < 3; i++) await query(`Basic ${btoa('shop:secret')}`);
  await query(`Basic ${btoa('secret:wrong')}`);
  await query('Bearer timbala_secret');
  await query('Bearer sender');
  await fetch(`${url}/login`, { method: 'POST', body: new URLSearchParams({ user: 'root', password: 'secret' }) });
  const lines = log.lines.filter(({ event }) => event === 'access-refused').map(({ fields }) => fields);
  assert.deepEqual(
    lines.map(({ user, reason }) => [user, /^\w+/.exec(`${reason}`)?.[0]]),
    [
      ['shop', 'LOG_IN_REFUSED'],
      [undefined, 'LOG_IN_REFUSED'],
      [undefined, 'LOG_IN_REFUSED'],
      ['sender', 'ROLE_MISSING'],
      ['root', 'LOG_IN_REFUSED'],
    ],
  );
  assert.doesNotMatch(JSON.stringify(lines), /secret/);
});
