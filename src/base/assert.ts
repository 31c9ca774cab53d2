// Assertions against programmer errors. They also run in production. External input must be validated instead.
import { TimbalaError } from './errors.ts';

export class AssertionFailure extends TimbalaError {
  constructor(what: string) {
    super('ASSERTION_FAILED', what);
  }
}

/** Throws ASSERTION_FAILED unless `condition` holds. */
export function assert(condition: unknown, what: string): asserts condition {
  if (!condition) throw new AssertionFailure(what);
}

/** Marks code that can't be reached. If `value` has the type `never`, the compiler proves that a switch is complete. */
export function unreachable(value: never, what = 'unreachable'): never {
  throw new AssertionFailure(`${what}: ${String(value)}`);
}

/**
 * Returns the value and asserts that it is present, for example after the caller has checked the bounds of an array.
 */
export function present<T>(value: T | undefined | null, what: string): T {
  if (value === undefined || value === null) throw new AssertionFailure(`${what} is missing`);
  return value;
}
