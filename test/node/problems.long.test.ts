// The problems of all members, in clusters whose members differ.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { ProblemsPage } from '../../src/api/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { until } from '../fixtures/server/node.ts';
import { quickGroup, Scratch } from '../rules/support.ts';
import { lastReleaseVersion, release } from '../support/last-release.ts';
import { LocalNode } from '../support/local-cluster.ts';
import { freePorts } from '../support/ports.ts';
import { dataOf } from './limits-support.ts';

const scratch = new Scratch();

test('the problems of all members are listed, also those of the last release', async (t) => {
  const ports = await freePorts(3);
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const nodes = await Promise.all(
    ports.map((gossipPort, index) =>
      LocalNode.prepare({
        label: `${index}`,
        directory: join(scratch.directory, `${index}`),
        gossipPort,
        peers,
        checkout: index === 2 ? release(lastReleaseVersion) : undefined,
      }),
    ),
  );
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  await Promise.all(nodes.map((node) => node.spawn()));
  await Promise.all(nodes.map((node) => node.ready(120_000)));
  const [a] = nodes as [LocalNode];
  const pageOf = (): Promise<ProblemsPage> => dataOf(a, 'status/problems');
  // A cluster that has just been founded still makes copies.
  const settled = { problems: [], earlierNodes: [] };
  await until(async () => isDeepStrictEqual(await pageOf(), settled), 'there is no problem');

  const body = JSON.stringify(quickGroup([{ alert: 'Always', expr: 'vector(1)' }], 'watch'));
  assert.equal((await fetch(`${a.url}/config/v1/rules/own`, { method: 'POST', body })).status, 202);
  const listed = async (): Promise<string[]> => (await pageOf()).problems.flatMap(({ nodes: names }) => names);
  await until(async () => (await listed()).length === 3, 'all members have the problem');
  assert.deepEqual((await listed()).toSorted(), peers.toSorted());
  // Members share an entry if they offer the same remedy, whose words may differ between releases.
  const { problems } = await pageOf();
  assert.ok(problems.some(({ nodes: names }) => peers.slice(0, 2).every((peer) => names.includes(peer))));
  for (const { what } of problems) assert.match(what, /There are alerting rules, but no Alertmanager is configured/);
});

test('a member without authentication is a problem if another member has it', async (t) => {
  const path = join(scratch.directory, 'web.yml');
  writeFileSync(path, 'basic_auth_users: {alice: $2y$10$X0h1gDsPszWURQaxFh.zoubFi6DXncSjhoQNJgRrnGs7EsimhC7zG}');
  const cluster = new TestCluster(await freePorts(2), [], (index) => (index === 0 ? { 'web-config-file': path } : {}));
  t.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  const named = async (): Promise<unknown> => {
    const { problems } = await dataOf<ProblemsPage>(cluster.at(1), 'status/problems');
    return problems.find(({ what }) => what.includes('no authentication'))?.nodes;
  };
  await until(async () => isDeepStrictEqual(await named(), [cluster.names[1]]), 'the open member is named');
});
