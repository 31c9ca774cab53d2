// The configuration file on a whole node: one verdict, all or nothing, and the ways to ask for a reload.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { NodeStatusPage, StorageStatusPage } from '../../src/api/index.ts';
import { dayMs } from '../../src/base/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { startTestNode, type TestNode, until } from '../fixtures/server/node.ts';
import { timbala } from '../backups/support.ts';
import { entriesAt } from '../node/old-samples.ts';
import { groupsAt, Scratch } from '../rules/support.ts';
import { freePorts } from '../support/ports.ts';
import { countOf, run, start, writeAged } from './support.ts';

const scratch = new Scratch();

async function reload({ url }: TestNode, headers = {}): Promise<string> {
  const answer = await fetch(`${url}/-/reload`, { method: 'POST', headers });
  return `${answer.status} ${await answer.text()}`.trim();
}

async function page<Page>({ url }: TestNode, name: string): Promise<Page> {
  return ((await (await fetch(`${url}/api/v1/status/${name}`)).json()) as { data: Page }).data;
}
const problemsAt = async (node: TestNode): Promise<string> =>
  (await page<NodeStatusPage>(node, 'node')).problems.map(({ what }) => what).join('\n');

test('a mistyped retention hides samples, and its revert has brought them back when the reload answers', async (t) => {
  const mistyped = { timbala: { limits: { retention: [{ match: '{env!="prod"}', keep: '7d' }], drop: ['sales'] } } };
  const options = { 'config-file': scratch.write('revert.yml', {}) };
  const node = await start(t, options);
  await writeAged(node, 'sales', 100, 0);
  for (const [content, expected] of [
    [mistyped, 1],
    [{}, 2],
    [mistyped, 1],
  ] as const) {
    scratch.write('revert.yml', content);
    assert.deepEqual([await reload(node), await countOf(node, 'sales')], ['200', expected]);
  }
  await node.node.close();
  const again = await start(t, {}, node.disk);
  await writeAged(again, 'sales', 50);
  assert.equal(await countOf(again, 'sales'), 3);
});

test('in a cluster, a revert at one member ends the limits for all, and needs no restart of the others', async (t) => {
  const limits = { timbala: { limits: { retention: [{ keep: '7d' }] } } };
  const files = [limits, limits, {}].map((content, index) => scratch.write(`member-${index}.yml`, content));
  const ports = await freePorts(3);
  const cluster = new TestCluster(ports, [], (index) => ({ 'config-file': files[index] ?? '' }));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  const haveEntries = (count: number) => async (): Promise<boolean> =>
    (await Promise.all(cluster.nodes.map(({ url }) => entriesAt(url)))).every(({ length }) => length === count);
  await until(haveEntries(1), 'the entry is in force');
  assert.equal(await reload(cluster.at(2)), '200');
  assert.match(await run('config list', cluster.at(2)), /^limits/);
  assert.equal(await reload(cluster.at(1)), '200');
  scratch.write('member-0.yml', {});
  assert.equal(await reload(cluster.at(0)), '200');
  await until(haveEntries(0), 'the entry has ended');
  assert.equal(await reload(cluster.at(1)), '200');
  assert.equal(await run('config list', cluster.at(1)), 'There are no stored settings.\n');
});

test('a refused file changes nothing, and the check, the reload and the start name the same mistake', async (t) => {
  const fileOf = (name: string, after: string, more = {}): string =>
    scratch.write('whole/c.yml', { rule_files: [name], timbala: { bucket: { url: 'old', after, ...more } } });
  scratch.write('whole/good.yml', { groups: [{ name: 'g', rules: [{ alert: 'A', expr: 'up' }] }] });
  scratch.write('whole/other.yml', { groups: [{ name: 'other', rules: [] }] });
  scratch.write('whole/bad.yml', { groups: [{ name: 'g', rules: [{ alert: 'A', expr: 'up ==' }] }] });
  scratch.write('whole/large.yml', { groups: [{ name: 'g', labels: { a: 'x'.repeat(2 ** 20) }, rules: [] }] });
  scratch.write('whole/keys', 'aws_access_key_id = only');
  const path = fileOf('good.yml', '1y');
  const node = await start(t, { 'config-file': path });
  const server = { endpoint: 'http://127.0.0.1:1' };
  const mistakes = [
    ['bad.yml', {}, /bad\.yml, line \d+: group "g"/, 'stops'],
    ['other.yml', { url: 'metrics/old', ...server }, /is a directory on this machine.*s3:\/\/BUCKET/, 'stops'],
    [
      'other.yml',
      { url: 's3://b', ...server, credentials_file: 'keys' },
      /keys has no AWS_SECRET_ACCESS_KEY/,
      'starts',
    ],
    ['large.yml', {}, /more than 1 MiB/, 'starts'],
  ] as const;
  for (const [rules, more, expected, outcome] of mistakes) {
    fileOf(rules, '1d', more);
    const mistake = (await run(`config check ${path}`)).replace('failed: ', '');
    assert.match(mistake, expected);
    assert.equal(await reload(node), `500 failed to reload config: ${mistake}`);
    assert.equal((await page<StorageStatusPage>(node, 'storage')).bucket?.afterMs, 365 * dayMs);
    assert.deepEqual(
      (await groupsAt(node.url)).map(({ name }) => name),
      ['g'],
    );
    if (outcome === 'stops')
      await assert.rejects(startTestNode(undefined, { 'config-file': path }), { message: mistake });
    else assert.ok((await problemsAt(await start(t, { 'config-file': path }))).includes(mistake));
  }
  assert.equal(existsSync(join(scratch.directory, 'whole/metrics')), false);
});

