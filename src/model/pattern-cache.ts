// Each thread remembers the patterns that it has compiled, because dashboards and rules repeat theirs. An entry counts with the most memory
// that its automaton can ever take, so the bound holds whatever values are matched later.
import { LRUCache } from 'lru-cache';
import { kib, mib } from '../base/index.ts';

export interface Compiled {
  readonly sizeBytes: number;
}

/** `compile` is not called for a text that this cache knows. `use` keeps apart what different callers make of one text. */
export function compiledOnce<Result extends Compiled>(
  use: 'matching' | 'replacing',
  text: string,
  compile: (text: string) => Result,
): Result {
  const key = use + text;
  let compiled = known.get(key) as Result | undefined;
  // The key is a copy. The text itself may be a slice, which would keep a whole request in memory.
  if (!compiled) known.set(key, (compiled = compile(key.slice(use.length))));
  return compiled;
}

const known = new LRUCache<string, Compiled>({
  maxSize: 32 * mib,
  sizeCalculation: ({ sizeBytes }, key) => kib + 2 * key.length + sizeBytes,
});
