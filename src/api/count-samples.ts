// Counts the samples of series in a range. If there are few samples, all are read. Otherwise, a sample of the series
// represents the others.
import { hasCode, yearMs } from '../base/index.ts';
import { type Labels, LabelsSet, Matcher, SampleBuffer } from '../model/index.ts';
import type { QueryControl, SelectedSeries } from '../promql/index.ts';
import type { QueryContext } from './call.ts';
import type { SeriesRequest, SeriesSample } from './series-sample.ts';

export interface CountedSamples {
  /** Number of series that were counted. */
  readonly seriesCount: number;
  readonly samplesCount: number;
}

/** Above these numbers of samples or series, only some series are read. */
const samplesReadMax = 5_000_000;
const seriesReadMax = 10_000;
const seriesTriedMax = 50;
/** Samples that are held at a time. Longer series are read in pieces. */
const samplesHeldMax = 1_000_000;
/** Ranges without a start begin here, because the range is halved until its samples fit. */
const oldestMs = 100 * yearMs;

/** `sample`: the series that `request` selects. */
export async function countSamples(
  { view }: Pick<QueryContext, 'view'>,
  request: SeriesRequest,
  { series, share }: SeriesSample,
  control: QueryControl,
): Promise<CountedSamples> {
  const endMs = request.endMs;
  const startMs = Math.max(request.startMs, endMs - oldestMs);
  const readAll = async (selectors: SeriesRequest['selectors'], wanted: readonly Labels[]): Promise<CountedSamples> => {
    const requests = selectors.map((matchers) => ({ matchers, startMs, endMs }));
    // Several selectors may find the same series, and also series that are not in the sample.
    const sampled = new LabelsSet();
    const counted = new LabelsSet();
    for (const labels of wanted) sampled.add(labels);
    let samplesCount = 0;
    for (const selection of await view.ofEachServer.select(requests, control)) {
      for (const each of selection.series) {
        if (sampled.has(each.labels) && counted.add(each.labels))
          samplesCount += samplesOf(each, startMs, endMs, control);
      }
    }
    return { seriesCount: wanted.length, samplesCount };
  };
  const readSome = (some: readonly Labels[]): Promise<CountedSamples> => readAll(some.map(exactly), some);

  // The first series gives an estimate of their length; some more show how much the lengths differ.
  const first = await readSome(series.slice(0, 1));
  const triedCount = Math.min(
    series.length,
    seriesTriedMax,
    Math.max(1, Math.floor(samplesReadMax / Math.max(1, first.samplesCount))),
  );
  const tried = triedCount > 1 ? await readSome(spread(series, triedCount)) : first;
  const isFew = (tried.samplesCount / tried.seriesCount) * series.length <= samplesReadMax;
  if (triedCount === series.length || share < 1 || series.length > seriesReadMax || !isFew) return tried;
  return readAll(request.selectors, series);
}

const exactly = (labels: Labels): Matcher[] => labels.entries().map(([name, value]) => new Matcher(name, '=', value));

/** Takes `count` series, evenly spaced. */
function spread(series: readonly Labels[], count: number): Labels[] {
  return Array.from({ length: count }, (_, index) => series[Math.floor((index * series.length) / count)] as Labels);
}

/** Halves the range until its samples fit. */
function samplesOf(series: SelectedSeries, startMs: number, endMs: number, control: QueryControl): number {
  control.check();
  const samples = new SampleBuffer();
  samples.countMax = samplesHeldMax;
  try {
    series.read(samples, { startMs, endMs });
    return samples.count + (samples.histograms?.encoded.length ?? 0);
  } catch (error) {
    if (!hasCode(error, 'SAMPLES_NO_ROOM')) throw error;
  }
  const middleMs = Math.floor((startMs + endMs) / 2);
  return samplesOf(series, startMs, middleMs, control) + samplesOf(series, middleMs + 1, endMs, control);
}
