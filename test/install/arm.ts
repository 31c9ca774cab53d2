// `npm run trial -- arm`: the executable for ARM64 under qemu-user, on the data of one for x86-64, and back. The emulator runs ARM's
// instructions with the memory order of its host, so this says nothing about races between threads.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { dayMs, hourMs, minuteMs } from '../../src/base/index.ts';
import { dataAt } from '../scrape/support.ts';
import { repositoryRoot } from '../support/servers.ts';
import { type InstalledNode, newFolder, run, shellEnvironment, start } from './shell.ts';

const folder = newFolder('arm');
const firstMs = Math.floor(Date.now() / dayMs) * dayMs - dayMs;
const queries = [
  'reading',
  'sum by (rack) (rate(reading{host=~"h1.*"}[10m]))',
  'quantile_over_time(0.9, reading[1h])',
  'stddev(ln(reading)) + sum(sin(reading))',
  'count(reading)',
];

async function post({ url }: InstalledNode, path: string, body = ''): Promise<void> {
  const response = await fetch(url + path, { method: 'POST', body });
  assert.ok(response.ok, await response.text());
}

function writeHour(node: InstalledNode, hour: number): Promise<void> {
  const lines = Array.from({ length: 50 * 60 }, (_, index) => {
    const host = index % 50;
    const minute = 60 * hour + Math.floor(index / 50);
    const value = host % 2 ? 1 + minute * host : Math.sqrt(2 + minute * host);
    return `reading{host="h${host}",rack="${host % 4}"} ${value} ${firstMs + minute * minuteMs}\n`;
  });
  return post(node, '/api/v1/import/prometheus', lines.join(''));
}

async function answersOf({ url }: InstalledNode, hoursCount: number): Promise<unknown[]> {
  const first = firstMs / 1000;
  const last = (firstMs + 4 * hourMs) / 1000;
  const total = await dataAt(url, `query?query=sum(count_over_time(reading[1d]))&time=${last}`);
  assert.partialDeepStrictEqual(total, { result: [{ value: [last, `${3000 * hoursCount}`] }] });
  const range = `start=${first}&end=${last}&step=60`;
  return Promise.all(queries.map((query) => dataAt(url, `query_range?query=${encodeURIComponent(query)}&${range}`)));
}

test('ARM64 and x86-64 read the data files and the WAL of each other, and give the same answers', async () => {
  assert.equal(process.arch, 'x64');
  run(repositoryRoot, `npm run release -- --trial ${join(folder, 'release')} arm64`);
  run(folder, `tar -xzf ${globSync(join(folder, 'release/*-linux-arm64.tar.gz')).join()} --strip-components=1`);
  const launch = (...program: string[]): Promise<InstalledNode> =>
    start(
      folder,
      [...program, '--data-directory=data', '--memory=1GiB', '--allow-anonymous=admin'],
      shellEnvironment({ XDG_CACHE_HOME: folder }),
    );
  const onIntel = () => launch(process.execPath, join(repositoryRoot, 'scripts/timbala.mjs'));
  const onArm = () => launch('qemu-aarch64', '-L', '/usr/aarch64-linux-gnu', join(folder, 'timbala'));

  let node = await onIntel();
  for (const [turn, next] of [onArm, onIntel].entries()) {
    await writeHour(node, 2 * turn);
    for (const work of ['flush', 'compact']) await post(node, `/internal/${work}`);
    await writeHour(node, 2 * turn + 1);
    const expected = await answersOf(node, 2 * turn + 2);
    await node.stop();
    node = await next();
    assert.deepEqual(await answersOf(node, 2 * turn + 2), expected);
  }
  await node.stop();
});
