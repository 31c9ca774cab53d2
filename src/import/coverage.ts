// Tells whether some blocks together have all samples of another, from their descriptions alone.
//
// A compactor lists in `compaction.sources` the first blocks that had a block's samples. An *entry* is one such source in a folder, at a
// resolution, for a share of its series. Entries have no labels, because a compactor that deduplicates changes those. Equal times and
// labels would prove nothing: a backfilled rule has those of the block beside it, and none of its samples.
import type { BlockMeta } from './block-meta.ts';

export interface BlockEntries extends Pick<BlockMeta, 'sources' | 'resolutionMs' | 'share'> {
  readonly folder: string;
}

export class SourceCoverage {
  readonly #bySource = new Map<string, Pick<BlockEntries, 'resolutionMs' | 'share'>[]>();

  constructor(blocks: Iterable<BlockEntries> = []) {
    for (const block of blocks) this.add(block);
  }

  add({ folder, sources, resolutionMs, share }: BlockEntries): void {
    const entry = { resolutionMs, share };
    for (const id of sources) this.#bySource.getOrInsertComputed(`${folder}/${id}`, () => []).push(entry);
  }

  /** True if it has all entries of the block, at `resolutionMsMax` or finer. */
  has({ folder, sources, share, resolutionMs }: BlockEntries, resolutionMsMax = resolutionMs): boolean {
    return sources.every((id) => {
      const entries = (this.#bySource.get(`${folder}/${id}`) ?? []).filter(
        (each) => each.resolutionMs <= resolutionMsMax,
      );
      const byCount = Map.groupBy(entries, (each) => each.share.count);
      return byCount.entries().some(([count, alike]) => {
        const indexes = new Set(alike.map((each) => each.share.index));
        return indexes.size === count || (count === share.count && indexes.has(share.index));
      });
    });
  }
}
