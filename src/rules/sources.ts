// The *sources* of a group are the other groups of its tenant whose recorded series it may read. After an outage it must come after them.
import { metricNameLabel } from '../model/index.ts';
import { circleOf } from './backfill/sources.ts';
import { recordedNamesOf, type RecordingRule, type RuleGroup } from './definitions.ts';

/** The groups of `others` whose results one of `readers` may read. */
function readBy(readers: readonly RuleGroup[], others: readonly RuleGroup[]): RuleGroup[] {
  const selectors = readers.flatMap(({ rules }) => rules.flatMap((rule) => rule.selectors));
  const all = selectors.map((matchers) => matchers.filter(({ name }) => name === metricNameLabel));
  // Nearly all selectors name one metric. A set of these names keeps this quick among thousands of rules.
  const names = new Set(all.flatMap(([first]) => (first?.operator === '=' ? first.value : [])));
  const loose = all.filter(([first]) => first?.operator !== '=');
  const isRead = (name: string): boolean =>
    names.has(name) || loose.some((matchers) => matchers.every((matcher) => matcher.matches(name)));
  return others.filter((other) => recordedNamesOf(other).some(isRead));
}

export const othersOf = ({ tenant, namespace, group }: RuleGroup, all: readonly RuleGroup[]): RuleGroup[] =>
  all.filter((other) => other.tenant === tenant && (other.namespace !== namespace || other.group !== group));

export const sourcesOf = (group: RuleGroup, all: readonly RuleGroup[]): RuleGroup[] =>
  readBy([group], othersOf(group, all));

/** Tells whether a rule of these groups reads its own results, also through other rules. */
export function circularAmong(groups: readonly RuleGroup[]): (rule: RecordingRule) => boolean {
  const all = groups.flatMap((group) =>
    group.rules.flatMap((rule) => (rule.kind === 'recording' ? { group, rule } : [])),
  );
  return (rule) => circleOf(rule, all).length > 0;
}

/** If all groups begin at once: how long it takes until this one's sources, and theirs, have given results that it can read. */
export function sourcesDelayMs(group: RuleGroup, all: readonly RuleGroup[]): number {
  const longestMs = (groups: readonly RuleGroup[]): number => Math.max(...groups.map(({ intervalMs }) => intervalMs));
  const rest = new Set(othersOf(group, all));
  let delayMs = 0;
  for (let readers = [group]; ;) {
    const sources = readBy(readers, [...rest]);
    if (sources.length === 0) return delayMs;
    delayMs += longestMs(readers) + longestMs(sources);
    for (const source of sources) rest.delete(source);
    readers = sources;
  }
}
