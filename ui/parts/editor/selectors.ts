// What an expression reads, by its grammar alone.
import type { SyntaxNode } from '@lezer/common';
import { parser } from '@prometheus-io/lezer-promql';
import { isPlainName, labelText, nameLabel, quoted } from '../../base/series.ts';
import { formatDuration, parseDuration } from '../../base/time.ts';

const grammar = parser.configure({ top: 'PromQL' });

/** The second argument of info(), which looks like a selector of series and is none. */
function isOfInfo({ parent, prevSibling }: SyntaxNode): boolean {
  const called = parent?.name === 'FunctionCallBody' && parent.parent?.getChild('FunctionIdentifier');
  return Boolean(called && called.getChild('Info') && prevSibling);
}

/** A name or a value in an expression. */
export interface Written {
  /** Without quotes and escapes. */
  readonly text: string;
  /** The whole expression with another one in its place. */
  replacedBy(text: string): string;
}

/** A selector of series, and the time for which it is evaluated. */
export interface Selection {
  readonly selector: string;
  readonly metric: Written | undefined;
  /** The labels that its series must have, with the value if the matcher has exactly one. */
  readonly needed: readonly { readonly label: Written; readonly value: Written | undefined }[];
  /** The selector's own offset, and those of the subqueries around it. */
  readonly offsetS: number;
  /** The time of an `@` with a number. */
  readonly atS: number | undefined;
}

/** The time whose samples are read for the result at `timeS`. */
export const shiftOf = ({ offsetS, atS }: Selection, timeS: number): number => (atS ?? timeS) - offsetS;

export function selectionText({ selector, offsetS, atS }: Selection): string {
  const offset = offsetS === 0 ? '' : ` offset ${offsetS < 0 ? '-' : ''}${formatDuration(Math.abs(offsetS))}`;
  return `${selector}${atS === undefined ? '' : ` @ ${atS}`}${offset}`;
}

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

function unquoted(text: string): string {
  if (!/^["']/.test(text)) return text.replace(/^`|`$/g, '');
  const unescaped = (_: string, code: string): string =>
    code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (escapes[code] ?? code);
  return text.slice(1, -1).replace(/\\(u[\da-f]{4}|.)/gi, unescaped);
}

/** These modifiers apply to the selector or the subquery that they follow. */
export const modifiers = /^(?:OffsetExpr|StepInvariantExpr|MatrixSelector|AnchoredExpr|SmoothedExpr)$/;

/** The grammar reads `a - b offset 1h` as an offset of the difference, but it belongs to `b`. */
export function subjectOf(node: SyntaxNode): SyntaxNode {
  const isOperation = node.name === 'BinaryExpr' || node.name === 'UnaryExpr';
  const inner = isOperation
    ? node.lastChild
    : (modifiers.test(node.name) || node.name === 'SubqueryExpr') && node.firstChild;
  return inner ? subjectOf(inner) : node;
}

function timingOf(selector: SyntaxNode, expression: string): Pick<Selection, 'offsetS' | 'atS'> {
  let offsetS: number = 0;
  let atS: number | undefined = undefined;
  // An `@` makes a selector independent of the subqueries around it.
  for (let node = selector.parent; node && (atS === undefined || modifiers.test(node.name)); node = node.parent) {
    const keyword = node.getChild('Offset') ?? node.getChild('At');
    if (!keyword || subjectOf(node).from > selector.from) continue;
    const text = expression.slice(keyword.to, node.to).trim();
    if (node.name === 'OffsetExpr')
      offsetS += (text.startsWith('-') ? -1 : 1) * (parseDuration(text.replace(/^[+-]/, '')) ?? 0);
    else if (Number.isFinite(Number(text))) atS = Number(text);
  }
  return { offsetS, atS };
}

export function selectionOf(selector: SyntaxNode, expression: string): Selection {
  const textOf = ({ from, to }: SyntaxNode): string => expression.slice(from, to);
  const written = (node: SyntaxNode, spell: (text: string) => string): Written => ({
    text: unquoted(textOf(node)),
    replacedBy: (text) => expression.slice(0, node.from) + spell(text) + expression.slice(node.to),
  });
  const plain = selector.getChild('Identifier');
  const braces = selector.getChild('LabelMatchers');
  const matchers = ['UnquotedLabelMatcher', 'QuotedLabelMatcher'].flatMap((kind) => braces?.getChildren(kind) ?? []);
  const needed = matchers.flatMap((matcher) => {
    const name = matcher.firstChild;
    const operator = matcher.getChild('MatchOp');
    const literal = matcher.getChild('StringLiteral');
    if (!name || !operator || !literal || textOf(operator).startsWith('!') || unquoted(textOf(literal)) === '')
      return [];
    return { label: written(name, labelText), value: textOf(operator) === '=' ? written(literal, quoted) : undefined };
  });
  const inBraces = braces?.getChild('QuotedLabelName');
  const metric = plain
    ? { text: textOf(plain), replacedBy: (name: string) => withMetric(expression, plain, name) }
    : inBraces
      ? written(inBraces, quoted)
      : needed.find(({ label }) => label.text === nameLabel)?.value;
  return { selector: textOf(selector), metric, needed, ...timingOf(selector, expression) };
}

/** How to write a metric's name in place of the text that ends at `to`. A name that needs quotes joins the matchers that follow. */
export function metricInsertion(
  name: string,
  text: string,
  to: number,
): { readonly insert: string; readonly to: number } {
  if (isPlainName(name)) return { insert: name, to };
  return text[to] === '{' ? { insert: `{${quoted(name)}, `, to: to + 1 } : { insert: `{${quoted(name)}}`, to };
}

function withMetric(expression: string, replaced: SyntaxNode, name: string): string {
  const { insert, to } = metricInsertion(name, expression, replaced.to);
  return expression.slice(0, replaced.from) + insert + expression.slice(to);
}

export function nodesOf(expression: string, kind: string): SyntaxNode[] {
  const nodes: SyntaxNode[] = [];
  grammar.parse(expression).iterate({ enter: ({ name, node }) => void (name === kind && nodes.push(node)) });
  return nodes;
}

/** The selectors of series in an expression, each once: of `rate(a{b="c"}[5m]) / d` these are `a{b="c"}` and `d`. */
export function selectionsOf(expression: string): Selection[] {
  const all = nodesOf(expression, 'VectorSelector').flatMap((node) =>
    isOfInfo(node) ? [] : selectionOf(node, expression),
  );
  return [...new Map(all.map((each) => [selectionText(each), each])).values()];
}

/** The names of metrics in an expression: of the same, `a` and `d`. */
export const metricsOf = (expression: string): string[] => [
  ...new Set(selectionsOf(expression).flatMap(({ metric }) => metric?.text ?? [])),
];

export const commentsOf = (expression: string): string[] =>
  nodesOf(expression, 'LineComment').map(({ from, to }) => expression.slice(from, to));
