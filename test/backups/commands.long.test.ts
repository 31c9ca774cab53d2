// The commands of docs/operating/backups.md that need no bucket, in the order of the page, between two single nodes.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { oneSample, postWrite, writeBody } from '../fixtures/server/node.ts';
import { command, type Replacements, Shell } from '../support/documented-commands.ts';
import type { ServerProcess } from '../support/processes.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import { startTimbala } from '../support/servers.ts';

const sampleMs = Date.parse('2024-01-31T13:00:00Z');
const shell = new Shell();
let first: ServerProcess;
let second: ServerProcess;

before(async () => {
  const start = (name: string): Promise<ServerProcess> => startTimbala({ directory: join(shell.directory, name) });
  [first, second] = await Promise.all([start('first'), start('second')]);
  for (const job of ['node', 'other']) await write(first, job);
});

after(async () => {
  await Promise.all([first.kill(), second.kill()]);
  shell.close();
});

const hostOf = ({ url }: ServerProcess): string => new URL(url).host;

const runWithPlace = (line: string, replacements: Replacements = {}): Promise<string> =>
  shell.run(line, { '/mnt/backups/timbala': join(shell.directory, 'backups'), ...replacements });

async function write({ url }: ServerProcess, job: string): Promise<void> {
  const answer = await postWrite(url, writeBody([oneSample({ __name__: 'node_load1', job }, sampleMs, 1)]));
  assert.equal(answer.status, 204);
}

async function jobsOf({ url }: ServerProcess): Promise<string> {
  const series = await new PrometheusApi(url).raw('node_load1[1h]', sampleMs);
  return series.map(({ metric }) => metric['job']).join();
}

test('a backup is made, listed and kept by a prune', async () => {
  const saved = await runWithPlace(command('timbala backup --to=/mnt/backups/timbala --http-addr'), {
    'node-1:9080': hostOf(first),
  });
  const [name] = /(?<=Backup )\S+(?= .* is complete)/.exec(saved) ?? assert.fail(saved);
  assert.match(await runWithPlace(command('timbala backup prune ')), /Removed 0 backups and 0 objects/);
  assert.match(await runWithPlace(command('timbala backup list ')), new RegExp(`^${name} +complete .*2024-01-31`));
});

test('a restore is tested', async () => {
  const trial = { 'trial:9080': hostOf(second) };
  assert.match(await runWithPlace(command('timbala backup verify ')), /are those that were saved/);
  await runWithPlace(command('timbala restore --from=/mnt/backups/timbala --start'), trial);
  assert.match(await runWithPlace(command('timbala compare /mnt/'), trial), /have the same samples/);
  await runWithPlace(command('timbala restore --from=/mnt/backups/timbala --http-addr'), {
    'new-1:9080': hostOf(second),
  });
  assert.equal(await jobsOf(second), 'node,other');
});

test('a wrong delete is undone for the chosen series', async () => {
  const deleted = await fetch(`${first.url}/api/v1/admin/tsdb/delete_series?match[]=node_load1`, { method: 'POST' });
  assert.equal(deleted.status, 204);
  await runWithPlace(command("timbala restore --from=/mnt/backups/timbala 'node_load1"), {
    'node-1:9080': hostOf(first),
  });
  assert.equal(await jobsOf(first), 'node');
});

test('a second site gets what it lacks', async () => {
  await write(first, 'third');
  await write(first, 'other');
  const sites = { 'site-a:9080': hostOf(first), 'site-b:9080': hostOf(second) };
  await shell.run(command('timbala sync '), sites);
  assert.match(await shell.run(command('timbala compare site-a'), sites), /have the same samples/);
  assert.equal(await jobsOf(second), 'node,other,third');
});

test('a new site continues the backups of the lost one', async () => {
  await first.kill();
  const saved = await runWithPlace(command('timbala backup --to=/mnt/backups/timbala --take-over'), {
    'new-1:9080': hostOf(second),
  });
  assert.match(saved, /is complete/);
});
