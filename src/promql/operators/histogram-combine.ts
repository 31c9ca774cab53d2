// Binary operators between rows with histograms. Some operators accept two histograms, and some a histogram and a number. For all other
// pairs there is no result, but an annotation.
import type { Annotation, AnnotationSite } from '../annotations.ts';
import {
  addHistograms,
  areEqualHistograms,
  divide,
  type FloatHistogram,
  messages,
  multiply,
  type SampleType,
  subtractHistograms,
  trimHistogram,
  withoutEmptyBuckets,
} from '../histograms/index.ts';
import type { ArithmeticOperator, ComparisonOperator, TrimOperator } from '../parse/ast.ts';
import { binaryNumber, isComparison, isTrim } from '../functions/binary-kernels.ts';
import { orNone } from './histogram-steps.ts';
import { Row } from './operator.ts';

export type ValueOperator = ArithmeticOperator | ComparisonOperator | TrimOperator;
type Value = number | FloatHistogram;

interface Outcome {
  /** Undefined: no result, because the operator refuses the pair or a comparison is false. */
  readonly value: Value | undefined;
  readonly isRefused: boolean;
  readonly annotation?: Annotation | undefined;
}

export interface MixedOptions {
  readonly operator: ValueOperator;
  readonly returnsBool: boolean;
  /** The side whose values a filtering comparison returns. */
  readonly kept: 'left' | 'right';
  readonly site: AnnotationSite;
  /** The order of the series, for annotations. */
  readonly order: number;
}

/** Writes to `out`, which may be an operand. Returns 1 for each step at which the operator refuses the pair. */
export function combineMixed(left: Row, right: Row, out: Row, options: MixedOptions): Uint8Array {
  const { stepsCount } = out;
  const refused = new Uint8Array(stepsCount);
  const result = new Row(stepsCount);
  const steps = Array<FloatHistogram | undefined>(stepsCount).fill(undefined);
  for (let step = 0; step < stepsCount; step++) {
    const a = valueAt(left, step);
    const b = valueAt(right, step);
    if (a === undefined || b === undefined) continue;
    const { value, isRefused, annotation } = outcomeOf(a, b, options);
    if (annotation) options.site.tellAtStep(annotation, step, options.order);
    if (isRefused) refused[step] = 1;
    else if (typeof value === 'number') {
      result.values[step] = value;
      result.presence[step] = 1;
      result.presentCount++;
    } else steps[step] = value;
  }
  result.histograms = orNone(steps);
  out.copyFrom(result);
  return refused;
}

function valueAt(row: Row, step: number): Value | undefined {
  return row.presence[step] === 1 ? (row.values[step] as number) : row.histograms?.[step];
}

function outcomeOf(left: Value, right: Value, { operator, returnsBool, kept }: MixedOptions): Outcome {
  if (isComparison(operator)) {
    const holds = compare(operator, left, right);
    if (holds === undefined) return refuse(operator, left, right);
    if (returnsBool) return { value: holds ? 1 : 0, isRefused: false };
    return { value: holds ? (kept === 'left' ? left : right) : undefined, isRefused: false };
  }
  if (typeof left === 'number' && typeof right === 'number') {
    if (isTrim(operator)) return refuse(operator, left, right);
    return { value: binaryNumber(operator, left, right), isRefused: false };
  }
  if (typeof left === 'object' && typeof right === 'object') return ofHistograms(operator, left, right);
  const value =
    typeof left === 'object' ? withNumber(operator, left, right as number) : timesNumber(operator, left, right);
  return value ? { value: withoutEmptyBuckets(value), isRefused: false } : refuse(operator, left, right);
}

/** Undefined: the values cannot be compared. */
function compare(operator: ComparisonOperator, left: Value, right: Value): boolean | undefined {
  if (typeof left === 'number' && typeof right === 'number') return binaryNumber(operator, left, right) === 1;
  if (typeof left === 'number' || typeof right === 'number') return undefined;
  if (operator !== '==' && operator !== '!=') return undefined;
  return areEqualHistograms(left, right) === (operator === '==');
}

function withNumber(operator: ValueOperator, left: FloatHistogram, right: number): FloatHistogram | undefined {
  switch (operator) {
    case '*':
      return multiply(left, right);
    case '/':
      return divide(left, right);
    case '</':
    case '>/':
      return trimHistogram(left, right, operator === '</');
    default:
      return undefined;
  }
}

function timesNumber(operator: ValueOperator, left: number, right: Value): FloatHistogram | undefined {
  return operator === '*' && typeof right === 'object' ? multiply(right, left) : undefined;
}

function ofHistograms(operator: ValueOperator, left: FloatHistogram, right: FloatHistogram): Outcome {
  if (operator !== '+' && operator !== '-') return refuse(operator, left, right);
  const isSum = operator === '+';
  const operation = isSum ? 'addition' : 'subtraction';
  const sum = isSum ? addHistograms(left, right) : subtractHistograms(left, right);
  if (!sum) return { value: undefined, isRefused: true, annotation: messages.otherBuckets(operator) };
  if (sum.hasResetConflict) {
    return { value: undefined, isRefused: true, annotation: messages.resetConflict(operation) };
  }
  const histogram = withoutEmptyBuckets(sum.histogram);
  return {
    value: isSum ? histogram : { ...histogram, hint: 'gauge' },
    isRefused: false,
    annotation: sum.hasOtherBounds ? messages.otherBounds(operation) : undefined,
  };
}

const typeOf = (value: Value): SampleType => (typeof value === 'number' ? 'float' : 'histogram');

function refuse(operator: ValueOperator, left: Value, right: Value): Outcome {
  const annotation = messages.noOperator(operator, typeOf(left), typeOf(right));
  return { value: undefined, isRefused: true, annotation };
}
