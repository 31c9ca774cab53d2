// Pure functions that decide which owner scrapes a slot of a target, and when. The owner of rank r has its *turn* r × `turnMsOf` after the
// slot. Ranks count only the members that are heard, so they can change during a slot.
//
//   at its turn, it has heard   it
//   nothing, or `failed`        scrapes
//   `begun`                     waits, and scrapes if that member restarts, or is silent for `patienceMsOf`
//   `stored`                    does nothing
//
// A member says `begun` only when it has connected. So if it can't reach the target, the next owner tries.
import { assert } from '../../base/index.ts';
import { allTriedMsOf, beginMsMaxOf, downTurnMsOf, fairTimeoutMsOf, pollMsOf, turnMsOf } from './timings.ts';

/** What other members have done for a slot. It is `begun` only while that member is still heard. */
export type SlotStage = 'open' | 'begun' | 'stored';

export interface SlotSituation {
  readonly intervalMs: number;
  /** The time since the slot. It is negative if the clock was set back. */
  readonly lateMs: number;
  /** Undefined if this node is not an owner. */
  readonly rank: number | undefined;
  readonly stage: SlotStage;
}

/** `missed`: the slot was this node's, but it comes too late. It differs from `leave` only in that it is counted. */
export type SlotVerdict = 'scrape' | 'leave' | 'missed';

/** `isDeputy`: this node had to scrape the slot before for an earlier owner. It does not wait again, so its values stay evenly spaced. */
export function nextMove(
  { intervalMs, lateMs, rank, stage }: SlotSituation,
  isDeputy: boolean,
): SlotVerdict | 'wait-for-turn' | 'wait-for-note' {
  const turnMs = turnMsOf(intervalMs);
  if (rank === undefined || stage === 'stored') return 'leave';
  const isClockSetBack = lateMs < -turnMs;
  if (isClockSetBack) return 'leave';
  if (lateMs > beginMsMaxOf(intervalMs)) return rank === 0 && stage === 'open' ? 'missed' : 'leave';
  if (lateMs < rank * turnMs && !isDeputy) return 'wait-for-turn';
  return stage === 'begun' ? 'wait-for-note' : 'scrape';
}

/**
 * What an owner does that could not connect, `failedLateMs` after the slot. It holds `up` 0 back until the others have tried, so a broken
 * network of one member shows no target as down, not even for a moment.
 */
export function moveIfUnreached(
  { intervalMs, lateMs, rank = 0, stage }: SlotSituation,
  failedLateMs: number,
): 'store-down' | 'leave' | 'wait-for-note' {
  if (stage === 'stored') return 'leave';
  // Waiting must not cost the next slot, nor last until a clock that was set back has come here again.
  if (lateMs < 0 || lateMs >= intervalMs - pollMsOf(intervalMs)) return 'store-down';
  const dueLateMs = Math.max(failedLateMs, allTriedMsOf(intervalMs)) + rank * downTurnMsOf(intervalMs);
  return lateMs < dueLateMs || stage === 'begun' ? 'wait-for-note' : 'store-down';
}

export interface RequestTimes {
  readonly isTimedOut: boolean;
  readonly durationMs: number;
  /** How much of that this thread has stood still. */
  readonly stalledMs: number;
  /** The job's `scrape_timeout`. */
  readonly timeoutMs: number;
  /** From the beginning of the request until the end of the slot. */
  readonly leftMs: number;
}

/** `cut-short`: it timed out because this node began late or stood still. `too-late`: it ended after its slot had. */
export type RequestTiming = 'fair' | 'cut-short' | 'too-late';

export function timingOf({ isTimedOut, durationMs, stalledMs, timeoutMs, leftMs }: RequestTimes): RequestTiming {
  assert(durationMs >= 0, 'a request must not end before it begins');
  if (isTimedOut) return durationMs - stalledMs < fairTimeoutMsOf(timeoutMs) ? 'cut-short' : 'fair';
  return durationMs > leftMs ? 'too-late' : 'fair';
}

/**
 * A late answer could be newer than that of the next slot, and a counter would fall. A request that was cut short does not show that the
 * target is down. But from the second in a row on, a gap would hide a target that is.
 */
export const isDiscarded = (timing: RequestTiming, previous: RequestTiming): boolean =>
  timing === 'too-late' || (timing === 'cut-short' && previous !== 'cut-short');
