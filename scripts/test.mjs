// `npm test`: kernels, web interface and bundle, static checks, then the quick tests; the exit status is non-zero when any of them failed.
// `npm run test:long`: the slower tests, `*.long.test.ts`. Arguments choose test files, long ones too, and skip the static checks:
// `npm test -- src/model`. Each test then gets a line.
// `npm test -- --changed`: the static checks, and those quick files and files of the gate that a difference from main can reach.
// `npm run test:gate`: the long tests of gate.mjs. `npm run test:long -- --part=NAME`: those of one part of `.ci/run full`.
// `npm run test:lanes`: the tests of storage and the comparisons with Prometheus, with four lanes and with another number at every start.
import { spawnSync } from 'node:child_process';
import { buildInterface } from './build-interface.mjs';
import { buildKernels } from './build-kernels.mjs';
import { buildProgram } from './build-program.mjs';
import { changedFiles, furtherTests, testsReaching } from './changed.mjs';
import { gateFiles } from './gate.mjs';
import { root } from './runtime.mjs';
import { hangMs, longFiles, partOf, quickFiles, runsAlone, slowestFirst, testFilesIn } from './tiers.mjs';

const lanesFolders = ['test/engine', 'test/crash', 'test/differential'];

const words = process.argv.slice(2);
const mode = ['--changed', '--long', '--gate', '--lanes'].includes(words[0]) ? words.shift() : undefined;
const part = mode === '--long' && words[0]?.startsWith('--part=') ? words.shift().split('=')[1] : undefined;
const isWhole = words.length === 0;

function chooseFiles() {
  if (!isWhole) return words.flatMap((word) => (/\.(?:m?ts|mjs)$/.test(word) ? [word] : testFilesIn(word)));
  if (mode === '--changed') {
    const changed = changedFiles();
    return [
      ...new Set([...testsReaching(changed, [...quickFiles(), ...gateFiles]), ...furtherTests(changed, longFiles())]),
    ];
  }
  if (mode === '--lanes') return lanesFolders.flatMap(testFilesIn);
  if (mode === '--gate') return gateFiles;
  if (mode === '--long') return longFiles().filter((file) => part === undefined || partOf(file) === part);
  return quickFiles();
}

function runOrExit(nodeArguments, variables) {
  const { status } = spawnSync(process.execPath, nodeArguments, {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, ...variables },
  });
  if (status !== 0) process.exit(status ?? 1);
}

const files = chooseFiles();
// Without files Node would look for tests by itself, and run everything.
if (files.length === 0 && mode !== '--changed') {
  process.stderr.write(`no tests in ${part ?? words.join(' ')}\n`);
  process.exit(1);
}
if (isWhole && mode === '--gate') {
  const leftOutCount = longFiles().length - files.length;
  process.on('exit', () => {
    console.log(
      `The gate has ${files.length} long test files, and left out ${leftOutCount}. \`.ci/run full\` runs all.`,
    );
  });
}
buildKernels();
await buildInterface();
buildProgram();
if (isWhole && [undefined, '--changed'].includes(mode)) runOrExit(['scripts/check.mjs']);
if (files.length === 0) process.exit();
const withEachTest = [
  `--import=${import.meta.resolve('./test-setup.mjs')}`,
  '--test',
  `--test-timeout=${hangMs}`,
  `--test-concurrency=${files.some(runsAlone) ? 1 : 3}`,
  '--test-reporter=spec',
];
const runner = isWhole ? ['scripts/run-test-files.mjs'] : withEachTest;
for (const lanes of mode === '--lanes' ? ['4', 'changing'] : [process.env.TIMBALA_TEST_LANES]) {
  runOrExit([...runner, ...slowestFirst(files)], { TIMBALA_TEST_LANES: lanes });
}
