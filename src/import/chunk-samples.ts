// Decodes chunks of any encoding into the samples of one series.
import {
  checkHistogram,
  type NativeHistogram,
  type SampleBuffer,
  staleMarkerHigh,
  staleMarkerLow,
} from '../model/index.ts';
import {
  chunkEncoding,
  decodeHistogramChunk,
  FloatChunkDecoder,
  unknownEncoding,
} from '../wire/prometheus-chunks/index.ts';
import { isInRanges, type SourceRange } from './time-ranges.ts';

/** A native histogram in the form that a node stores. */
export interface ImportedHistogram {
  readonly timeMs: number;
  readonly histogram: NativeHistogram;
  /** When the counter began. Undefined or 0: unknown. */
  readonly startMs?: number | undefined;
}

export class ChunkDecoder {
  readonly #floats = new FloatChunkDecoder();

  /**
   * Appends floats and all stale markers to `into`, and returns histograms. Throws CHUNK_CORRUPT, HISTOGRAM_INVALID;
   * `into` is then as before.
   */
  decode(encoding: number, data: Uint8Array, into: SampleBuffer): readonly ImportedHistogram[] {
    const before = into.count;
    try {
      if (encoding === chunkEncoding.xor || encoding === chunkEncoding.xor2) {
        this.#floats.decode(encoding, data, into);
        return [];
      }
      if (!Object.values<number>(chunkEncoding).includes(encoding)) throw unknownEncoding(encoding);
      return decodeHistogramChunk(encoding, data).flatMap(({ timeMs, histogram, startMs }) => {
        if (histogram) return { timeMs, histogram: checkHistogram(histogram), startMs };
        addStaleMarker(into, timeMs);
        return [];
      });
    } catch (error) {
      into.count = before;
      into.startsMs?.fill(0, before);
      throw error;
    }
  }
}

function addStaleMarker(samples: SampleBuffer, timeMs: number): void {
  samples.reserve(1);
  const at = samples.count++;
  samples.timestampsMs[at] = timeMs;
  samples.valueHalves[2 * at] = staleMarkerLow;
  samples.valueHalves[2 * at + 1] = staleMarkerHigh;
}

/** Removes the samples in these ranges from `floats`, and returns the other histograms. */
export function removeRanges(
  floats: SampleBuffer,
  histograms: readonly ImportedHistogram[],
  ranges: readonly SourceRange[],
): readonly ImportedHistogram[] {
  if (ranges.length === 0) return histograms;
  const { timestampsMs, valueHalves, startsMs } = floats;
  let kept = 0;
  for (let i = 0; i < floats.count; i++) {
    const timeMs = timestampsMs[i] as number;
    if (isInRanges(ranges, timeMs)) continue;
    timestampsMs[kept] = timeMs;
    valueHalves[2 * kept] = valueHalves[2 * i] as number;
    valueHalves[2 * kept + 1] = valueHalves[2 * i + 1] as number;
    if (startsMs && kept < startsMs.length) startsMs[kept] = startsMs[i] ?? 0;
    kept++;
  }
  floats.count = kept;
  return histograms.filter(({ timeMs }) => !isInRanges(ranges, timeMs));
}

/** Of several samples for one time, the first stays. */
export function sortFloats(floats: SampleBuffer): void {
  const { timestampsMs, valueHalves, startsMs, count } = floats;
  let sortedCount = 1;
  while (sortedCount < count && (timestampsMs[sortedCount - 1] as number) < (timestampsMs[sortedCount] as number))
    sortedCount++;
  if (sortedCount >= count) return;
  const timesMs = timestampsMs.slice(0, count);
  const halves = valueHalves.slice(0, 2 * count);
  const sorted = [...timesMs.keys()].sort((a, b) => (timesMs[a] as number) - (timesMs[b] as number));
  const order = sorted.filter((from, i) => timesMs[from] !== timesMs[sorted[i - 1] ?? -1]);
  for (const [to, from] of order.entries()) {
    timestampsMs[to] = timesMs[from] as number;
    valueHalves.set(halves.subarray(2 * from, 2 * from + 2), 2 * to);
  }
  floats.startsMs = startsMs && Float64Array.from(order, (from) => startsMs[from] ?? 0);
  floats.count = order.length;
}

/** As `sortFloats`. Changes the list. */
export const sortedHistograms = <Sample extends ImportedHistogram>(all: Sample[]): Sample[] =>
  all.sort((a, b) => a.timeMs - b.timeMs).filter(({ timeMs }, i) => timeMs !== all[i - 1]?.timeMs);
