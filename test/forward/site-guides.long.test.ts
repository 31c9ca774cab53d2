// Walks the guides "Two live sites" and "Edges with a hub" with real nodes and a real Alertmanager.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { minuteMs, secondMs } from '../../src/base/index.ts';
import { timbala } from '../backups/support.ts';
import { newKeyFile, until } from '../fixtures/server/node.ts';
import { startAlertmanager, withoutAlertmanager as skip } from '../rules/alertmanager.ts';
import { Scratch } from '../rules/support.ts';
import { dataAt, serve, textType } from '../scrape/support.ts';
import { blocksOf, command, pages, Shell } from '../support/documented-commands.ts';
import { LocalCluster } from '../support/local-cluster.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { repositoryRoot, startTimbala } from '../support/servers.ts';

const global = { scrape_interval: '2s', evaluation_interval: '2s' };
const jobOf = (name: string, ...targets: string[]) => ({ job_name: name, static_configs: [{ targets }] });

async function valuesAt(url: string, query: string, headers = {}): Promise<string[]> {
  type Vector = { result: { value: [number, string] }[] };
  return (await dataAt<Vector>(url, `query?query=${encodeURIComponent(query)}`, headers)).result.map(
    ({ value }) => value[1],
  );
}
const untilResult = (url: string, query: string, headers = {}): Promise<void> =>
  until(async () => (await valuesAt(url, query, headers).catch(() => [])).length > 0, query);

/** The shipped watchdog, and the alert about a node with less patience. */
function shippedAlerts(): object[] {
  const { groups } = parse(readFileSync(join(repositoryRoot, 'deploy', 'alerts.yml'), 'utf8')) as {
    groups: { rules: { alert: string }[] }[];
  };
  const chosen = groups.flatMap(({ rules }) => rules).filter(({ alert }) => /Watchdog|NodeDown/.test(alert));
  return chosen.map((rule) => ({ ...rule, for: '20s' }));
}

test('two live sites of three members page without each other, and sync fills an outage', { skip }, async (t) => {
  const scratch = new Scratch();
  const shell = new Shell();
  const alertmanager = await startAlertmanager(scratch);
  t.after(() => Promise.all([alertmanager.stop(), shell.close()]));
  const beganMs = Date.now();
  let queueLength = 0;
  const host = await serve(t, (_, response) =>
    response.writeHead(200, textType).end(`orders_total ${Date.now() - beganMs}\nqueue_length ${queueLength}\n`),
  );
  const shifted = {
    NODE_OPTIONS: `--import=${join(repositoryRoot, 'test/day/shifted-clock.mjs')}`,
    TEST_CLOCK_SHIFT_MS: '-5000',
  };
  const start = async (name: string, environment = {}) => {
    const extraArguments = ['--scrape=on', '--memory=1GiB', `--config-file=${scratch.write(`${name}.yml`, {})}`];
    const cluster = await LocalCluster.start({
      directory: join(scratch.directory, name),
      nodesCount: 3,
      extraArguments,
      environment,
    });
    t.after(() => cluster.kill());
    return { cluster, url: cluster.nodes[0]?.url ?? '' };
  };
  const a = await start('a');
  const b = await start('b', shifted);
  const hostsOf = ({ cluster }: typeof a): string[] => cluster.nodes.map(({ url }) => new URL(url).host);
  const rules = [
    { record: 'job:orders:rate', expr: 'sum by (job) (rate(orders_total[30s]))' },
    { alert: 'QueueFull', expr: 'queue_length > 10' },
    { alert: 'CounterFell', expr: 'resets(orders_total[10m]) > 0' },
    ...shippedAlerts(),
  ];
  const file = {
    global: { ...global, external_labels: { cluster: 'eu' } },
    scrape_configs: [
      { job_name: 'shop', static_configs: [{ targets: [host], labels: { instance: 'web-1' } }] },
      { ...jobOf('timbala', ...hostsOf(a), ...hostsOf(b)), scrape_interval: '10s' },
    ],
    rule_files: [scratch.write('rules.yml', { groups: [{ name: 'shop', rules }] })],
    alerting: { alertmanagers: [alertmanager.entry] },
  };
  scratch.write('a.yml', file);
  await untilResult(a.url, 'job:orders:rate and on () timbala_presence');

  const backups = join(scratch.directory, 'backups');
  await timbala(['backup', `--to=${backups}`, `--http-addr=${a.url}`]);
  await shell.run(command('timbala restore --from=/mnt/backups/site-a'), {
    '/mnt/backups/site-a': backups,
    'site-b:9080': b.url,
  });
  // The site's clock is behind, so it must not begin within the restored samples.
  await sleep(10 * secondMs);
  scratch.write('b.yml', file);
  await untilResult(b.url, 'count(count by (site_id) (timbala_presence)) == 2');
  const joinedMs = Date.now();
  await untilResult(b.url, `timestamp(orders_total) > ${joinedMs / secondMs + 10}`);

  await b.cluster.kill();
  const killedMs = Date.now();
  queueLength = 99;
  const fired = (): string[] =>
    alertmanager.notified.flatMap(({ status, labels }) =>
      status === 'firing' ? `${labels['alertname']} ${labels['instance'] ?? ''}` : [],
    );
  const expected = ['QueueFull web-1', 'TimbalaWatchdog ', ...hostsOf(b).map((each) => `TimbalaNodeDown ${each}`)];
  await until(() => expected.every((each) => fired().includes(each)), 'the survivor pages');
  await sleep(killedMs + 1.25 * minuteMs - Date.now());
  for (const node of b.cluster.nodes) await node.spawn();
  await Promise.all(b.cluster.nodes.map((node) => node.ready(3 * minuteMs)));
  const returnedMs = Date.now();
  for (const name of ['orders_total', 'timbala_presence'])
    await untilResult(b.url, `timestamp(${name}) > ${returnedMs / secondMs}`);

  const checkedMs = Date.now() - 10 * secondMs;
  const atHealthy = () => new PrometheusApi(a.url).raw('{job="shop"}[1h]', checkedMs);
  const before = await atHealthy();
  const sites = { 'site-a:9080': a.url, 'site-b:9080': b.url };
  assert.match(await shell.run(command('timbala sync site-a:9080 site-b:9080'), sites), /^Stored .*\nLeft out: /m);
  assert.match(await shell.run(command('timbala sync site-b:9080 site-a:9080'), sites), /^Left out: /m);
  assert.deepEqual(await atHealthy(), before);
  const [orders] = await new PrometheusApi(b.url).raw(`orders_total[${Date.now() - joinedMs}ms]`, Date.now());
  const samples = orders?.values ?? [];
  assert.ok(
    samples.some(([seconds]) => seconds * secondMs > killedMs && seconds * secondMs < returnedMs - 20 * secondMs),
  );
  for (const [at, [seconds, value]] of samples.slice(1).entries()) {
    const [secondsBefore, valueBefore] = samples[at] ?? assert.fail();
    assert.ok(seconds - secondsBefore < 60 && Number(value) >= Number(valueBefore), `${secondsBefore} to ${seconds}`);
  }
  assert.deepEqual(new Set(fired()), new Set(expected));
});

