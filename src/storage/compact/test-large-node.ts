// Runs the planner over the catalog of a large node, without samples, for tests and benchmarks. All series are scraped every 15 s, and
// merges take no time.
import { dayMs, secondMs } from '../../base/index.ts';
import { encodeLabels, Labels } from '../../model/index.ts';
import { compactorMemoryUsual } from '../compactor/merge-choice.ts';
import { compareLabelBytes } from '../index/label-rows.ts';
import { defaultIngesterLimits, limitReached } from '../ingester/limits.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { cutsRange, hullOfRanges, type LabelRange } from '../part/index.ts';
import { catalogWindows, type Window } from '../windows.ts';
import { chooseCuts } from './cuts.ts';
import { type MergePlan, planMerges, sizeOf } from './plan.ts';

const scrapeMs = 15 * secondMs;
/** As a node plans them with 32 processors and 64 GiB. The writers are those for merges. */
const [writersCount, lanesCount, layersMax] = [9, 16, 128];
/** Sizes on disk, as measured (docs/benchmarks.md). */
const [seriesBytes, sampleBytes] = [33, 0.3];
/** All metrics have the same number of series. */
const metrics = Array.from({ length: 256 }, (_, index) => encodeLabels(Labels.of({ __name__: `m${1000 + index}` })));

interface RangedPart extends PartEntry {
  readonly range: LabelRange;
  readonly generation: number | undefined;
}

type Span = Pick<PartEntry, 'minTimeMs' | 'maxTimeMs'>;

export class LargeNode {
  parts: RangedPart[] = [];
  /** Size of the inputs of the largest merge so far. */
  mergeBytesMost = 0;
  readonly #seriesCount: number;
  #nowMs = 0;
  #lastId = 0;
  #writtenSeriesCount = 0;

  constructor(seriesCount: number) {
    this.#seriesCount = seriesCount;
  }

  /** How often a day each series has been written to a part, by flushes and merges. */
  get writesPerDay(): number {
    return this.#writtenSeriesCount / this.#seriesCount / (this.#nowMs / dayMs);
  }

  run(daysCount: number): this {
    const generationMs = this.#scrapesOfGeneration() * scrapeMs;
    for (const untilMs = this.#nowMs + daysCount * dayMs; this.#nowMs < untilMs;) {
      const fromMs = this.#nowMs;
      const nowMs = (this.#nowMs += generationMs);
      for (const window of catalogWindows(fromMs, nowMs - 1, nowMs)) {
        const span = { minTimeMs: Math.max(window.startMs, fromMs), maxTimeMs: Math.min(window.endMs, nowMs) - 1 };
        const scrapesCount = (span.maxTimeMs + 1 - span.minTimeMs) / scrapeMs;
        for (let lane = 0; lane < lanesCount; lane++) this.#write(window, {}, span, scrapesCount, nowMs / generationMs);
      }
      for (let plans = this.#plan(); plans.length > 0; plans = this.#plan())
        for (const plan of plans) this.#merge(plan);
    }
    return this;
  }

  /** The ingester's limit of samples ends a generation, or its age. */
  #scrapesOfGeneration(): number {
    const limits = defaultIngesterLimits;
    const size = { seriesCount: this.#seriesCount, logBytes: 0, seriesBytes: 0 };
    let count = 1;
    while (count * scrapeMs < limits.generationAgeMsMax) {
      if (limitReached(limits, { ...size, samplesCount: count * size.seriesCount })) break;
      count++;
    }
    return count;
  }

  #plan(): MergePlan[] {
    const rest = { nowMs: this.#nowMs, eager: false, bytesMax: writersCount * compactorMemoryUsual.mergeBytesMax };
    return planMerges({ parts: this.parts, rangeOf, generationOf, layersMax, mustRewrite: () => false, ...rest });
  }

  #merge({ inputs, window, bounds }: MergePlan): void {
    this.mergeBytesMost = Math.max(this.mergeBytesMost, sizeOf(inputs));
    this.parts = this.parts.filter((part) => !inputs.includes(part));
    const hull = inputs.map(rangeOf).reduce(hullOfRanges);
    const own = metricsIn(hull);
    const seriesCount = (this.#seriesCount * own.length) / metrics.length;
    const series = seriesCount / compactorMemoryUsual.rangeSeriesMax / own.length;
    const bytes = sizeOf(inputs) / compactorMemoryUsual.rangeBytesMax / own.length;
    const probes = own.map((labelBytes) => ({ labelBytes, series, bytes }));
    const offered = bounds.filter((bound) => cutsRange(bound, hull));
    const ends = [hull.after, ...chooseCuts(probes, offered), hull.through];
    const minTimeMs = Math.min(...inputs.map((input) => input.minTimeMs));
    const maxTimeMs = Math.max(...inputs.map((input) => input.maxTimeMs));
    const scrapesCount = inputs.reduce((sum, input) => sum + input.samplesCount, 0) / seriesCount;
    for (const [index, through] of ends.slice(1).entries())
      this.#write(window, { after: ends[index], through }, { minTimeMs, maxTimeMs }, scrapesCount);
  }

  /** With `generation`, it writes one lane. */
  #write(window: Window, range: LabelRange, span: Span, scrapesCount: number, generation?: number): void {
    const share = generation === undefined ? metricsIn(range).length / metrics.length : 1 / lanesCount;
    const seriesCount = share * this.#seriesCount;
    const samplesCount = seriesCount * scrapesCount;
    const sizeBytes = seriesCount * seriesBytes + samplesCount * sampleBytes;
    const counts = { seriesCount, samplesCount, sizeBytes, tombstoneSeq: 0 };
    this.parts.push({ id: ++this.#lastId, ...window, ...span, ...counts, range, generation });
    this.#writtenSeriesCount += seriesCount;
  }
}

function rangeOf(part: PartEntry): LabelRange {
  return (part as RangedPart).range;
}

function generationOf(part: PartEntry): number | undefined {
  return (part as RangedPart).generation;
}

function metricsIn({ after, through }: LabelRange): Uint8Array[] {
  const isUpTo = (metric: Uint8Array, bound: Uint8Array): boolean => compareLabelBytes(metric, bound) <= 0;
  return metrics.filter((metric) => !(after && isUpTo(metric, after)) && (!through || isUpTo(metric, through)));
}
