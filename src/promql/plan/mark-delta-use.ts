// Optimizer rule: marks what becomes of a delta that a selector finds at a step (operators/deltas.ts). A selector finds the same sample
// until the next one comes, and misses all but the last between two steps. So its values must be neither counted nor recorded.
import { counterFunctions } from '../functions/index.ts';
import { type DeltaUse, mapChildren, type PlanNode } from './plan-node.ts';

/** The results of these operations depend on which series have a value, and not on the values. */
const ofPresence: ReadonlySet<string> = new Set([
  'absent',
  'absent_over_time',
  'count',
  'count_over_time',
  'group',
  'present_over_time',
  'timestamp',
]);

export const markDeltaUse = (root: PlanNode): PlanNode => mark(root, undefined);

function mark(node: PlanNode, deltaUse: DeltaUse | undefined): PlanNode {
  if (node.kind === 'instant-selector' || node.kind === 'range-selector')
    return deltaUse ? { ...node, deltaUse } : node;
  return mapChildren(node, (child) => mark(child, useOf(child, node) ?? deltaUse));
}

/** Undefined: the parent passes the values on. */
function useOf(child: PlanNode, parent: PlanNode): DeltaUse | undefined {
  if (parent.kind === 'binary') {
    const isFilter = parent.operator === 'and' || parent.operator === 'unless';
    return isFilter && child === parent.right ? 'presence' : undefined;
  }
  if (parent.kind === 'aggregation') return ofPresence.has(parent.operator) ? 'presence' : undefined;
  if (parent.kind !== 'call') return undefined;
  if (child.kind === 'subquery' && counterFunctions.has(parent.function)) return 'counter';
  return ofPresence.has(parent.function) ? 'presence' : undefined;
}