test("a bucket's settings beside a folder that is in use are only a warning", async (t) => {
  scratch.write('used/old/object', '');
  const path = scratch.write('used/c.yml', { timbala: { bucket: { url: 'old', region: 'eu-west-1' } } });
  assert.match(await run(`config check ${path}`), /A setting has no effect: .*is a directory on this machine[^]*\.\n$/);
  assert.match(await problemsAt(await start(t, { 'config-file': path })), /no effect: .*is a directory/);
});

test("commands refuse a bucket's options beside a new folder, but not its variables", async (t) => {
  const { url } = await start(t);
  const words = ['backup', `--to=${join(scratch.directory, 'saved')}`, `--http-addr=${url}`];
  const option = '--s3-endpoint=http://127.0.0.1:1';
  assert.match(await timbala([...words, option], 1), /^COMMAND_INVALID: .*saved is a directory on this machine/);
  assert.equal(existsSync(join(scratch.directory, 'saved')), false);
  assert.doesNotMatch(await timbala(words, 0, { AWS_REGION: 'eu-west-1' }), /no effect/);
  assert.match(await timbala([...words, option]), /the --s3-… flags have no effect/);
});

test('a reload needs the role admin, and reads the web configuration even if the other file has a mistake', async (t) => {
  const tokenOf = (name: string, role: string): object => ({
    name,
    sha256: createHash('sha256').update(name).digest('hex'),
    roles: [role],
  });
  const webFile = (...tokens: object[]): string => scratch.write('web.yml', { timbala: { tokens } });
  const node = await start(t, {
    'config-file': scratch.write('both.yml', {}),
    'web-config-file': webFile(tokenOf('old', 'admin'), tokenOf('team', 'rules')),
  });
  const by = (name: string): Promise<string> => reload(node, { authorization: `Bearer ${name}` });
  assert.match(await by('team'), /^403/);
  webFile(tokenOf('new', 'admin'), tokenOf('team', 'admin'));
  scratch.write('both.yml', '[');
  await assert.rejects(node.node.reload(), /CONFIG_FILE/);
  assert.match(await by('old'), /^401/);
  scratch.write('web.yml', 'timbala: [');
  assert.match(await by('new'), /^500 .*WEB_CONFIG.*\nCONFIG_FILE/);
});

test("Prometheus's YAML is taken by Mimir's API and by config set", async (t) => {
  const node = await start(t);
  const group = 'name: g\rlimit: 1_000\rrules:\r- alert: A\r  expr: "up\r  == 0"# why\r-\r';
  assert.equal((await fetch(`${node.url}/config/v1/rules/n`, { method: 'POST', body: group })).status, 202);
  assert.equal(
    await run('config get rules/default/n/g', node),
    'name: g\nlimit: 1000\nrules:\n  - alert: A\n    expr: up == 0\n',
  );
  await run(`config set limits ${scratch.write('limits.yml', 'drop: [\r\nsales\r\n]# why\r\n')}`, node);
  assert.equal(await run('config get limits', node), 'drop: [\r\nsales\r\n]# why\r\n');
  await run(`config set global ${scratch.write('global.yml', 'external_labels: {a: "it\\\'s"}')}`, node);
  assert.equal(await run('config get global', node), `external_labels: {a: "it\\'s"}`);
});
