// Reads what a block has in a range of time, series by series. Damage ends nothing here: it is collected for the report.
import { hourMs } from '../base/index.ts';
import type { Labels, SampleBuffer } from '../model/index.ts';
import { Block, type BlockFiles, isReadingError } from './block.ts';
import type { BlockIndex, BlockSeries, ChunkPlace } from './block-index.ts';
import { type ImportedHistogram, removeRanges } from './chunk-samples.ts';
import { Damage } from './damage.ts';
import type { DerivedSeries } from './downsampled/derived-series.ts';
import type { PlannedBlock } from './plan.ts';
import { decodedLabels, originKey, type RawLabel, SeriesLabeller } from './stored-labels.ts';
import { outsideOf, type SourceRange } from './time-ranges.ts';

export interface ImportedBlock {
  readonly samplesCount: number;
  /** Chunks and entries of the index that could not be read. */
  readonly damage: Pick<Damage, 'count' | 'first'>;
  /** Why whole series are missing. Undefined: none is. */
  readonly failure: string | undefined;
  /** Labels in which series differ from the external labels of the block. */
  readonly replacedNames: ReadonlySet<string>;
  /** The stored labels of its last series that has samples, as `Labels.pairs`. */
  readonly lastSeries: readonly string[] | undefined;
}

export const nothingImported: ImportedBlock = {
  samplesCount: 0,
  damage: { count: 0, first: '' },
  failure: undefined,
  replacedNames: new Set(),
  lastSeries: undefined,
};

/** Of two ranges of one block, the earlier first. */
export function importedTogether(a: ImportedBlock, b: ImportedBlock): ImportedBlock {
  return {
    samplesCount: a.samplesCount + b.samplesCount,
    damage: { count: a.damage.count + b.damage.count, first: a.damage.first || b.damage.first },
    failure: a.failure ?? b.failure,
    replacedNames: a.replacedNames.union(b.replacedNames),
    lastSeries: b.lastSeries ?? a.lastSeries,
  };
}

export class BlockReading implements Disposable {
  readonly planned: PlannedBlock;
  readonly range: SourceRange;
  readonly labeller: SeriesLabeller;
  /** In the unit in which `meta.json` counts: samples, or downsampled windows. */
  readCount = 0;
  samplesCount = 0;
  readonly #files: BlockFiles;
  readonly #leftOut: readonly SourceRange[];
  readonly #damage = new Damage();
  #block: Block | undefined;
  #all: AsyncGenerator<BlockSeries> | undefined;
  #last: BlockSeries | undefined;
  #seriesCount = 0;
  #failure: string | undefined;

  constructor(files: BlockFiles, planned: PlannedBlock, range: SourceRange) {
    this.planned = planned;
    this.range = range;
    this.labeller = new SeriesLabeller(planned.origin);
    this.#files = files;
    this.#leftOut = outsideOf(range);
  }

  /** Valid once `next` has given a series. */
  get index(): BlockIndex {
    return (this.#block as Block).index;
  }

  /** The next series that has chunks in the range. Throws the errors of a bucket. */
  async next(): Promise<BlockSeries | undefined> {
    const { meta } = this.planned;
    try {
      this.#block ??= await Block.open(this.#files, meta, this.#damage);
      this.#all ??= this.#block.index.series((error) => {
        this.#seriesCount++;
        this.#damage.add(error.message);
      });
      for (let next = await this.#all.next(); !next.done; next = await this.#all.next()) {
        this.#seriesCount++;
        const series = this.#inRange(next.value);
        if (series.chunks.length > 0) return series;
      }
      // Zeros in place of series look like the padding between them, and no checksum covers that.
      if (this.#seriesCount < meta.seriesCount)
        this.#failure = `BLOCK_CORRUPT: its index has ${this.#seriesCount} of the ${meta.seriesCount} series that meta.json counts`;
    } catch (error) {
      if (!isReadingError(error)) throw error;
      this.#failure = error.message;
    }
    return undefined;
  }

  #inRange(series: BlockSeries): BlockSeries {
    if (this.#leftOut.length === 0) return series;
    // The first histograms of a downsampled window are made of the window before it.
    const startMs = this.range.startMs - (this.planned.origin.isDerived ? hourMs : 0);
    const isWanted = (chunk: ChunkPlace): boolean => chunk.maxTimeMs >= startMs && chunk.minTimeMs <= this.range.endMs;
    return { ...series, chunks: series.chunks.filter(isWanted) };
  }

  /** As the block has them. */
  labelsOf(series: BlockSeries): RawLabel[] {
    return (this.#block as Block).labelsOf(series);
  }

  storedLabelsOf(series: BlockSeries): Labels {
    return decodedLabels(this.labeller.storedLabels(this.labelsOf(series)));
  }

  /** As `Block.read`, without what is outside the range. */
  async read(series: BlockSeries, into: SampleBuffer): Promise<readonly ImportedHistogram[]> {
    const histograms = removeRanges(into, await (this.#block as Block).read(series, into), this.#leftOut);
    const count = into.count + histograms.length;
    this.readCount += count;
    this.samplesCount += count;
    if (count > 0) this.#last = series;
    return histograms;
  }

  /** For a downsampled block. */
  async readWindows(series: BlockSeries, into: DerivedSeries, isCounter: boolean): Promise<void> {
    const block = this.#block as Block;
    const source = {
      server: `${originKey(this.planned.origin)} ${decodedLabels(this.labelsOf(series))}`,
      resolutionMs: this.planned.meta.resolutionMs,
      deleted: block.deletedOf(series),
      onSamples: (count: number) => void (this.samplesCount += count),
    };
    await block.readAggregates(series, (aggregates) => {
      into.add(source, aggregates, isCounter);
      for (const timeMs of 'histograms' in aggregates ? aggregates.counts.timesMs : aggregates.timesMs)
        if (timeMs >= this.range.startMs && timeMs <= this.range.endMs) this.readCount++;
    });
    this.#last = series;
  }

  get outcome(): ImportedBlock {
    return {
      samplesCount: this.samplesCount,
      damage: { count: this.#damage.count, first: this.#damage.first },
      failure: this.#failure,
      replacedNames: this.labeller.replacedNames,
      lastSeries: this.#last && this.storedLabelsOf(this.#last).pairs,
    };
  }

  [Symbol.dispose](): void {
    this.#block?.close();
  }
}
