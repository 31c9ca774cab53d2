// Each message names the place where its reader can mend the cause: the file and line of a setting, or else the command.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { runClusterCommand } from '../../src/cli/cluster.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { oneSample, postWrite, startTestNode, until, writeBody } from '../fixtures/server/node.ts';
import { timbala } from '../backups/support.ts';
import { freeAddress, freePorts } from '../support/ports.ts';
import { timbalaLaunch } from '../support/servers.ts';
import { ServerProcess } from '../support/processes.ts';
import { dataOf, many, problemsOf, setLimits, write } from './limits-support.ts';
import { entriesAt, fill, oldMs } from './old-samples.ts';

type Reached = { readonly url: string };

function fileWith(t: TestContext, lines: readonly string[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'timbala-places-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, 'settings.yml');
  writeFileSync(path, lines.join('\n'));
  writeFileSync(join(folder, 'rules.yml'), 'groups: [{name: g, rules: [{record: r, expr: vector(1)}]}]');
  return path;
}

async function started(t: TestContext, given: Parameters<typeof startTestNode>[1]): ReturnType<typeof startTestNode> {
  const node = await startTestNode(undefined, given);
  t.after(() => node.node.close());
  await node.node.ready;
  return node;
}

let lastId = 0;

/** The answer to five new series in the text format. */
async function answerToNew({ url }: Reached, metric: string, headers = {}): Promise<string> {
  const body = Array.from({ length: 5 }, () => `${metric}{id="${lastId++}"} 1\n`).join('');
  const init = { method: 'POST', body, headers: { 'content-type': 'text/plain', ...headers } };
  return (await fetch(`${url}/api/v1/import/prometheus`, init)).text();
}

async function answerToChange({ url }: Reached, name: string, text: string): Promise<string> {
  const body = JSON.stringify({ documents: [{ name, text }] });
  return (await fetch(`${url}/api/v1/documents`, { method: 'POST', body })).text();
}

const remediesAt = async (node: Reached): Promise<string> =>
  (await problemsOf(node)).map(({ remedy }) => remedy).join('\n');
const has = (text: string, part: string): void => assert(text.includes(part), `${part} is not in: ${text}`);

const settings = [
  'global: {evaluation_interval: 30s}',
  'rule_files: [rules.yml]',
  'timbala:',
  '  limits:',
  '    series_per_metric: 2',
  '    metrics:',
  '      named: 3',
  '    retention:',
  `      - {match: '{env=~"test|dev"}', keep: 35d}`,
  `      - {match: '{env="test"}', keep: 30d}`,
  '      - {match: old, keep: 90d}',
  '    drop:',
  '      - other_debug',
  '      - debug',
];

test('limits that a command has set are raised with the command', async (t) => {
  const node = await started(t, { 'config-file': fileWith(t, ['global: {}']) });
  await setLimits([node], 'series_per_metric: 2', 2);
  has(await answerToNew(node, 'm'), 'raise the limit with timbala config set limits');
  has(await remediesAt(node), 'raise the limit with timbala config set limits.');
});

test('settings from a file are changed in the line that has them, also after it has moved', async (t) => {
  const path = fileWith(t, settings);
  const node = await started(t, { 'config-file': path });
  await until(async () => (await answerToNew(node, 'm')) !== '', 'the limits apply');
  has(await answerToNew(node, 'm'), `raise the limit in ${path}, line 5`);
  has(await answerToNew(node, 'named'), `raise the limit in ${path}, line 7`);
  const remedies = await remediesAt(node);
  for (const line of [5, 7]) has(remedies, `raise the limit in ${path}, line ${line}.`);
  has(await answerToChange(node, 'limits', 'series: 9'), `Change it in ${path}, line 4`);
  has(await answerToChange(node, 'global', 'evaluation_interval: 5s'), `Change it in ${path}, line 1`);
  has(await answerToChange(node, 'rules/default/rules.yml/g', ''), `rule_files names in ${path}, line 2`);
  has(await timbala(['config', 'list', `--http-addr=${node.url}`]), `from --config-file (${path}, line 4)`);
  writeFileSync(`${path}.prom`, 'debug 1\n');
  const imported = await timbala(['import', `${path}.prom`, '--time=now', `--http-addr=${node.url}`]);
  has(imported, `remove that entry of drop in ${path}, line 14`);

  writeFileSync(path, ['# One more line.', ...settings].join('\n'));
  assert.equal((await fetch(`${node.url}/-/reload`, { method: 'POST' })).status, 200);
  has(await answerToNew(node, 'm'), `raise the limit in ${path}, line 6`);
});

test('a sample that is past its retention names the entry that applies', async (t) => {
  const path = fileWith(t, ['{}']);
  const node = await started(t, { 'config-file': path });
  await fill(node.url);
  await fetch(`${node.url}/internal/flush`, { method: 'POST' });
  writeFileSync(path, settings.join('\n'));
  await until(async () => (await entriesAt(node.url)).length > 0, 'the entries apply');
  const examples = (): string => node.log.lines.map(({ fields }) => fields['example']).join('\n');
  const old = writeBody([oneSample({ __name__: 'other', env: 'test' }, oldMs, 1)]);
  await until(async () => (await postWrite(node.url, old)).ok && examples().includes('retention'), 'it is refused');
  has(examples(), `lengthen that entry in ${path}, line 10`);
});

test('a member without the file names the member that has it', async (t) => {
  // A single node would refuse this entry, which is longer than --retention.
  const path = fileWith(t, settings.with(10, '      - {match: old, keep: 20y}'));
  const cluster = new TestCluster(await freePorts(3), [], (index) => (index === 0 ? { 'config-file': path } : {}));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  const other = cluster.at(2);
  const there = `, on the member ${cluster.names[0]}`;
  await until(async () => (await answerToNew(other, 'm')).includes(there), 'the member knows the file');
  has(await answerToNew(other, 'm'), `raise the limit in ${path}, line 5${there}`);
  await write(other, many('m', 50));
  has(await remediesAt(other), `raise the limit in ${path}, line 5${there}.`);
  has(await remediesAt(other), `remove the entry in ${path}, line 11${there}.`);
  has(await answerToChange(other, 'limits', 'series: 9'), `Change it in ${path}, line 4${there}`);
  has(await answerToChange(other, 'global', 'evaluation_interval: 5s'), `Change it in ${path}, line 1${there}`);
  assert.doesNotMatch(await answerToNew(cluster.at(0), 'm'), /on the member/);

  const recommission = { kind: 'cluster', action: 'recommission', node: '', isForced: false } as const;
  has(await runClusterCommand({ ...recommission, httpAddress: other.url }), 'was not leaving; nothing was changed');

  await cluster.at(0).node.close();
  await other.node.close();
  await cluster.startAgain(2);
  const unknown = 'below timbala.limits in the configuration file of the member that has set them';
  await until(
    async () => (await answerToNew(cluster.at(2), 'm')).includes(unknown),
    'it still does not name a command',
  );
});

test('a mistyped retention names the one member whose file has it, and sets the metric of the alert', async (t) => {
  const keeping = (time: string): string => `timbala: {limits: {retention: [{keep: ${time}}]}}`;
  const paths = [0, 1, 2].map(() => fileWith(t, [keeping('1y')]));
  const cluster = new TestCluster(await freePorts(3), [], (index) => ({ 'config-file': paths[index] ?? '' }));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  const { url } = cluster.at(0);
  const wrongPath = paths[1] ?? '';
  const gauge = async () =>
    /^timbala_retention_shortened (\d)/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1];
  await fill(url);
  for (const index of paths.keys()) await fetch(`${cluster.at(index).url}/internal/flush`, { method: 'POST' });
  assert.equal(await gauge(), '0');

  writeFileSync(wrongPath, keeping('1d'));
  const command = { kind: 'cluster', action: 'status', node: '', httpAddress: url, isForced: false } as const;
  const remedy = `correct "keep" in ${wrongPath}, line 1, on the member ${cluster.names[1]}`;
  await until(async () => (await remediesAt({ url })).includes(remedy), 'the member with the mistake is named');
  has(await runClusterCommand(command), remedy);
  assert.equal(await gauge(), '1');
  writeFileSync(wrongPath, keeping('1y'));
  await until(async () => (await gauge()) === '0', 'the mistake is undone');
});

