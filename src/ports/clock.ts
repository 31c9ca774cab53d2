/** The clock. Wall time may jump; monotonic time never goes back. */
export interface Clock {
  /** Wall clock time in ms since the Unix epoch. */
  nowMs(): number;
  /** Monotonic time in ms with fractions. Its origin is arbitrary. */
  monotonicMs(): number;
  /**
   * Calls `callback` once after `delayMs`, unless it is cancelled. With 0, it runs after all pending events. A timer
   * does not keep the process alive.
   */
  setTimer(delayMs: number, callback: () => void): Timer;
}

export interface Timer {
  cancel(): void;
}

export function sleep(clock: Pick<Clock, 'setTimer'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(delayMs, resolve));
}

/** Resolves early if the signal is aborted. */
export function sleepUnlessAborted(
  clock: Pick<Clock, 'setTimer'>,
  delayMs: number,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  const aborted = Promise.withResolvers<void>();
  const wake = (): void => aborted.resolve();
  signal.addEventListener('abort', wake);
  return waitAtMost(clock, delayMs, aborted.promise).finally(() => signal.removeEventListener('abort', wake));
}

/** Settles like `work`, or resolves with undefined if that takes longer than `patienceMs`. The work goes on. */
export function waitAtMost<Result>(
  clock: Pick<Clock, 'setTimer'>,
  patienceMs: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  const late = Promise.withResolvers<undefined>();
  const timer = clock.setTimer(patienceMs, () => late.resolve(undefined));
  return Promise.race([work, late.promise]).finally(() => timer.cancel());
}

/**
 * The time until the wall clock shows a multiple of `periodMs`: between an eighth of it and nine eighths. Loops that wait for it wake their
 * thread together, and waking costs more than most of their turns.
 */
export function untilTickMs(clock: Pick<Clock, 'nowMs'>, periodMs: number): number {
  const nowMs = clock.nowMs();
  return periodMs * Math.ceil(nowMs / periodMs + 1 / 8) - nowMs;
}

export const onNextTick = (clock: Clock, periodMs: number, callback: () => void): Timer =>
  clock.setTimer(untilTickMs(clock, periodMs), callback);
