// Ranges of label sets, in the order of the series in a part (docs/formats/part.md#ranges). A bound is the canonical bytes of a label set,
// which need not be that of any series.
import { compareLabelBytes } from '../index/label-rows.ts';

/** A side without a bound is open. */
export interface LabelRange {
  /** Exclusive. */
  readonly after?: Uint8Array | undefined;
  /** Inclusive. */
  readonly through?: Uint8Array | undefined;
}

/** A range as meta.json has it: in base64. */
export interface StoredRange {
  readonly labelsAfter?: string;
  readonly labelsThrough?: string;
}

export function storedRange({ after, through }: LabelRange): StoredRange {
  return {
    ...(after && { labelsAfter: Buffer.from(after).toString('base64') }),
    ...(through && { labelsThrough: Buffer.from(through).toString('base64') }),
  };
}

export function labelRangeOf({ labelsAfter, labelsThrough }: StoredRange): LabelRange {
  const decoded = (text: string | undefined): Uint8Array | undefined =>
    text === undefined ? undefined : Uint8Array.from(Buffer.from(text, 'base64'));
  return { after: decoded(labelsAfter), through: decoded(labelsThrough) };
}

export function rangesOverlap(a: LabelRange, b: LabelRange): boolean {
  return isBefore(a.after, b.through) && isBefore(b.after, a.through);
}

/** Whether a bound divides the range into two. */
export function cutsRange(bound: Uint8Array, { after, through }: LabelRange): boolean {
  return isBefore(after, bound) && isBefore(bound, through);
}

function isBefore(lower: Uint8Array | undefined, upper: Uint8Array | undefined): boolean {
  return !lower || !upper || compareLabelBytes(lower, upper) < 0;
}

/** Orders ranges by where they begin. */
export function compareRanges({ after: a }: LabelRange, { after: b }: LabelRange): number {
  return a && b ? compareLabelBytes(a, b) : Number(a !== undefined) - Number(b !== undefined);
}

/** The least range that contains both. */
export function hullOfRanges(a: LabelRange, b: LabelRange): LabelRange {
  const through = a.through && b.through && (isBefore(a.through, b.through) ? b.through : a.through);
  return { after: compareRanges(a, b) <= 0 ? a.after : b.after, through };
}

/** The bounds of all these ranges, ascending, each once. */
export function boundsOfRanges(ranges: readonly LabelRange[]): Uint8Array[] {
  const all = ranges.flatMap(({ after, through }) => [after, through].filter((bound) => bound !== undefined));
  return all.sort(compareLabelBytes).filter((bound, index) => isBefore(all[index - 1], bound));
}
