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
  const container = image.build(join(repositoryRoot, 'deploy', 'Dockerfile'));
  const [command = '', ...words] = container;
  const keyless = spawnSync(command, words, { env: shellEnvironment(), encoding: 'utf8' });
  assert.equal(keyless.status, 2);
  assert.match(keyless.stderr, /timbala key create/);
  // Like `docker exec`, in place of the two words of the entry point.
  const onPath = [...words.slice(0, -2), 'timbala', 'key', 'create', '/var/lib/timbala/key'];
  assert.match(spawnSync(command, onPath, { env: shellEnvironment(), encoding: 'utf8' }).stdout, /Wrote a new key/);
  await startWriteQueryStop(folder, [...container, '--key-file=/var/lib/timbala/key', '--allow-anonymous=read,write']);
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
