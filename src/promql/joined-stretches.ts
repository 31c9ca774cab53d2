// Evaluates stretches with few series together, because each selection and each set of operators has a fixed cost. One node does so for a
// query, and an owner for a fragment.
import { mib } from '../base/index.ts';
import { type Batched, inBatches } from './batches.ts';
import { Grid } from './plan/grid.ts';
import type { QueryControl } from './queryable.ts';

/** The series of all stretches in one read. Their owners aggregate so many in a few seconds, even without rollups. */
export const joinedSeriesMax = 2048;
/** The samples of a series in a stretch, if it is scraped every 15 s. */
const seriesBytesUsual = 3 * mib;
/** Where a selection is cheap, only stretches with very few series are joined: each series gets a row of all their steps. */
const localWeightPerSeries = 16;

export interface Stretches extends Pick<Batched<Grid>, 'items' | 'hopedBytesPerWeight'> {
  /** For each stretch, one more than its series. Without an estimate, each batch shows how many series the next stretches have. */
  readonly weights?: readonly number[] | undefined;
}

export interface JoinedStretch {
  readonly steps: Grid;
  /** Counts memory until the result is yielded. */
  readonly control: QueryControl;
  /** As in `inBatches`. */
  readonly isHoped: boolean;
  readonly onSelected: (seriesCount: number) => void;
}

/** `evaluate` must have no lasting effect, because it is repeated for fewer stretches if it needs too much memory. */
export function inJoinedStretches<Result>(
  { weights, ...stretches }: Stretches,
  control: QueryControl,
  evaluate: (joined: JoinedStretch) => Promise<Result>,
): AsyncGenerator<Result> {
  let seenWeight = Infinity;
  const weightOf = (_: Grid, index: number): number => {
    const weight = weights?.[index] ?? Infinity;
    return weight === Infinity ? seenWeight : weight;
  };
  const batched = { ...stretches, weightOf, bytesPerWeight: seriesBytesUsual, weightMax: joinedSeriesMax };
  return inBatches(batched, control, (batch, bounded, isHoped) => {
    const first = batch[0] as Grid;
    const last = batch.at(-1) as Grid;
    return evaluate({
      steps: first === last ? first : new Grid(first.startMs, last.lastMs, first.stepMs),
      control: bounded,
      isHoped,
      onSelected: (count) => void (seenWeight = localWeightPerSeries * Math.max(1, count / batch.length)),
    });
  });
}
