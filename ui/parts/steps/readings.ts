// Where an expression reads samples at each step, and how to write it so that it reads more of them.
import type { SyntaxNode } from '@lezer/common';
import { formatDuration, parseDuration } from '../../base/time.ts';
import { modifiers, nodesOf, type Selection, selectionOf, subjectOf } from '../editor/selectors.ts';
import { overTime } from '../results/plain-selector.ts';

/** An instant selector, or a function of a range. */
export interface Reading {
  /** Undefined for a subquery. */
  readonly selection: Selection | undefined;
  /** Undefined for an instant selector. */
  readonly range: { readonly functionName: string; readonly lengthS: number } | undefined;
  /** The place in the expression that `widened` replaces. */
  readonly from: number;
  readonly to: number;
  widened(rangeS: number): string;
}

/** The modifiers and subqueries that apply to a node. The grammar may put them around a whole operation that ends with it. */
function wrappersOf(node: SyntaxNode): SyntaxNode[] {
  const wrappers: SyntaxNode[] = [];
  for (let outer = node.parent; outer; outer = outer.parent) {
    const isWrapper = modifiers.test(outer.name) || outer.name === 'SubqueryExpr';
    if (isWrapper && subjectOf(outer).from <= subjectOf(node).from) wrappers.push(outer);
  }
  return wrappers;
}

/** The function of which the node, with its modifiers, is an argument. Empty if there is none. */
function functionOf(node: SyntaxNode, expression: string): string {
  let outer = node.parent;
  while (outer && modifiers.test(outer.name)) outer = outer.parent;
  const name = outer?.name === 'FunctionCallBody' && outer.parent?.getChild('FunctionIdentifier');
  return name ? expression.slice(name.from, name.to) : '';
}

/** The result of these functions would be that of another argument. */
const needsSelector = /^(?:timestamp|start_timestamp|info)$/;

function instantReadings(expression: string): Reading[] {
  return nodesOf(expression, 'VectorSelector').flatMap((node): Reading[] => {
    const [offset, ...others] = wrappersOf(node);
    const selection = selectionOf(node, expression);
    const isPlain = !offset || (offset.name === 'OffsetExpr' && selection.offsetS !== 0 && others.length === 0);
    if (!isPlain || needsSelector.test(functionOf(node, expression))) return [];
    const widened = (rangeS: number): string => overTime('last', selection, rangeS);
    return [{ selection, range: undefined, from: node.from, to: (offset ?? node).to, widened }];
  });
}

function rangeReadings(expression: string): Reading[] {
  const nodes = ['MatrixSelector', 'SubqueryExpr'].flatMap((kind) => nodesOf(expression, kind));
  return nodes.flatMap((node): Reading[] => {
    const duration = node.getChild('DurationExpr');
    const lengthS = duration && parseDuration(expression.slice(duration.from, duration.to));
    // The steps of the graph do not matter within a subquery or with `@`, and an extended range needs no sample of its own.
    if (!lengthS || wrappersOf(node).some(({ name }) => name !== 'OffsetExpr')) return [];
    const selector = node.name === 'MatrixSelector' ? node.getChild('VectorSelector') : null;
    const range = { functionName: functionOf(node, expression), lengthS };
    const selection = selector ? selectionOf(selector, expression) : undefined;
    return [{ selection, range, from: duration.from, to: duration.to, widened: formatDuration }];
  });
}

/** In the order of the text. */
export const readingsOf = (expression: string): Reading[] =>
  [...instantReadings(expression), ...rangeReadings(expression)].sort((a, b) => a.from - b.from);

/** The expression with each of these readings widened to its range. They are in the order of the text. */
export const withRanges = (expression: string, changes: readonly (readonly [Reading, rangeS: number])[]): string =>
  changes.reduceRight(
    (text, [{ from, to, widened }, rangeS]) => text.slice(0, from) + widened(rangeS) + text.slice(to),
    expression,
  );
