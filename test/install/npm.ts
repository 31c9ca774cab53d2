// The npm package of a release, and the one that npm makes of a git URL.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../support/documented-commands.ts';
import { newFolder, releaseFile, repository, run, startWriteQueryStop } from './shell.ts';

test('npm install of the package', async () => {
  const folder = newFolder('package');
  run(folder, command('npm install timbala-').replace(/timbala-\S+/, releaseFile(/(?<!-chart)\.tgz$/)));
  assert.ok(existsSync(join(folder, 'node_modules/timbala/deploy/timbala.schema.json')));
  await startWriteQueryStop(folder, command('npx timbala ').replace('/var/lib/timbala', 'data').split(' '));
});

test('npm install from git', async () => {
  const folder = newFolder('git');
  run(folder, `npm install git+${repository}`);
  await startWriteQueryStop(folder, ['npx', 'timbala', '--data-directory=data']);
});
