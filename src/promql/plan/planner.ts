// The planner: text → typed tree → first plan → optimizer rules. The same text and times must give the same plan on every node, because a
// node that evaluates a fragment of a query plans the query again.
import { TimbalaError } from '../../base/index.ts';
import { describeType, type Expression, parseExpression, resolveDurations, typeOf } from '../parse/index.ts';
import { foldConstants } from './fold-constants.ts';
import { Grid } from './grid.ts';
import { markDeltaUse } from './mark-delta-use.ts';
import { markHistogramTotals } from './mark-histogram-totals.ts';
import { markStepInvariant } from './mark-step-invariant.ts';
import type { PlanNode } from './plan-node.ts';
import { type PlanTimes, resolve } from './resolve.ts';

/** An instant query has `stepMs` 0 and ends where it starts. */
export interface TimedQuery extends PlanTimes {
  readonly text: string;
}

export interface Plan {
  readonly root: PlanNode;
  readonly grid: Grid;
}

/** Step invariance comes last, because it must see folded constants. */
const rules: readonly ((root: PlanNode) => PlanNode)[] = [
  foldConstants,
  markHistogramTotals,
  markDeltaUse,
  markStepInvariant,
];

/** Leaves `expression` as it is. Throws PROMQL_PARSE and PROMQL_INVALID. */
export function planQuery(query: TimedQuery, expression = parseExpression(query.text)): Plan {
  const { startMs, endMs, stepMs } = query;
  const isInstant = stepMs === 0;
  if (!isInstant) requireSteppable(expression);
  const resolved = resolve(resolveDurations(expression, { stepMs, rangeMs: endMs - startMs }), query);
  const grid = isInstant ? Grid.instant(startMs) : new Grid(startMs, endMs, stepMs);
  return { root: rules.reduce((node, rule) => rule(node), resolved), grid };
}

function requireSteppable(expression: Expression): void {
  const type = typeOf(expression);
  if (type === 'vector' || type === 'scalar') return;
  const text = `invalid expression type "${describeType(type)}" for range query, must be Scalar or instant Vector`;
  throw new TimbalaError('PROMQL_INVALID', text);
}
