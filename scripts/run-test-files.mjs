// Runs many test files, with the output of test-reporter.mjs. `node --test` would sort them by name, and end with a few slow files on an
// idle machine. This keeps the order that it is given.
import { availableParallelism } from 'node:os';
import { pipeline } from 'node:stream/promises';
import { run } from 'node:test';
import report from './test-reporter.mjs';
import { collectCpuTimes } from './test-times.mjs';
import { hangMs, isLong } from './tiers.mjs';

const files = process.argv.slice(2);
/** Long tests wait for timers and processes half of their time. Some take gigabytes. */
const concurrency = Math.min((files.some(isLong) ? 2 : 1) * availableParallelism() + 1, 8);
const execArgv = ['./untracked-promises.mjs', './test-setup.mjs'].map(
  (file) => `--import=${import.meta.resolve(file)}`,
);

collectCpuTimes();
const events = run({ files, concurrency, timeout: hangMs, execArgv });
events.on('test:fail', () => (process.exitCode = 1));
await pipeline(events, report, process.stdout, { end: false });
