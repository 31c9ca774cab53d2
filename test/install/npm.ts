// The npm package of a release, and the one that npm makes of a git URL.
import { test } from 'node:test';
import { newFolder, releaseFile, repository, run, startWriteQueryStop } from './shell.ts';

test('npm install of the package', async () => {
  const folder = newFolder('package');
  run(folder, `npm install ${releaseFile(/(?<!-chart)\.tgz$/)}`);
  await startWriteQueryStop(folder, ['npx', 'timbala', '--data-directory=data']);
});

test('npm install from git', async () => {
  const folder = newFolder('git');
  run(folder, `npm install git+${repository}`);
  await startWriteQueryStop(folder, ['npx', 'timbala', '--data-directory=data']);
});
