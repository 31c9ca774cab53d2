// A column of timestamps counts from the start of its slot. Releases up to 0.3.0 also let a slot with another start use it, if that had the
// same timestamps. Such a column counts from the slot of the first timeline that names it, which only a look at all timelines can tell.
import { secondMs } from '../../base/index.ts';
import type { BlockTree } from '../index/block-tree.ts';
import { isPartDamage } from './damage.ts';
import type { Footer } from './meta.ts';
import type { TimelinePages, TimelinesLeaf } from './timeline-leaves.ts';

const unnamed = -(2 ** 31);

/** The time in ms from which each borrowed column counts, by its number. Nearly always empty. Throws DISK_UNAVAILABLE. */
export function findBorrowedColumns(timelines: BlockTree<TimelinesLeaf>, footer: Footer): Map<number, number> {
  const borrowed = new Map<number, number>();
  // Slots begin at whole seconds. Counted from the window, these fit into half the memory.
  const originSeconds = Math.floor(footer.startMs / secondMs);
  const firstStartsSeconds = new Int32Array(footer.trees.columns.entriesCount).fill(unnamed);
  for (const { columnIds, slotStartsMs } of readable(timelines, footer.trees.timelines.entriesCount)) {
    for (let page = 0; page < columnIds.length; page++) {
      const id = columnIds[page] as number;
      const startSeconds = (slotStartsMs[page] as number) / secondMs - originSeconds;
      const firstSeconds = firstStartsSeconds[id] as number;
      if (firstSeconds === unnamed) firstStartsSeconds[id] = startSeconds;
      else if (firstSeconds !== startSeconds) borrowed.set(id, (originSeconds + firstSeconds) * secondMs);
    }
  }
  return borrowed;
}

/** Ends at a damaged leaf, so that it costs no more series than its own. The tree has reported it. */
function* readable(timelines: BlockTree<TimelinesLeaf>, count: number): Generator<TimelinePages> {
  try {
    for (let id = 0; id < count; id++) yield timelines.leafAt(id).unpack(id);
  } catch (error) {
    if (!isPartDamage(error)) throw error;
  }
}
