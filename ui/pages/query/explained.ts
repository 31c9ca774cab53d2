// Trees of an explanation as rows of a table.
import type { Labels } from '../../base/series.ts';

/** Series of one side of an operator that have no partner on the other. */
export interface Unmatched {
  readonly series: number;
  /** The first ones. */
  readonly examples: readonly Labels[];
}

export interface Pairing {
  readonly left: Unmatched;
  readonly right: Unmatched;
}

/** A part of an expression, as the node explains it; times in seconds. */
export interface Part {
  readonly query: string;
  readonly series: number;
  readonly points: number;
  readonly samplesRead: number;
  readonly samplesFromRollups: number;
  readonly totalTime: number;
  /** Of an operator between two vectors. */
  readonly unmatched?: Pairing;
  readonly parts: readonly Part[];
}

export interface PartRow {
  readonly key: string;
  readonly part: Part;
  readonly depth: number;
}

/** Each part before those that it is made of. */
export function partRows(parts: readonly Part[], depth = 0, above = ''): PartRow[] {
  return parts.flatMap((part, index) => {
    const key = `${above}${index}.`;
    return [{ key, part, depth }, ...partRows(part.parts, depth + 1, key)];
  });
}
