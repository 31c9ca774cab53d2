// Runs many test files in the order that it is given, with the output of test-reporter.mjs. Some files only wait, and others keep several
// nodes busy. A fixed number at once would leave the machine idle at times, and starve the nodes at others. So a further file begins
// while the processors have time to spare.
//
// Files with `.alone.` in their name run last, one at a time.
import { availableParallelism, cpus } from 'node:os';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { run } from 'node:test';
import { failUnexpectedSkip } from './skips.mjs';
import report from './test-reporter.mjs';
import { collectCpuTimes } from './test-times.mjs';
import { hangMs, runsAlone } from './tiers.mjs';

const runningMin = Math.min(availableParallelism(), 6);
/** Some files take gigabytes. */
const runningMax = 7;
const lookMs = 500;
const spareFractionMin = 0.12;

const waiting = process.argv.slice(2).toSorted((a, b) => runsAlone(a) - runsAlone(b));
const execArgv = ['./untracked-promises.mjs', './test-setup.mjs'].map(
  (file) => `--import=${import.meta.resolve(file)}`,
);
const events = new PassThrough({ objectMode: true });
const counts = { passed: 0 };
let runningCount = 0;

const mayBegin = (countMax) => waiting.length > 0 && runningCount < (runsAlone(waiting[0]) ? 1 : countMax);

async function runNext() {
  runningCount++;
  for await (const event of run({ files: [waiting.shift()], timeout: hangMs, execArgv }).map(failUnexpectedSkip)) {
    if (event.type === 'test:fail') process.exitCode = 1;
    if (event.type === 'test:summary' && !event.data.file) counts.passed += event.data.counts.passed;
    else events.write(event);
  }
  runningCount--;
  if (mayBegin(runningMin)) void runNext();
  if (runningCount === 0) events.end({ type: 'test:summary', data: { counts, duration_ms: performance.now() } });
}

/** Of an average processor. */
const idleMs = () => cpus().reduce((sum, { times }, _, { length }) => sum + times.idle / length, 0);
let lastIdleMs = idleMs();
setInterval(() => {
  const spareMs = idleMs() - lastIdleMs;
  lastIdleMs += spareMs;
  if (mayBegin(runningMax) && spareMs > spareFractionMin * lookMs) void runNext();
}, lookMs).unref();

collectCpuTimes();
// The reporter counts the files by these events.
for (const file of waiting) events.write({ type: 'test:enqueue', data: { file } });
while (mayBegin(runningMin)) void runNext();
await pipeline(events, report, process.stdout, { end: false });
