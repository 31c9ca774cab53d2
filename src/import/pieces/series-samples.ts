// Reads the samples that one series has in the blocks of a window, and merges them as a node would.
import { sumOf } from '../../base/index.ts';
import {
  appendSamples,
  companionOf,
  decodeLabels,
  type Digest,
  encodeHistogram,
  encodeLabels,
  mergeSamples,
  type PieceWindow,
  SampleBuffer,
  standInOf,
  tenantLabel,
} from '../../model/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { ImportedHistogram } from '../chunk-samples.ts';
import { losingValues, type OtherValues, together } from '../other-values.ts';
import type { StoredName } from './series-names.ts';
import type { SeriesEntry } from './window-series.ts';

export class SeriesSamples {
  /** Of all blocks. Incomplete if `isIrregular`. */
  readonly floats = new SampleBuffer();
  /** With histograms, and with samples that are in several blocks counted in each. */
  readCount = 0;
  /** The entries that have histograms. */
  withHistograms: SeriesEntry[] = [];
  /** Some samples are out of order, or outside the window. */
  isIrregular = false;
  /** The floats over which those of an earlier block win. */
  lost: OtherValues | undefined;
  #histograms: (readonly ImportedHistogram[])[] = [];
  /** Pairs of a timestamp and its start. */
  #starts: (readonly [number, number])[] = [];
  readonly #window: PieceWindow;
  readonly #ofBlock = new SampleBuffer();
  readonly #scratch = new SampleBuffer();

  constructor(window: PieceWindow) {
    this.#window = window;
  }

  get hasStarts(): boolean {
    return this.#starts.length > 0;
  }

  get histogramsCount(): number {
    return sumOf(this.#histograms, ({ length }) => length);
  }

  /** `isCounter` matters only for downsampled blocks. */
  async read(name: StoredName | undefined, entries: readonly SeriesEntry[], isCounter: boolean): Promise<void> {
    const [floats, ofBlock] = [this.floats, this.#ofBlock];
    floats.clear();
    [this.withHistograms, this.#histograms, this.#starts] = [[], [], []];
    [this.readCount, this.isIrregular, this.lost] = [0, false, undefined];
    for (const entry of entries) {
      const histograms = await entry.reading.read(entry.series, ofBlock, isCounter);
      this.readCount += ofBlock.count + histograms.length;
      if (histograms.length > 0) {
        this.withHistograms.push(entry);
        this.#histograms.push(histograms);
      }
      if (ofBlock.count === 0 || !name) continue;
      if (ofBlock.startsMs) this.#takeStarts(ofBlock, ofBlock.startsMs);
      if (!this.#isRegular(ofBlock)) this.isIrregular = true;
      else if (
        floats.count > 0 &&
        (floats.timestampsMs[floats.count - 1] as number) >= (ofBlock.timestampsMs[0] as number)
      ) {
        const labels = () => decodeLabels(name.labelBytes).without(tenantLabel);
        this.lost = together(this.lost, losingValues(ofBlock, floats, labels));
        mergeSamples(floats, ofBlock, this.#scratch);
      } else appendSamples(floats, ofBlock);
    }
  }

  #takeStarts({ timestampsMs, count }: SampleBuffer, startsMs: Float64Array): void {
    for (const [index, startMs] of startsMs.subarray(0, count).entries())
      if (startMs !== 0) this.#starts.push([timestampsMs[index] as number, startMs]);
  }

  #isRegular({ timestampsMs, count }: SampleBuffer): boolean {
    let lastMs = this.#window.startMs - 1;
    for (let i = 0; i < count; i++) {
      if ((timestampsMs[i] as number) <= lastMs) return false;
      lastMs = timestampsMs[i] as number;
    }
    return lastMs < this.#window.endMs;
  }

  /** The digests of what a node stores beside the floats. If blocks disagree about it, these may not be the node's. */
  companionDigests({ labelBytes }: StoredName, kernel: PagesKernel): Digest[] {
    const histograms = this.#histograms.flat();
    const starts = [
      ...this.#starts,
      ...histograms.flatMap(({ timeMs, startMs }) => (startMs ? [[timeMs, startMs] as const] : [])),
    ];
    const standIns = histograms.map(({ timeMs, histogram }) => {
      const { high, low } = standInOf(encodeHistogram(histogram));
      return [timeMs, new Float64Array(Uint32Array.of(low, high).buffer)[0] as number] as const;
    });
    return (
      [
        ['histogram', new Map(standIns)],
        ['start', new Map(starts)],
      ] as const
    ).flatMap(([kind, byTime]) => {
      if (byTime.size === 0) return [];
      const fingerprint = kernel.fingerprint(encodeLabels(companionOf(decodeLabels(labelBytes), kind))).slice();
      const [timestampsMs, values] = [Float64Array.from(byTime.keys()), Float64Array.from(byTime.values())];
      return { samplesCount: byTime.size, sum: kernel.digestOf(fingerprint, timestampsMs, values, byTime.size) };
    });
  }
}
