// Which member writes the stale markers of a target, when, and from what knowledge, as pure functions.
//
// A stale marker says that a scrape has missed a series. It lies at the time of that slot, so it loses against the value of any member
// that saw otherwise. A handover and a shutdown mark no living series.
//
// *Twins* are targets with the same labels, such as a pod before and after it got another address. They write the same series in other
// slots. So one that ends marks only what the others lack.
import { assert } from '../base/index.ts';
import type { ScrapeSummary } from './sharing/duty.ts';

/** What a node knows about the recent scrapes of a target without asking storage. */
export interface KnownScrapes {
  /** This node's last scrape, if it still has the *layout*: the list of its series. */
  readonly own: ScrapeSummary | undefined;
  /** The latest that another member has stored. */
  readonly other: ScrapeSummary | undefined;
  /** True on a single node. */
  readonly isAlone: boolean;
}

/** Whether each series that lived at this slot is in the layout, or in a new answer with this hash. If not, storage must be asked. */
export function knowsSeriesAt({ own, other, isAlone }: KnownScrapes, slotMs: number, answerHash?: number): boolean {
  if (other?.slotMs === slotMs) return other.seriesHash === answerHash || other.seriesHash === own?.seriesHash;
  // In a cluster, a slot that this node has not scraped may have been scraped by a member whose note was lost.
  return own !== undefined && (own.slotMs === slotMs || isAlone);
}

/** The scrapes that need not be read back after missed slots. Reading them would add to the overload that has caused the gap. */
export const knownSlotsOf = (known: KnownScrapes, answerHash?: number): number[] =>
  [known.own, known.other].flatMap((scrape) =>
    scrape && knowsSeriesAt(known, scrape.slotMs, answerHash) ? scrape.slotMs : [],
  );

/** Whether another member has gone on with exactly the series of this node's last scrape. */
export const isContinued = (own: ScrapeSummary, other: ScrapeSummary | undefined): boolean =>
  other !== undefined && other.slotMs > own.slotMs && other.seriesHash === own.seriesHash;

export interface TargetAbsence {
  /** A target that is `gone` may still come back. */
  readonly state: 'gone' | 'ended';
  /** The first slot that no member has stored, where the markers belong. */
  readonly goneMs: number;
}

export type TargetPresence = { readonly state: 'discovered' } | TargetAbsence;

export interface AbsentSlot {
  readonly slotMs: number;
  readonly intervalMs: number;
  /** Undefined if this node was not an owner. */
  readonly rank: number | undefined;
  /** The latest slot that another member has stored. */
  readonly storedMs: number | undefined;
}

/** The state after a slot at which this node's discovery lacks the target. */
export function afterAbsence(
  before: TargetPresence,
  { slotMs, intervalMs, rank = 0, storedMs }: AbsentSlot,
): TargetAbsence {
  assert(before.state !== 'ended', 'a target must end only once');
  const absentMs = before.state === 'gone' ? before.goneMs : slotMs;
  // Each member discovers for itself, so another may still scrape the target.
  const unstoredMs = storedMs === undefined ? absentMs : Math.max(absentMs, storedMs + intervalMs);
  const goneMs = Math.min(slotMs, unstoredMs);
  // The first owner waits one interval, in which such a scrape would be told. Each further owner waits one more for the note `ended`.
  return { state: slotMs > goneMs + rank * intervalMs ? 'ended' : 'gone', goneMs };
}

export interface EndedTarget {
  readonly known: KnownScrapes;
  /** The slot before `goneMs`. */
  readonly lastSlotMs: number;
  /** True if this node has scraped it lately, even if the layout was dropped for lack of memory. */
  readonly hasScraped: boolean;
  readonly isOwner: boolean;
  /** The slot at which another member has marked all series. */
  readonly endedMs: number | undefined;
  /** Of the latest scrapes of the twins that are not gone. */
  readonly twinHashes: readonly number[];
}

/** What this node does about the series of a target that has ended. */
export function endingOf(target: EndedTarget): 'continued-by-twin' | 'mark' | 'leave' {
  const { known, lastSlotMs, hasScraped, isOwner, endedMs, twinHashes } = target;
  const { own, other } = known;
  // A new interval replaces every target of a job by a twin. Nearly all keep their series, and storage need not be asked about those.
  if (own && knowsSeriesAt(known, lastSlotMs) && twinHashes.includes(own.seriesHash)) return 'continued-by-twin';
  // Another member's markers may lack series that only this one has seen.
  if (hasScraped) return 'mark';
  const isMarkedByOther = endedMs !== undefined && (other === undefined || endedMs > other.slotMs);
  return isOwner && !isMarkedByOther ? 'mark' : 'leave';
}
