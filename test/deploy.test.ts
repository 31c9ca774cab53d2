// The files in deploy/ give a node options that it understands, and systemd understands its unit. Building the image and
// reading the manifests strictly takes minutes: `npm run trial -- install`.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { parseArguments } from '../src/cli/arguments.ts';
import { parseConfig } from '../src/server/index.ts';
import { removeDirectory, temporaryDirectory } from './support/processes.ts';
import { repositoryRoot } from './support/servers.ts';

const folder = join(repositoryRoot, 'deploy');

test('every option in deploy/ is understood', () => {
  const text = readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name }) => readFileSync(join(folder, name), 'utf8'));
  const nodeFiles = text.filter((each) => each.includes('--peers=') || each.includes('ExecStart='));
  assert.equal(nodeFiles.length, 3, 'Kubernetes, Compose and systemd');
  for (const each of nodeFiles) {
    const given = [...each.matchAll(/(?<=[\s'"])--[a-z-]+=[^\s'"]+/g)].map(([option]) =>
      option.replace('$(POD_NAME)', 'timbala-0'),
    );
    assert.ok(given.length > 0);
    const command = parseArguments(given, {});
    assert.ok(command.kind === 'serve');
    parseConfig(command.given, 'timbala-0');
  }
});

test('in Compose one service builds the image, and the other nodes wait for it', () => {
  type Service = { image: string; build?: object; pull_policy?: string; depends_on?: string[] };
  const text = readFileSync(join(folder, 'compose.yaml'), 'utf8');
  const { services } = parse(text, { merge: true }) as { services: Record<string, Service> };
  const nodes = Object.entries(services).filter(([, { image }]) => image === 'timbala');
  const builders = nodes.flatMap(([name, { build }]) => (build ? name : []));
  assert.deepEqual([nodes.length, builders.length], [3, 1]);
  for (const [, service] of nodes) {
    assert.equal(service.pull_policy, 'never');
    if (!service.build) assert.deepEqual(service.depends_on, builders);
  }
});

test('a pod asks the cluster before it stops, and has the time to wait for it', () => {
  const documents = parseAllDocuments(readFileSync(join(folder, 'kubernetes.yaml'), 'utf8'));
  const objects = documents.map((each) => each.toJS());
  const pod = objects.find(({ kind }) => kind === 'StatefulSet').spec.template.spec;
  const script: string = pod.containers[0].lifecycle.preStop.exec.command.at(-1);
  const form = /^sleep (\d+); \S+ exec node \/etc\/timbala\/(\S+) http:\/\/localhost:9080\/-\/may-stop ([1-9]\d*)$/;
  const [, pauseSeconds, file = '', waitSeconds] = form.exec(script) ?? assert.fail(script);
  const { data } = objects.find(({ kind }) => kind === 'ConfigMap');
  assert.equal(data[file], readFileSync(join(folder, 'chart', 'files', file), 'utf8'));
  assert.ok(pod.terminationGracePeriodSeconds >= Number(pauseSeconds) + Number(waitSeconds) + 30);
});

test('systemd understands the unit', (context) => {
  const directory = temporaryDirectory('unit');
  try {
    // The program need not be installed here.
    const unit = readFileSync(join(folder, 'timbala.service'), 'utf8').replace('ExecStart=timbala', 'ExecStart=true');
    const file = join(directory, 'timbala.service');
    writeFileSync(file, unit);
    const { error, status, stderr } = spawnSync('systemd-analyze', ['verify', file], { encoding: 'utf8' });
    if (error) context.skip(`SKIPPED, NOT PROVED: ${error.message}`);
    else assert.deepEqual([stderr, status], ['', 0]);
  } finally {
    removeDirectory(directory);
  }
});
