export { forEachDifference } from './difference.ts';
export { type HeardLayer, type MarkFilter, OwnerLists, type ToldLayer } from './layer.ts';
export { type LayerSummary, type Mark, MarksTable, type ScopedMark } from './marks-table.ts';
export {
  changesCodec,
  layerCodec,
  packChanges,
  type PackedChanges,
  type PackedLayer,
  packLayer,
  unpackLayer,
  withChanges,
} from './told.ts';
