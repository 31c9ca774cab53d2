// A limit of time that holds on a slow or busy machine too, because it counts only waiting.

/** Returns a function that tells for how long this thread has had nothing to do since. */
export function startIdleMs(): () => number {
  const before = performance.eventLoopUtilization();
  return () => performance.eventLoopUtilization(before).idle;
}
