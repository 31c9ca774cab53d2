// Decides from the offers of the other members which windows a node fills, and which sender it asks for which partitions.
import type { HalfOpenRange, StoredWindow } from '../../model/index.ts';
import type { NodeName } from '../contracts.ts';
import type { Offer } from './questions.ts';

export interface Sender extends Offer {
  readonly name: NodeName;
}

export interface PlannedWindow extends StoredWindow {
  /** Those with parts in this window. */
  readonly senders: readonly Sender[];
}

/** Senders seldom offer exactly as many partitions. If the largest offer always won, one sender would do all the work. */
const largeFractionMin = 0.9;

export const overlap = (a: HalfOpenRange, b: HalfOpenRange): boolean => a.startMs < b.endMs && b.startMs < a.endMs;

/** The senders as if they had offered only some of their windows. */
export const withWindows = (senders: readonly Sender[], isKept: (window: HalfOpenRange) => boolean): Sender[] =>
  senders.map((sender) => ({ ...sender, windows: sender.windows.filter(isKept) }));

/**
 * The windows in which senders have parts, the newest first, with about the bytes that the lacking partitions take in each.
 * Windows of different widths lie in one another. If senders differ, the wider one is taken.
 */
export function planWindows(all: readonly Sender[], lacking: readonly number[]): PlannedWindow[] {
  const useful = all.filter(({ partitions }) => lacking.some((partition) => partitions.has(partition)));
  const offered = useful.flatMap(({ windows }) => windows).sort((a, b) => b.endMs - a.endMs || a.startMs - b.startMs);
  const planned: PlannedWindow[] = [];
  for (const window of offered) {
    const last = planned.at(-1);
    if (last && overlap(last, window)) continue;
    const senders = useful.filter(({ windows }) => windows.some((other) => overlap(other, window)));
    const partitionBytes = senders.map(({ windows, partitions }) => {
      const within = windows.filter((other) => overlap(other, window));
      return within.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) / partitions.size;
    });
    planned.push({ ...window, sizeBytes: Math.ceil(Math.max(...partitionBytes) * lacking.length), senders });
  }
  return planned;
}

/**
 * The sender of the next piece, and its partitions; undefined if none has any of them. It is one that has about the most, because
 * each sender reads its whole window, and one piece is smaller than several. Of these, it is that with the least `load`.
 */
export function chooseSender(
  senders: readonly Sender[],
  partitions: Uint32Array,
  load: (name: NodeName) => number,
): { readonly sender: Sender; readonly partitions: Uint32Array } | undefined {
  const shares = senders.map((sender) => ({
    sender,
    partitions: partitions.filter((partition) => sender.partitions.has(partition)),
  }));
  const countMin = Math.max(1, ...shares.map((share) => largeFractionMin * share.partitions.length));
  const large = shares.filter((share) => share.partitions.length >= countMin);
  return large.sort((a, b) => load(a.sender.name) - load(b.sender.name))[0];
}
