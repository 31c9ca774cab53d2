// One walk through the program that users run, the bundle, with each of its main features once. Most other tests of `npm test` load the
// sources, and can't see what breaks only in the bundle.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { hourMs } from '../src/base/index.ts';
import { oneSample, until } from './fixtures/server/node.ts';
import { timbala, urlOf, write } from './backups/support.ts';
import { openBrowser, WatchedPage } from './interface/watched-page.ts';
import { LocalCluster } from './support/local-cluster.ts';
import { removeDirectory, type ServerProcess, temporaryDirectory } from './support/processes.ts';
import { startTimbala } from './support/servers.ts';

const directory = temporaryDirectory('walk');
const backups = join(directory, 'backups');
const sampleMs = Date.now() - hourMs;
const rules = {
  groups: [{ name: 'shop', interval: '1s', rules: [{ record: 'twice', expr: '2 * max_over_time(orders[2h])' }] }],
};
const start = (): Promise<ServerProcess> =>
  startTimbala({ directory: join(directory, 'node'), config: 'rule_files: [../rules.yml]\n' });

let node: ServerProcess;
let cluster: LocalCluster | undefined;

before(async () => {
  writeFileSync(join(directory, 'rules.yml'), JSON.stringify(rules));
  node = await start();
});

after(async () => {
  await Promise.all([node.kill(), cluster?.kill()]);
  removeDirectory(directory);
});

/** The latest value of a metric. */
async function valueOf(url: string, metric: string): Promise<string | undefined> {
  const response = await fetch(`${url}/api/v1/query?query=last_over_time(${metric}[2h])`);
  assert.equal(response.status, 200, await response.clone().text());
  const { data } = (await response.json()) as { data: { result: { value: [number, string] }[] } };
  return data.result[0]?.value[1];
}

test('a written sample is found, also after the node was killed', async () => {
  await write(node.url, oneSample({ __name__: 'orders', shop: 'north' }, sampleMs, 21));
  assert.equal(await valueOf(node.url, 'orders'), '21');
  await node.kill();
  node = await start();
  assert.equal(await valueOf(node.url, 'orders'), '21');
});

test('a rule of the configuration file records its result', () =>
  until(async () => (await valueOf(node.url, 'twice')) === '42', 'the rule has a result'));

test('the routes that serve files of the program answer', async () => {
  for (const path of ['/', '/api/v1/openapi.yaml', '/metrics'])
    assert.equal((await fetch(node.url + path)).status, 200, path);
});

test('a page in a browser draws the sample', async (t) => {
  const browser = await openBrowser();
  if (!browser) return t.skip('SKIPPED, NOT PROVED: no Chromium on PATH or in TIMBALA_TEST_CHROMIUM');
  t.after(() => browser.close());
  const site = await WatchedPage.open(browser, `${node.url}/query?g0.expr=orders&g0.tab=graph&g0.range_input=2h`);
  await site.page.locator('.legend li', { hasText: 'north' }).waitFor();
  await site.close();
});

test('a backup of the node is restored into a cluster, which answers and stores without one member', async () => {
  await timbala(['backup', `--to=${backups}`, `--http-addr=${node.url}`]);
  assert.equal((await node.stop()).code, 0);
  cluster = await LocalCluster.start({ directory: join(directory, 'cluster'), nodesCount: 3 });
  await timbala(['restore', `--from=${backups}`, `--http-addr=${urlOf(cluster)}`]);
  await cluster.nodes[0]?.kill();
  await write(urlOf(cluster, 1), oneSample({ __name__: 'returns' }, sampleMs, 3));
  assert.equal(await valueOf(urlOf(cluster, 2), 'orders'), '21');
  assert.equal(await valueOf(urlOf(cluster, 2), 'returns'), '3');
});
