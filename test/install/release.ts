// `npm run release`: what it refuses, and the files beside the packages.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../support/documented-commands.ts';
import { findProgram, repositoryRoot } from '../support/servers.ts';
import { newFolder, releaseFile, releaseFolder, run, shellEnvironment } from './shell.ts';

test('a release has the alerts, the dashboard and the schema, and SHA256SUMS has all others', () => {
  const others = readdirSync(releaseFolder()).filter((name) => name !== 'SHA256SUMS');
  for (const name of ['alerts.yml', 'dashboard.json', 'timbala.schema.json']) assert.ok(others.includes(name), name);
  const checked = run(releaseFolder(), `${command('sha256sum --check')} --strict`).match(/^[^:\n]+/gm);
  assert.deepEqual(checked, others.sort());
});

test('the licences are those of Node, the program, the providers of AWS, the kernels and the interface', () => {
  const text = readFileSync(releaseFile(/^licences\.txt$/), 'utf8');
  for (const name of ['Node.js', 'fastify', '@aws-sdk/credential-provider-node', 'assemblyscript', 'preact']) {
    assert.match(text, new RegExp(`^${name} v?\\d.*\\n\\n(?!The package names)`, 'm'), name);
  }
});

const withoutHelm = findProgram('helm') === undefined && 'SKIPPED, NOT PROVED: helm is not on the PATH';
test('Helm renders the packed chart as it renders its folder', { skip: withoutHelm }, () => {
  const render = (chart: string): string =>
    run(
      repositoryRoot,
      `helm template timbala ${chart} --set keySecret=key,allowAnonymous=none`,
      shellEnvironment({ KUBECONFIG: '/dev/null' }),
    );
  assert.equal(render(releaseFile(/-chart\.tgz$/)), render('deploy/chart'));
});

test('a release is refused with changes, with the tag of another version, and without its changelog', () => {
  const folder = newFolder('refused');
  for (const path of ['scripts', 'package.json']) {
    cpSync(join(repositoryRoot, path), join(folder, path), { recursive: true });
  }
  symlinkSync(join(repositoryRoot, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(join(folder, 'CHANGELOG.md'), '## 0.0.1 (2020-01-01)\n');
  const git = (words: string): string =>
    run(folder, `git -c user.name=test -c user.email=test@localhost -c commit.gpgSign=false ${words}`);
  const refusal = (): string => {
    const { status, stderr } = spawnSync(process.execPath, ['scripts/release/main.mjs'], { cwd: folder });
    assert.equal(status, 1);
    return stderr.toString();
  };
  git('init');
  assert.match(refusal(), /RELEASE_REFUSED: .*commit or remove[^]*CHANGELOG.md/);
  for (const words of ['add .', 'commit --message=all', 'tag v0.0.1']) git(words);
  assert.match(refusal(), /RELEASE_REFUSED: the commit has the tag v0.0.1/);
  git('tag --delete v0.0.1');
  assert.match(refusal(), /RELEASE_REFUSED: CHANGELOG.md lacks/);
  assert.deepEqual(readdirSync(join(folder, 'build')), []);
});
