// Which alerting rules the page lists, with which of their alerts, and in which order.
import type { ShownAlertingRule } from '../../../src/api/rule-pages.ts';
import { hasWords, wordsOf } from '../../../src/base/word-search.ts';
import { pairsOf } from '../../base/series.ts';
import type { ListedGroup } from '../rules/rule-groups.tsx';

/** The most urgent first. A rule may be in several: one that fails keeps its alerts. */
export const alertStates = ['firing', 'pending', 'failing', 'inactive'] as const;
export type AlertState = (typeof alertStates)[number];

export interface AlertRow {
  readonly key: string;
  readonly group: ListedGroup;
  /** The rule has only the alerts that match. */
  readonly rule: ShownAlertingRule;
}

export const isOfAlerts = (state: AlertState): boolean => state === 'firing' || state === 'pending';

/** The number of its alerts in a state of alerts, and otherwise 1 if the rule is in that state. */
export function countIn(state: AlertState, { rule }: AlertRow): number {
  if (isOfAlerts(state)) return rule.alerts?.filter((alert) => alert.state === state).length ?? 0;
  return Number(state === 'failing' ? rule.health === 'err' : rule.health === 'ok' && rule.state === 'inactive');
}

export function findRows(groups: readonly ListedGroup[], search: string): AlertRow[] {
  const words = wordsOf(search);
  const rows = groups.flatMap((group) =>
    group.rules.flatMap((rule, index) => {
      if (rule.type !== 'alerting') return [];
      const names = [group.tenant ?? '', group.file, group.name, `alertname=${rule.name}`];
      const matches = ({ labels, annotations }: Pick<ShownAlertingRule, 'labels' | 'annotations'>): boolean =>
        hasWords([...names, ...pairsOf(labels), ...Object.values(annotations)], words);
      const alerts = rule.alerts?.filter(matches) ?? [];
      const isFound = rule.alerts?.length ? alerts.length > 0 : matches(rule);
      return isFound ? { key: JSON.stringify([names, index]), group, rule: { ...rule, alerts } } : [];
    }),
  );
  // Each row stands where it first occurs.
  return [...new Set([...alertStates.flatMap((state) => rows.filter((row) => countIn(state, row) > 0)), ...rows])];
}

export function rowsIn(state: AlertState, rows: readonly AlertRow[]): AlertRow[] {
  const found = rows.filter((row) => countIn(state, row) > 0);
  if (!isOfAlerts(state)) return found;
  return found.map(({ rule, ...row }) => ({
    ...row,
    rule: { ...rule, alerts: rule.alerts?.filter((alert) => alert.state === state) ?? [] },
  }));
}
