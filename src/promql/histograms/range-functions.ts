// Range functions over windows with histograms, by name. All other range functions ignore histograms.
import { countOverTime } from '../functions/index.ts';
import { countChanges, countResets } from './count-pairs.ts';
import type { HistogramAt } from './float-histogram.ts';
import { HistogramTotal } from './histogram-total.ts';
import { messages } from './messages.ts';
import { type MixedFunction, type MixedSample, type MixedWindow, samplesOf } from './mixed-window.ts';
import { extrapolatedHistogram, lastChange } from './rate.ts';

function totalOverTime(isMean: boolean): MixedFunction {
  return ({ floats, histograms, metricName, tell }) => {
    if (floats.end > floats.first) {
      tell(messages.mixedRange(metricName));
      return undefined;
    }
    const [first, ...others] = histograms as [HistogramAt, ...HistogramAt[]];
    const total = new HistogramTotal(first.histogram, isMean);
    let hasOtherBounds = false;
    for (const { histogram } of others) {
      const added = total.add(histogram);
      if (!added) {
        tell(messages.mixedBuckets(metricName));
        return undefined;
      }
      hasOtherBounds ||= added.hasOtherBounds;
    }
    if (total.hasResetConflict) tell(messages.resetConflict('aggregation'));
    if (hasOtherBounds) tell(messages.otherBounds('aggregation'));
    return total.read();
  };
}

const firstOf = (window: MixedWindow): MixedSample => samplesOf(window)[0] as MixedSample;
const lastOf = (window: MixedWindow): MixedSample => samplesOf(window).at(-1) as MixedSample;

export const mixedFunctions: ReadonlyMap<string, MixedFunction> = new Map<string, MixedFunction>([
  ['rate', extrapolatedHistogram(true, true)],
  ['increase', extrapolatedHistogram(true, false)],
  ['delta', extrapolatedHistogram(false, false)],
  ['irate', lastChange(true)],
  ['idelta', lastChange(false)],
  ['sum_over_time', totalOverTime(false)],
  ['avg_over_time', totalOverTime(true)],
  ['count_over_time', ({ floats, histograms }) => countOverTime(floats) + histograms.length],
  ['present_over_time', () => 1],
  ['absent_over_time', () => 1],
  ['first_over_time', (window) => firstOf(window).value],
  ['last_over_time', (window) => lastOf(window).value],
  ['ts_of_first_over_time', (window) => firstOf(window).timeMs / 1000],
  ['ts_of_last_over_time', (window) => lastOf(window).timeMs / 1000],
  ['changes', (window) => countChanges(samplesOf(window))],
  ['resets', (window) => countResets(samplesOf(window))],
]);
