// Prints expressions. `expressionToString` prints one line, in Prometheus's canonical form. `formatExpression` prints long expressions over
// several lines, for format_query.
import { TimbalaError } from '../../base/index.ts';
import { compareUtf8, metricNameLabel, regexSizeIn } from '../../model/index.ts';
import { formatDuration, formatFixed, formatFloat, formatGeneral } from '../numbers/index.ts';
import type {
  Aggregation,
  AtModifier,
  BinaryExpression,
  DurationExpression,
  Expression,
  FillValues,
  NumberLiteral,
  Subquery,
  VectorSelector,
} from './ast.ts';
import { quoteText, writeLabelName } from './quote.ts';

/** The expression on one line. */
export function expressionToString(expression: Expression): string {
  switch (expression.kind) {
    case 'number':
      return numberText(expression);
    case 'string':
      return quoteText(expression.value);
    case 'vector-selector':
      return selectorText(expression) + timingText(expression, extensionText(expression));
    case 'matrix-selector': {
      const { selector, rangeMs, rangeExpression } = expression;
      const range = spanText(rangeMs, rangeExpression);
      return `${selectorText(selector)}[${range}]${extensionText(selector)}${timingText(selector)}`;
    }
    case 'subquery':
      return expressionToString(expression.expression) + subquerySuffix(expression);
    case 'unary':
      return expression.operator + expressionToString(expression.expression);
    case 'parentheses':
      return `(${expressionToString(expression.expression)})`;
    case 'binary':
      return `${expressionToString(leftOf(expression))} ${operatorText(expression)} ${expressionToString(expression.right)}`;
    case 'aggregation': {
      const values = [expression.parameter, expression.expression].filter((value) => value !== undefined);
      return `${aggregationText(expression)}(${values.map(expressionToString).join(', ')})`;
    }
    case 'call':
      return `${expression.function}(${expression.arguments.map(expressionToString).join(', ')})`;
  }
}

function numberText({ value, isDuration }: NumberLiteral): string {
  return isDuration ? formatDuration(Math.round(value * 1000)) : formatFloat(value);
}

/** `^` binds tighter than a sign, so a base that is printed with one needs parentheses. */
function leftOf({ operator, left }: BinaryExpression): Expression {
  const isSigned = left.kind === 'unary' || (left.kind === 'number' && /^[+-]/.test(formatFloat(left.value)));
  return operator === '^' && isSigned ? { kind: 'parentheses', expression: left, position: left.position } : left;
}

function selectorText({ name: written, matchers }: VectorSelector): string {
  // Other names become a matcher, which programs before Prometheus 3.17 can read too.
  const name = /^[\w:]*$/.test(written) ? written : '';
  const texts: string[] = [];
  for (const matcher of matchers) {
    const isName = matcher.name === metricNameLabel && matcher.operator === '=' && matcher.value === name;
    if (isName && name !== '') continue;
    texts.push(`${writeLabelName(matcher.name)}${matcher.operator}${quoteText(matcher.value)}`);
  }
  if (texts.length === 0) return name;
  return `${name}{${texts.sort(compareUtf8).join(',')}}`;
}

interface Timing {
  readonly at: AtModifier | undefined;
  readonly offsetMs: number;
  readonly offsetExpression?: DurationExpression;
}

function extensionText({ extension }: VectorSelector): string {
  return extension ? ` ${extension.word}` : '';
}

/** `between`: text between `@` and `offset`. */
function timingText({ at, offsetMs, offsetExpression }: Timing, between = ''): string {
  let text = '';
  if (at) text += ` @ ${at.at === 'time' ? formatFixed(at.timeMs / 1000, 3) : `${at.at}()`}`;
  text += between;
  if (offsetMs !== 0 || offsetExpression) text += ` offset ${spanText(offsetMs, offsetExpression)}`;
  return text;
}

function subquerySuffix(subquery: Subquery): string {
  const range = spanText(subquery.rangeMs, subquery.rangeExpression);
  const { stepMs, stepExpression } = subquery;
  const step = stepMs === undefined ? '' : spanText(stepMs, stepExpression);
  return `[${range}:${step}]${timingText(subquery)}`;
}

function spanText(milliseconds: number, expression: DurationExpression | undefined): string {
  return expression ? durationExpressionText(expression) : formatDuration(milliseconds);
}

function durationExpressionText(expression: DurationExpression): string {
  switch (expression.kind) {
    case 'number':
      return numberText(expression);
    case 'duration-of-query':
      return `${expression.which}()`;
    case 'duration-parentheses':
      return `(${durationExpressionText(expression.expression)})`;
    case 'duration-operation': {
      const right = durationExpressionText(expression.right);
      if (!expression.left) return expression.operator === '-' ? `-${right}` : right;
      const left = durationExpressionText(expression.left);
      const isCall = expression.operator === 'min_of' || expression.operator === 'max_of';
      return isCall ? `${expression.operator}(${left}, ${right})` : `${left} ${expression.operator} ${right}`;
    }
  }
}

