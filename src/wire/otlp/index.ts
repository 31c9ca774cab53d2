export { protobufOfJson } from './json.ts';
export { newOtlpKernel } from './known-points.ts';
export { LabelCache } from './label-cache.ts';
export { SharedSeries } from './shared-series.ts';
export { translateOtlp } from './translate.ts';
