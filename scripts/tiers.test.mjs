// No test is left out of all automatic runs.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { courses } from '../test/cluster/course.ts';
import { parts } from '../test/install/parts.ts';
import { trials } from '../test/trials.ts';
import { gateFiles } from './gate.mjs';
import { root } from './runtime.mjs';
import {
  fullStages,
  longFiles,
  nightlyStages,
  partNames,
  partOf,
  partStages,
  quickStages,
  slowFiles,
  testFilesIn,
  testFolders,
} from './tiers.mjs';

const read = (file) => readFileSync(join(root, file), 'utf8');
const commands = [...quickStages, ...fullStages, ...nightlyStages(1)].flat().map((command) => command.split(' '));
const trialCommands = commands.filter(([script]) => script === 'trial').map((words) => words.slice(1));

test('every script of package.json is in a tier, or is no test', () => {
  const noTests = ['prepare', 'start', 'release', 'format', 'schema', 'bench', 'figures', 'demo'];
  // `npm test` begins with the first, and the others run tiers.
  const around = ['check', 'test:gate', 'test:ci', 'test:all'];
  assert.deepEqual(
    new Set(Object.keys(JSON.parse(read('package.json')).scripts)),
    new Set([...commands.map(([script]) => script), ...noTests, ...around]),
  );
});

test('every trial is in a tier', () => {
  assert.deepEqual(new Set(Object.keys(trials)), new Set(trialCommands.map(([name]) => name)));
  for (const { entry } of Object.values(trials)) assert.ok(existsSync(join(root, 'test', entry)), entry);
});

test('every course of faults is in a tier', () => {
  const nightly = trialCommands.filter(([name]) => name === 'cluster').map(([, course]) => course);
  assert.match(read('test/cluster/cluster.long.test.ts'), /'brief'/);
  assert.match(read('test/cluster/upgrade.long.test.ts'), /'brief-upgrade'/);
  assert.deepEqual(
    new Set([...Object.keys(courses), 'distance', 'closing']),
    new Set(['brief', 'brief-upgrade', ...nightly]),
  );
});

test('every file with tests is in a tier', () => {
  const importedBy = (part) => read(`test/install/${part}.ts`).match(/(?<=^await import\('\.\/)[\w-]+/gm) ?? [];
  const installs = [...parts, ...parts.flatMap(importedBy)].map((part) => `test/install/${part}.ts`);
  const entries = Object.values(trials).map(({ entry }) => `test/${entry}`);
  const run = new Set([...testFolders.flatMap(testFilesIn), ...installs, ...entries]);
  // This one needs a network of its own, which a test file makes for it.
  if (read('test/scrape/aws.long.test.ts').includes('aws-inside.ts')) run.add('test/scrape/aws-inside.ts');
  const listed = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: root });
  const hasTests = (file) =>
    file.includes('.test.') || (/\.(?:tsx?|mjs)$/.test(file) && /^(?:await )?(?:test|suite)\(/m.test(read(file)));
  const files = String(listed).trim().split('\n');
  assert.deepEqual(
    files.filter((file) => !run.has(file) && existsSync(join(root, file)) && hasTests(file)),
    [],
  );
});

test('the files that begin first exist', () => {
  for (const file of slowFiles) assert.ok(existsSync(join(root, file)), file);
});

test('the gate lists only long files that exist, each once', () => {
  assert.deepEqual(
    gateFiles.toSorted(),
    longFiles()
      .filter((file) => gateFiles.includes(file))
      .sort(),
  );
});

test('the parts together have every file and command of `full`', () => {
  assert.deepEqual(new Set(longFiles().map(partOf)), new Set(partNames));
  const split = (command) => (command === 'test:long' ? partNames.map((part) => `test:long --part=${part}`) : command);
  assert.deepEqual(
    new Set(partNames.flatMap(partStages).flat()),
    new Set([...quickStages, ...fullStages].flat().flatMap(split)),
  );
});

test('.ci/run refuses a mistyped tier or part before it installs anything', () => {
  for (const words of [['ful'], ['full', 'clusters'], ['all', 'cluster'], ['full', 'cluster', 'storage']]) {
    // Without programs, a script that accepted these words could not start the tests again.
    const { status, stderr } = spawnSync('bash', ['-c', 'PATH= source .ci/run', 'run', ...words], {
      cwd: root,
      encoding: 'utf8',
    });
    assert.deepEqual([status, stderr], [2, `usage: .ci/run [all | full [${partNames.join('|')}]]\n`]);
  }
});

test('the workflows run the tiers', () => {
  const steps = read('.ci/run').replaceAll(/\s+/g, ' ');
  assert.match(steps, /''\) [^;]*step npm test [^;]*step npm run test:gate ;;/);
  assert.match(steps, /full\) [^;]*step npm test step npm run test:ci ;;/);
  assert.match(steps, /all\) [^;]*step npm run test:all ;;/);
  const workflow = read('.github/workflows/ci.yml');
  assert.deepEqual(parse(workflow).jobs.test.strategy.matrix.part, partNames);
  assert.match(workflow, /bash \.ci\/run full \$\{\{ matrix\.part \}\}$/m);
  assert.match(read('.github/workflows/nightly.yml'), /bash \.ci\/run all$/m);
});
