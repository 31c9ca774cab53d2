// Lines as the layers of a stacked graph. Positive values pile up above zero and negative ones below it, so no layer covers another.
// A gap adds nothing to the layers beyond it, and stays a gap.

/** A layer at one time. */
export interface Slice {
  /** Where it starts and ends on each side of zero. On one side it has no height, so its areas taper off where its sign changes. */
  readonly above: readonly [from: number, to: number];
  readonly below: readonly [from: number, to: number];
  /** Where its line is drawn. */
  readonly edge: number;
}

export type Layer = readonly (Slice | null)[];

/** The first line is next to zero. */
export function stack(lines: readonly (readonly (number | null)[])[], isShown: (line: number) => boolean): Layer[] {
  const tops: number[] = [];
  const bottoms: number[] = [];
  return lines.map((values, line) => {
    if (!isShown(line)) return values.map(() => null);
    // At zero, a line stays on its side, and does not cross the other layers.
    let isBelow = (values.find(Boolean) ?? 0) < 0;
    return values.map((value, index) => {
      if (value === null) return null;
      if (value !== 0) isBelow = value < 0;
      const top = tops[index] ?? 0;
      const bottom = bottoms[index] ?? 0;
      const above = [top, top + Math.max(value, 0)] as const;
      const below = [bottom, bottom + Math.min(value, 0)] as const;
      [tops[index], bottoms[index]] = [above[1], below[1]];
      return { above, below, edge: isBelow ? below[1] : above[1] };
    });
  });
}

export const covers = ({ above, below }: Slice, value: number): boolean =>
  (above[0] < value && value <= above[1]) || (below[1] <= value && value < below[0]);

/** The corners of the areas of a layer: one on each side of zero, for each stretch without a gap. */
export function* areasOf(layer: Layer): Generator<(readonly [index: number, value: number])[]> {
  let stretch: (readonly [index: number, slice: Slice])[] = [];
  for (const [index, slice] of [...layer, null].entries()) {
    if (slice) {
      stretch.push([index, slice]);
      continue;
    }
    for (const side of ['above', 'below'] as const) {
      if (stretch.every(([, each]) => each[side][0] === each[side][1])) continue;
      const border = (end: 0 | 1) => stretch.map(([at, each]) => [at, each[side][end]] as const);
      yield [...border(1), ...border(0).reverse()];
    }
    stretch = [];
  }
}
