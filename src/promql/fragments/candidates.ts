// `topk` and `bottomk` over several nodes. Each fragment has its best k + 1 series at every step, so these include the best k of all. Among
// equal values, the order of the series and earlier steps of the heap decide. If this could change the result, the engine reads samples
// instead.
import { TimbalaError } from '../../base/index.ts';
import { Grouping } from '../operators/grouping.ts';
import type { SourcedSeries } from '../operators/operator.ts';
import { forEachStep, type PackedRow, RowsOperator } from '../operators/packed-row.ts';
import { WorkMeter } from '../operators/work-meter.ts';
import type { AggregationNode } from '../plan/plan-node.ts';
import { type PartialSeries, sortByFirst } from './partials.ts';
import type { QueryControl } from '../queryable.ts';

/** All candidates, group by group. The groups are in the stored order of their first series. */
export function candidatesOf(
  fragments: Iterable<readonly PartialSeries[]>,
  control: QueryControl,
): RowsOperator<SourcedSeries> {
  const all = sortByFirst([...fragments].flat(), control);
  return new RowsOperator(
    all.map(({ labels, first }) => ({ labels, first, dropsName: false })),
    all.map(({ runs, columns }) => ({ runs, values: columns[0] as Float64Array })),
  );
}

/**
 * Throws PARTIAL_INEXACT if equal values compete for the last place. At a single step, the order of the result matters, so no values may be
 * equal.
 */
export function demandUntied(
  { operator, grouping, without }: AggregationNode,
  candidates: RowsOperator<SourcedSeries>,
  limits: Float64Array,
  control: QueryControl,
): void {
  const { sizes, groupOf } = new Grouping(candidates.series, grouping, without, control);
  const rowsOf = Array.from(sizes, (): PackedRow[] => []);
  for (const [index, row] of candidates.rows.entries()) rowsOf[groupOf[index] as number]?.push(row);
  const stepsCount = limits.length;
  const work = new WorkMeter(control);
  for (const rows of rowsOf) {
    forEachStep(rows, work, (step, values) => {
      values.sort(operator === 'topk' ? higherFirst : lowerFirst);
      const limit = Math.trunc(limits[step] as number);
      for (let rank = stepsCount === 1 ? 1 : limit; rank <= limit && rank < values.length; rank++) {
        if (rank > 0 && isTie(values[rank - 1] as number, values[rank] as number)) {
          throw new TimbalaError('PARTIAL_INEXACT', 'of equal values the order of the series decides');
        }
      }
    });
  }
}

/** NaN is last in both orders. */
function higherFirst(a: number, b: number): number {
  if (Number.isNaN(a) || Number.isNaN(b)) return Number(Number.isNaN(a)) - Number(Number.isNaN(b));
  return b > a ? 1 : -Number(a > b);
}

function lowerFirst(a: number, b: number): number {
  if (Number.isNaN(a) || Number.isNaN(b)) return Number(Number.isNaN(a)) - Number(Number.isNaN(b));
  return a > b ? 1 : -Number(b > a);
}

function isTie(a: number, b: number): boolean {
  return a === b || (Number.isNaN(a) && Number.isNaN(b));
}
