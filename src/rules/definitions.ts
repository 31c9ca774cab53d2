// Groups of rules as they are evaluated, and the names of the series that they write besides their results.
import { hashText, partitionsCount, secondMs } from '../base/index.ts';
import { generatedFileOf, groupDocumentName, type GroupPlace, ruleSeriesNames } from '../documents/index.ts';
import { type Labels, type Matcher, metricNameLabel } from '../model/index.ts';
import type { TextPairs } from './contracts.ts';
import type { AlertTemplate } from './template/index.ts';

export const { alertsName, forStateName, slotName, completionName, sinceName } = ruleSeriesNames;

/** The labels that name a group in these series and in metrics. Dashboards would take `namespace` and `group` for those of targets. */
export const groupLabelNames = { namespace: 'rule_namespace', group: 'rule_group' } as const;

interface RuleBase {
  /** Stays the same if the expression, a duration or an annotation changes. So the alerts of a rule survive such a change. */
  readonly id: string;
  readonly name: string;
  /** As Prometheus prints it. */
  readonly expression: string;
  /** With those of the group. */
  readonly labels: TextPairs;
  /** For each selector its matchers. A selector without any stands for what may be read by other means. */
  readonly selectors: readonly (readonly Matcher[])[];
}

export interface RecordingRule extends RuleBase {
  readonly kind: 'recording';
}

export interface AlertingRule extends RuleBase {
  readonly kind: 'alerting';
  readonly forMs: number;
  readonly keepFiringForMs: number;
  readonly labelTemplates: readonly (readonly [string, AlertTemplate])[];
  readonly annotationTemplates: readonly (readonly [string, AlertTemplate])[];
}

export type Rule = RecordingRule | AlertingRule;

/** The document `global`. */
export interface GlobalSettings {
  readonly intervalMs: number;
  readonly queryOffsetMs: number;
  /** True if nobody has set that offset. */
  readonly hasUsualOffset?: boolean;
  /** Takes the place of that offset for the groups of the Prometheus Operator. */
  readonly generatedOffsetMs: number;
  readonly externalLabels: Labels;
}

/** A group as a file has it. */
export interface GroupDefinition extends GroupPlace {
  readonly tenant: string;
  /** Undefined: as in `global`. */
  readonly intervalMs: number | undefined;
  readonly queryOffsetMs: number | undefined;
  /** Of the results or alerts of each rule; 0: none. */
  readonly limit: number;
  readonly rules: readonly Rule[];
  /** Its document. */
  readonly text: string;
}

export interface RuleGroup
  extends Omit<GroupDefinition, keyof GlobalSettings>, Omit<GlobalSettings, 'generatedOffsetMs'> {
  /** The address of this node for browsers, without a slash at its end. */
  readonly externalUrl: string;
}

export function withGlobal(definition: GroupDefinition, global: GlobalSettings, externalUrl: string): RuleGroup {
  const isGenerated = generatedFileOf(groupDocumentName(definition)) !== undefined;
  return {
    ...definition,
    externalUrl,
    intervalMs: definition.intervalMs ?? global.intervalMs,
    queryOffsetMs: definition.queryOffsetMs ?? (isGenerated ? global.generatedOffsetMs : global.queryOffsetMs),
    hasUsualOffset: definition.queryOffsetMs === undefined && !isGenerated && global.hasUsualOffset === true,
    externalLabels: global.externalLabels,
  };
}

const hashes = new WeakMap<GroupPlace, number>();

function hashOf(place: GroupPlace): number {
  if (!hashes.has(place)) hashes.set(place, Number.parseInt(hashText(groupDocumentName(place)).slice(0, 8), 16));
  return hashes.get(place) as number;
}

/** Its owners evaluate the group. */
export const partitionOf = (place: GroupPlace): number => hashOf(place) % partitionsCount;

/** Returns the function that gives the latest *slot* at or before a time. Groups are due at different seconds of their interval. */
export function slotsOf(group: RuleGroup): (timeMs: number) => number {
  const { intervalMs } = group;
  const phaseMs = (hashOf(group) * secondMs) % intervalMs;
  return (timeMs) => Math.floor((timeMs - phaseMs) / intervalMs) * intervalMs + phaseMs;
}

export const recordedNamesOf = ({ rules }: Pick<RuleGroup, 'rules'>): string[] =>
  rules.flatMap(({ kind, name }) => (kind === 'recording' ? name : []));

/** Those of `rules` that `others` does not have. */
export function rulesBeyond(rules: readonly Rule[], others: readonly Rule[]): Rule[] {
  if (rules === others) return [];
  const ids = new Set(others.map(({ id }) => id));
  return rules.filter(({ id }) => !ids.has(id));
}

/** Limits the results that are in memory at once, and the time for which a group keeps a query worker. */
const batchRulesMax = 32;

/**
 * Cuts the rules, in their order, into batches in which none may read what an earlier one writes. The results are then those of an
 * evaluation one by one, but a batch needs only one message to a query worker and one write.
 */
export function batchesOf(rules: readonly Rule[]): Rule[][] {
  const batches: Rule[][] = [];
  let written: string[] = [];
  const mayRead = (matchers: readonly Matcher[]): boolean =>
    written.some((name) => matchers.every((matcher) => matcher.name !== metricNameLabel || matcher.matches(name)));
  for (const rule of rules) {
    const last = batches.at(-1);
    if (last && last.length < batchRulesMax && !rule.selectors.some(mayRead)) last.push(rule);
    else {
      batches.push([rule]);
      written = [];
    }
    written.push(...(rule.kind === 'recording' ? [rule.name] : [alertsName, forStateName]));
  }
  return batches;
}
