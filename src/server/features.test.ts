// What all features get from the two lists, in a whole node: their order, notice of their end, and their settings.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { hashSync } from 'bcryptjs';
import { parse } from 'yaml';
import { SimDisk } from '../../sim/disk.ts';
import { Scratch } from '../../test/rules/support.ts';
import type { NodeStatusPage, StorageStatusPage } from '../api/index.ts';
import { yearMs } from '../base/index.ts';
import { startTestNode, until } from '../../test/fixtures/server/node.ts';

const scratch = new Scratch();
const job = (address: string): string =>
  `scrape_configs: [{job_name: a, scrape_interval: 1s, static_configs: [{targets: ['${address}']}]}]\n`;

/** Without a text, it has no file. */
async function start(t: TestContext, text: string | undefined, options = {}, disk = new SimDisk()) {
  const file = text === undefined ? {} : { 'config-file': scratch.write('node.yml', text) };
  const started = await startTestNode(disk, { ...file, ...options });
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => (closed ??= started.node.close());
  t.after(close);
  await started.node.ready;
  const get = async <Data = Record<string, unknown>>(path: string, user = ''): Promise<Data> => {
    const response = await fetch(`${started.url}/api/v1/${path}`, {
      headers: user ? { authorization: `Basic ${btoa(`${user}:pass`)}` } : {},
    });
    return ((await response.json()) as { data: Data }).data;
  };
  const problems = async (): Promise<string> =>
    (await get<NodeStatusPage>('status/node')).problems.map(({ what }) => what).join('\n');
  const reload = (next: string): Promise<void> => (scratch.write('node.yml', next), started.node.reload());
  return { ...started, close, get, problems, reload };
}

test('a scrape that is under way at a stop is stored', async (t) => {
  const waiting: ServerResponse[] = [];
  const target = createServer((_, response) => void waiting.push(response)).listen(0, '127.0.0.1');
  t.after(() => target.close().closeAllConnections());
  await once(target, 'listening');
  const first = await start(t, job(`127.0.0.1:${(target.address() as AddressInfo).port}`), { scrape: 'on' });
  await until(() => waiting.length > 0, 'the scrape has begun');
  const closed = first.close();
  setTimeout(() => waiting.forEach((response) => response.setHeader('content-type', 'text/plain').end('last 1\n')), 50);
  await closed;
  const second = await start(t, undefined, {}, first.disk);
  assert.equal((await second.get<unknown[]>('series?match[]=up{job="a"}')).length, 1);
});

test('a node that has scraped says so until it scrapes again, or the operator has declined', async (t) => {
  const jobs = job('127.0.0.1:1');
  const ends: [text: string | undefined, options: object, isProblem: boolean][] = [
    [jobs, {}, true],
    [undefined, {}, true],
    [`global:\n  ${jobs}`, { scrape: 'on' }, true],
    [jobs, { scrape: 'off' }, false],
    ['scrape_configs: null', {}, false],
  ];
  const first = await start(t, jobs, { scrape: 'on' });
  await first.close();
  for (const [text, options, isProblem] of ends) {
    const node = await start(t, text, options, first.disk.afterCrash(undefined));
    assert.equal((await node.problems()).includes('this node scrapes nothing'), isProblem, text);
    await node.close();
  }
  assert.equal(await (await start(t, jobs)).problems(), '', 'one that has never scraped may ignore jobs');
});

test('an unknown key is named with its line, and refuses no file', async (t) => {
  const node = await start(
    t,
    'global:\n  scrape_intervall: 1s\n  scrape_timeout: 1s\n  rule_files: []\nretention: 1y\nx-spare: {}\n',
  );
  assert.deepEqual((await node.problems()).match(/line .*/g), [
    'line 5: retention: is unknown here; see docs/operating/configuration.md, or begin its name with x- if it holds anchors.',
    'line 2: global.scrape_intervall: is unknown here; write scrape_interval.',
    'line 4: global.rule_files: is unknown here; it belongs at the top, so remove its indentation.',
  ]);
  await node.reload('global: {external_label: {a: b}}');
  assert.match(await node.problems(), /write external_labels/);
});

