// Every duration in the failover of rules, with its reason. docs/failover.md explains how they work together.
import { dayMs, minuteMs, secondMs } from '../../base/index.ts';

/** The time between the turns of two owners. All three have had theirs after half an interval, and no failover takes long. */
export const turnMsOf = (intervalMs: number): number => Math.min(intervalMs / 4, 10 * secondMs);

/** An owner that waits for another looks this often whether that has died. It reads the progress only once in a turn. */
export const pollMsOf = (intervalMs: number): number => Math.min(turnMsOf(intervalMs), 2 * secondMs);

/** A runner wakes at least this often, because the wall clock and the owners may change while it sleeps. */
export const sleepMsMax = 30 * secondMs;

/** How often a busy runner looks for a further slot to claim. It is short beside the minute for which a claim counts. */
export const heartbeatMs = 10 * secondMs;

/** A longer time between two heartbeats means that a whole one was left out, so the process was paused. */
export const pauseMsMin = 2 * heartbeatMs;

/** The first owner needs no claim for this long after a slot. The rest of its turn is enough to store one. */
export const unclaimedMsOf = (intervalMs: number): number => turnMsOf(intervalMs) / 8;

/**
 * How long after its slot a claim counts, before the turns of the two owners are added. It must last until a heartbeat has claimed the
 * next slot. It is no longer than needed, so that the next owner resends the alerts before Alertmanager lets them expire.
 */
export const claimValidMsOf = (intervalMs: number): number => Math.max(minuteMs, intervalMs + 2 * heartbeatMs);

/** A longer evaluation claims no further slot, so the next owner steps in. If the group has only become slow, that costs one evaluation. */
export const overdueMsOf = (intervalMs: number, usualMs: number): number =>
  Math.max(minuteMs, 2 * intervalMs, 3 * usualMs);

/** Longer work is stuck. Its alerts are no longer resent, so that a watchdog alert expires and tells the operator. */
export const stuckMsOf = (intervalMs: number): number => Math.max(10 * minuteMs, 6 * intervalMs);

/** A gap of up to this length is no outage: a failover takes that long, and the default query offset covers it. */
export const outageMsMin = 30 * secondMs;

/** How much further back a runner looks if it finds no recent progress. An outage over a weekend then differs from a new group. */
export const longOutageMs = 2 * dayMs;

/** Alerts that have ended go on firing during a recovery, so even the longest outage delays their end by no more than this. */
export const recoveryMsMax = 10 * minuteMs;

/** A sender that sends three times as fast as it scrapes has caught up after half of the outage. */
export const holdMsOf = (outageMs: number): number => Math.min(outageMs, recoveryMsMax) / 2;

/** A sender that sends only one and a half times as fast needs twice the outage. */
export const recoveryMsOf = (outageMs: number): number => Math.min(recoveryMsMax, 2 * outageMs);

/** The length of a recovery that another owner or process has begun. The progress may not show the outage, so this assumes 135 s. */
export const sharedRecoveryMs = 270 * secondMs;

/** Each owner leaves missed slots to each living owner before it for this long, which is usually enough to evaluate them all. */
export const catchUpTurnMs = minuteMs;

/** After a recovery, the last owner begins with the missed slots two turns later. Newer results wait for them a turn longer than that. */
export const catchUpWaitMs = 3 * catchUpTurnMs;

/** How long missed slots wait for the groups whose results they read. Those may be in a recovery, or may never come to these slots. */
export const sourcesWaitMs = recoveryMsMax;

/** Of many groups that are added together, each waits for its own slot if that comes within this time. So they do not all begin at once. */
export const startSpreadMsMax = minuteMs;
