// The image, and the files of Compose and Kubernetes.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryRoot } from '../support/servers.ts';
import { Image } from './image.ts';
import { newFolder, repository, run, shellEnvironment, startWriteQueryStop, withoutMounts } from './shell.ts';

test('the image of deploy/Dockerfile', { skip: withoutMounts }, async () => {
  const folder = newFolder('image');
  const image = new Image(folder, repository, shellEnvironment());
  await startWriteQueryStop(folder, image.build(join(repositoryRoot, 'deploy', 'Dockerfile')));
});

test('Kubernetes and Compose know every field of their files', (context) => {
  if (spawnSync('go', ['version']).status !== 0) {
    context.skip('SKIPPED, NOT PROVED: go is not on the PATH');
    return;
  }
  const files = ['kubernetes.yaml', 'compose.yaml'].map((name) => join(repositoryRoot, 'deploy', name));
  const printed = run(join(import.meta.dirname, 'manifests'), `go run . ${files.join(' ')}`);
  assert.match(printed, /StatefulSet[^]*timbala-3/);
});