test('runtimeinfo tells of the last reload, and of a retention for all series', async (t) => {
  const node = await start(t, '{}', { retention: '5y,100GB' });
  const atStart = await node.get('status/runtimeinfo');
  await node.reload('timbala: {limits: {retention: [{keep: 1y}, {keep: 30d, match: up}]}}');
  await assert.rejects(node.reload('global: {evaluation_interval: soon}'), /evaluation_interval/);
  const keptMs = async () => (await node.get<StorageStatusPage>('status/storage')).retention.keptMs;
  await until(async () => (await keptMs()) === yearMs, 'the entry is in force');
  const later = await node.get('status/runtimeinfo');
  assert.deepEqual(
    [atStart, later].map((info) => [info['reloadConfigSuccess'], info['storageRetention']]),
    [
      [true, '5y or 100GiB'],
      [false, '1y or 100GiB'],
    ],
  );
  assert.ok(String(later['lastConfigTime']) > String(atStart['lastConfigTime']));
});

test('only operators get the file that is in force, and nobody its secrets', async (t) => {
  const hash = hashSync('pass', 4);
  const web = {
    basic_auth_users: { operator: hash, reader: hash },
    timbala: { roles: { operator: ['admin'], reader: ['read'] } },
  };
  const text = `# HIDDEN
x-shared: &HIDDEN {basic_auth: {username: me, password: HIDDEN}, http_headers: {X-Key: {values: [HIDDEN]}}}
global: {scrape_interval: 15s, token: HIDDEN}
remote_write: [{url: HIDDEN}]
timbala: {forward: null}
alerting: {alertmanagers: [{<<: *HIDDEN, proxy_url: 'http://HIDDEN:HIDDEN@127.0.0.1:1'}]}
scrape_configs:
  - job_name: a
    params: {key: [HIDDEN]}
    http_sd_configs: [{url: 'http://HIDDEN:HIDDEN@127.0.0.1:1/list?HIDDEN&key=HIDDEN', bearer_token: HIDDEN}]
    static_configs: [{targets: ['HIDDEN:HIDDEN@shop', 'shop/health?key=HIDDEN', 'ftp://HIDDEN@shop/?key=HIDDEN']}]
    relabel_configs: [{source_labels: [job], regex: '(.+)?(?::\\d+)?', action: drop}]
`;
  const node = await start(t, text, { scrape: 'on', 'web-config-file': scratch.write('web.yml', web) });
  const [options = '', all = ''] = await Promise.all(
    ['reader', 'operator'].map(async (user) => (await node.get<{ yaml: string }>('status/config', user)).yaml),
  );
  assert.doesNotMatch(options, /HIDDEN|alerting|_sd_configs|ignored/);
  assert.doesNotMatch(all, /HIDDEN/);
  const { global, ignored, alerting, scrape_configs: jobs } = parse(all);
  assert.deepEqual(
    [global, ignored],
    [
      { scrape_interval: '15s', scrape_timeout: '10s', evaluation_interval: '1m' },
      ['x-shared', 'remote_write', 'global.token'],
    ],
  );
  assert.deepEqual(
    [alerting.alertmanagers[0].basic_auth.username, jobs[0].relabel_configs[0].regex],
    ['me', '(.+)?(?::\\d+)?'],
  );
});

test('a file whose bucket cannot be opened changes nothing else', async (t) => {
  const withBucket = (bucket: object, label: string): string =>
    JSON.stringify({ global: { external_labels: { label } }, timbala: { store_external_labels: false, bucket } });
  const node = await start(t, withBucket({ url: 'objects' }, 'first'));
  await until(
    async () => Boolean((await node.get<StorageStatusPage>('status/storage')).bucket?.place),
    'the bucket is in use',
  );
  await assert.rejects(
    node.reload(withBucket({ url: 's3://metrics', endpoint: 'http://127.0.0.1:1' }, 'second')),
    /credentials/,
  );
  await until(async () => (await node.get<unknown[]>('series?match[]=up')).length > 0, 'it has its own metrics');
  assert.match(await (await fetch(`${node.url}/federate?match[]=up`)).text(), /label="first"/);
});

test("a first start in a Prometheus's data directory is refused, but a node that is already there goes on", async (t) => {
  const earlier = await start(t, 'global: {store_external_labels: false}');
  assert.match(await earlier.problems(), /belongs below timbala/);
  await earlier.close();
  const foreign = new SimDisk();
  for (const disk of [foreign, earlier.disk]) for (const name of ['wal', 'chunks_head']) disk.makeDirectory(name);
  await assert.rejects(start(t, undefined, {}, foreign), /data directory of a Prometheus/);
  assert.equal(foreign.list('.').length, 2);
  await start(t, undefined, {}, earlier.disk);
});
