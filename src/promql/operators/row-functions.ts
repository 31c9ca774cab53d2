// Faster forms of some range functions. They evaluate all windows of a series together, because neighbouring windows share most of their
// samples. Their results are equal in every bit to those of the functions in functions/. They refuse series that they cannot handle.
import type { Evaluation } from './evaluation.ts';
import { extremeRows } from './extreme-rows.ts';
import { quantileRows } from './quantile-rows.ts';
import { loneRates } from './lone-rates.ts';
import type { RowFunction } from './row-function.ts';
import { sumRows } from './sum-rows.ts';

/** `parameters`: the scalar arguments by step. Undefined: the function has no such form. */
export function rowFunction(
  name: string,
  parameters: readonly Float64Array[],
  { control, kernels }: Evaluation,
): RowFunction | undefined {
  switch (name) {
    case 'rate':
    case 'increase':
      return kernels && loneRates(name, kernels.rows);
    case 'min_over_time':
      return extremeRows(false, control);
    case 'max_over_time':
      return extremeRows(true, control);
    case 'sum_over_time':
      return sumRows(false);
    case 'avg_over_time':
      return sumRows(true);
    case 'quantile_over_time':
      return parameters[0] && quantileRows(parameters[0], control);
    default:
      return undefined;
  }
}
