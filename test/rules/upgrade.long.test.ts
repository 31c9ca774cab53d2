// A cluster of the last release that scrapes and alerts is upgraded member by member. Its series and its alerts go on.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { secondMs } from '../../src/base/index.ts';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { dataAt, eventually, serve, textType } from '../scrape/support.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { Scratch, valuesAt } from './support.ts';

test('a rolling upgrade keeps the labels of scraped series, and since when an alert is active', async (t) => {
  const address = await serve(t, (_, response) => response.writeHead(200, textType).end('load 9\n'));
  const scratch = new Scratch();
  const rules = [{ alert: 'Loaded', expr: 'load > 2', for: '1h' }];
  const file = scratch.write('prometheus.yml', {
    global: {
      scrape_interval: '1s',
      evaluation_interval: '1s',
      rule_query_offset: '2s',
      external_labels: { site: 'north' },
    },
    rule_files: [scratch.write('rules.yml', { groups: [{ name: 'g', rules }] })],
    scrape_configs: [{ job_name: 'node', static_configs: [{ targets: [address] }] }],
  });
  const ports = await freePorts(3);
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const start = async (gossipPort: number, checkout?: string): Promise<LocalNode> => {
    const label = `${gossipPort}`;
    const extraArguments = ['--scrape=on', `--config-file=${file}`];
    const directory = join(scratch.directory, label);
    const node = await LocalNode.prepare({ label, directory, gossipPort, peers, checkout, extraArguments });
    t.after(() => node.kill());
    await node.spawn();
    await node.ready(120 * secondMs);
    return node;
  };
  const earlier = release(lastReleaseVersion);
  const nodes = await Promise.all(ports.map((port) => start(port, earlier)));
  const lasting = async (url: string): Promise<unknown> => {
    const nowSeconds = Date.now() / secondMs;
    for (const name of ['load', 'ALERTS_FOR_STATE'])
      await eventually(async () =>
        assert.equal((await valuesAt(url, `timestamp(${name}) > ${nowSeconds}`)).length, 1, name),
      );
    return [await dataAt(url, 'series?match[]=load'), await valuesAt(url, 'ALERTS_FOR_STATE')];
  };
  const before = await lasting(nodes[0]?.url ?? '');

  for (const [index, port] of ports.entries()) {
    await nodes[index]?.stop();
    const { url } = await start(port);
    assert.deepEqual(await lasting(url), before, `after ${index + 1} members`);
    // Owners of the last release may know neither the operator nor which pods are copies.
    assert.deepEqual(await valuesAt(url, 'sum(load bitand 1)'), [1]);
    const pods = ['main-0', 'main-1', 'main-shard-1-0', 'main-shard-1-1'].map((pod) =>
      oneSample({ __name__: 'carts', prometheus: 'ns/main', prometheus_replica: `prometheus-${pod}` }, Date.now(), 1),
    );
    assert.ok((await postWrite(url, writeBody(pods))).ok);
    assert.deepEqual(await valuesAt(url, 'sum(carts)'), [2]);
    if (index === ports.length - 1) {
      await eventually(async () => assert.deepEqual(await dataAt(url, 'label/rule_group/values'), ['g']));
      assert.deepEqual(await lasting(url), before, 'with the new version');
    }
  }
});
