// Scraping in the shipped program, where it meets log-ins, tenants, limits, pairs, reloads, restarts and hostile targets.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import type { MetricFate, TargetsPage } from '../../src/api/index.ts';
import { gib, mib, present } from '../../src/base/index.ts';
import { TestCertificates } from '../fixtures/node/certificates.ts';
import { run } from '../config/support.ts';
import { valuesAt } from '../rules/support.ts';
import { command, pages, Shell } from '../support/documented-commands.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { freeAddress } from '../support/ports.ts';
import { startTimbala } from '../support/servers.ts';
import { Client, webConfig } from '../tenants/support.ts';
import { dataAt, type Ending, eventually, scratchFolder, serve, textType } from './support.ts';

const jobOf = (name: string, address: string, more = {}) => ({
  job_name: name,
  metrics_path: `/${name}`,
  static_configs: [{ targets: [address] }],
  ...more,
});
const configOf = (jobs: readonly object[], more = {}): string =>
  JSON.stringify({ global: { scrape_interval: '1s' }, scrape_configs: jobs, ...more }, undefined, 1);

async function start(t: Ending, config: string, options = ['--scrape=on'], directory = scratchFolder()) {
  const node = await startTimbala({ directory, config, extraArguments: options });
  t.after(() => node.kill());
  return node;
}

/** By job: `up`, or the error. */
const outcomesAre = (url: string, expected: Readonly<Record<string, RegExp>>): Promise<unknown> =>
  Promise.all(
    Object.entries(expected).map(([job, pattern]) =>
      eventually(async () => {
        const [target] = (await dataAt<TargetsPage>(url, `targets?scrapePool=${job}`)).activeTargets;
        assert.match(target?.lastError || (target?.health ?? ''), pattern);
      }),
    ),
  );
const valuesAre = (url: string, query: string, expected: number[]) =>
  eventually(async () => assert.deepEqual(await valuesAt(url, query), expected, query));

test('the job and the commands of the manual work', async (t) => {
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end('m 7\n'));
  const shell = new Shell();
  t.after(() => shell.close());
  const [, example = ''] =
    /```yaml\n(.*?)```/s.exec(pages.find(({ file }) => file.endsWith('scraping.md'))?.text ?? '') ?? [];
  const path = join(shell.directory, 'prometheus.yml');
  writeFileSync(path, example.replace('localhost:9100', address).replace('15s', '1s'));
  assert.match(await shell.run(command('timbala config check --scrape=on')), /job/);
  for (const line of [command('timbala --scrape=on'), command('npm start -- --scrape=on')]) {
    const url = await shell.start(line, { 'prometheus.yml': path }, { TIMBALA_DATA_DIRECTORY: scratchFolder() });
    await valuesAre(url, 'm{job="node"}', [7]);
  }
});

test('without --scrape=on, jobs and their mistakes are ignored', async (t) => {
  let requestsCount = 0;
  const address = await serve(t, (_, response) => response.end(String(requestsCount++)));
  const directory = scratchFolder();
  const config = configOf([jobOf('a', address), jobOf('b', address, { gce_sd_configs: [] })]);
  const node = await start(t, config, [], directory);
  await sleep(2500);
  assert.deepEqual(
    [requestsCount, await dataAt(node.url, 'targets')],
    [0, { activeTargets: [], droppedTargets: [], droppedTargetCounts: {} }],
  );
  assert.match(
    await run(`config check ${directory}/prometheus.yml`),
    /line \d+: scrape_configs has no effect; .*--scrape=on/,
  );
  assert.match(
    await run(`config check ${directory}/prometheus.yml --scrape=on`),
    /line \d+: job b: gce_sd_configs: .*not supported/,
  );
  await assert.rejects(start(t, config), /job b: gce_sd_configs/);
});

