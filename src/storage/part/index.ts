export { PartCaches, type PartCachesOptions } from '../index/block-cache.ts';
export { Balance, readProved } from './balance.ts';
export { mergeParts, removeInterval } from './merge.ts';
export { damagedPartId, isLostObject, isPartDamage, unreadablePartId } from './damage.ts';
export type { CopySource } from './encoded-series.ts';
export { partitionOf } from './digests.ts';
export {
  boundsOfRanges,
  compareRanges,
  cutsRange,
  hullOfRanges,
  type LabelRange,
  labelRangeOf,
  rangesOverlap,
} from './label-range.ts';
export {
  indexMagic,
  movedFormat,
  pagesMagic,
  parseMeta,
  partFile,
  partFormat,
  readMeta,
  readWholeMeta,
  writeMeta,
} from './meta.ts';
export {
  bytesByMetric,
  type MetricOfTenant,
  type PartMetrics,
  metricsOfPart,
  sampleSharesWithin,
} from './metric-bytes.ts';
export {
  asMismatch,
  Attempts,
  Mismatch,
  type MismatchFacts,
  nameOf,
  namesText,
  plainTestOf,
  type RewriteTerms,
} from './mismatch.ts';
export { openPart, Part } from './part.ts';
export { checkSeries, type Flaws, logLacking, type SeriesFindings, WrongSamples } from './part-check.ts';
export { PartCopy, type PartCopyOptions } from './part-copy.ts';
export { PartWriter } from './part-writer.ts';
export { getsRollups } from './rollup-writer.ts';
export type { Moved, PartMeta, PartOptions, PartSeries, PartSummary, SeriesSource, TimeInterval } from './types.ts';
export { removeUnfinishedParts, unfinishedDirectory } from './unfinished.ts';
export { type PartsOptions, type PartsTarget, writeParts } from './write-parts.ts';
