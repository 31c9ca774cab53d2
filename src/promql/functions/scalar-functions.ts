// Functions that have only scalar arguments and return a scalar. With constant arguments, the planner replaces them by a number. `time` and
// `scalar` are in build-scalar.ts, because they need the step or a vector.
import { maxIgnoringNan, minIgnoringNan } from './math/index.ts';

export type ScalarFunction = (...values: readonly number[]) => number;

const scalarFunctions: ReadonlyMap<string, ScalarFunction> = new Map<string, ScalarFunction>([
  ['pi', () => Math.PI],
  ['max_of', (a = NaN, b = NaN) => maxIgnoringNan(a, b)],
  ['min_of', (a = NaN, b = NaN) => minIgnoringNan(a, b)],
]);

export function scalarFunction(name: string): ScalarFunction | undefined {
  return scalarFunctions.get(name);
}