test('hostile targets fail with a reason, within the memory of the node, and the others go on', async (t) => {
  const lines = (count: number): string => Array.from({ length: count }, (_, at) => `m${at} 1\n`).join('');
  const packed = (body: Buffer) => (response: ServerResponse) =>
    response.setHeader('content-encoding', 'gzip').end(body);
  const answers: Record<string, (response: ServerResponse) => unknown> = {
    good: (response) => response.end('good 1\n'),
    endless: (response) =>
      new Readable({
        read() {
          this.push(Buffer.alloc(mib, 'm'));
        },
      }).pipe(response),
    slow: (response) => response.write('m 1\n'),
    bomb: packed(Buffer.concat(Array.from<Buffer>({ length: 1000 }).fill(gzipSync(Buffer.alloc(mib, '\n'))))),
    millions: packed(gzipSync(lines(2_000_000), { level: 1 })),
    many: packed(gzipSync(lines(900_000), { level: 1 })),
    malformed: (response) => response.end('m 1\n<html>\n'),
    unpacked: packed(Buffer.from('m 1\n')),
    cut: (response) => response.write('m 1\n', () => response.destroy()),
    circle: (response) => response.writeHead(302, { location: '/circle' }).end(),
    upgrade: (response) => response.writeHead(101, { connection: 'upgrade', upgrade: 'other' }).end(),
  };
  const address = await serve(t, ({ url = '' }, response) =>
    answers[url.slice(1)]?.(response.setHeader('content-type', 'text/plain')),
  );
  const jobs = [...Object.keys(answers).map((name) => jobOf(name, address)), jobOf('closed', await freeAddress())];
  const node = await start(t, configOf(jobs, { global: { scrape_interval: '6s', scrape_timeout: '4s' } }), [
    '--scrape=on',
    '--memory=1GiB',
  ]);
  await outcomesAre(node.url, {
    good: /^up$/,
    endless: /body_size_limit|raise --memory/,
    slow: /no complete response within the scrape_timeout of 4s/,
    bomb: /body_size_limit|raise --memory/,
    millions: /more than 1000000 samples|raise --memory/,
    many: /raise --memory/,
    malformed: /line 2: <html> is not a series/,
    unpacked: /not gzip/,
    cut: /was cut off/,
    circle: /more than 10 times/,
    upgrade: /closed without a response|hang up|status 101/,
    closed: /ECONNREFUSED/,
  });
  await valuesAre(node.url, 'count_over_time(good[1h]) >= bool 4', [1]);
  assert.deepEqual(await valuesAt(node.url, 'min_over_time(up{job="good"}[1h]) or {__name__=~"m[0-9]*"}'), [1]);
  t.diagnostic(`${Math.round(node.memory().peakBytes / mib)} MiB at most`);
  assert.ok(node.memory().peakBytes < gib);
});

