// Series of deltas (docs/promql.md, "Deltas"). Each sample counts what has happened since its sender's previous one, so the increase over
// a range is the sum of its samples. That needs no state: order, restarts and the number of senders do not matter.
//
// No function may take deltas for a counter, because it would read each smaller delta as a reset, and equal ones as no increase at all.
import { present } from '../../base/index.ts';
import { deltasIn } from '../../model/index.ts';
import type { Annotation } from '../annotations.ts';
import { rangeFunctions } from '../functions/index.ts';
import { divide, mixedFunctions } from '../histograms/index.ts';
import { durationSeconds } from '../numbers/index.ts';
import type { SelectorNode } from '../plan/selector-below.ts';
import type { Evaluation } from './evaluation.ts';
import type { OutputSeries, Row, VectorOperator } from './operator.ts';
import { RangeFunctionOperator, type RangeFunctionOptions } from './range-function.ts';
import { sumRows } from './sum-rows.ts';

type Computing = Pick<RangeFunctionOptions, 'compute' | 'computeMixed' | 'makeRowFunction'>;

/** The selector's own range, also if it is `anchored` or `smoothed`, and a source without start timestamps. */
export type DeltaWindows = Omit<RangeFunctionOptions, keyof Computing>;

const sums: Computing = {
  compute: present(rangeFunctions.get('sum_over_time'), 'sum_over_time'),
  computeMixed: mixedFunctions.get('sum_over_time'),
  makeRowFunction: () => sumRows(false),
};
const noResets: Computing = { compute: () => 0, computeMixed: () => 0 };

/** `name`: one of `counterFunctions`. `ofCounters` computes it for the series that `isDelta` does not name. */
export function withDeltas(
  name: string,
  ofCounters: VectorOperator,
  isDelta: (index: number) => boolean,
  windows: DeltaWindows,
): VectorOperator {
  const ofDeltas = new RangeFunctionOperator({ ...windows, ...(name === 'resets' ? noResets : sums) });
  const isRate = name === 'rate' || name === 'irate';
  const { series, hasEffects, expect } = ofCounters;
  return {
    series,
    hasEffects,
    read(index, row) {
      if (!isDelta(index)) return ofCounters.read(index, row);
      ofDeltas.read(index, row);
      if (isRate) divideRow(row, durationSeconds(windows.rangeMs));
    },
    expect: expect && ((order) => expect(Int32Array.from(order).filter((index) => !isDelta(index)))),
  };
}

function divideRow(row: Row, divisor: number): void {
  const { values } = row;
  for (let step = 0; step < row.stepsCount; step++) values[step] = (values[step] as number) / divisor;
  row.histograms = row.histograms?.map((histogram) => histogram && divide(histogram, divisor));
}

/** Members find this text in each other's fragments (docs/formats/fragments.md), so it must not change. */
const shownPrefix = 'a selector gives only the last delta';
const leftOutPrefix = 'left out the deltas';

/** True if the result has the value of a single delta, which no rule may record. */
export const showsDelta = ({ text }: Annotation): boolean => text.startsWith(shownPrefix);

/** For a warning of a result. */
export const leavesOutDeltas = (warning: string): boolean => warning.startsWith(`PromQL warning: ${leftOutPrefix}`);

/** `input` gives single samples of `selected`, by the same indexes. Deltas among them are left out if they would be counted or recorded. */
export function withSingleDeltas(
  input: VectorOperator,
  selected: readonly OutputSeries[],
  { deltaUse, position }: SelectorNode,
  { annotations, isRecorded }: Evaluation,
): VectorOperator {
  const isDelta = deltaUse === 'presence' ? undefined : deltasIn(selected);
  if (!isDelta) return input;
  const site = annotations.siteAt(position.start);
  const hazard = deltaUse === 'counter' ? 'a subquery' : isRecorded ? 'a recording rule' : undefined;
  const read = (index: number, row: Row): void => {
    input.read(index, row);
    if (!isDelta(index) || row.isEmpty) return;
    const metric = JSON.stringify((selected[index] as OutputSeries).labels.metricName);
    const remedy = 'apply rate or increase directly to the selector';
    if (!hazard)
      return site.tell({ kind: 'info', text: `${shownPrefix} of metric ${metric}; for all of them, ${remedy}` });
    const why = `${hazard} would repeat some and miss others`;
    site.tell({ kind: 'warning', text: `${leftOutPrefix} of metric ${metric}, because ${why}; ${remedy}` });
    row.clear();
  };
  return { series: input.series, hasEffects: true, read, expect: input.expect };
}
