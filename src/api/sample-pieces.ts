// Reads a series piece by piece, so that a longer range does not need more memory.
import { hasCode } from '../base/index.ts';
import type { SampleBuffer } from '../model/index.ts';
import type { SelectedSeries, TimeRange } from '../promql/index.ts';

/** The `countMax` of a buffer for this series. A histogram takes much more memory than a float. */
export const heldSamples = ({ mayHaveHistograms }: SelectedSeries): number => (mayHaveHistograms ? 2 ** 14 : 2 ** 19);

/** Yields the number of floats and histograms after each part of the range, when `into` holds the samples of that part. */
export function* readPieces(
  series: SelectedSeries,
  { startMs, endMs }: TimeRange,
  into: SampleBuffer,
): Generator<number> {
  try {
    series.read(into, { startMs, endMs });
  } catch (error) {
    if (!hasCode(error, 'SAMPLES_NO_ROOM')) throw error;
    const middleMs = Math.floor((startMs + endMs) / 2);
    yield* readPieces(series, { startMs, endMs: middleMs }, into);
    yield* readPieces(series, { startMs: middleMs + 1, endMs }, into);
    return;
  }
  const count = into.count + (into.histograms?.timestampsMs.length ?? 0);
  if (count > 0) yield count;
}