test('a missing role names its line; the user of a tenant is sent to an operator, and a command to its log-in', async (t) => {
  const token = (name: string, rest: string): string =>
    `    - {name: ${name}, sha256: ${createHash('sha256').update(name).digest('hex')}, ${rest}}`;
  const web = fileWith(t, [
    'timbala:',
    '  tokens:',
    token('team', 'roles: [write], tenants: [team]'),
    token('grafana', 'roles: [read]'),
  ]);
  const path = fileWith(t, settings);
  const node = await started(t, { 'web-config-file': web, 'config-file': path });
  const as = (name: string): Record<string, string> => ({ authorization: `Bearer ${name}` });
  has(await answerToNew(node, 'm', as('grafana')), `add the role write to timbala.tokens in ${web}, line 4`);
  const labels = await fetch(`${node.url}/api/v1/labels`, { headers: as('team') });
  has(await labels.text(), 'ask an operator for the role read');
  await until(async () => (await answerToNew(node, 'm', as('team'))).includes('limit'), 'the limits apply');
  const refusal = await answerToNew(node, 'm', as('team'));
  has(refusal, 'ask an operator to raise the limit');
  assert(!refusal.includes(path), refusal);

  for (const action of ['status', 'decommission', 'recommission', 'remove'] as const) {
    await assert.rejects(
      runClusterCommand({ kind: 'cluster', action, node: 'a:1', httpAddress: node.url, isForced: false }),
      /401 LOG_IN_NEEDED.*to log in, give --key-file; or set TIMBALA_HTTP_ADDR=http:\/\/NAME:PASSWORD@127\.0\.0\.1:/,
    );
  }
});

