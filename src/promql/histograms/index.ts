export { addHistograms, subtractHistograms } from './add.ts';
export { extendedMixedFunction, smoothedHistogram } from './extended-range.ts';
export {
  areEqualHistograms,
  divide,
  type FloatHistogram,
  histogramBytes,
  type HistogramAt,
  multiply,
  withoutEmptyBuckets,
  samplesPerHistogram,
} from './float-histogram.ts';
export { GrowingRates, type GrowthKernel } from './growing-rates.ts';
export { histogramJson, histogramLabel } from './histogram-text.ts';
export { HistogramTotal } from './histogram-total.ts';
export { messages, type SampleType } from './messages.ts';
export type { MixedFunction } from './mixed-window.ts';
export { histogramFraction, histogramQuantile, histogramVariance } from './quantile.ts';
export { mixedFunctions } from './range-functions.ts';
export { bytesOfEncoded, bytesOfHistograms, readHistograms } from './stored-histograms.ts';
export { trimHistogram } from './trim.ts';
