// What `timbala config check` says about rules whose results would differ from those in Prometheus.
import { Labels } from '../model/index.ts';
import { externalLabelHazards, type GroupDefinition, wholeBoundHazards } from '../rules/index.ts';
import { storedLabelsOf } from '../rules/settings/index.ts';
import type { FileSettings } from '../server/index.ts';

export type PlacedGroup = GroupDefinition & { readonly path: string };
const placeOf = ({ path, group }: PlacedGroup): string => `${path}, group ${JSON.stringify(group)}`;

/** Whole lines. */
export function hazardNotes(groups: readonly PlacedGroup[], { scraping }: FileSettings): string[] {
  if (scraping.jobs.length === 0) return [];
  const rules = groups.flatMap((group) => group.rules);
  const stored = scraping.storesExternalLabels ? storedLabelsOf(new Labels(scraping.externalLabels), []) : Labels.empty;
  const kinds = [
    ['External labels can break a rule', externalLabelHazards(rules, stored)],
    ['A rule of Prometheus 2 can find nothing here', wholeBoundHazards(rules)],
  ] as const;
  return kinds.flatMap(([title, hazards]) =>
    groups.flatMap((group) =>
      group.rules
        .filter((rule) => hazards.has(rule))
        .map((rule) => `${title}: ${placeOf(group)}, rule ${JSON.stringify(rule.name)}: ${hazards.get(rule)}.\n`),
    ),
  );
}
