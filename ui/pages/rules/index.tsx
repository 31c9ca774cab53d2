// The rules of the whole cluster: their groups, their errors and their active alerts.
import { useState } from 'preact/hooks';
import type { ShownGroup } from '../../../src/api/rule-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask, nodeNowMs } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { problems } from '../../base/problems.ts';
import { visible } from '../../base/series.ts';
import { formatDuration } from '../../base/time.ts';
import { Annotations, FailureNotice, Notice } from '../../parts/notice.tsx';
import { ProblemList } from '../../parts/problem-list.tsx';
import { conditionOf, type RuleCondition, RuleLine } from './rule.tsx';

const refreshMs = 5_000;
const filters = ['firing', 'pending', 'failing'] as const;

async function load(signal: AbortSignal) {
  const [rules, alertmanagers] = await Promise.all([
    ask<{ readonly groups: readonly ShownGroup[] }>('rules', {}, signal),
    ask<{ readonly activeAlertmanagers: readonly unknown[] }>('alertmanagers', {}, signal),
  ]);
  return {
    groups: rules.data.groups,
    warnings: rules.warnings,
    hasAlertmanagers: alertmanagers.data.activeAlertmanagers.length > 0,
  };
}

function evaluationText({ interval, lastEvaluation, evaluationTime, node }: ShownGroup): string {
  const lastMs = Date.parse(lastEvaluation);
  const ago = formatDuration(Math.max(0, Math.round((nodeNowMs() - lastMs) / 1000)));
  const last =
    lastMs > 0 ? `, last ${ago} ago in ${shortNumber(evaluationTime, 'seconds', 2)}${node ? ` on ${node}` : ''}` : '';
  return `every ${formatDuration(interval)}${last}`;
}

function Groups({ groups }: { readonly groups: readonly ShownGroup[] }) {
  const [search, setSearch] = useState('');
  const [filter, setFilter] = useState<RuleCondition>();
  const words = search.toLowerCase().split(/\s+/);
  const conditions = groups.flatMap(({ rules }) => rules.map(conditionOf));
  const shown = groups.flatMap((group) => {
    // A rule keeps its index, so that it stays open while others come and go.
    const rules = [...group.rules.entries()].filter(([, rule]) => {
      const text = [group.file, group.name, rule.name, rule.query].join('\n').toLowerCase();
      return (filter ?? conditionOf(rule)) === conditionOf(rule) && words.every((word) => text.includes(word));
    });
    return rules.length > 0 ? { group, rules } : [];
  });
  return (
    <>
      <p class="rules-filters">
        <input
          type="search"
          placeholder="Search rules"
          aria-label="Search rules"
          value={search}
          onInput={({ currentTarget }) => setSearch(currentTarget.value)}
        />
        {filters.map((each) => (
          <button
            key={each}
            type="button"
            aria-pressed={filter === each}
            onClick={() => setFilter(filter === each ? undefined : each)}
          >
            {conditions.filter((condition) => condition === each).length} {each}
          </button>
        ))}
      </p>
      {shown.length === 0 && <p class="quiet-text">No rule matches.</p>}
      {shown.map(({ group, rules }) => (
        <section key={JSON.stringify([group.tenant, group.file, group.name])} class="rules-group">
          <h2>{visible(group.name)}</h2>
          <p class="quiet-text">
            {group.tenant && `${group.tenant} · `}
            <bdi>{visible(group.file)}</bdi> · {evaluationText(group)}
          </p>
          {rules.map(([index, rule]) => (
            <RuleLine key={`${index} ${rule.name}`} rule={rule} group={group} />
          ))}
        </section>
      ))}
    </>
  );
}

export default function RulesPage() {
  const { value, error } = useLoaded('rules', load, refreshMs, 1);
  const hasAlerts = value?.groups.some(({ rules }) => rules.some(({ type }) => type === 'alerting'));
  const unsent = problems.value.page?.problems.filter(({ topic }) => topic === 'alerts') ?? [];
  const warned =
    value?.groups.flatMap(({ rules }) => rules.flatMap(({ name, warning }) => (warning ? name : []))) ?? [];
  return (
    <>
      <h1>Rules</h1>
      {error && <FailureNotice failure={error} />}
      {value && <Annotations warnings={value.warnings} infos={[]} />}
      <ProblemList problems={unsent} />
      {warned.length > 0 && (
        <Notice kind="warning" title="External labels can break some rules">
          Scraped series have the <code>external_labels</code> here, but not in Prometheus. Open these rules to see what
          to change: <bdi>{visible([...new Set(warned)].join(', '))}</bdi>
        </Notice>
      )}
      {/* That is no problem if the file says `alerting: null`. */}
      {hasAlerts && !value?.hasAlertmanagers && problems.value.page && unsent.length === 0 && (
        <Notice kind="info" title="Alerts are shown here, but sent to nobody">
          To send them, an operator names an Alertmanager below <code>alerting</code> in the file of{' '}
          <code>--config-file</code>, on every node.
        </Notice>
      )}
      {value?.groups.length === 0 && (
        <Notice kind="info" title="There are no rules">
          Start the node with <code>--config-file=prometheus.yml</code>, which names them in <code>rule_files</code>. Or
          send them with <code>timbala rules sync FILE</code>.
        </Notice>
      )}
      {value && value.groups.length > 0 && <Groups groups={value.groups} />}
    </>
  );
}
