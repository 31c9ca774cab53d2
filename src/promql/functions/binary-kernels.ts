// Binary operators over whole rows. Each operator has a loop of its own, so that no loop must choose the operator. Steps without a value
// are computed, too, because a check at each step would cost more than the arithmetic. Scalars must be rows of equal values.
import { unreachable } from '../../base/index.ts';
import { atan2, pow } from './math/index.ts';
import type {
  ArithmeticOperator,
  BinaryOperator,
  ComparisonOperator,
  SetOperator,
  TrimOperator,
} from '../parse/ast.ts';

type Values = Float64Array;

/** Writes `left[i] operator right[i]` to `out[i]`. `out` may be one of the operands. */
export type ArithmeticKernel = (left: Values, right: Values, out: Values) => void;

/** Writes 1 to `out[i]` where the comparison holds, otherwise 0. */
export type ComparisonKernel = (left: Values, right: Values, out: Uint8Array) => void;

export function isComparison(operator: BinaryOperator): operator is ComparisonOperator {
  return operator in comparisonKernels;
}

export function isSetOperator(operator: BinaryOperator): operator is SetOperator {
  return operator === 'and' || operator === 'or' || operator === 'unless';
}

export function isTrim(operator: BinaryOperator): operator is TrimOperator {
  return operator === '</' || operator === '>/';
}

/** NaN unless both operands are integers from 0 to 2⁵³ − 1. `ofHalves` gets 32 bits of each. */
function bitwise(ofHalves: (left: number, right: number) => number): (left: number, right: number) => number {
  const isValid = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
  return (left, right) =>
    isValid(left) && isValid(right)
      ? ofHalves(left / 2 ** 32, right / 2 ** 32) * 2 ** 32 + (ofHalves(left, right) >>> 0)
      : NaN;
}

const bitwiseOperators = {
  bitand: bitwise((left, right) => left & right),
  bitor: bitwise((left, right) => left | right),
  bitxor: bitwise((left, right) => left ^ right),
};

const bitwiseKernel =
  (operator: keyof typeof bitwiseOperators): ArithmeticKernel =>
  (left, right, out) => {
    const apply = bitwiseOperators[operator];
    for (let i = 0; i < out.length; i++) out[i] = apply(left[i] as number, right[i] as number);
  };

export const arithmeticKernels: Readonly<Record<ArithmeticOperator, ArithmeticKernel>> = {
  '+': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) + (right[i] as number);
  },
  '-': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) - (right[i] as number);
  },
  '*': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) * (right[i] as number);
  },
  '/': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) / (right[i] as number);
  },
  '%': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) % (right[i] as number);
  },
  '^': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = pow(left[i] as number, right[i] as number);
  },
  atan2: (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = atan2(left[i] as number, right[i] as number);
  },
  bitand: bitwiseKernel('bitand'),
  bitor: bitwiseKernel('bitor'),
  bitxor: bitwiseKernel('bitxor'),
};

export const comparisonKernels: Readonly<Record<ComparisonOperator, ComparisonKernel>> = {
  '==': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = left[i] === right[i] ? 1 : 0;
  },
  '!=': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = left[i] === right[i] ? 0 : 1;
  },
  '>': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) > (right[i] as number) ? 1 : 0;
  },
  '<': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) < (right[i] as number) ? 1 : 0;
  },
  '>=': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) >= (right[i] as number) ? 1 : 0;
  },
  '<=': (left, right, out) => {
    for (let i = 0; i < out.length; i++) out[i] = (left[i] as number) <= (right[i] as number) ? 1 : 0;
  },
};

/** Applies an operator to two scalars. A comparison returns 1 or 0. */
export function binaryNumber(operator: ArithmeticOperator | ComparisonOperator, left: number, right: number): number {
  switch (operator) {
    case '+':
      return left + right;
    case '-':
      return left - right;
    case '*':
      return left * right;
    case '/':
      return left / right;
    case '%':
      return left % right;
    case '^':
      return pow(left, right);
    case 'atan2':
      return atan2(left, right);
    case 'bitand':
    case 'bitor':
    case 'bitxor':
      return bitwiseOperators[operator](left, right);
    case '==':
      return left === right ? 1 : 0;
    case '!=':
      return left === right ? 0 : 1;
    case '>':
      return left > right ? 1 : 0;
    case '<':
      return left < right ? 1 : 0;
    case '>=':
      return left >= right ? 1 : 0;
    case '<=':
      return left <= right ? 1 : 0;
    default:
      return unreachable(operator);
  }
}