test("an edge leaves the hub's rules alone, and Grafana sees both", { skip }, async (t) => {
  const scratch = new Scratch();
  const shell = new Shell();
  const alertmanager = await startAlertmanager(scratch);
  t.after(() => Promise.all([alertmanager.stop(), shell.close()]));
  const rules = [
    { record: 'job:orders:sum', expr: 'sum by (job) (orders)' },
    { alert: 'NoBackup', expr: 'absent(backup_done)' },
  ];
  const fileOf = async (page: string) => ({
    scrape_configs: [jobOf('shop', await serve(t, (_, response) => response.writeHead(200, textType).end(page)))],
    rule_files: [scratch.write('rules.yml', { groups: [{ name: 'shop', rules }] })],
    alerting: { alertmanagers: [alertmanager.entry] },
  });
  const key = newKeyFile();
  const config = JSON.stringify({ global, ...(await fileOf('orders 10\n')) });
  const hub = await startTimbala({
    directory: join(scratch.directory, 'hub'),
    config,
    extraArguments: ['--scrape=on', `--key-file=${key}`],
  });
  t.after(() => hub.kill());
  for (const line of [command('timbala token create north '), command('timbala token create all-sites ')])
    await shell.run(line, {}, { TIMBALA_HTTP_ADDR: hub.url, TIMBALA_KEY_FILE: key });

  const printed =
    pages.flatMap(({ text }) => blocksOf(text, 'yaml')).find((each) => each.includes('site: north')) ?? '';
  const entry = parse(
    printed.replace('https://hub.example:9080', hub.url).replace('north.token', join(shell.directory, 'north.token')),
  );
  const ofEdge = {
    ...entry,
    global: { ...global, ...entry.global },
    ...(await fileOf('orders 5\nbackup_done 1\n')),
    alerting: undefined,
  };
  const edge = await startTimbala({
    directory: join(scratch.directory, 'edge'),
    config: JSON.stringify(ofEdge),
    extraArguments: ['--scrape=on'],
  });
  t.after(() => edge.kill());
  const grafana = { authorization: `Bearer ${readFileSync(join(shell.directory, 'grafana.token'), 'utf8').trim()}` };
  await untilResult(hub.url, 'backup_done and on () count(job:orders:sum) == 2', grafana);
  const later = `timestamp(ALERTS{alertname="NoBackup",site=""}) > ${Date.now() / secondMs + 4}`;
  await untilResult(hub.url, later, grafana);
  assert.deepEqual(await valuesAt(hub.url, 'sum(job:orders:sum)', grafana), ['15']);
  assert.deepEqual(
    alertmanager.notified.map(({ status, labels }) => [status, labels['alertname']]),
    [['firing', 'NoBackup']],
  );
});
