// Forwarding in the shipped program, where it meets rules, tenants, limits, secrets, snapshots and the last release.
import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { parse } from 'yaml';
import { writtenSamples } from '../../sim/scrape/written.ts';
import type { ProblemsPage } from '../../src/api/index.ts';
import { mib } from '../../src/base/index.ts';
import { unwrapSnappy } from '../../src/wire/index.ts';
import { run } from '../config/support.ts';
import { quickGroup, valuesAt } from '../rules/support.ts';
import { dataAt, eventually, scratchFolder, serve, textType } from '../scrape/support.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { ServerProcess } from '../support/processes.ts';
import { startTimbala, timbalaLaunch } from '../support/servers.ts';
import { Client } from '../tenants/support.ts';

test('a node forwards what it scrapes and records, beside a receiver that hangs, and shows no secret', async (t) => {
  const shell = new Shell();
  t.after(() => shell.close());
  const directory = scratchFolder();
  const path = join(directory, 'prometheus.yml');
  /** By the name of an entry. */
  const received = new Map<string, Set<string>>();
  const logIns = new Set<string>();
  let status = 204;
  const address = await serve(t, async (request, response) => {
    if (request.method === 'GET') return response.writeHead(200, textType).end('m 1\nunstored 2\n');
    const name = /\w+/.exec(request.url ?? '')?.[0] ?? '';
    const series = writtenSamples(unwrapSnappy(await buffer(request), mib)).map(({ labels }) =>
      String(labels.without('instance')),
    );
    received.set(
      name,
      new Set([...(received.get(name) ?? []), ...series.filter((each) => !each.startsWith('scrape_'))]),
    );
    logIns.add(`${request.headers.authorization} ${request.headers['x-scope-orgid']}`);
    return name === 'hanging' ? undefined : response.writeHead(status).end(status === 400 ? 'out of bounds' : '');
  });
  const rules = [
    { record: 'total', expr: 'sum(m)' },
    { alert: 'Seen', expr: 'total' },
  ];
  writeFileSync(join(directory, 'rules.yml'), JSON.stringify({ groups: [quickGroup(rules)] }));
  const secrets = { authorization: { credentials: 'PLANTED' }, headers: { 'X-Scope-OrgID': 'PLANTED' } };
  const entry = (name: string) => ({
    name,
    url: `http://${address}/${name}?key=PLANTED`,
    remote_timeout: '3s',
    ...secrets,
    ...(name === 'hanging' && { queue_config: { retry_on_http_429: false } }),
  });
  const job = (name: string, labels = {}) => ({ job_name: name, static_configs: [{ targets: [address], labels }] });
  const config = JSON.stringify({
    global: { scrape_interval: '1s', external_labels: { __replica__: 'a' } },
    rule_files: ['rules.yml'],
    scrape_configs: [job('node'), job('cart', { __tenant__: 'shop' }), job('vault', { __tenant__: 'bank' })],
    remote_write: [...['central', 'hanging', 'shop'].map(entry), { ...entry('unnamed'), unknown: 'PLANTED' }],
    timbala: {
      forward: [{ name: 'central' }, { name: 'hanging' }, { name: 'shop', tenant: 'shop' }],
      limits: { drop: ['unstored'] },
    },
  });
  // The unnamed entry would stop a first start.
  await (await startTimbala({ directory })).stop();
  const node = await startTimbala({ directory, config, extraArguments: ['--scrape=on'] });
  t.after(() => node.kill());
  const client = new Client(node.url);
  await client.write({ __name__: 'pushed', job: 'node' }, 1, Date.UTC(2026, 11, 1, 12));
  await client.write({ __name__: 'pushed' }, 1);
  const scraped = (name: string) =>
    ['m', 'unstored', 'up'].map((metric) => `${metric}{__replica__="a", job="${name}"}`);
  const recorded = [
    'total{__replica__="a"}',
    'ALERTS{__replica__="a", alertname="Seen", alertstate="firing"}',
    'ALERTS_FOR_STATE{__replica__="a", alertname="Seen"}',
  ];
  const log = (): string => readFileSync(join(directory, 'log'), 'utf8');
  await eventually(() => assert.match(log(), /forwarding-fails/));
  await eventually(() => assert.deepEqual(received.get('central'), new Set([...scraped('node'), ...recorded])));
  await eventually(() => assert.deepEqual(received.get('shop'), new Set(scraped('cart'))));
  assert.deepEqual([received.has('unnamed'), [...logIns]], [false, ['Bearer PLANTED PLANTED']]);

  await t.test('the command of the manual sends history, and fails unless all is accepted', async () => {
    writeFileSync(join(shell.directory, 'prometheus.yml'), config.replace('["rules.yml"]', '[]'));
    const forward = () => shell.run(`${command('timbala forward')} --http-addr=${node.url}`);
    await forward();
    assert.ok(received.get('central')?.has('pushed{__replica__="a", job="node"}'));
    status = 400;
    await assert.rejects(forward(), /FORWARD_INCOMPLETE: central has rejected 1 sample/);
    status = 204;
  });

  await t.test('the command of a gap sends no own metrics, and ends the warning, as --dismiss does', async () => {
    const gapLines = async (): Promise<string[]> =>
      (await dataAt<ProblemsPage>(node.url, 'status/problems')).problems.flatMap(({ line = '' }) =>
        line.startsWith('timbala forward central ') ? line : [],
      );
    const newGap = async (): Promise<string> => {
      status = 400;
      await eventually(async () => assert.equal((await gapLines()).length, 1));
      status = 204;
      const sentOf = async () =>
        (await dataAt<ProblemsPage>(node.url, 'status/problems')).forwarding?.find(({ name }) => name === 'central')
          ?.sentCount ?? 0;
      const sentCount = await sentOf();
      await eventually(async () => assert.ok((await sentOf()) > sentCount));
      return `${(await gapLines())[0]} --http-addr=${node.url}`;
    };
    await shell.run(`${await newGap()} --dismiss`);
    await eventually(async () => assert.deepEqual(await gapLines(), []));
    await shell.run(await newGap());
    await eventually(async () => assert.deepEqual(await gapLines(), []));

    const start = Math.floor(Date.now() / 1000) - 600;
    await shell.run(
      `timbala forward central '{__name__!=""}' --start=${start} --config-file=${path} --http-addr=${node.url}`,
    );
    assert.ok(received.get('central')?.has('pushed{__replica__="a"}'));
    assert.deepEqual(
      [...(received.get('central') ?? [])].filter((series) => series.includes('job="timbala"')),
      [],
    );
  });

  await t.test('operators are told what is not forwarded, but no secret', async () => {
    const checked = await run(`config check --scrape=on ${path}`);
    assert.match(checked, /drop selectors .* do not stop forwarding to central/);
    assert.match(checked, /retry_on_http_429: false, samples are dropped whenever hanging/);
    for (const text of [checked, log()]) assert.match(text, /unnamed\S+ to the list timbala.forward/);
    await shell.run(`timbala report --seconds=1 --output=${directory}/report.tar.gz --http-addr=${node.url}`);
    const report = String(gunzipSync(readFileSync(join(directory, 'report.tar.gz'))));
    const pages = await Promise.all(
      ['config', 'problems', 'node', 'settings'].map((page) => client.get(`status/${page}`)),
    );
    assert.match(report, /timbala_forward_\w+\{[^}]*"hanging"/);
    assert.match(JSON.stringify(pages), /Forwarding to hanging fails/);
    assert.doesNotMatch(JSON.stringify([checked, log(), report, pages]), /PLANTED/);
    const { yaml } = await dataAt<{ yaml: string }>(node.url, 'status/config');
    assert.deepEqual(parse(yaml).remote_write.at(-1), { name: 'unnamed' });
  });

  await t.test('no snapshot has the queue, and the last release opens the directory', async () => {
    assert.equal((await client.post('admin/tsdb/snapshot')).status, 200);
    assert.deepEqual(globSync('**/forward', { cwd: directory }), ['data/forward']);
    assert.equal((await node.stop()).code, 0);
    const earlier = await ServerProcess.start(await timbalaLaunch({ directory }, release(lastReleaseVersion)));
    t.after(() => earlier.kill());
    assert.deepEqual(await valuesAt(earlier.url, 'last_over_time(m[1h])'), [1]);
  });
});
