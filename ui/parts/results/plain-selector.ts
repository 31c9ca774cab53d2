// A plain selector is the only expression that a graph rewrites: with steps longer than the look-back, PromQL would skip most samples,
// and some series altogether. The last sample of each step means the same as the selector, and skips no series.
import { formatDuration } from '../../base/time.ts';
import { nodesOf, type Selection, selectionOf, selectionText } from '../editor/selectors.ts';

/** A selector finds a sample for so long. */
export const lookBackS = 300;

/** Undefined unless the expression is one selector, with no more than an offset and parentheses. */
export function plainSelectionOf(expression: string): Selection | undefined {
  const [selector] = nodesOf(expression, 'VectorSelector');
  if (!selector || nodesOf(expression, '⚠').length > 0) return undefined;
  const selection = selectionOf(selector, expression);
  let { parent } = selector;
  // An offset that has to be computed counts as 0, and makes the expression another one.
  if (parent?.name === 'OffsetExpr' && selection.offsetS !== 0) parent = parent.parent;
  while (parent?.name === 'ParenExpr') parent = parent.parent;
  return parent?.name === 'PromQL' ? selection : undefined;
}

/** Such as `max_over_time(a[1h] offset 1d)`. */
export function overTime(kind: string, selection: Selection, rangeS: number): string {
  const selector = `${selection.selector}[${formatDuration(rangeS)}]`;
  return `${kind}_over_time(${selectionText({ ...selection, selector })})`;
}

/** What to ask for in place of the expression, so that each step has its last sample. */
export function lastOfSteps(expression: string, stepS: number): string {
  const selection = stepS > lookBackS && plainSelectionOf(expression);
  return selection ? overTime('last', selection, stepS) : expression;
}
