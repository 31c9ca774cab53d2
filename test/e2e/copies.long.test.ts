// The commands of docs/operating/copies.md, with real processes, beside the running cluster that the copies come from. After each
// step this cluster has its three members and all its samples.
import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, test } from 'node:test';
import { hourMs, minuteMs } from '../../src/base/index.ts';
import { askApi, nodeAt } from '../../src/client/index.ts';
import type { ClusterStatusPage } from '../../src/server/index.ts';
import { oneSample, postWrite, until, writeBody } from '../fixtures/server/node.ts';
import { command, Shell } from '../support/documented-commands.ts';
import { LocalCluster, LocalNode } from '../support/local-cluster.ts';
import { freeAddress, freePort } from '../support/ports.ts';
import { removeDirectory, temporaryDirectory } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';

const seriesCount = 400;
const sampleMs = Date.now() - 5 * hourMs;
const root = temporaryDirectory('copies');
const backupOf = (index: number): string => join(root, `backup-${index}`);
let original: LocalCluster;
let originalId = '';
const originalNode = (): LocalNode => original.nodes[0] ?? assert.fail('no node');

const post = (url: string, path: string): Promise<Response> => fetch(`${url}/api/v1/admin/${path}`, { method: 'POST' });
/** As a command on the node's machine, which is an admin by the secret in the data directory. */
const deleteOrders = (url: string): Promise<void> =>
  askApi(nodeAt(url), 'admin/tsdb/delete_series', new URLSearchParams({ 'match[]': 'orders_total' }));

async function statusOf(url: string): Promise<ClusterStatusPage | undefined> {
  return (await new PrometheusApi(url).get<ClusterStatusPage>('status/cluster', {}).catch(() => undefined))?.data;
}

/** Fails if the answer may be incomplete. */
async function countOrders(url: string): Promise<number> {
  const form = { query: 'count_over_time(orders_total[6h])', partial_response: 'false' };
  const { data, error } = await new PrometheusApi(url).call<{ result: unknown[] }>('query', form);
  return data?.result.length ?? assert.fail(error);
}

async function newAddresses(count: number): Promise<string[]> {
  const addresses = new Set<string>();
  while (addresses.size < count) addresses.add(await freeAddress());
  return [...addresses];
}

before(async () => {
  original = await LocalCluster.start({ directory: root, nodesCount: 3 });
  const { url } = originalNode();
  const series = Array.from({ length: seriesCount }, (_, shop) =>
    oneSample({ __name__: 'orders_total', shop: `${shop}` }, sampleMs, 1),
  );
  assert.equal((await postWrite(url, writeBody(series))).status, 204);
  const isCalm = await original.until(minuteMs, (all) =>
    all.every(({ marks, members }) => marks.dueCount === 0 && members.every(({ mayHoldAlone }) => !mayHoldAlone)),
  );
  assert.ok(isCalm);
  originalId = (await statusOf(url))?.clusterId ?? '';
  for (const [index, node] of original.nodes.entries()) {
    const { data } = (await (await post(node.url, 'tsdb/snapshot')).json()) as { data: { name: string } };
    renameSync(join(node.directory, 'data', 'snapshots', data.name), backupOf(index));
  }
});

afterEach(async () => {
  for (const { url } of original.nodes) {
    const status = await statusOf(url);
    assert.deepEqual(
      status?.members.map(({ name, state }) => `${name} ${state}`).sort(),
      original.nodes.map(({ gossipAddress }) => `${gossipAddress} active`).sort(),
    );
    assert.deepEqual(status.losses, []);
    assert.ok((status.retentionMs ?? 0) > 1000 * hourMs);
    assert.equal(await countOrders(url), seriesCount);
  }
});

after(async () => {
  await original.kill();
  removeDirectory(root);
});

test('a cluster is restored at new addresses, although one copy is missing', async (t) => {
  const shell = new Shell();
  t.after(() => shell.close());
  const addresses = await newAddresses(3);
  const start = async (address: string, index: number): Promise<string> => {
    const directory = { '/var/lib/timbala': join(shell.directory, `${index}`) };
    if (index > 0)
      await shell.run(command('cp -a /mnt/backup/node-2/'), { '/mnt/backup/node-2': backupOf(index), ...directory });
    return shell.start(
      command('timbala --data-directory=/var/lib/timbala --peers=10.1.0.1'),
      { ...directory, '10.1.0.1,10.1.0.2,10.1.0.3': addresses.join(), '--key-file=timbala.key': '' },
      { TIMBALA_GOSSIP_BIND_ADDR: address, TIMBALA_RETENTION: '30d' },
    );
  };
  const urls = await Promise.all(addresses.map(start));
  const ids = new Set<string | undefined>();
  for (const url of urls) {
    assert.equal(await countOrders(url), seriesCount);
    ids.add((await statusOf(url))?.clusterId);
  }
  assert.ok(ids.size === 1 && !ids.has(originalId), [...ids].join());
  await deleteOrders(urls[0] ?? '');
  assert.equal(await countOrders(urls[1] ?? ''), 0);
});

test('a copy that waits for a peer says so, and names the way out', async (t) => {
  const directory = join(root, 'waiting');
  cpSync(backupOf(0), join(directory, 'data'), { recursive: true });
  const peers = await newAddresses(1);
  const node = await LocalNode.prepare({ label: 'waiting', directory, gossipPort: await freePort(), peers });
  t.after(() => node.kill());
  await node.spawn();
  const reason = new RegExp(`is a copy from cluster ${originalId}.*take them out of --peers`);
  await until(async () => reason.test((await statusOf(node.url))?.underWay.join() ?? ''), 'the status has the reason');
});

test('a copy is opened alone, to get back a metric that was deleted by mistake', async (t) => {
  const shell = new Shell();
  t.after(() => shell.close());
  const { url } = originalNode();
  await deleteOrders(url);
  assert.equal(await countOrders(url), 0);
  const directory = { '/var/tmp/timbala-copy': join(shell.directory, 'copy') };
  const [gossip = ''] = await newAddresses(1);
  const http = await freeAddress();
  await shell.run(command('cp -a /mnt/backup/node-1 '), { '/mnt/backup/node-1': backupOf(0), ...directory });
  const copyUrl = await shell.start(
    command('timbala --data-directory=/var/tmp/timbala-copy'),
    { ...directory, '127.0.0.1:17946': gossip, '127.0.0.1:19080': http },
    { TIMBALA_HTTP_BIND_ADDR: http },
  );
  const status = await statusOf(copyUrl);
  assert.notEqual(status?.clusterId, originalId);
  assert.match(status?.underWay.join() ?? '', /restored from copies of at most 1 of the 3 members/);
  await shell.run(command('timbala export orders_total '), { '127.0.0.1:19080': http });
  await shell.run(command('timbala import orders.jsonl.gz '), { '10.0.0.1:9080': new URL(url).host });
  await deleteOrders(copyUrl);
});
