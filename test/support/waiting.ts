// Limits of time that hold on a slow or busy machine too. They count either only work, or only waiting.

/** Returns a function that tells for how long this thread has had nothing to do since. */
export function startIdleMs(): () => number {
  const before = performance.eventLoopUtilization();
  return () => performance.eventLoopUtilization(before).idle;
}

/** Returns a function that tells how much CPU time this thread has used since. */
export function startCpuMs(): () => number {
  const before = process.threadCpuUsage();
  return () => process.threadCpuUsage(before).user / 1000;
}
