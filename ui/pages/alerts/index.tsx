// What is firing now, and why: the alerting rules of the whole cluster, the most urgent first.
import { visible } from '../../base/series.ts';
import { FilterBar, useFilters } from '../../parts/filters.tsx';
import { Fold } from '../../parts/fold.tsx';
import { useGrowth } from '../../parts/growth.tsx';
import { type ListedGroup, RuleGroups } from '../rules/rule-groups.tsx';
import { AgeBadge, RuleDetails, StateBadge } from '../rules/rule.tsx';
import { type AlertRow, alertStates, countIn, findRows, isOfAlerts, rowsIn } from './alert-rows.ts';

/** More alerts would push other firing rules out of sight, so the rules are then closed at first. */
const openAlertsMax = 5;

function Summary({ row }: { readonly row: AlertRow }) {
  const { rule, group } = row;
  const states = alertStates.filter((state) => countIn(state, row) > 0);
  // The rule's own label may be a template.
  const severities = new Set((rule.alerts?.length ? rule.alerts : [rule]).map(({ labels }) => labels['severity']));
  const facts = { severity: [...severities].filter(Boolean).join(', '), tenant: group.tenant, group: group.name };
  const about = Object.entries(facts).flatMap(([name, value]) => (value ? `${name} ${value}` : []));
  return (
    <>
      <bdi class="alerts-name">{visible(rule.name)}</bdi>{' '}
      {states.map((state) => (
        <StateBadge key={state} condition={state} count={isOfAlerts(state) ? countIn(state, row) : 0} />
      ))}
      {states.length === 0 && <StateBadge condition={rule.state} />}
      <AgeBadge group={group} /> <bdi class="quiet-text alerts-group">{visible(about.join(' · '))}</bdi>
    </>
  );
}

function Alerts({ groups }: { readonly groups: readonly ListedGroup[] }) {
  const filters = useFilters('state', alertStates);
  const found = findRows(groups, filters.search);
  const rows = filters.state ? rowsIn(filters.state, found) : found;
  const [drawnCount, end] = useGrowth(rows.length);
  const areFew = rows.flatMap(({ rule }) => rule.alerts ?? []).length <= openAlertsMax;
  return (
    <>
      <FilterBar
        label="Search alerts"
        placeholder="Name or label, such as severity=critical"
        filters={filters}
        countOf={(state) => found.reduce((sum, row) => sum + countIn(state, row), 0)}
        nounOf={(state) => (isOfAlerts(state) ? 'alert' : 'rule')}
      />
      {rows.length === 0 && <p class="result-empty">No alert matches these filters.</p>}
      {rows.slice(0, drawnCount).map((row) => (
        <Fold
          key={row.key}
          class="rules-rule alerts-rule"
          summary={<Summary row={row} />}
          opens={rows.length === 1 || (areFew && Boolean(row.rule.alerts?.length))}
        >
          <RuleDetails rule={row.rule} group={row.group} />
        </Fold>
      ))}
      {end}
    </>
  );
}

export default function AlertsPage() {
  return (
    <>
      <h1>Alerts</h1>
      <RuleGroups type="alert">{(groups) => <Alerts groups={groups} />}</RuleGroups>
    </>
  );
}
