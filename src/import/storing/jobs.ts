// Divides the blocks of an import into *jobs*, each of which one pass reads.
//
// A job lies in a *span*: the widest window of a node's catalog, so that its parts need no merge. Blocks are ordered by series, so a
// shorter time is not less to read. If memory is short, a span is divided by origin, and then by block, but never within a block's time.
import { dayMs, gib, mib, sumOf } from '../../base/index.ts';
import type { HalfOpenRange } from '../../model/index.ts';
import { windowWidthsMs } from '../../storage/index.ts';
import { areaOf } from '../area.ts';
import { type PlannedBlock, rangeOfBlock } from '../plan.ts';
import { commonRange, type SourceRange } from '../time-ranges.ts';
import type { JobBlock } from './protocol.ts';

export interface ImportSpan extends HalfOpenRange {
  readonly blocks: readonly JobBlock[];
}

export interface MachineRoom {
  readonly processorsCount: number;
  readonly memoryBytes: number;
  /** The free space of the directory for temporary files. */
  readonly freeBytes: number;
}

const spanMs = windowWidthsMs.at(-1) as number;
/** A thread has its pages, the index of a part, the symbols of its blocks, and two parts in TMPDIR, which may be memory too. */
const threadBytes = 2 * gib;
const partBytes = { min: 16 * mib, max: 512 * mib };
/** The symbols of a block take about this much for each of its series. */
const symbolBytesPerSeries = 40;

/** Decides the number of the threads, their parts, and the series of all blocks that one of them may read at once. */
export function planThreads({ processorsCount, memoryBytes, freeBytes }: MachineRoom) {
  const roomBytes = Math.min(freeBytes, memoryBytes) / 2;
  const counts = [processorsCount, memoryBytes / threadBytes, roomBytes / (2 * partBytes.min)];
  const threadsCount = Math.max(1, Math.floor(Math.min(...counts)));
  return {
    threadsCount,
    partBytesMax: Math.min(partBytes.max, Math.floor(roomBytes / threadsCount / 2)),
    seriesCountMax: memoryBytes / threadsCount / 4 / symbolBytesPerSeries,
  };
}

/**
 * The oldest first. Only `asked` is read. Spans lie in `likely`, so that a wrong time in `meta.json` does not make thousands. The first and
 * the last span of a block also have what lies beyond them, so that every sample is in some span.
 */
export function spansOf(blocks: readonly PlannedBlock[], asked: SourceRange, likely: SourceRange): ImportSpan[] {
  const byStart = new Map<number, JobBlock[]>();
  const startOf = (timeMs: number): number =>
    Math.floor(Math.min(likely.endMs, Math.max(likely.startMs, timeMs)) / spanMs) * spanMs;
  for (const planned of blocks) {
    const own = commonRange(rangeOfBlock(planned.meta), asked);
    const firstMs = startOf(own.startMs);
    const lastMs = startOf(own.endMs);
    for (let startMs = firstMs; startMs <= lastMs; startMs += spanMs) {
      const span = {
        startMs: startMs === firstMs ? -Infinity : startMs,
        endMs: startMs === lastMs ? Infinity : startMs + spanMs - 1,
      };
      byStart.getOrInsertComputed(startMs, () => []).push({ planned, range: commonRange(span, asked) });
    }
  }
  const spans = Array.from(byStart, ([startMs, own]) => ({ startMs, endMs: startMs + spanMs, blocks: own }));
  return spans.sort((a, b) => a.startMs - b.startMs);
}

/** The downsampled blocks of a pair have one area, and so they stay in one job. */
export const areaKey = ({ planned }: JobBlock): string => areaOf(planned.origin).join();

/** `blocks`: sorted by time, and all raw or all downsampled. */
export function jobsOf(blocks: readonly JobBlock[], seriesCountMax: number): JobBlock[][] {
  const seriesIn = (some: readonly JobBlock[]): number => sumOf(some, ({ planned }) => planned.meta.seriesCount);
  const units = [...Map.groupBy(blocks, areaKey).values()].flatMap((ofArea) =>
    seriesIn(ofArea) <= seriesCountMax ? [ofArea] : byOwnDays(ofArea),
  );
  const jobs: JobBlock[][] = [];
  for (const unit of units) {
    const last = jobs.at(-1);
    if (last && seriesIn(last) + seriesIn(unit) <= seriesCountMax) last.push(...unit);
    else jobs.push(unit);
  }
  return jobs;
}

/** Groups that share no day. A job that found another's samples in its days would need remote write. */
function byOwnDays(blocks: readonly JobBlock[]): JobBlock[][] {
  const groups: JobBlock[][] = [];
  let lastDay = -Infinity;
  for (const block of blocks) {
    const { startMs, endMs } = rangeOfBlock(block.planned.meta);
    if (Math.floor(startMs / dayMs) > lastDay) groups.push([]);
    groups.at(-1)?.push(block);
    lastDay = Math.max(lastDay, Math.floor(endMs / dayMs));
  }
  return groups;
}

/** The days of the span in which the blocks have samples, by their descriptions. */
export function daysOf(span: HalfOpenRange, blocks: readonly JobBlock[]): HalfOpenRange[] {
  const ranges = blocks.map(({ planned, range }) => commonRange(rangeOfBlock(planned.meta), range));
  const days: HalfOpenRange[] = [];
  for (let { startMs } = span; startMs < span.endMs; startMs += dayMs) {
    const endMs = startMs + dayMs;
    if (ranges.some((range) => range.startMs < endMs && range.endMs >= startMs)) days.push({ startMs, endMs });
  }
  return days;
}
