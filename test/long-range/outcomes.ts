// Evaluates a query, and compares two answers.
import { isDeepStrictEqual } from 'node:util';
import { hasCode } from '../../src/base/index.ts';
import {
  type EngineOptions,
  type InstantQuery,
  LimitedQueryControl,
  PromqlEngine,
  type Queryable,
  type QueryResult,
  type RangeQuery,
} from '../../src/promql/index.ts';
import { engineKernels } from '../../src/wasm/index.ts';
import { loadTestModules } from '../fixtures/wasm/modules.ts';

const kernels = engineKernels(loadTestModules());

/** Selects once, reads every sample, and uses no kernel. */
export const reference: EngineOptions = { stretchMs: Infinity, usesRollups: false };

export type WithView = (ask: (view: Queryable) => Promise<QueryResult>) => Promise<QueryResult>;

/** The result without its statistics, or that the query is wrong. Of several errors, stretches may find another one first. */
export async function outcome(viewed: WithView, options: EngineOptions, query: InstantQuery | RangeQuery) {
  const engine = new PromqlEngine(options === reference ? options : { kernels, ...options });
  const control = new LimitedQueryControl();
  try {
    const { value, warnings, infos } = await viewed((view) =>
      'timeMs' in query ? engine.instantQuery(query, view, control) : engine.rangeQuery(query, view, control),
    );
    return { value, warnings: warnings.toSorted(), infos: infos.toSorted() };
  } catch (error) {
    if (hasCode(error, 'PROMQL_EXECUTION')) return { isWrong: true };
    throw error;
  }
}

/** The first difference, with the way to it. Only values, counts and sums are compared with the tolerance. */
export function difference(found: unknown, expected: unknown, tolerance: number, path = ''): string | undefined {
  if (isDeepStrictEqual(found, expected)) return undefined;
  // No answer shows whether a histogram follows a reset. That is known only if the histogram before it was read too.
  if (path.endsWith('.hint') && found !== 'gauge' && expected !== 'gauge') return undefined;
  if (typeof found === 'number' && typeof expected === 'number' && tolerance > 0 && !/Ms\b/.test(path)) {
    if (Number.isFinite(expected) && Math.abs(found - expected) <= tolerance * Math.max(1, Math.abs(expected)))
      return undefined;
  }
  if (typeof found !== 'object' || typeof expected !== 'object' || !found || !expected) {
    return `${path} is ${String(found)} instead of ${String(expected)}`;
  }
  const place = 'labels' in expected && !Array.isArray(expected.labels) ? `${path} ${String(expected.labels)}` : path;
  for (const key of new Set([...Object.keys(expected), ...Object.keys(found)])) {
    const one = Reflect.get(found, key);
    const other = Reflect.get(expected, key);
    const inner = Object.is(one, other) ? undefined : difference(one, other, tolerance, `${place}.${key}`);
    if (inner) return inner;
  }
  return undefined;
}
