// `max_over_time` and `min_over_time` over all windows of a series. Each sample is looked at twice at most, however the windows overlap.
//
// A window is divided at a *cut*. For the samples before the cut, a table has the extreme from each sample up to the cut. The extreme of
// the samples after it is updated when the window moves. When the start of a window passes the cut, its end becomes the next cut.
//
// Of equal values, the first is the result. NaN is the result only if there is no number. A minimum is the maximum of the negated values.
import type { QueryControl } from '../queryable.ts';
import type { RowFunction } from './row-function.ts';
import { WorkMeter } from './work-meter.ts';

export function extremeRows(isMax: boolean, control: QueryControl): RowFunction {
  const work = new WorkMeter(control);
  const sign = isMax ? 1 : -1;
  let untilCut = new Float64Array(0);
  return (row, { values }, { bounds, firstStep, endStep }) => {
    let presentCount = 0;
    let cut = 0;
    let seenEnd = 0;
    let afterCut = NaN;
    for (let step = firstStep; step < endStep; step++) {
      const first = bounds[2 * step] as number;
      const end = bounds[2 * step + 1] as number;
      if (first === end) {
        row.presence[step] = 0;
        continue;
      }
      work.add(end - first);
      if (first >= cut) {
        if (untilCut.length <= end - first) untilCut = new Float64Array(2 * (end - first));
        fillUntilCut(untilCut, values, sign, first, end);
        cut = seenEnd = end;
        afterCut = NaN;
      }
      for (; seenEnd < end; seenEnd++) afterCut = higher(afterCut, sign * (values[seenEnd] as number));
      row.values[step] = sign * higher(untilCut[cut - first] as number, afterCut);
      row.presence[step] = 1;
      presentCount++;
    }
    row.presentCount = presentCount;
    return true;
  };
}

function higher(earlier: number, later: number): number {
  return later > earlier || Number.isNaN(earlier) ? later : earlier;
}

/** Entry n of the table becomes the extreme of the last n values before the cut. */
function fillUntilCut(table: Float64Array, values: Float64Array, sign: number, first: number, cut: number): void {
  let extreme = NaN;
  for (let i = cut - 1; i >= first; i--) {
    extreme = higher(sign * (values[i] as number), extreme);
    table[cut - i] = extreme;
  }
}
