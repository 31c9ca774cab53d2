export { protobufOfJson } from './json.ts';
export { LabelCache } from './label-cache.ts';
export { translateOtlp } from './translate.ts';
