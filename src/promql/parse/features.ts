// The features of the query language, by the names of Prometheus's /api/v1/features. Web interfaces use them to complete and check
// expressions.
import { functionSignatures } from './signatures.ts';
import { aggregators, operators } from './tokens.ts';

type Features = Readonly<Record<string, true>>;

const modifiers =
  'anchored bool by fill fill_left fill_right group_left group_right ignoring offset on smoothed without'.split(' ');
const abilities =
  'at_modifier duration_expr negative_offset per_query_lookback_delta subqueries unquoted_utf8_names'.split(' ');

const allOf = (names: Iterable<string>): Features =>
  Object.fromEntries([...names].sort().map((name) => [name, true] as const));

/** A feature that is not supported is left out. */
export function languageFeatures(): Readonly<Record<'promql' | 'promql_functions' | 'promql_operators', Features>> {
  return {
    promql: allOf([...modifiers, ...abilities]),
    promql_functions: allOf(functionSignatures.keys()),
    promql_operators: allOf([...operators, ...aggregators]),
  };
}
