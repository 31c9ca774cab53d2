// Decides which samples are past retention, and which parts to remove.
//
// Samples before the horizon are refused and hidden. Their parts rest on disk for a while (resting.ts), so that everything can be shown
// again if the horizon was wrong. The size limit removes parts without hiding them first, the oldest first.
import { dayMs, hourMs } from '../../base/index.ts';
import { diskBytesOf, type PartEntry } from '../manifest/manifest-edit.ts';
import { alignedWindow } from '../windows.ts';

/** Senders are assumed to have stored samples until this long after the newest part, because the head reaches parts within two hours. */
export const headLagMs = 4 * hourMs;

/** Determines from which age samples are past retention. Ingester, readers and compactor use the same values. */
export interface AgeLimit {
  readonly retentionMs: number;
  /** The size limit has removed everything before this time. */
  readonly sizeHorizonMs: number;
  /** Senders have stored no sample after this time. Infinite if that is unknown. */
  readonly storedUntilMs: number;
}

/** Samples before this time are past retention. A clock that runs ahead of the senders' samples does not make them expire. */
export function horizonOf({ retentionMs, sizeHorizonMs, storedUntilMs }: AgeLimit, nowMs: number): number {
  return Math.max(Math.min(nowMs, storedUntilMs) - retentionMs, sizeHorizonMs);
}

export interface RetentionInput {
  readonly parts: Iterable<PartEntry>;
  /** Samples before this time are hidden... */
  readonly horizonMs: number;
  /** ...and samples before this one may be removed, because they have rested or because of the size limit. */
  readonly removableMs: number;
  /** Limit for what all parts take on this disk; undefined: no limit. */
  readonly sizeBytes?: number | undefined;
  /** Whether the size limit may remove samples that are not past retention. */
  readonly mayShorten: boolean;
  /** The size limit leaves parts with later samples, as from a wrong clock. A horizon after them would refuse all that arrives now. */
  readonly presentMs: number;
  /** Missing free space on the disk. Hidden parts are removed to provide it. */
  readonly lackedBytes: number;
}

export interface RetentionDecision {
  readonly obsolete: readonly PartEntry[];
  /** Set if the size limit removes parts that were not past retention. This becomes the new horizon. */
  readonly sizeHorizonMs?: number;
}

export function decideRetention(input: RetentionInput): RetentionDecision {
  const { horizonMs, removableMs, sizeBytes = Number.POSITIVE_INFINITY } = input;
  const oldestFirst = [...input.parts].sort((a, b) => a.maxTimeMs - b.maxTimeMs || a.id - b.id);
  const obsolete: PartEntry[] = [];
  let keptBytes = oldestFirst.reduce((sum, part) => sum + diskBytesOf(part), 0);
  let lackedBytes = input.lackedBytes;
  let sizeHorizonMs: number | undefined;
  for (const part of oldestFirst) {
    const isHidden = part.maxTimeMs < horizonMs;
    const mayShorten = input.mayShorten && part.maxTimeMs <= input.presentMs;
    const isInTheWay = keptBytes > sizeBytes ? isHidden || mayShorten : isHidden && lackedBytes > 0;
    if (part.maxTimeMs >= removableMs && !isInTheWay) break;
    obsolete.push(part);
    keptBytes -= diskBytesOf(part);
    lackedBytes -= diskBytesOf(part);
    if (!isHidden) sizeHorizonMs = part.maxTimeMs + 1;
  }
  return sizeHorizonMs === undefined ? { obsolete } : { obsolete, sizeHorizonMs };
}

/** The start of the oldest window for which the size limit leaves room; −∞ if it has not removed anything yet. */
export function sizeFloorMs(input: RetentionInput, sizeHorizonMs: number): number {
  const wishedMs = decideRetention({ ...input, mayShorten: true }).sizeHorizonMs ?? sizeHorizonMs;
  return wishedMs === Number.MIN_SAFE_INTEGER ? Number.NEGATIVE_INFINITY : alignedWindow(wishedMs - 1, 0).endMs;
}

/** Hidden parts stay on disk for this long, counted while the node runs. */
export const restMs = dayMs;