test('log-ins: a token that rotates, OAuth 2, a certificate, a proxy; none follows a redirect to another server', async (t) => {
  const certificates = new TestCertificates();
  certificates.make('both', undefined, 'IP:127.0.0.1');
  const cert = certificates.read('both.crt');
  const key = certificates.read('both.key');
  const secure = createServer({ cert, key, ca: cert, requestCert: true }, (_, response) =>
    response.writeHead(200, textType).end(),
  ).listen(0, '127.0.0.1');
  t.after(() => secure.close().closeAllConnections());
  await once(secure, 'listening');
  const other = await serve(t, ({ headers }, response) =>
    response.writeHead(headers.authorization || headers['x-key'] ? 500 : 200, textType).end(),
  );
  let token = 'first';
  const address = await serve(t, async (request, response) => {
    if (request.url === '/token')
      return response
        .writeHead(/client_secret=hush/.test(await text(request)) ? 200 : 401)
        .end(JSON.stringify({ access_token: token }));
    if (request.url === '/far' || request.url === '/near')
      return response.writeHead(307, { location: request.url === '/far' ? `http://${other}` : '/file' }).end();
    return response.writeHead(request.headers.authorization === `Bearer ${token}` ? 200 : 401, textType).end();
  });
  const directory = scratchFolder();
  writeFileSync(join(directory, 'token'), token);
  const secured = `127.0.0.1:${(secure.address() as AddressInfo).port}`;
  const jobs = [
    ...['file', 'near', 'far'].map((name) =>
      jobOf(name, address, { bearer_token_file: 'token', http_headers: { 'x-key': { secrets: ['k'] } } }),
    ),
    jobOf('oauth', address, {
      oauth2: { client_id: 'shop', client_secret: 'hush', token_url: `http://${address}/token` },
    }),
    jobOf('tls', secured, { scheme: 'https', tls_config: { ca: cert, cert, key } }),
    jobOf('distrust', secured, { scheme: 'https' }),
    jobOf('proxy', await freeAddress(), { proxy_url: `http://${other}` }),
  ];
  const { url } = await start(t, configOf(jobs), undefined, directory);
  await outcomesAre(url, {
    file: /^up/,
    near: /^up/,
    far: /^up/,
    oauth: /^up/,
    tls: /^up/,
    proxy: /^up/,
    distrust: /self.signed/,
  });
  writeFileSync(join(directory, 'prometheus.yml'), 'scrape_configs: [{job_name: broken, colour: red}]');
  token = 'second';
  await outcomesAre(url, { file: /status 401/ });
  writeFileSync(join(directory, 'token'), token);
  await outcomesAre(url, { file: /^up/, oauth: /^up/ });
  assert.match(await (await fetch(`${url}/-/reload`, { method: 'POST' })).text(), /job broken: colour: is unknown/);
});