test('a target over a limit names the line of that limit, in its job or in global', async (t) => {
  const server = createServer((_, response) => response.setHeader('content-type', 'text/plain').end('a 1\nb 1\nc 1\n'));
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const targets = `static_configs: [{targets: ['127.0.0.1:${(server.address() as AddressInfo).port}']}]`;
  const path = fileWith(t, [
    'global:',
    '  scrape_interval: 1s',
    '  sample_limit: 1',
    'scrape_configs:',
    `  - {job_name: inherits, ${targets}}`,
    `  - {job_name: own, ${targets},`,
    '     sample_limit: 2}',
  ]);
  const node = await started(t, { 'config-file': path, scrape: 'on' });
  const errors = async (): Promise<string[]> =>
    (await dataOf<{ activeTargets: { lastError: string }[] }>(node, 'targets')).activeTargets
      .flatMap(({ lastError }) => lastError || [])
      .sort();
  await until(async () => (await errors()).length === 2, 'both are scraped');
  assert.deepEqual(await errors(), [
    `3 samples are over the sample_limit of 1; raise it in ${path}, line 3`,
    `3 samples are over the sample_limit of 2; raise it in ${path}, line 7`,
  ]);
});

test('an Alertmanager that is down names its line', async (t) => {
  const path = fileWith(t, [
    'global: {evaluation_interval: 1s}',
    'rule_files: [rules.yml]',
    'alerting:',
    `  alertmanagers: [{static_configs: [{targets: ['${await freeAddress()}']}]}]`,
  ]);
  writeFileSync(join(path, '../rules.yml'), 'groups: [{name: g, rules: [{alert: A, expr: vector(1)}]}]');
  const node = await started(t, { 'config-file': path });
  await until(async () => (await remediesAt(node)).includes('Alertmanager'), 'an alert is not sent');
  has(await remediesAt(node), `correct its settings in ${path}, line 4.`);
});

test('an option from the environment is named by its variable, unless the command line overrides it', async () => {
  const environment = { TIMBALA_RETENTION: 'soon' };
  has(await timbala([], 2, environment), 'This node has --retention from the environment variable TIMBALA_RETENTION.');
  assert.doesNotMatch(await timbala(['--retention=later'], 2, environment), /TIMBALA_RETENTION/);
});

test('answers name the variable too, and backups tell what a shortened retention has left out', async (t) => {
  const directory = join(fileWith(t, []), '..');
  const start = async (environment: Record<string, string>): Promise<ServerProcess> => {
    const launch = await timbalaLaunch({ directory, environment });
    const commandArguments = launch.commandArguments.toSpliced(launch.commandArguments.indexOf('--retention'), 2);
    const server = await ServerProcess.start({ ...launch, commandArguments });
    t.after(() => server.kill());
    return server;
  };
  const backUp = ({ url }: Reached) => timbala(['backup', `--to=${directory}/backups`, `--http-addr=${url}`]);
  const restore = ({ url }: Reached) => timbala(['restore', `--from=${directory}/backups`, `--http-addr=${url}`]);
  const before = await start({});
  await fill(before.url);
  await fetch(`${before.url}/internal/flush`, { method: 'POST' });
  const wholeName = /Backup (\S+)/.exec(await backUp(before))?.[1];
  await before.stop();

  const node = await start({ TIMBALA_RETENTION: '2d', TIMBALA_HTTP_CORS_ORIGIN: 'http://own' });
  const note = 'This node has --retention from the environment variable TIMBALA_RETENTION.';
  has(
    await (await fetch(`${node.url}/api/v1/import/prometheus`, { method: 'POST', body: `m 1 ${oldMs}\n` })).text(),
    note,
  );
  has(await answerToChange(node, 'limits', 'retention: [{keep: 1y}]'), note);
  has(await answerToNew(node, 'm', { origin: 'http://other' }), 'variable TIMBALA_HTTP_CORS_ORIGIN');
  has(await (await fetch(`${node.url}/metrics`)).text(), '\ntimbala_retention_shortened 1');
  has(await backUp(node), `Backup ${wholeName} has them. If that is not intended`);
  assert.doesNotMatch(await backUp(node), /lacks/);
  await node.stop();

  const after = await start({});
  has(await restore(after), `restore with --backup=${wholeName}`);
  await backUp(after);
  assert.doesNotMatch(await restore(after), /lacks/);
  const listed = (await timbala(['backup', 'list', `--from=${directory}/backups`])).trim().split('\n');
  assert.deepEqual(
    listed.map((line) => line.includes('shortened retention')),
    [false, true, true, false],
  );
});
