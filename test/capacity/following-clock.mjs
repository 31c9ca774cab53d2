// Loaded into every thread of a node by `--import`: its wall clock runs ahead by the milliseconds in the file TEST_CLOCK_FILE, which may
// change. The node reads that clock only through `Date.now` (src/node/clock.ts). Its timers and timeouts keep the real pace.
import { readFileSync } from 'node:fs';
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads';

const lookMs = 100;
const shiftMs = getEnvironmentData('shiftMs') ?? new BigInt64Array(new SharedArrayBuffer(8));
if (isMainThread) {
  setEnvironmentData('shiftMs', shiftMs);
  const look = () => Atomics.store(shiftMs, 0, BigInt(readFileSync(process.env.TEST_CLOCK_FILE, 'utf8')));
  look();
  setInterval(look, lookMs).unref();
}
const now = Date.now;
Date.now = () => now() + Number(Atomics.load(shiftMs, 0));
