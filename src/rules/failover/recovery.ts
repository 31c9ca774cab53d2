// What follows a gap in a group's progress, as a value and pure functions. After an outage, senders probably could not write either, and
// they now send their backlog. So the group passes through three phases. The lengths of the first two both count from the outage's end.
//
//   hold      No rule is evaluated, and firing alerts are resent. A result that is too large could never be corrected, and an alert would
//             fire for old samples.
//   recovery  Rules are evaluated, but no alert resolves. Like those of the hold, these slots are stored as `early`: their samples
//             may still have been on their way.
//   normal    The missed and early slots are *owed*: the catch-up evaluates their recording rules.
import { assert } from '../../base/index.ts';
import type { Duty } from '../ports.ts';
import type { ProgressGap } from './gaps.ts';
import { catchUpTurnMs, holdMsOf, outageMsMin, recoveryMsMax, recoveryMsOf, sharedRecoveryMs } from './timings.ts';

export type RecoveryPhase = 'hold' | 'recovery' | 'normal';

/** A group that has had no gap has none of these times. */
export interface GroupRecovery {
  /** It is never after `normalFromMs`. */
  readonly holdUntilMs?: number;
  /** The end of the recovery, or of the last gap if that was no outage. */
  readonly normalFromMs?: number;
  /** The oldest missed slot and the oldest early one, until the catch-up has planned them. */
  readonly owed?: { readonly missedMs?: number; readonly earlyMs?: number };
}

const later = (knownMs: number | undefined, timeMs: number): number => Math.max(knownMs ?? timeMs, timeMs);
const earlier = (knownMs: number | undefined, timeMs: number): number => Math.min(knownMs ?? timeMs, timeMs);

export function phaseAt({ holdUntilMs, normalFromMs }: GroupRecovery, nowMs: number): RecoveryPhase {
  if (holdUntilMs !== undefined && nowMs < holdUntilMs) return 'hold';
  return normalFromMs !== undefined && nowMs < normalFromMs ? 'recovery' : 'normal';
}

/** Only the last `owedMsMax` of a long gap are owed. */
export function afterMissed(
  recovery: GroupRecovery,
  { fromMs, untilMs }: ProgressGap,
  owedMsMax: number,
): GroupRecovery {
  assert(fromMs < untilMs, 'a gap must have a slot');
  const missedMs = earlier(recovery.owed?.missedMs, Math.max(fromMs, untilMs - owedMsMax));
  return { ...recovery, normalFromMs: later(recovery.normalFromMs, untilMs), owed: { ...recovery.owed, missedMs } };
}

/** `sourcesDelayMs`: how long it takes after the hold until the groups that this one reads have results again. */
export function afterOutage(
  recovery: GroupRecovery,
  { fromMs, untilMs }: ProgressGap,
  sourcesDelayMs: number,
): GroupRecovery {
  const outageMs = untilMs - fromMs;
  assert(outageMs > outageMsMin, 'a short gap must not count as an outage');
  const recoveryMs = recoveryMsOf(outageMs);
  const holdMs = Math.min(holdMsOf(outageMs) + sourcesDelayMs, recoveryMs);
  return {
    ...recovery,
    holdUntilMs: later(recovery.holdUntilMs, untilMs + holdMs),
    normalFromMs: later(recovery.normalFromMs, untilMs + recoveryMs),
  };
}

export function afterOwnEarlySlot(recovery: GroupRecovery, slotMs: number): GroupRecovery {
  return { ...recovery, owed: { ...recovery.owed, earlyMs: earlier(recovery.owed?.earlyMs, slotMs) } };
}

/** An owner that reads an early slot joins the recovery, so that it goes on if the owner that has begun it dies. */
export function afterReadingEarlySlot(recovery: GroupRecovery, slotMs: number): GroupRecovery {
  const beganMs = earlier(recovery.owed?.earlyMs, slotMs);
  return {
    ...afterOwnEarlySlot(recovery, slotMs),
    normalFromMs: later(recovery.normalFromMs, beganMs + sharedRecoveryMs),
  };
}

export function oldestOwedMs({ owed }: GroupRecovery): number | undefined {
  return owed?.missedMs === undefined ? owed?.earlyMs : earlier(owed.earlyMs, owed.missedMs);
}

/** The first living owner begins with its first step in the normal phase, and each further one a `catchUpTurnMs` later. */
export function mayCatchUp({ normalFromMs }: GroupRecovery, { rank, areDead }: Duty, nowMs: number): boolean {
  const livingBeforeCount = areDead.slice(0, rank).filter((isDead) => !isDead).length;
  return normalFromMs === undefined || nowMs >= normalFromMs + livingBeforeCount * catchUpTurnMs;
}

/** No recovery ends so far ahead, unless the wall clock was set back since it began. */
export const isOfWrongClock = ({ normalFromMs }: GroupRecovery, nowMs: number): boolean =>
  normalFromMs !== undefined && normalFromMs > nowMs + recoveryMsMax;
