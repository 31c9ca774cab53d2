// Reads the samples that one series has in the blocks of a job. It merges raw ones as a node would, and expands downsampled ones.
import {
  appendSamples,
  companionOf,
  decodeLabels,
  type Digest,
  encodeHistogram,
  encodeLabels,
  mergeSamples,
  SampleBuffer,
  standInOf,
} from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { type ImportedHistogram, sortedHistograms } from '../chunk-samples.ts';
import { DerivedSeries } from '../downsampled/derived-series.ts';
import { differingValues, type OtherValues, together, withOtherValue } from '../other-values.ts';
import { hullOf } from '../time-ranges.ts';
import type { StoredName } from './series-names.ts';
import type { SeriesEntry } from './window-series.ts';

/** Some of the samples of a series: the floats from `first` until before `end`, and histograms. */
export interface SampleSlice {
  readonly floats: SampleBuffer;
  readonly first: number;
  readonly end: number;
  readonly histograms: readonly ImportedHistogram[];
}

export const countIn = ({ first, end, histograms }: SampleSlice): number => end - first + histograms.length;

export class SeriesSamples {
  readonly floats = new SampleBuffer();
  histograms: readonly ImportedHistogram[] = [];
  /** The samples that are in several blocks count in each. */
  readCount = 0;
  /** The samples for whose time another block has another value. */
  lost: OtherValues | undefined;
  readonly #ofBlock = new SampleBuffer();
  readonly #scratch = new SampleBuffer();

  async read(entries: readonly SeriesEntry[]): Promise<void> {
    const { floats } = this;
    const ofBlock = this.#ofBlock;
    const histograms: (readonly ImportedHistogram[])[] = [];
    let starts: Map<number, number> | undefined;
    floats.clear();
    this.readCount = 0;
    this.lost = undefined;
    for (const { reading, series } of entries) {
      const own = await reading.read(series, ofBlock);
      this.readCount += ofBlock.count + own.length;
      if (own.length > 0) histograms.push(own);
      if (ofBlock.count === 0) continue;
      for (const [index, startMs] of ofBlock.startsMs?.subarray(0, ofBlock.count).entries() ?? [])
        if (startMs !== 0) (starts ??= new Map()).set(ofBlock.timestampsMs[index] as number, startMs);
      if (
        floats.count > 0 &&
        (floats.timestampsMs[floats.count - 1] as number) >= (ofBlock.timestampsMs[0] as number)
      ) {
        this.lost = together(
          this.lost,
          differingValues(ofBlock, floats, () => reading.storedLabelsOf(series)),
        );
        mergeSamples(floats, ofBlock, this.#scratch);
      } else appendSamples(floats, ofBlock);
    }
    floats.startsMs = starts && floats.timestampsMs.slice(0, floats.count).map((timeMs) => starts.get(timeMs) ?? 0);
    this.histograms =
      histograms.length > 1 ? this.#merged(histograms.flat(), entries[0] as SeriesEntry) : (histograms[0] ?? []);
  }

  #merged(all: ImportedHistogram[], { reading, series }: SeriesEntry): ImportedHistogram[] {
    const kept = sortedHistograms(all);
    if (kept.length === all.length) return kept;
    const byTime = new Map(kept.map(({ timeMs, histogram }) => [timeMs, histogram]));
    for (const { timeMs, histogram } of all) {
      const { count, sum } = byTime.get(timeMs) ?? histogram;
      const labels = () => reading.storedLabelsOf(series);
      this.lost = withOtherValue(this.lost, labels, timeMs, [histogram.count, histogram.sum], [count, sum]);
    }
    return kept;
  }

  async derive(entries: readonly SeriesEntry[], isCounter: boolean): Promise<void> {
    const derived = new DerivedSeries();
    for (const { reading, series } of entries) await reading.readWindows(series, derived, isCounter);
    this.floats.clear();
    this.histograms = derived.expand(hullOf(entries.map(({ reading }) => reading.range)), this.floats);
    this.readCount = this.floats.count + this.histograms.length;
  }
}

export function floatsDigest({ floats, first, end }: SampleSlice, name: StoredName, kernel: PagesKernel): Digest {
  const timestampsMs = floats.timestampsMs.subarray(first, end);
  const sum = kernel.digestOf(name.fingerprint, timestampsMs, floats.values.subarray(first, end), end - first);
  return { samplesCount: end - first, sum };
}

/** The digests of what a node stores beside the floats: stand-ins for histograms, and start timestamps. */
export function companionDigests(slice: SampleSlice, { labelBytes }: StoredName, kernel: PagesKernel): Digest[] {
  const { floats, first, end, histograms } = slice;
  if (histograms.length === 0 && !floats.startsMs) return [];
  const byKind = { histogram: new Map<number, number>(), start: new Map<number, number>() };
  for (const [index, startMs] of floats.startsMs?.subarray(first, end).entries() ?? [])
    if (startMs !== 0) byKind.start.set(floats.timestampsMs[first + index] as number, startMs);
  for (const { timeMs, histogram, startMs } of histograms) {
    const { high, low } = standInOf(encodeHistogram(histogram));
    byKind.histogram.set(timeMs, new Float64Array(Uint32Array.of(low, high).buffer)[0] as number);
    if (startMs) byKind.start.set(timeMs, startMs);
  }
  return (['histogram', 'start'] as const).flatMap((kind) => {
    const { size } = byKind[kind];
    if (size === 0) return [];
    const fingerprint = kernel.fingerprint(encodeLabels(companionOf(decodeLabels(labelBytes), kind))).slice();
    const timestampsMs = Float64Array.from(byKind[kind].keys());
    const values = Float64Array.from(byKind[kind].values());
    return { samplesCount: size, sum: kernel.digestOf(fingerprint, timestampsMs, values, size) };
  });
}