test('a missing secret or a wrong certificate fails only its job, at a start and at a reload', async (t) => {
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end());
  const directory = scratchFolder();
  writeFileSync(join(directory, 'wrong.pem'), 'text');
  const jobs = [
    jobOf('open', address),
    jobOf('password', address, { basic_auth: { username: 'a', password_file: 'password' } }),
    jobOf('pair', address, { scheme: 'https', tls_config: { cert_file: 'wrong.pem', key_file: 'wrong.pem' } }),
  ];
  const { url } = await start(t, configOf(jobs), undefined, directory);
  const problems = async (): Promise<string> => JSON.stringify(await dataAt(url, 'status/problems'));
  await outcomesAre(url, { open: /^up/, password: /password can't be read: ENOENT/, pair: /must be in PEM format/ });
  assert.match(await problems(), /A job can't use one of its files: [^"]*line \d+: job password: /);
  writeFileSync(join(directory, 'prometheus.yml'), configOf([...jobs, jobOf('new', address)]));
  assert.equal((await fetch(`${url}/-/reload`, { method: 'POST' })).status, 200);
  writeFileSync(join(directory, 'password'), 'word');
  await outcomesAre(url, { new: /^up/, password: /^up/ });
  await eventually(async () => assert.doesNotMatch(await problems(), /job password/));
});

test('tenants see only their own targets, nobody sees a secret, and a missing metric is explained', async (t) => {
  const body =
    'kept 1\ngone 1\nh_bucket{le="+Inf"} 1\nh_count 1\nold 1\nunwanted 1\nwide{a="1"} 1\nwide{a="2"} 1\nwide{a="3"} 1\n';
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end(`# HELP kept Kept.\n${body}`));
  const directory = scratchFolder();
  writeFileSync(join(directory, 'web.yml'), webConfig);
  const jobs = ['shop', 'search'].map((tenant) =>
    jobOf(`of-${tenant}`, address, {
      params: { key: ['hush'] },
      basic_auth: { username: 'u', password: 'hush' },
      static_configs: [{ targets: [address, 'idle'], labels: { __tenant__: tenant } }],
      relabel_configs: [{ source_labels: ['__address__'], regex: 'idle', action: 'drop' }],
      metric_relabel_configs: [
        { source_labels: ['__name__'], regex: 'old', target_label: '__name__', replacement: 'new' },
        { source_labels: ['__name__'], regex: 'gone|h_bucket', action: 'drop' },
      ],
    }),
  );
  const timbala = { limits: { metrics: { wide: 2 }, drop: ['unwanted'] } };
  const { url } = await start(
    t,
    configOf(jobs, { timbala }),
    ['--scrape=on', `--web-config-file=${join(directory, 'web.yml')}`],
    directory,
  );
  const shop = new Client(url, 'shop');
  const operator = new Client(url, 'operator');
  await eventually(async () => assert.match((await shop.get('query', { query: 'kept' })).text, /of-shop/));
  assert.doesNotMatch((await operator.get('query', { query: 'kept' })).text, /of-/);
  for (const path of ['targets', 'targets/metadata', 'targets/explain', 'scrape_pools', 'status/jobs']) {
    await eventually(async () =>
      assert.match((await operator.get(path, { metric: 'kept' })).text, /^(?!.*hush).*of-search.*of-shop/),
    );
    assert.match(
      (await shop.get(path, { metric: 'kept' })).text,
      /^(?!.*(?:hush|search|idle|prometheus.yml)).*of-shop/,
    );
  }
  for (const path of ['scrape_pools/config', 'targets/relabel_steps']) {
    const statusOf = async (client: Client, scrapePool: string) =>
      (await client.get(path, { scrapePool, labels: '{}' })).status;
    assert.deepEqual(
      [await statusOf(operator, 'of-shop'), await statusOf(shop, 'of-shop'), await statusOf(shop, 'of-search')],
      [200, 403, 400],
    );
  }
  const reasons = {
    kept: /^1 series stored/,
    gone: /dropped by step 2 of metric_relabel_configs \(.*prometheus.yml, line \d+\)/,
    h: /^h_bucket: 1 series dropped by step 2 .*; h_count: 1 series stored$/,
    old: /rename it to new/,
    never: /not in the response/,
    unwanted: /1 of 1 series refused by storage.*DROPPED/,
    wide: /1 of 3 series refused by storage/,
  };
  for (const [metric, reason] of Object.entries(reasons)) {
    const [fate] = await dataAt<MetricFate[]>(url, `targets/explain?scrapePool=of-shop&metric=${metric}`, {
      authorization: 'Bearer operator',
    });
    assert.match(fate?.reason ?? '', reason);
  }
});

test('at a limit, a new target keeps the `up` that the node makes, but none of its answer or of a sender', async (t) => {
  const address = await serve(t, (_, response) =>
    response.writeHead(200, textType).end('m 1\nup{a="1"} 1\nup{a="2"} 1\n'),
  );
  const timbala = { limits: { metrics: { up: 1 }, drop: ['{job="dropped"}'] } };
  const directory = scratchFolder();
  const { url } = await start(t, configOf([], { timbala }), undefined, directory);
  const push = (body: string) => fetch(`${url}/api/v1/import/prometheus`, { method: 'POST', body });
  await push('up{job="first"} 1');
  const jobs = [jobOf('a', address), jobOf('dropped', address), jobOf('closed', await freeAddress())];
  writeFileSync(join(directory, 'prometheus.yml'), configOf(jobs, { timbala }));
  await valuesAre(url, 'sort(up{job=~"a|dropped|closed"})', [0, 1, 1]);
  assert.match(await (await push('up{job="a",instance="other"} 1')).text(), /has reached its limit of 1 active/);
  assert.deepEqual(await valuesAt(url, 'count(m)'), [1]);
  writeFileSync(join(directory, 'prometheus.yml'), configOf([], { timbala }));
  await valuesAre(url, 'count(up{job!="timbala"})', [1]);
});

test('series continue those of a Prometheus, and what ends during a restart is marked, also a histogram', async (t) => {
  // So many series are read in several queries.
  const many = Array.from({ length: 6000 }, (_, at) => `{"many(${at % 4})",at="${at}"} 1\n`).join('');
  let body = many + 'lasting 1\nbrief 1\n# TYPE h histogram\nh_bucket{le="+Inf"} 2\nh_count 2\n';
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end(body));
  const global = {
    scrape_interval: '1s',
    convert_classic_histograms_to_nhcb: true,
    external_labels: { site: 'a', __replica__: 'one' },
  };
  const directory = scratchFolder();
  const config = configOf([jobOf('a', address)], { global, timbala: { store_external_labels: true } });
  const first = await start(t, config, undefined, directory);
  await fetch(`${first.url}/api/v1/import/prometheus`, {
    method: 'POST',
    body: `lasting{job="a",instance="${address}",site="a",__replica__="one"} 1`,
  });
  await valuesAre(first.url, 'histogram_count(h) + brief{site="a",__replica__=""} + scalar(count(lasting))', [4]);
  await first.stop();
  body = 'lasting 2\n';
  const second = await start(t, config, undefined, directory);
  await valuesAre(second.url, 'count(h or brief or {at!=""}) or lasting{__replica__=""}', [2]);
});

