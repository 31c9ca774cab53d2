// The rules of the whole cluster: their groups, their errors and their active alerts.
import type { ShownGroup } from '../../../src/api/rule-pages.ts';
import { hasWords, wordsOf } from '../../../src/base/word-search.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import { shortNumber } from '../../base/numbers.ts';
import { pairsOf, visible } from '../../base/series.ts';
import { formatDuration } from '../../base/time.ts';
import { FilterBar, useFilters } from '../../parts/filters.tsx';
import { Notice } from '../../parts/notice.tsx';
import { type ListedGroup, RuleGroups } from './rule-groups.tsx';
import { conditionOf, RuleLine } from './rule.tsx';

function evaluationText({ interval, lastEvaluation, evaluationTime, node }: ShownGroup): string {
  const lastMs = Date.parse(lastEvaluation);
  const ago = formatDuration(Math.max(0, Math.round((nodeNowMs() - lastMs) / 1000)));
  const last =
    lastMs > 0
      ? `, last evaluated ${ago} ago in ${shortNumber(evaluationTime, 'seconds', 2)}${node ? ` on ${node}` : ''}`
      : '';
  return `every ${formatDuration(interval)}${last}`;
}

function Groups({ groups }: { readonly groups: readonly ListedGroup[] }) {
  const filters = useFilters('state', ['firing', 'pending', 'failing']);
  const words = wordsOf(filters.search);
  const found = groups.map((group) => ({
    group,
    // A rule keeps its index, so that it stays open while others come and go.
    rules: [...group.rules.entries()].filter(([, { name, query, labels }]) =>
      hasWords([group.file, group.name, name, query, ...pairsOf(labels)], words),
    ),
  }));
  const withState = (state: string | undefined) =>
    found.map(({ group, rules }) => ({
      group,
      rules: rules.filter(([, rule]) => !state || state === conditionOf(rule)),
    }));
  const shown = withState(filters.state).filter(({ rules }) => rules.length > 0);
  const warned = groups.flatMap(({ rules }) => rules.flatMap(({ name, warning }) => (warning ? name : [])));
  return (
    <>
      {warned.length > 0 && (
        <Notice kind="warning" title="External labels can break some rules">
          Unlike Prometheus, Timbala stores the <code>external_labels</code> with scraped series. Open these rules to
          see what to change: <bdi>{visible([...new Set(warned)].join(', '))}</bdi>
        </Notice>
      )}
      <FilterBar
        label="Search rules"
        placeholder="Search names, labels and expressions"
        filters={filters}
        countOf={(state) => withState(state).flatMap(({ rules }) => rules).length}
        nounOf={() => 'rule'}
      />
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
  return (
    <>
      <h1>Rules</h1>
      <RuleGroups>{(groups) => <Groups groups={groups} />}</RuleGroups>
    </>
  );
}
