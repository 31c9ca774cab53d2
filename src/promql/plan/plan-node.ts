// The plan: a typed tree like the syntax tree, but without parentheses, and with times instead of `@ start()`, `@ end()` and default steps.
// It has one more kind of node (step-invariant). Each optimizer rule turns a plan into another one. Nodes are immutable.
import type { Matcher } from '../../model/index.ts';
import type {
  AggregationOperator,
  BinaryOperator,
  Position,
  SelectorExtension,
  ValueType,
  VectorMatching,
} from '../parse/ast.ts';
import { functionSignatures } from '../parse/signatures.ts';
import type { Reference } from './grid.ts';

export type PlanNode =
  | NumberNode
  | StringNode
  | InstantSelectorNode
  | RangeNode
  | UnaryNode
  | BinaryNode
  | AggregationNode
  | CallNode
  | StepInvariantNode;

/** The nodes that return range vectors. */
export type RangeNode = RangeSelectorNode | SubqueryNode;

interface Node {
  /** The position of the expression in the query text, for annotations. */
  readonly position: Position;
}

export interface NumberNode extends Node {
  readonly kind: 'number';
  readonly value: number;
}

export interface StringNode extends Node {
  readonly kind: 'string';
  readonly value: string;
}

interface Selector extends Node, Reference {
  readonly matchers: readonly Matcher[];
  /** The query needs only the counts and sums of histograms (mark-histogram-totals.ts). */
  readonly needsTotalsOnly?: boolean;
  /** Left out: the values that it finds go into the result (mark-delta-use.ts). */
  readonly deltaUse?: DeltaUse;
}

/** `counter`: a function takes them for the values of a counter. `presence`: it only matters whether there are any. */
export type DeltaUse = 'counter' | 'presence';

export interface InstantSelectorNode extends Selector {
  readonly kind: 'instant-selector';
  /** Interpolates between two samples. (`anchored` has no effect on an instant vector.) */
  readonly isSmoothed: boolean;
  /** Further matchers. Series that do not match them cannot change the result, and need not be read. */
  readonly narrowing?: readonly Matcher[];
}

export interface RangeSelectorNode extends Selector {
  readonly kind: 'range-selector';
  readonly rangeMs: number;
  readonly extension: SelectorExtension['word'] | undefined;
}

export interface SubqueryNode extends Node, Reference {
  readonly kind: 'subquery';
  readonly expression: PlanNode;
  readonly rangeMs: number;
  readonly stepMs: number;
}

/** Negation; unary plus is gone. */
export interface UnaryNode extends Node {
  readonly kind: 'negation';
  readonly expression: PlanNode;
}

export interface BinaryNode extends Node {
  readonly kind: 'binary';
  readonly operator: BinaryOperator;
  readonly left: PlanNode;
  readonly right: PlanNode;
  readonly returnsBool: boolean;
  readonly matching: VectorMatching | undefined;
}

export interface AggregationNode extends Node {
  readonly kind: 'aggregation';
  readonly operator: AggregationOperator;
  readonly expression: PlanNode;
  readonly parameter: PlanNode | undefined;
  readonly grouping: readonly string[];
  readonly without: boolean;
}

export interface CallNode extends Node {
  readonly kind: 'call';
  readonly function: string;
  readonly arguments: readonly PlanNode[];
}

/** A subtree with the same value at every step. It is evaluated at the first one only. */
export interface StepInvariantNode extends Node {
  readonly kind: 'step-invariant';
  readonly expression: PlanNode;
}

export function planType(node: PlanNode): ValueType {
  switch (node.kind) {
    case 'number':
      return 'scalar';
    case 'string':
      return 'string';
    case 'instant-selector':
    case 'aggregation':
      return 'vector';
    case 'range-selector':
    case 'subquery':
      return 'matrix';
    case 'negation':
    case 'step-invariant':
      return planType(node.expression);
    case 'binary':
      return planType(node.left) === 'scalar' && planType(node.right) === 'scalar' ? 'scalar' : 'vector';
    case 'call':
      return functionSignatures.get(node.function)?.returnType ?? 'vector';
  }
}

export function isRange(node: PlanNode): node is RangeNode {
  return node.kind === 'range-selector' || node.kind === 'subquery';
}

/** Replaces every child. Returns the same node if no child changed. */
export function mapChildren(node: PlanNode, map: (child: PlanNode) => PlanNode): PlanNode {
  switch (node.kind) {
    case 'number':
    case 'string':
    case 'instant-selector':
    case 'range-selector':
      return node;
    case 'subquery':
    case 'negation':
    case 'step-invariant': {
      const expression = map(node.expression);
      return expression === node.expression ? node : { ...node, expression };
    }
    case 'binary': {
      const left = map(node.left);
      const right = map(node.right);
      return left === node.left && right === node.right ? node : { ...node, left, right };
    }
    case 'aggregation': {
      const expression = map(node.expression);
      const parameter = node.parameter && map(node.parameter);
      if (expression === node.expression && parameter === node.parameter) return node;
      return { ...node, expression, parameter };
    }
    case 'call': {
      const mapped = node.arguments.map(map);
      return mapped.every((child, i) => child === node.arguments[i]) ? node : { ...node, arguments: mapped };
    }
  }
}

export function childrenOf(node: PlanNode): PlanNode[] {
  const children: PlanNode[] = [];
  mapChildren(node, (child) => {
    children.push(child);
    return child;
  });
  return children;
}

/** True if the condition is true for the node or for any node below it. */
export function some(node: PlanNode, holds: (node: PlanNode) => boolean): boolean {
  return holds(node) || childrenOf(node).some((child) => some(child, holds));
}
