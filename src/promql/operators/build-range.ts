// Makes the sources of range vectors: `x[5m]` and subqueries.
import { type Grid, subqueryGrid } from '../plan/grid.ts';
import type { RangeNode } from '../plan/plan-node.ts';
import type { BuildContext } from './build-context.ts';
import { type RangeSource, SelectorSource, SubquerySource } from './range-source.ts';

/**
 * The samples of a range vector, for windows that end at the steps of `grid`. `withStarts`: also read start timestamps. A subquery has
 * none.
 */
export function buildRange(node: RangeNode, grid: Grid, context: BuildContext, withStarts = false): RangeSource {
  if (node.kind === 'range-selector') {
    const selection = context.selectionOf(node);
    context.evaluation.explanation?.note(node.position, selection);
    return new SelectorSource(node, selection, context.evaluation, withStarts);
  }
  const innerGrid = subqueryGrid(grid, node);
  return new SubquerySource(context.buildVector(node.expression, innerGrid, context), innerGrid, context.evaluation);
}
