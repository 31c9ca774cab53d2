// Runs the planner over the catalog of a large node, without samples, for tests and benchmarks. Merges take no time here.
import { dayMs, secondMs } from '../../base/index.ts';
import { defaultIngesterLimits, limitReached } from '../ingester/limits.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { catalogWindows, type Window } from '../windows.ts';
import { planMerge } from './plan.ts';

const scrapeMs = 15 * secondMs;
const daysCount = 8;
/** Sizes on disk, as measured (docs/benchmarks.md). */
const [seriesBytes, sampleBytes] = [33, 0.3];

/** How often a day each series is written to a part, by flushes and merges, if all are scraped every 15 s. */
export function writesPerDay(seriesCount: number): number {
  let [parts, lastId, writtenCount] = [[] as PartEntry[], 0, 0];
  const write = (window: Window, minTimeMs: number, maxTimeMs: number, samplesCount: number): void => {
    const sizeBytes = seriesCount * seriesBytes + samplesCount * sampleBytes;
    const counts = { seriesCount, samplesCount, sizeBytes, tombstoneSeq: 0 };
    parts.push({ id: ++lastId, ...window, minTimeMs, maxTimeMs, ...counts });
    writtenCount++;
  };
  const generationMs = scrapesOfGeneration(seriesCount) * scrapeMs;
  for (let nowMs = generationMs; nowMs <= daysCount * dayMs; nowMs += generationMs) {
    for (const window of catalogWindows(nowMs - generationMs, nowMs - 1, nowMs)) {
      const [fromMs, endMs] = [Math.max(window.startMs, nowMs - generationMs), Math.min(window.endMs, nowMs)];
      write(window, fromMs, endMs - 1, (seriesCount * (endMs - fromMs)) / scrapeMs);
    }
    for (;;) {
      const plan = planMerge({ parts, nowMs, eager: false, mustRewrite: () => false });
      if (!plan) break;
      const { inputs, window } = plan;
      parts = parts.filter((part) => !inputs.includes(part));
      const minTimeMs = Math.min(...inputs.map((input) => input.minTimeMs));
      const maxTimeMs = Math.max(...inputs.map((input) => input.maxTimeMs));
      const samplesCount = inputs.reduce((sum, input) => sum + input.samplesCount, 0);
      write(window, minTimeMs, maxTimeMs, samplesCount);
    }
  }
  return writtenCount / daysCount;
}

/** The ingester's limit of samples ends a generation, or its age. */
function scrapesOfGeneration(seriesCount: number): number {
  const isOver = (count: number): boolean =>
    count * scrapeMs >= defaultIngesterLimits.generationAgeMsMax ||
    limitReached(defaultIngesterLimits, {
      seriesCount,
      samplesCount: count * seriesCount,
      logBytes: 0,
      seriesBytes: 0,
    }) !== undefined;
  let count = 1;
  while (!isOver(count)) count++;
  return count;
}
