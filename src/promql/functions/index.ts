export { extendedFunction, extendRange, functionsOfExtended } from './extended-range.ts';
export { type FloatFunction, floatFunctions } from './float-functions.ts';
export { KahanSum } from './kahan.ts';
export { replacedValue, checkLabelLength, naturalCompare } from './labels.ts';
export { interpolate } from './neighbours.ts';
export {
  bucketFraction,
  bucketQuantile,
  bucketQuantiles,
  MonotonicityReport,
  between,
  quantileOf,
  sortedQuantileOf,
} from './quantile.ts';
export { isIntegralStrategy } from './over-time.ts';
export { counterFunctions, rangeFunctions } from './range-functions.ts';
export type { RangeFunction, RangeWindow } from './range-window.ts';
export { smoothingProblem } from './rate.ts';
export { hasRestarted, hasStartedAfter, overlaps } from './start-timestamps.ts';
export { countOverTime } from './over-time.ts';
