// Optimizer rule: marks selectors if the query needs only the counts and sums of their histograms, so that buckets are not kept. As in
// Prometheus, only such a query detects counter resets, and warns if it adds up histograms with and without a reset.
import { mapChildren, type PlanNode } from './plan-node.ts';

const needTotals: ReadonlySet<string> = new Set([
  'histogram_avg',
  'histogram_count',
  'histogram_sum',
  'start_timestamp',
  'timestamp',
  'absent',
]);
const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(' '));
/** These pass histograms on, or combine their totals. Whatever is not listed gets the buckets, so a new function is never wrong. */
const functionsOfTotals = wordsOf(
  'rate increase irate delta idelta sum_over_time avg_over_time first_over_time last_over_time count_over_time present_over_time ' +
    'absent_over_time ts_of_first_over_time ts_of_last_over_time label_replace label_join sort_by_label sort_by_label_desc info',
);
const operatorsOfTotals = wordsOf('sum avg count group limitk limit_ratio * / and or unless');

export function markHistogramTotals(root: PlanNode): PlanNode {
  return mark(root, false);
}

/** `isBelowTotals`: a function above needs only counts and sums, and nothing on the way to it needs buckets. */
function mark(node: PlanNode, isBelowTotals: boolean): PlanNode {
  // A subquery skips samples between its steps, so resets must be detected again, from the buckets.
  if (node.kind === 'subquery') return node;
  if (node.kind === 'instant-selector' || node.kind === 'range-selector') {
    return isBelowTotals ? { ...node, needsTotalsOnly: true } : node;
  }
  const isBelow = (node.kind === 'call' && needTotals.has(node.function)) || (isBelowTotals && !needsBuckets(node));
  return mapChildren(node, (child) => mark(child, isBelow));
}

function needsBuckets(node: PlanNode): boolean {
  if (node.kind === 'call') return !functionsOfTotals.has(node.function);
  return (node.kind === 'aggregation' || node.kind === 'binary') && !operatorsOfTotals.has(node.operator);
}
