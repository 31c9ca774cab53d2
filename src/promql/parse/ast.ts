// The typed syntax tree of PromQL. Nodes are plain, immutable data. Positions are UTF-16 offsets into the query text; the end is exclusive.
// Durations and times are integers in ms. The parser (parser.ts) returns only trees that pass the type check (type-check.ts).
import type { Matcher } from '../../model/index.ts';

export type ValueType = 'none' | 'scalar' | 'string' | 'vector' | 'matrix';

export interface Position {
  readonly start: number;
  readonly end: number;
}

export type Expression =
  | NumberLiteral
  | StringLiteral
  | VectorSelector
  | MatrixSelector
  | Subquery
  | UnaryExpression
  | BinaryExpression
  | Aggregation
  | Call
  | Parentheses;

export interface NumberLiteral {
  readonly kind: 'number';
  readonly value: number;
  /** True if it was written as a duration ("5m" = 300), because format_query must print a duration. */
  readonly isDuration: boolean;
  readonly position: Position;
}

export interface StringLiteral {
  readonly kind: 'string';
  readonly value: string;
  readonly position: Position;
}

/** `@ 1609746000`, `@ start()`, `@ end()`. */
export type AtModifier = { readonly at: 'time'; readonly timeMs: number } | { readonly at: 'start' | 'end' };

/**
 * An arithmetic expression for a duration, in seconds: `[5m + 1m]`, `offset (1h / 2)`, `[step() * 4]`. The field in ms beside it is 0 until
 * resolveDurations (durations.ts) has evaluated the expression.
 */
export type DurationExpression =
  | NumberLiteral
  | {
      readonly kind: 'duration-operation';
      readonly operator: '+' | '-' | '*' | '/' | '%' | '^' | 'min_of' | 'max_of';
      /** Left out: the operator is a sign. */
      readonly left: DurationExpression | undefined;
      readonly right: DurationExpression;
      readonly position: Position;
    }
  /** `step()` or `range()`: the query's resolution step and its length. */
  | { readonly kind: 'duration-of-query'; readonly which: 'step' | 'range'; readonly position: Position }
  | { readonly kind: 'duration-parentheses'; readonly expression: DurationExpression; readonly position: Position };

/** `anchored` or `smoothed`: how a selector finds the values at the ends of its range (functions/extended-range.ts). */
export interface SelectorExtension {
  readonly word: 'anchored' | 'smoothed';
  /** The end of the word. The position of the selector may end before it, as in Prometheus. */
  readonly end: number;
}

export interface VectorSelector {
  readonly kind: 'vector-selector';
  /** The metric name before the braces; '' if there is none, or if it is inside them. */
  readonly name: string;
  /** All matchers, with that of the metric name. */
  readonly matchers: readonly Matcher[];
  readonly offsetMs: number;
  readonly offsetExpression?: DurationExpression;
  readonly at: AtModifier | undefined;
  readonly extension?: SelectorExtension;
  readonly position: Position;
}

export interface MatrixSelector {
  readonly kind: 'matrix-selector';
  /** The vector selector has the offset, `@` and the extension. */
  readonly selector: VectorSelector;
  readonly rangeMs: number;
  readonly rangeExpression?: DurationExpression;
  readonly position: Position;
}

export interface Subquery {
  readonly kind: 'subquery';
  readonly expression: Expression;
  readonly rangeMs: number;
  readonly rangeExpression?: DurationExpression;
  /** Undefined: the server's default evaluation interval. */
  readonly stepMs: number | undefined;
  readonly stepExpression?: DurationExpression;
  readonly offsetMs: number;
  readonly offsetExpression?: DurationExpression;
  readonly at: AtModifier | undefined;
  readonly position: Position;
}

export interface UnaryExpression {
  readonly kind: 'unary';
  readonly operator: '+' | '-';
  readonly expression: Expression;
  readonly position: Position;
}

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%' | '^' | 'atan2' | 'bitand' | 'bitor' | 'bitxor';
export type ComparisonOperator = '==' | '!=' | '>' | '<' | '>=' | '<=';
export type SetOperator = 'and' | 'or' | 'unless';
/** Operators that remove buckets of native histograms. */
export type TrimOperator = '</' | '>/';
export type BinaryOperator = ArithmeticOperator | ComparisonOperator | SetOperator | TrimOperator;

/** `fill (…)`, `fill_left (…)`, `fill_right (…)`: the value of samples that a side lacks. Undefined: they stay missing. */
export interface FillValues {
  readonly left: number | undefined;
  readonly right: number | undefined;
}

export interface VectorMatching {
  readonly cardinality: 'one-to-one' | 'many-to-one' | 'one-to-many' | 'many-to-many';
  /** True for `on (…)`; false for `ignoring (…)`, or if the query has neither. */
  readonly on: boolean;
  readonly labels: readonly string[];
  /** Labels of group_left (…) or group_right (…), copied from the "one" side. */
  readonly include: readonly string[];
  readonly fill?: FillValues;
}

export interface BinaryExpression {
  readonly kind: 'binary';
  readonly operator: BinaryOperator;
  readonly left: Expression;
  readonly right: Expression;
  /** Comparison gives 0 or 1 instead of filtering. */
  readonly returnsBool: boolean;
  /** Present if and only if both sides are vectors. */
  readonly matching: VectorMatching | undefined;
  readonly position: Position;
}

export type AggregationOperator =
  | 'sum'
  | 'avg'
  | 'count'
  | 'min'
  | 'max'
  | 'group'
  | 'stddev'
  | 'stdvar'
  | 'topk'
  | 'bottomk'
  | 'count_values'
  | 'quantile'
  | 'limitk'
  | 'limit_ratio';

export interface Aggregation {
  readonly kind: 'aggregation';
  readonly operator: AggregationOperator;
  readonly expression: Expression;
  /** k, φ or the name of the label. */
  readonly parameter: Expression | undefined;
  readonly grouping: readonly string[];
  /** `without (…)` instead of `by (…)`. */
  readonly without: boolean;
  readonly position: Position;
}

export interface Call {
  readonly kind: 'call';
  /** A name in the table of functions (signatures.ts). */
  readonly function: string;
  readonly arguments: readonly Expression[];
  readonly position: Position;
}

export interface Parentheses {
  readonly kind: 'parentheses';
  readonly expression: Expression;
  readonly position: Position;
}
