// Decides where a large merge is cut into ranges of labels. It keeps the bounds that the planner offers, splits ranges that have outgrown
// the limits, and joins neighbours that have shrunk to half of them. So the bounds of a steady load stay the same for months.
//
// Sizes are estimated from a few series of each input. The limits are therefore met within a few per cent, and nothing depends on more.
import { present, type Steps } from '../../base/index.ts';
import { compareLabelBytes, skipString } from '../index/label-rows.ts';
import type { Part } from '../part/index.ts';

export interface RangeLimits {
  readonly rangeSeriesMax: number;
  readonly rangeBytesMax: number;
}

/** What some series add to a range, as shares of the two limits. */
interface Load {
  readonly series: number;
  readonly bytes: number;
}

/** A series that stands for its neighbours. */
export interface SeriesProbe extends Load {
  readonly labelBytes: Uint8Array;
}

/** An input that fills one range gets this many probes. */
const probesPerRange = 64;
/** A new range stays below the limits by more than the error of the estimate, or the next merge would split it again. */
const splitFractionMax = 0.95;
/** Neighbouring ranges are joined if together they take no more than this fraction of the limits. */
const joinedFractionMax = 0.5;

/** Probes of the result of merging these parts, in label order. None if it is too small for a cut. Throws PART_CORRUPT. */
export function* probeParts(parts: readonly Part[], limits: RangeLimits): Steps<SeriesProbe[]> {
  const loadOf = ({ meta, sizeBytes }: Part): Load => ({
    series: meta.seriesCount / limits.rangeSeriesMax,
    bytes: sizeBytes / limits.rangeBytesMax,
  });
  if (fractionOf(parts.map(loadOf)) <= joinedFractionMax) return [];
  const probes: SeriesProbe[] = [];
  // Most series are then found in the first part that is asked.
  const sorted = parts.toSorted((a, b) => b.meta.seriesCount - a.meta.seriesCount);
  for (const [index, part] of sorted.entries()) {
    const { seriesCount } = part.meta;
    const load = loadOf(part);
    const count = Math.min(seriesCount, Math.ceil(probesPerRange * fractionOf([load])));
    // Inputs with the same series are probed at different ones.
    for (let at = (index + 0.5) / sorted.length; at < count; at++) {
      const labelBytes = part.labelBytes(Math.floor((at * seriesCount) / count));
      const isNew = sorted.slice(0, index).every((earlier) => earlier.positionOf(labelBytes) === undefined);
      probes.push({ labelBytes, series: isNew ? load.series / count : 0, bytes: load.bytes / count });
      yield;
    }
  }
  return probes.sort((a, b) => compareLabelBytes(a.labelBytes, b.labelBytes));
}

/** The bounds at which to cut, ascending. `offered` must be ascending too. */
export function chooseCuts(probes: readonly SeriesProbe[], offered: readonly Uint8Array[]): Uint8Array[] {
  const cuts: Uint8Array[] = [];
  let range: SeriesProbe[] = [];
  let at = 0;
  for (const [index, through] of [...offered, undefined].entries()) {
    const next: SeriesProbe[] = [];
    for (let probe = probes[at]; probe; probe = probes[++at]) {
      if (through && compareLabelBytes(probe.labelBytes, through) > 0) break;
      next.push(probe);
    }
    const after = offered[index - 1];
    if (after && fractionOf([...range, ...next]) > joinedFractionMax) {
      cuts.push(...split(range), after);
      range = next;
    } else range = [...range, ...next];
  }
  cuts.push(...split(range));
  return cuts.filter((cut, index) => index === 0 || Buffer.compare(cut, present(cuts[index - 1], 'a cut')) !== 0);
}

/** Cuts that divide a range into the fewest equal ones that are within the limits. */
function split(probes: readonly SeriesProbe[]): Uint8Array[] {
  const total = sumOf(probes);
  const by = total.series >= total.bytes ? 'series' : 'bytes';
  const count = total[by] > 1 ? Math.ceil(total[by] / splitFractionMax) : 1;
  const cuts: Uint8Array[] = [];
  let passed = 0;
  for (const [index, probe] of probes.entries()) {
    const before = probes[index - 1]?.labelBytes;
    const isDue = cuts.length + 1 < count && passed + probe[by] / 2 > ((cuts.length + 1) * total[by]) / count;
    if (before && isDue && Buffer.compare(before, probe.labelBytes) !== 0) cuts.push(between(before, probe.labelBytes));
    passed += probe[by];
  }
  return cuts;
}

/** The fewest labels of `upper` that sort after `lower`. Often that is only the name, so that the metric stays in one part. */
function between(lower: Uint8Array, upper: Uint8Array): Uint8Array {
  let end = 0;
  do end = skipString(upper, skipString(upper, end));
  while (compareLabelBytes(upper.subarray(0, end), lower) <= 0);
  return upper.slice(0, end);
}

function sumOf(loads: readonly Load[]): Load {
  return loads.reduce((sum, { series, bytes }) => ({ series: sum.series + series, bytes: sum.bytes + bytes }), {
    series: 0,
    bytes: 0,
  });
}

function fractionOf(loads: readonly Load[]): number {
  const { series, bytes } = sumOf(loads);
  return Math.max(series, bytes);
}
