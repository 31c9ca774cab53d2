// Every duration in the failover of scrapes, with its reason. docs/failover.md explains how they work together.
import { minuteMs, secondMs } from '../../base/index.ts';

/** How long an owner waits for the one before it. The third owner's turn then comes before half of the interval has passed. */
export const turnMsOf = (intervalMs: number): number => Math.min(2 * secondMs, intervalMs / 5);

/** Members send their notes this often, so that a note arrives before the next owner's turn. */
export const beatMsOf = (intervalMs: number): number => turnMsOf(intervalMs) / 2;

/** An owner that waits for a note looks twice between two beats. */
export const pollMsOf = (intervalMs: number): number => beatMsOf(intervalMs) / 2;

/** A member that has missed four beats owns nothing, and the owners after it move up. One lost message moves no target. */
export const silenceMsOf = (intervalMs: number): number => 2 * turnMsOf(intervalMs);

/** An owner waits for one that has begun until that has been silent this long. Later ranks wait longer, so only one steps in. */
export const patienceMsOf = (intervalMs: number, rank: number): number => Math.max(1, rank) * turnMsOf(intervalMs);

/** A member leaves out the slots of a new target for three beats: two to learn who the owners are, and one to tell them `ready`. */
export const introductionMsOf = (intervalMs: number): number => 3 * beatMsOf(intervalMs);

/** After another member's restart, a member delays its own stop: for the introduction, the last owner's turn, and a margin. */
export const coveringMsOf = (intervalMs: number): number =>
  introductionMsOf(intervalMs) + 2 * turnMsOf(intervalMs) + pollMsOf(intervalMs);

/** No scrape begins later after its slot. Its values would be nearer to the next slot than to the time that they get. */
export const beginMsMaxOf = (intervalMs: number): number => intervalMs / 2;

/** So long after a slot, all three owners have had their turn, and a note of the last one has arrived. */
export const allTriedMsOf = (intervalMs: number): number => 3 * turnMsOf(intervalMs);

/** Owners that could not connect store `up` 0 this far apart. It is more than a beat, so the first one's note stops the others. */
export const downTurnMsOf = (intervalMs: number): number => 1.5 * beatMsOf(intervalMs);

/** A target that got less of its timeout had no fair chance. The rest allows for a `scrape_timeout` as long as the interval. */
export const fairTimeoutMsOf = (timeoutMs: number): number => 0.9 * timeoutMs;

/**
 * If the clock was set back, scraping waits for a slot that is up to this far ahead, because newer values at older times would make
 * counters fall. A longer gap would do more harm than that: queries look back five minutes.
 */
export const slotAheadMsMaxOf = (intervalMs: number): number => 2 * intervalMs + 5 * minuteMs;
