// Divides parts into groups that cannot share a sample, because their times do not overlap. The digests of groups can be added.
import type { PartEntry, PartitionDrop, Tombstone } from '../manifest/manifest-edit.ts';
import type { Deletions } from '../reader/deletions.ts';

/** Parts whose times overlap, directly or through others. Most groups have one part. */
export interface PartGroup {
  /** Time range of the samples, inclusive. */
  readonly startMs: number;
  readonly endMs: number;
  /** By id. */
  readonly parts: readonly PartEntry[];
}

/** In order of time. */
export function groupsOf(parts: Iterable<PartEntry>): PartGroup[] {
  const groups: { startMs: number; endMs: number; parts: PartEntry[] }[] = [];
  for (const part of [...parts].sort((a, b) => a.minTimeMs - b.minTimeMs)) {
    const last = groups.at(-1);
    if (last && part.minTimeMs <= last.endMs) {
      last.parts.push(part);
      last.endMs = Math.max(last.endMs, part.maxTimeMs);
    } else {
      groups.push({ startMs: part.minTimeMs, endMs: part.maxTimeMs, parts: [part] });
    }
  }
  for (const group of groups) group.parts.sort((a, b) => a.id - b.id);
  return groups;
}

/** Whether the stored digests of the group's parts may add up to more than the group shows. */
export function needsCorrection({ parts }: PartGroup, deletions: Deletions): boolean {
  return parts.length > 1 || parts.some((part) => deletions.pending(part).length > 0);
}

/** The deletes that are pending for a part of the group, by their numbers. */
export function deletesOf({ parts }: PartGroup, deletions: Deletions): Tombstone[] {
  return [...new Set(parts.flatMap((part) => deletions.pending(part)))].sort((a, b) => a.seq - b.seq);
}

/** The tombstone number of the group's newest part. Later drops hide their partitions in the whole group. */
export function newestSeqOf({ parts }: PartGroup): number {
  return Math.max(...parts.map(({ tombstoneSeq }) => tombstoneSeq));
}

/** The drops that apply to some parts of the group, but not to all, by their numbers. */
export function partialDropsOf(group: PartGroup, deletions: Deletions): PartitionDrop[] {
  const newestSeq = newestSeqOf(group);
  return deletions.catalog.drops
    .filter(({ seq }) => seq <= newestSeq && group.parts.some(({ tombstoneSeq }) => tombstoneSeq < seq))
    .sort((a, b) => a.seq - b.seq);
}
