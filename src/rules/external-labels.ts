// Finds the rules that stored external labels can break. Prometheus's rules never see these labels, but here scraped series have them. So a
// match between such a series and an aggregate, which works there, finds nothing here.
//
// It looks only at the expressions. It takes every metric that no rule records for a scraped one, and so says "can", not "does".
import { type Labels, metricNameLabel } from '../model/index.ts';
import { type BinaryExpression, childrenOf, type Expression, parseExpression, typeOf } from '../promql/parse/index.ts';
import type { Rule } from './definitions.ts';

/** Whether some series of a result may have a label, and whether some may lack it. Neither: it is unknown. */
type Presence = 0 | 1 | 2 | 3;
const unknown = 0;
const has = 1;
const lacks = 2;
const either = (a: Presence, b: Presence): Presence => (a | b) as Presence;

/** These return some of their series as they are. */
const choosers = ['topk', 'bottomk', 'limitk', 'limit_ratio'];

const isMatchedBy = ({ matching }: BinaryExpression, label: string): boolean =>
  matching !== undefined && matching.labels.includes(label) === matching.on;

/** Follows labels through expressions, and through the recording rules that these read. */
class LabelFlow {
  readonly #recorders: ReadonlyMap<string, readonly Rule[]>;
  readonly #recorded = new Map<string, Presence>();

  constructor(rules: readonly Rule[]) {
    this.#recorders = Map.groupBy(
      rules.filter(({ kind }) => kind === 'recording'),
      ({ name }) => name,
    );
  }

  of(node: Expression, label: string): Presence {
    switch (node.kind) {
      case 'vector-selector': {
        const name = node.matchers.find((each) => each.name === metricNameLabel && each.operator === '=')?.value ?? '';
        return this.#ofMetric(name, label);
      }
      case 'matrix-selector':
        return this.of(node.selector, label);
      case 'aggregation': {
        const isKept = choosers.includes(node.operator) || node.grouping.includes(label) !== node.without;
        return isKept ? this.of(node.expression, label) : lacks;
      }
      case 'binary':
        return this.#ofBinary(node, label);
      case 'call': {
        const [source, target] = node.arguments;
        if (/^label_(?:replace|join)$/.test(node.function) && target?.kind === 'string' && target.value === label)
          return unknown;
        if (!node.function.startsWith('absent')) break;
        const selector = source?.kind === 'matrix-selector' ? source.selector : source;
        const isNamed =
          selector?.kind === 'vector-selector' &&
          selector.matchers.some(({ name, operator }) => name === label && operator === '=');
        return isNamed ? has : lacks;
      }
      default:
    }
    const series = childrenOf(node).find((child) => ['vector', 'matrix'].includes(typeOf(child)));
    return series ? this.of(series, label) : lacks;
  }

  #ofBinary(node: BinaryExpression, label: string): Presence {
    const { operator, matching, left, right } = node;
    if (!matching) return this.of(typeOf(left) === 'scalar' ? right : left, label);
    if (operator === 'or') return either(this.of(left, label), this.of(right, label));
    if (matching.cardinality === 'one-to-one' && !isMatchedBy(node, label)) return lacks;
    const isOfRight = (matching.cardinality === 'one-to-many') !== matching.include.includes(label);
    return this.of(isOfRight ? right : left, label);
  }

  #ofMetric(name: string, label: string): Presence {
    const rules = this.#recorders.get(name);
    if (!rules) return name.startsWith('ALERTS') ? unknown : has;
    const key = JSON.stringify([name, label]);
    if (!this.#recorded.has(key)) {
      // A rule may read its own results.
      this.#recorded.set(key, unknown);
      const ofRule = ({ labels, expression }: Rule): Presence =>
        labels.some(([each]) => each === label) ? has : this.of(parseExpression(expression), label);
      this.#recorded.set(key, rules.map(ofRule).reduce(either));
    }
    return this.#recorded.get(key) ?? unknown;
  }

  /** Whether the label alone can keep the two sides from matching. */
  parts(node: BinaryExpression, label: string): boolean {
    const sidesOf = (name: string): Presence[] =>
      isMatchedBy(node, name) ? [this.of(node.left, name), this.of(node.right, name)] : [];
    const [left = unknown, right = unknown] = sidesOf(label);
    if (left === unknown || right === unknown || either(left, right) !== either(has, lacks)) return false;
    // As in `up == 0 or absent(up)`, the sides may not match in Prometheus either.
    return !['job', 'instance'].map(sidesOf).some((sides) => sides.includes(has) && sides.includes(lacks));
  }
}

function hazardIn(node: Expression, flow: LabelFlow, label: string, value: string): string | undefined {
  if (node.kind === 'binary' && flow.parts(node, label)) {
    return (
      `only one side of ${node.operator} has the external label ${label}, so series that match in Prometheus do not match here. ` +
      `Keep ${label} on both sides, match without it`
    );
  }
  if (node.kind === 'matrix-selector') return hazardIn(node.selector, flow, label, value);
  if (node.kind === 'vector-selector' && flow.of(node, label) === has) {
    const matcher = node.matchers.find((each) => each.name === label && each.matches('') && !each.matches(value));
    if (matcher)
      return `a selector excludes series with the external label ${label}, which Prometheus's series do not have. Remove that matcher`;
  }
  for (const child of childrenOf(node)) {
    const hazard = hazardIn(child, flow, label, value);
    if (hazard) return hazard;
  }
  return undefined;
}

/** For each such rule the reason and the remedy. `rules`: all of one tenant. `stored`: the external labels that scraped series get. */
export function externalLabelHazards(rules: readonly Rule[], stored: Labels): Map<Rule, string> {
  const flow = new LabelFlow(rules);
  const hazards = new Map<Rule, string>();
  for (const rule of stored.size === 0 ? [] : rules) {
    const parsed = parseExpression(rule.expression);
    const hazard = [...stored.entries()].map(([label, value]) => hazardIn(parsed, flow, label, value)).find(Boolean);
    if (hazard) hazards.set(rule, `${hazard}, or set timbala.store_external_labels to false`);
  }
  return hazards;
}
