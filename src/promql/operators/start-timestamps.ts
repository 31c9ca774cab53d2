// Adds start timestamps to the samples of a stored series. Only queries that use start timestamps read them.
import type { SampleBuffer } from '../../model/index.ts';
import type { SelectedSeries, TimeRange } from '../queryable.ts';
import type { SeriesHistograms } from './loaded-series.ts';
import type { Evaluation } from './evaluation.ts';

/** Adds the start timestamps to samples and histograms that have just been read. Returns the histograms. */
export function addStarts(
  { starts }: SelectedSeries,
  samples: SampleBuffer,
  histograms: SeriesHistograms,
  { loaded }: Evaluation,
  range: TimeRange | undefined,
): SeriesHistograms {
  if (!starts) return histograms;
  return loaded.use(
    (known) => {
      known.countMax = samples.countMax;
      starts.read(known, range);
      return undefined;
    },
    (known) => {
      if (known.count === 0) return histograms;
      samples.startsMs = startsAt(samples.timestampsMs.subarray(0, samples.count), known);
      if (!histograms) return undefined;
      const startsMs = startsAt(
        Float64Array.from(histograms, ({ timeMs }) => timeMs),
        known,
      );
      return histograms.map(({ timeMs, histogram }, i) => ({ timeMs, histogram, startMs: startsMs[i] as number }));
    },
  );
}

/** 0: not known. */
function startsAt(timesMs: Float64Array, { timestampsMs, values, count }: SampleBuffer): Float64Array<ArrayBuffer> {
  const startsMs = new Float64Array(timesMs.length);
  let next = 0;
  for (const [i, timeMs] of timesMs.entries()) {
    while (next < count && (timestampsMs[next] as number) < timeMs) next++;
    if (next < count && timestampsMs[next] === timeMs) startsMs[i] = values[next] as number;
  }
  return startsMs;
}
