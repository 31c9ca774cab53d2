// `npm test`: kernels, web interface and bundle, static checks, then the tests; the exit status is non-zero when any of them failed.
// `npm run test:long`: the tests that take minutes each, `*.long.test.ts`. Arguments choose test files, long ones too, and skip the static
// checks: `npm test -- src/model`. Each test then gets a line.
// `npm run test:lanes`: the tests of storage and the comparisons with Prometheus, with four lanes and with another number at every start.
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { buildInterface } from './build-interface.mjs';
import { buildKernels } from './build-kernels.mjs';
import { buildProgram } from './build-program.mjs';
import { root } from './runtime.mjs';

buildKernels();
await buildInterface();
buildProgram();
const [first, ...others] = process.argv.slice(2);
const isLong = first === '--long';
const isLanes = first === '--lanes';
const named = isLong || isLanes || first === undefined ? others : [first, ...others];
const chosen = isLanes && named.length === 0 ? ['test/engine', 'test/crash', 'test/differential'] : named;
if (chosen.length === 0 && !isLong) {
  const checks = spawnSync(process.execPath, ['scripts/check.mjs'], { cwd: root, stdio: 'inherit' });
  if (checks.status !== 0) process.exit(checks.status ?? 1);
}
const folders = chosen.length > 0 ? chosen : ['src', 'ui', 'sim', 'test', 'bench', 'demo', 'scripts'];
const found = folders.flatMap((folder) =>
  /\.(?:m?ts|mjs)$/.test(folder) ? [folder] : globSync(`${folder}/**/*.test.{ts,mjs}`, { cwd: root }),
);
const files = found.filter((file) => chosen.length > 0 || file.includes('.long.test.') === isLong);
// Without files Node would look for tests by itself, and run everything.
if (files.length === 0) {
  process.stderr.write(`no tests in ${folders.join(' ')}\n`);
  process.exit(1);
}
// Quick tests wait for timers and processes a third of their time. Long ones measure memory and patience, and have a core each.
const concurrency = `--test-concurrency=${isLong ? 2 : 3}`;
const seeded = `--import=${import.meta.resolve('./seed-properties.mjs')}`;
const reporter = `--test-reporter=${named.length > 0 ? 'spec' : import.meta.resolve('./test-reporter.mjs')}`;
for (const lanes of isLanes ? ['4', 'changing'] : [process.env.TIMBALA_TEST_LANES]) {
  const tests = spawnSync(process.execPath, [seeded, '--test', concurrency, reporter, ...files.sort()], {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, TIMBALA_TEST_LANES: lanes },
  });
  if (tests.status !== 0) process.exit(tests.status ?? 1);
}
