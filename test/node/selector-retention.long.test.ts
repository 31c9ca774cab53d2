// Retention by selector in a cluster, and beside backups, restores and tenants with the real commands.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { hashSync } from 'bcryptjs';
import type { StorageStatusPage } from '../../src/api/index.ts';
import { dayMs, present } from '../../src/base/index.ts';
import { decodeRetention, encodeRetention } from '../../src/model/index.ts';
import { TestCluster } from '../fixtures/server/cluster.ts';
import { oneSample, postWrite, startTestNode, until, writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { StateFiles } from '../../src/storage/index.ts';
import { SimDisk } from '../../sim/disk.ts';
import { Shell } from '../support/documented-commands.ts';
import { freePorts } from '../support/ports.ts';
import { data, fill, nowMs, oldEnvs, setLimits, short, skippedAt } from './old-samples.ts';

const shell = new Shell();
after(() => shell.close());

const ago = (days: number): number => nowMs - days * dayMs;
/** The oldest lie more than a window of 32 days before the others, so that they have their own part on any date. */
const samples = writeBody(
  ['test', 'prod'].flatMap((env) => [80, 40, 0].map((days) => oneSample({ __name__: 'm', env }, ago(days), 1))),
);

async function countAt(url: string, headers: Record<string, string> = {}): Promise<number> {
  const answer = await fetch(`${url}/api/v1/query?query=sum(count_over_time(m[90d]))`, { headers });
  return Number(JSON.parse(await answer.text()).data.result[0]?.value[1] ?? 0);
}

function runSetLimits(url: string, text: string): Promise<string> {
  writeFileSync(join(shell.directory, 'limits.yml'), text);
  return shell.run(`timbala config set limits limits.yml --yes`, {}, { TIMBALA_HTTP_ADDR: url });
}

test('a backup has what is hidden and not what is removed, and a restore brings that back once the entry is gone', async (context) => {
  let { node, url, disk } = await startTestNode();
  context.after(() => node.close());
  await node.ready;
  await postWrite(url, samples);
  await shell.run(`timbala backup --to=before --http-addr=${url}`);
  await runSetLimits(url, `retention: [{match: '{env="test"}', keep: 30d}]`);
  await until(async () => (await countAt(url)) === 4, 'two samples are hidden');

  // As if the older of the two had rested.
  await node.close();
  const files = new StateFiles(disk, () => undefined, '.');
  const saved = decodeRetention(present(files.load('horizons'), 'the file'));
  files.save(
    'horizons',
    encodeRetention({ ...saved, entries: saved.entries.map((entry) => ({ ...entry, removedBeforeMs: ago(45) })) }),
  );
  ({ node, url, disk } = await startTestNode(disk));
  await node.ready;
  await shell.run(
    `timbala backup --to=during --http-addr=${url} && timbala backup verify --read --from=during && timbala compare during ${url}`,
  );
  await fetch(`${url}/internal/compact`, { method: 'POST' });
  assert.match(
    await shell.run(`timbala restore --from=before --http-addr=${url}`),
    /has retention by selector, which may hide samples/,
  );
  assert.equal(await countAt(url), 4);

  await shell.run(`timbala config remove limits --http-addr=${url}`);
  await until(async () => (await countAt(url)) === 5, 'the hidden sample is back');
  await shell.run(`timbala compare during ${url} && timbala restore --from=before --http-addr=${url}`);
  assert.equal(await countAt(url), 6);
});

test("a tenant's entry hides only its series, and only operators see it", async (context) => {
  const token = (name: string, rest: string): string =>
    `{name: ${name}, sha256: ${createHash('sha256').update(`secret-of-${name}`).digest('hex')}, ${rest}}`;
  const tokens = [
    token('operator', 'roles: [read, write, admin]'),
    token('reader', 'roles: [read]'),
    token('shop', 'roles: [read, write], tenants: [shop]'),
  ];
  const webFile = join(shell.directory, 'web.yml');
  writeFileSync(
    webFile,
    `basic_auth_users: {root: '${hashSync('secret', 4)}'}\ntimbala: {roles: {root: [admin]}, tokens: [${tokens.join()}]}`,
  );
  const { node, url } = await startTestNode(undefined, { 'web-config-file': webFile });
  context.after(() => node.close());
  await node.ready;
  const as = (name: string): Record<string, string> => ({ authorization: `Bearer secret-of-${name}` });
  const set = (text: string): Promise<string> => runSetLimits(url.replace('//', '//root:secret@'), text);
  const counts = async (): Promise<string> => `${await countAt(url, as('reader'))} ${await countAt(url, as('shop'))}`;
  for (const name of ['operator', 'shop'])
    assert.equal((await postWrite(url, samples, { ...writeHeaders, ...as(name) })).status, 204);

  assert.match(
    await set(`tenants: {shop: {retention: [{match: '{env=~"test|unseen"}', keep: 45d}]}}`),
    /tenant shop, kept for 45d: hides the samples of 1 series/,
  );
  await until(async () => (await counts()) === '6 5', 'the tenant loses a sample');
  const storage = async (name: string): Promise<string> =>
    (await fetch(`${url}/api/v1/status/storage`, { headers: as(name) })).text();
  assert.deepEqual(
    [(await storage('operator')).includes('unseen'), (await storage('reader')).includes('unseen')],
    [true, false],
  );
  assert.equal(
    (await fetch(`${url}/api/v1/admin/retention/preview?before=${nowMs / 1000}`, { headers: as('reader') })).status,
    403,
  );

  assert.match(
    await set('{retention: [{keep: 45d}], tenants: {default: {retention: [{keep: 30d}]}}}'),
    /^all series, kept for 45d: hides the samples of 3 series/m,
  );
  await until(async () => (await counts()) === '2 4', 'both lose samples');
});

test('a node that has lost its disk gets the hidden samples, and shows them when the entry is gone', async (context) => {
  const cluster = new TestCluster(await freePorts(3));
  context.after(() => cluster.close());
  await cluster.start();
  await cluster.ready();
  const everywhere = (envs: string): Promise<void> =>
    until(
      async () =>
        isDeepStrictEqual(await Promise.all(cluster.nodes.map(({ url }) => oldEnvs(url))), [[envs], [envs], [envs]]),
      envs,
    );
  await fill(cluster.at(0).url);
  assert.equal((await setLimits(cluster.at(0).url, short)).status, 200);
  await everywhere('prod');
  assert.match(await skippedAt(cluster.at(1)), /^OUT_OF_BOUNDS_OLD /);

  await cluster.at(2).node.close();
  await cluster.startAgain(2, new SimDisk());
  await cluster.ready();
  await everywhere('prod');
  await until(async () => {
    const { head, parts } = await data<StorageStatusPage>(cluster.at(2).url, 'status/storage');
    return head.samplesCount + parts.samplesCount >= 3 * 2 * 288;
  }, 'all samples are copied');
  assert.equal((await setLimits(cluster.at(2).url, '')).status, 200);
  await everywhere('prod,test');
});
