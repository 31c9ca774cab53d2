// The samples that an expression reads, and the rules that record them.
import { Labels, Matcher, metricNameLabel } from '../../model/index.ts';
import { childrenOf, type Expression, parseExpression, resolveDurations } from '../../promql/parse/index.ts';
import type { RecordingRule } from '../definitions.ts';
import type { GroupedRule } from './part.ts';

export interface RuleSource {
  readonly matchers: readonly Matcher[];
  /** An evaluation reads the time that ends `offsetMs` before it, and is `rangeMs` long. 0 stands for the newest sample. */
  readonly rangeMs: number;
  readonly offsetMs: number;
}

function sourcesIn(expression: Expression, rangeMs: number, offsetMs: number): RuleSource[] {
  if (expression.kind === 'vector-selector')
    return [{ matchers: expression.matchers, rangeMs, offsetMs: offsetMs + expression.offsetMs }];
  if (expression.kind === 'matrix-selector')
    return sourcesIn(expression.selector, rangeMs + expression.rangeMs, offsetMs);
  if (expression.kind === 'subquery')
    return sourcesIn(expression.expression, rangeMs + expression.rangeMs, offsetMs + expression.offsetMs);
  return childrenOf(expression).flatMap((child) => sourcesIn(child, rangeMs, offsetMs));
}

export const sourcesOfExpression = (text: string): RuleSource[] =>
  sourcesIn(resolveDurations(parseExpression(text), { stepMs: 0, rangeMs: 0 }), 0, 0);

/** The values of its label that a matcher allows, if they are few. */
const valuesOf = ({ operator, value, alternatives }: Matcher): readonly string[] | undefined =>
  operator === '=' ? [value] : operator === '=~' ? alternatives : undefined;

const excludes = (a: Matcher, b: Matcher): boolean =>
  a.name === b.name &&
  (valuesOf(a)?.every((value) => !b.matches(value)) === true ||
    (a.value === b.value && ['=!=', '=~!~'].includes(a.operator + b.operator)));

/** False only if the matchers themselves show that no series has both. */
export const mayOverlap = (some: readonly Matcher[], others: readonly Matcher[]): boolean =>
  !some.some((a) => others.some((b) => excludes(a, b) || excludes(b, a)));

/** An expression that has a result if any source has a sample in its time, moved back by `earlierMs`. */
export function presenceOf(sources: readonly RuleSource[], earlierMs: number): string {
  const each = sources.map(({ matchers, rangeMs, offsetMs }) => {
    const selector = `{${matchers.join()}}`;
    const offset = `offset ${offsetMs + earlierMs}ms`;
    // Unlike other functions, this one keeps the names, without which two series may be equal.
    return `group(${rangeMs > 0 ? `last_over_time(${selector}[${rangeMs}ms] ${offset})` : `${selector} ${offset}`})`;
  });
  return `(${each.join(' or ')})`;
}

/** Selects all series with the name of the rule. */
export const selectorOf = ({ name }: RecordingRule): string => Labels.of([[metricNameLabel, name]]).toString();

/** The rules whose results this one may read. */
export function rulesReadBy({ expression }: RecordingRule, all: readonly GroupedRule[]): GroupedRule[] {
  const sources = sourcesOfExpression(expression);
  // Nearly all selectors name one metric. Comparing names first keeps this quick among thousands of rules.
  const names = sources.map(
    ({ matchers }) => matchers.find(({ name, operator }) => name === metricNameLabel && operator === '=')?.value,
  );
  return all.filter(({ rule }) => {
    if (!names.includes(rule.name) && !names.includes(undefined)) return false;
    const fixed = [[metricNameLabel, rule.name], ...rule.labels].map(
      ([name = '', value = '']) => new Matcher(name, '=', value),
    );
    return sources.some(({ matchers }) => mayOverlap(matchers, fixed));
  });
}

/** The rules that this one reads and that read it, also through others. Empty unless it so reads itself. They keep their order. */
export function circleOf(rule: RecordingRule, all: readonly GroupedRule[]): GroupedRule[] {
  const reads = new Map<RecordingRule, RecordingRule[]>([[rule, []]]);
  for (const [reader, read] of reads) {
    read.push(...rulesReadBy(reader, all).map((each) => each.rule));
    for (const other of read) if (!reads.has(other)) reads.set(other, []);
  }
  const readers = new Set<RecordingRule>();
  const add = (target: RecordingRule): void => {
    for (const [reader, read] of reads) {
      if (!read.includes(target) || readers.has(reader)) continue;
      readers.add(reader);
      add(reader);
    }
  };
  add(rule);
  return all.filter((each) => readers.has(each.rule));
}