test('targets that share a query after a restart each end their own series, whatever their labels hold', async (t) => {
  let body = 'lasting 1\nbrief{zone="own"} 1\n';
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end(body));
  const groups = ['a', 'a|b', '(a)', 'a\\', '[::1]:80', '.*', '"\n', 'ä😀'].flatMap((instance) =>
    [{}, { zone: instance }, { 'my.zone': 'x' }].map((more) => ({ targets: [address], labels: { instance, ...more } })),
  );
  const directory = scratchFolder();
  const config = configOf([{ job_name: 'a', static_configs: groups }]);
  const first = await start(t, config, undefined, directory);
  await valuesAre(first.url, 'count(brief)', [groups.length]);
  await first.stop();
  body = 'lasting 2\n';
  const second = await start(t, config, undefined, directory);
  await valuesAre(second.url, 'count(brief) or sum(lasting)', [2 * groups.length]);
});

test('members share targets, answer for all, go on for one that is killed, and end the series of removed targets', async (t) => {
  const address = await serve(t, ({ url }, response) =>
    response.writeHead(200, textType).end(`m 1\ninfo{path="${url}"} 1\n`),
  );
  const directory = scratchFolder();
  const groups = Array.from({ length: 40 }, (_, at) => ({ targets: [address], labels: { instance: `t${at}` } }));
  const setJobs = (...jobs: object[]): void =>
    writeFileSync(join(directory, 'prometheus.yml'), configOf(jobs, { global: { scrape_interval: '3s' } }));
  setJobs({ job_name: 'a', static_configs: groups });
  const cluster = await LocalCluster.start({
    directory,
    nodesCount: 3,
    extraArguments: ['--scrape=on', `--config-file=${directory}/prometheus.yml`],
  });
  t.after(() => cluster.kill());
  const areShared = () =>
    eventually(async () => {
      for (const { url } of cluster.running) {
        const { activeTargets } = await dataAt<TargetsPage>(url, 'targets');
        assert.equal(
          activeTargets.filter(({ health, node, owners }) => health === 'up' && node === owners?.[0]).length,
          40,
        );
        assert.deepEqual(
          new Set(activeTargets.map(({ node }) => node)),
          new Set(cluster.running.map(({ gossipAddress }) => gossipAddress)),
        );
      }
    });
  await areShared();
  await cluster.nodes[0]?.kill();
  const killedSeconds = Date.now() / 1000;
  await areShared();
  const { url } = present(cluster.running[0], 'a node');
  await valuesAre(url, `count(timestamp(m) > ${killedSeconds})`, [40]);
  // Without markers, queries would show the series for longer than `eventually` waits.
  setJobs({ job_name: 'a', metrics_path: '/new', static_configs: groups.slice(0, 10) });
  await valuesAre(url, 'count by (path) (info)', [10]);
  await valuesAre(url, 'count(m) + count(info{path="/new"})', [20]);
});