const labelList = (names: readonly string[]): string => `(${names.map(writeLabelName).join(', ')})`;

/** The operator of an aggregation and its grouping, before the parenthesis. */
function aggregationText({ operator, grouping, without }: Aggregation): string {
  if (without) return `${operator} without ${labelList(grouping)} `;
  return grouping.length > 0 ? `${operator} by ${labelList(grouping)} ` : operator;
}

/** The operator with its modifiers. */
function operatorText({ operator, returnsBool, matching }: BinaryExpression): string {
  let text: string = operator;
  if (returnsBool) text += ' bool';
  if (!matching) return text;
  const { cardinality, on, labels, include, fill } = matching;
  const isGrouped = cardinality === 'many-to-one' || cardinality === 'one-to-many';
  if (labels.length > 0 || on || isGrouped) text += ` ${on ? 'on' : 'ignoring'} ${labelList(labels)}`;
  if (isGrouped) text += ` ${cardinality === 'many-to-one' ? 'group_left' : 'group_right'} ${labelList(include)}`;
  return fill ? text + fillText(fill) : text;
}

function fillText({ left, right }: FillValues): string {
  // NaN is not equal to itself, as in Prometheus.
  if (left !== undefined && left === right) return ` fill (${formatGeneral(left)})`;
  const leftText = left === undefined ? '' : ` fill_left (${formatGeneral(left)})`;
  return right === undefined ? leftText : `${leftText} fill_right (${formatGeneral(right)})`;
}

const lineLengthMax = 100;
/** The limit of all indentation. Without it, a deep and wide tree would become a thousand times as long. */
const indentationBytesMax = 1 << 23;

/**
 * Prints a node over several lines if it is longer than 100 bytes without its indentation. Throws PROMQL_TOO_LONG if the indentation would
 * take more than 8 MiB.
 */
export function formatExpression(expression: Expression): string {
  return new Formatter().format(expression, 0);
}

class Formatter {
  readonly #fits = new Map<Expression, string | undefined>();
  #indentationBytes = 0;

  /**
   * The text of a node, or undefined if it is too long for a line. It is kept for each node, and not made if a child is too long. Otherwise
   * a tree of n nodes would take n² steps.
   */
  #oneLine(expression: Expression): string | undefined {
    if (this.#fits.has(expression)) return this.#fits.get(expression);
    const tooLong = childrenOf(expression).some((child) => this.#oneLine(child) === undefined);
    const text = tooLong ? undefined : expressionToString(expression);
    const fitting = text !== undefined && Buffer.byteLength(text) <= lineLengthMax ? text : undefined;
    this.#fits.set(expression, fitting);
    return fitting;
  }

  format(expression: Expression, level: number): string {
    const indent = '  '.repeat(level);
    this.#indentationBytes += indent.length;
    if (this.#indentationBytes > indentationBytesMax) {
      throw new TimbalaError(
        'PROMQL_TOO_LONG',
        'formatted query exceeds 8 MiB; it nests too deep to be laid out in lines',
      );
    }
    switch (expression.kind) {
      case 'number':
      case 'string':
      case 'vector-selector':
      case 'matrix-selector':
        return indent + expressionToString(expression);
      case 'unary':
        return indent + expression.operator + this.format(expression.expression, level).trim();
      case 'subquery':
        return this.#oneLine(expression) ?? this.format(expression.expression, level) + subquerySuffix(expression);
    }
    const line = this.#oneLine(expression);
    if (line !== undefined) return indent + line;
    switch (expression.kind) {
      case 'parentheses':
        return `${indent}(\n${this.format(expression.expression, level + 1)}\n${indent})`;
      case 'binary': {
        const left = this.format(leftOf(expression), level + 1);
        return `${left}\n${indent}${operatorText(expression)}\n${this.format(expression.right, level + 1)}`;
      }
      case 'aggregation':
      case 'call': {
        const head = expression.kind === 'call' ? expression.function : aggregationText(expression);
        const values = childrenOf(expression).map((value) => this.format(value, level + 1));
        return `${indent}${head}(\n${values.join(',\n')}\n${indent})`;
      }
    }
  }
}

/** All selectors of an expression, in the order of its text. */
export function selectorsOf(expression: Expression): readonly VectorSelector[] {
  if (expression.kind === 'vector-selector') return [expression];
  if (expression.kind === 'matrix-selector') return [expression.selector];
  return childrenOf(expression).flatMap(selectorsOf);
}

export function childrenOf(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case 'subquery':
    case 'unary':
    case 'parentheses':
      return [expression.expression];
    case 'binary':
      return [expression.left, expression.right];
    case 'aggregation':
      return expression.parameter ? [expression.parameter, expression.expression] : [expression.expression];
    case 'call':
      return expression.arguments;
    default:
      return [];
  }
}

/** Of all its selectors. */
export const regexSizeOfQuery = (expression: Expression): number =>
  regexSizeIn(selectorsOf(expression).map(({ matchers }) => matchers));
