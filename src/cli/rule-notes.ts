// What `timbala config check` says about rules whose results would differ from those in Prometheus.
import { Labels } from '../model/index.ts';
import { formatDuration } from '../promql/numbers/index.ts';
import { childrenOf, type Expression, parseExpression } from '../promql/parse/index.ts';
import { externalLabelHazards, type GroupDefinition } from '../rules/index.ts';
import { parseGlobalKeys, storedLabelsOf, usualGlobal } from '../rules/settings/index.ts';
import type { NodeFile } from '../server/index.ts';

export type PlacedGroup = GroupDefinition & { readonly path: string };
type Rule = GroupDefinition['rules'][number];
type Settings = NodeFile['settings'];

const placeOf = ({ path, group }: PlacedGroup): string => `${path}, group ${JSON.stringify(group)}`;

export function labelHazards(groups: readonly PlacedGroup[], { scraping }: Settings): string[] {
  if (scraping.jobs.length === 0 || !scraping.storesExternalLabels) return [];
  const hazards = externalLabelHazards(
    groups.flatMap(({ rules }) => rules),
    storedLabelsOf(new Labels(scraping.externalLabels), []),
  );
  return groups.flatMap((group) =>
    group.rules
      .filter((rule) => hazards.has(rule))
      .map((rule) => `${placeOf(group)}, rule ${JSON.stringify(rule.name)}: ${hazards.get(rule)}`),
  );
}

const lacksStep = (node: Expression): boolean =>
  (node.kind === 'subquery' && !node.stepMs && !node.stepExpression) || childrenOf(node).some(lacksStep);

/** Returns no line if no rule is affected. */
function note(what: string, groups: readonly PlacedGroup[], isAffected: (rule: Rule) => boolean, remedy: string) {
  const lines = groups.flatMap((group) => {
    const names = new Set(group.rules.filter(isAffected).map(({ name }) => JSON.stringify(name)));
    return names.size > 0 ? `  ${placeOf(group)}: ${[...names].join(', ')}` : [];
  });
  return lines.length > 0 ? [what, ...lines, remedy] : [];
}

/** A node that only receives remote write needs the default offset, and gets no note. */
export function offsetNote(groups: readonly PlacedGroup[], { rules, scraping, operator }: Settings): string[] {
  const isSet = parseGlobalKeys(rules.global ?? '', 'global').rule_query_offset !== undefined;
  if (isSet || (scraping.jobs.length === 0 && !operator)) return [];
  return note(
    `These rules query the data of ${formatDuration(usualGlobal.queryOffsetMs)} ago, so their results come later than in Prometheus:`,
    groups.filter(({ queryOffsetMs }) => queryOffsetMs === undefined),
    () => true,
    'Unless they read pushed samples, add this line below global:\n  rule_query_offset: 5s',
  );
}

/** `stepMs`: the step that the node gives to subqueries without one. */
export function stepNote(groups: readonly PlacedGroup[], { rules }: Settings, stepMs: number): string[] {
  const { evaluation_interval: intervalMs } = parseGlobalKeys(rules.global ?? '', 'global');
  if (intervalMs === 0 || intervalMs === stepMs) return [];
  const interval = formatDuration(intervalMs);
  return note(
    `These rules have a subquery without a step, which is ${formatDuration(stepMs)} here and ${interval} in Prometheus:`,
    groups,
    ({ expression }) => lacksStep(parseExpression(expression)),
    `Add this flag to the node's command line:\n  --evaluation-interval=${interval}`,
  );
}
