// Since when a runner could work without a break. A gap in the progress is an outage only up to that time: afterwards this node could
// write, so senders could too.

export type RunnerHealth =
  /** The node has just started, was no owner, or has failed its last step. */
  | { readonly state: 'unproven' }
  | { readonly state: 'healthy'; readonly sinceMs: number }
  /** The group was added, and has had no break since. Its earlier slots were never due, so no gap is an outage. */
  | { readonly state: 'unbroken' };

export const unproven: RunnerHealth = { state: 'unproven' };

export const wasHealthyAt = (health: RunnerHealth, timeMs: number): boolean =>
  health.state === 'unbroken' || (health.state === 'healthy' && health.sinceMs <= timeMs);

/** A read of the progress that has succeeded proves the health from its beginning on. */
export const afterRead = (health: RunnerHealth, beganMs: number): RunnerHealth =>
  wasHealthyAt(health, beganMs) ? health : { state: 'healthy', sinceMs: beganMs };

/** A paused process takes no writes, so its health counts from the end of the pause. */
export const afterPause = (health: RunnerHealth, endedMs: number): RunnerHealth =>
  wasHealthyAt(health, endedMs) ? { state: 'healthy', sinceMs: endedMs } : health;
