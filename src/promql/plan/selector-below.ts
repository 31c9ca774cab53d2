// Finds the only selector of an expression whose output series are each made of one stored series.
import { isSetOperator } from '../functions/binary-kernels.ts';
import { floatFunctions, rangeFunctions } from '../functions/index.ts';
import { childrenOf, type InstantSelectorNode, type PlanNode, planType, type RangeSelectorNode } from './plan-node.ts';

export type SelectorNode = InstantSelectorNode | RangeSelectorNode;

/** Further functions of one sample. Quantiles and fractions are not: they join the series of a classic histogram. */
const ofSamples: ReadonlySet<string> = new Set([
  'timestamp',
  'histogram_avg',
  'histogram_count',
  'histogram_stddev',
  'histogram_stdvar',
  'histogram_sum',
]);

/** The selector, if each output series is made of one of its series. Otherwise undefined. */
export function selectorBelow(node: PlanNode): SelectorNode | undefined {
  switch (node.kind) {
    case 'instant-selector':
    case 'range-selector':
      return node;
    case 'negation':
    case 'subquery':
    case 'step-invariant':
      return selectorBelow(node.expression);
    case 'binary': {
      if (isSetOperator(node.operator)) return undefined;
      if (isSeriesFree(node.left)) return selectorBelow(node.right);
      return isSeriesFree(node.right) ? selectorBelow(node.left) : undefined;
    }
    case 'call': {
      const isPlain =
        rangeFunctions.has(node.function) || floatFunctions.has(node.function) || ofSamples.has(node.function);
      const [series, ...others] = node.arguments.filter((argument) => planType(argument) !== 'scalar');
      if (!isPlain || !series || others.length > 0) return undefined;
      const scalars = node.arguments.filter((argument) => argument !== series);
      return scalars.every(isSeriesFree) ? selectorBelow(series) : undefined;
    }
    default:
      return undefined;
  }
}

/** True for a scalar that does not depend on any series. */
export function isSeriesFree(node: PlanNode): boolean {
  if (planType(node) !== 'scalar' || (node.kind === 'call' && node.function === 'scalar')) return false;
  return childrenOf(node).every(isSeriesFree);
}
