// Arranges the parts of a window by their ranges of labels, for the planner. Parts whose ranges do not overlap gain nothing from a merge.
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { compareRanges, hullOfRanges, type LabelRange, rangesOverlap } from '../part/index.ts';

export type RangeOf = (part: PartEntry) => LabelRange;

/** Parts of one window whose ranges do not overlap. They count as one part that was cut. */
export interface Layer {
  readonly parts: PartEntry[];
  readonly level: number;
  readonly startMs: number;
  sizeBytes: number;
  samplesCount: number;
}

/** Large parts get into the first layers, so that the ranges of one merge usually stay together. */
export function layersOf(parts: readonly PartEntry[], rangeOf: RangeOf): Layer[] {
  const layers: Layer[] = [];
  for (const part of parts.toSorted((a, b) => b.sizeBytes - a.sizeBytes || a.id - b.id)) {
    const { level, startMs, sizeBytes, samplesCount } = part;
    const range = rangeOf(part);
    const hasRoom = (layer: Layer): boolean =>
      layer.level === level &&
      layer.startMs === startMs &&
      !layer.parts.some((other) => rangesOverlap(range, rangeOf(other)));
    const layer = layers.find(hasRoom);
    if (layer) {
      layer.parts.push(part);
      layer.sizeBytes += sizeBytes;
      layer.samplesCount += samplesCount;
    } else layers.push({ parts: [part], level, startMs, sizeBytes, samplesCount });
  }
  return layers;
}

/** Divides parts into sets whose ranges overlap, directly or through others. Each set can be merged and committed alone. */
export function overlappingSets(parts: readonly PartEntry[], rangeOf: RangeOf): PartEntry[][] {
  const sets: { hull: LabelRange; readonly parts: PartEntry[] }[] = [];
  for (const part of parts.toSorted((a, b) => compareRanges(rangeOf(a), rangeOf(b)))) {
    const last = sets.at(-1);
    if (last && rangesOverlap(last.hull, rangeOf(part))) {
      last.parts.push(part);
      last.hull = hullOfRanges(last.hull, rangeOf(part));
    } else sets.push({ hull: rangeOf(part), parts: [part] });
  }
  return sets.map((set) => set.parts);
}
