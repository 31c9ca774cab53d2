// A clone, installed as it is on a server.
import { test } from 'node:test';
import { newFolder, repository, run, shellEnvironment, startWriteQueryStop } from './shell.ts';

test('npm ci --omit=dev', async () => {
  const folder = newFolder('omit-dev');
  run(folder, `git clone --quiet ${repository} .`);
  // The other installations may share the kernels of this checkout.
  run(folder, 'npm ci --omit=dev', shellEnvironment({ KERNEL_CACHE: '' }));
  await startWriteQueryStop(folder, ['npm', 'start', '--', '--data-directory=data']);
});

test('npm ci with NODE_ENV=production', async () => {
  const folder = newFolder('production');
  run(folder, `git clone --quiet ${repository} .`);
  run(folder, 'npm ci', shellEnvironment({ NODE_ENV: 'production' }));
  await startWriteQueryStop(folder, ['npm', 'start', '--', '--data-directory=data']);
});
