// What the program does with an error of programming (src/base/bugs.ts): it logs the stack, and counts it for all threads together.
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { minuteMs, onBug, reportIfBug } from '../base/index.ts';
import type { BugTally, Clock, Log } from '../ports/index.ts';

/** A bug in a loop that retries would otherwise fill the disk with one stack. */
const logIntervalMs = minuteMs;
const placesPerIntervalMax = 10;

const tallyKey = 'timbala-bugs';
/** The count, and the time of the last bug. Each thread inherits the memory from the one that starts it. */
const tally = (getEnvironmentData(tallyKey) ?? new BigInt64Array(new SharedArrayBuffer(16))) as BigInt64Array;
setEnvironmentData(tallyKey, tally);

export function bugTally(): BugTally {
  return { count: Number(Atomics.load(tally, 0)), lastMs: Number(Atomics.load(tally, 1)) };
}

/** The stack without the message, which often has a value in it. */
const placeOf = ({ stack = '' }: Error): string => stack.slice(stack.indexOf('\n    at '));

/** From now on, logs and counts the bugs of this thread. One that nothing catches still ends the thread. */
export function logBugs(log: Log, clock: Clock): Disposable {
  const logged = new Set<string>();
  let intervalEndMs = Number.NEGATIVE_INFINITY;
  process.on('uncaughtExceptionMonitor', reportIfBug);
  return onBug((error) => {
    Atomics.store(tally, 1, BigInt(Math.floor(clock.nowMs())));
    const errorsCount = Number(Atomics.add(tally, 0, 1n)) + 1;
    if (clock.monotonicMs() >= intervalEndMs) {
      intervalEndMs = clock.monotonicMs() + logIntervalMs;
      logged.clear();
    }
    if (logged.has(placeOf(error)) || logged.size >= placesPerIntervalMax) return;
    logged.add(placeOf(error));
    log.error('internal-error', { error, errorsCount });
  });
}
