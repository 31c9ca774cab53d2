// Finds the gaps in a group's progress, as pure functions. Slots are *missed* if no owner has stored them. They are also an *outage* if
// no owner could even write a claim. So a slow group misses slots, but has no outage.
import { type GroupProgress, isStored } from '../progress.ts';
import type { RunnerHealth } from './health.ts';
import { outageMsMin, turnMsOf } from './timings.ts';

/** `untilMs` is not part of it. */
export interface ProgressGap {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface ProgressReading {
  /** The entries after `handledMs`. */
  readonly progress: GroupProgress;
  /** The slot of the runner's position, if it has one. */
  readonly handledMs: number | undefined;
  readonly intervalMs: number;
  readonly nowMs: number;
}

/** The missed slots before the newest stored one. Later slots are still open, and `chooseSlot` decides about them. */
export function missedIn({ progress, handledMs, intervalMs, nowMs }: ProgressReading): ProgressGap[] {
  const gaps: ProgressGap[] = [];
  const [oldestMs = nowMs] = progress.keys();
  let expectedMs = handledMs === undefined ? oldestMs : handledMs + intervalMs;
  for (const [slotMs, entry] of progress) {
    if (!isStored(entry)) continue;
    if (slotMs > expectedMs) gaps.push({ fromMs: expectedMs, untilMs: slotMs });
    expectedMs = slotMs + intervalMs;
  }
  return gaps;
}

/** The oldest slot that an owner has stored during a recovery. */
export const firstEarlyIn = (progress: GroupProgress): number | undefined =>
  progress.entries().find(([, { stage }]) => stage === 'early')?.[0];

/** An outage begins at the first slot without a sign of work. It ends with the next sign, or when this node became healthy. */
export function outagesIn(reading: ProgressReading, health: RunnerHealth): ProgressGap[] {
  if (health.state === 'unbroken') return [];
  const { progress, handledMs, intervalMs, nowMs } = reading;
  const healthyMs = health.state === 'healthy' ? health.sinceMs : nowMs;
  const firstEarlyMs = firstEarlyIn(progress);
  const gaps: ProgressGap[] = [];
  let previousMs = handledMs;
  for (const { slotMs, latestMs } of signsOfWork(reading)) {
    if (previousMs !== undefined) {
      const fromMs = previousMs + intervalMs;
      // An outage that is shorter than the interval leaves out no slot. Then only the beginning of a recovery shows it.
      const isGap = fromMs < slotMs || (fromMs === slotMs && slotMs === firstEarlyMs);
      if (isGap) gaps.push({ fromMs, untilMs: Math.min(latestMs, healthyMs) });
    }
    previousMs = slotMs;
  }
  return gaps.filter(({ fromMs, untilMs }) => untilMs - fromMs > outageMsMin);
}

/** The slots for which an owner could write, each with the latest time at which it may have begun. This reading is the last sign. */
function* signsOfWork({
  progress,
  intervalMs,
  nowMs,
}: ProgressReading): Generator<{ slotMs: number; latestMs: number }> {
  for (const [slotMs, entry] of progress) {
    if (entry.stage === 'failed') continue;
    // Owners that start together see each other's first entries. Those are for a slot of the outage, which is due until their next turn.
    const lateMs = entry.stage === 'done' ? 0 : intervalMs + entry.rank * turnMsOf(intervalMs);
    yield { slotMs, latestMs: slotMs + lateMs };
  }
  yield { slotMs: nowMs, latestMs: nowMs };
}
