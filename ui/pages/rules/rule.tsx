// One rule: a line with its state, which opens to its expression, its error and its active alerts.
import { useState } from 'preact/hooks';
import { Link, useLocation } from 'wouter-preact';
import type { ShownRule } from '../../../src/api/rule-pages.ts';
import { visible } from '../../base/series.ts';
import { roughSpan } from '../../base/spans.ts';
import { formatDuration } from '../../base/time.ts';
import { Fold } from '../../parts/fold.tsx';
import { withManualLinks } from '../../parts/manual-links.tsx';
import { Notice } from '../../parts/notice.tsx';
import { QueryGraph } from '../../parts/results/query-graph.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import Steps from '../../parts/steps/index.tsx';
import { MissesNotice } from '../../parts/steps/misses-notice.tsx';
import { emptyPanel, rangeDefaultS, writeAddress } from '../query/address.ts';
import { AlertTable } from './alert-table.tsx';
import { LastWeek } from './last-week.tsx';
import type { ListedGroup } from './rule-groups.tsx';

export type RuleCondition = 'firing' | 'pending' | 'failing' | 'inactive' | 'recording' | 'unknown';

export function conditionOf(rule: ShownRule): RuleCondition {
  if (rule.health !== 'ok') return rule.health === 'err' ? 'failing' : 'unknown';
  return rule.type === 'recording' ? 'recording' : rule.state;
}

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${visible(text.slice(1))}.`;

interface RuleProps {
  readonly rule: ShownRule;
  readonly group: ListedGroup;
}

export function RuleDetails({ rule, group }: RuleProps) {
  const [showsGraph, setShowsGraph] = useState(false);
  const [showsWeek, setShowsWeek] = useState(false);
  const alerts = (rule.type === 'alerting' && rule.alerts) || [];
  // The graph reaches back to before the alert became pending.
  const rangeS = Math.max(rangeDefaultS, rule.type === 'alerting' ? 2 * rule.duration : 0);
  const [, navigate] = useLocation();
  const addressOf = (expressions: string[]): string => `/query?${writeAddress({ ...emptyPanel, expressions, rangeS })}`;
  return (
    <div class="rules-details">
      {rule.lastError && (
        <Notice kind="error" title="The last evaluation failed">
          <p class="notice-text">{withManualLinks(visible(rule.lastError))}</p>
        </Notice>
      )}
      {rule.warning && (
        <Notice kind="warning" title="External labels can break this rule">
          <p class="notice-text">{withManualLinks(sentence(rule.warning))}</p>
        </Notice>
      )}
      <p>
        <Link href={addressOf([rule.query])} title="Open on the Query page">
          <code>{visible(rule.query)}</code>
        </Link>
        {rule.type === 'alerting' && rule.duration > 0 && ` for ${formatDuration(rule.duration)}`}
      </p>
      {alerts.length === 0 && Object.keys(rule.labels).length > 0 && <SeriesName labels={rule.labels} />}
      <p class="expression-actions">
        <button type="button" aria-pressed={showsGraph} onClick={() => setShowsGraph(!showsGraph)}>
          Show graph
        </button>
        {rule.type === 'alerting' && (
          <button type="button" aria-pressed={showsWeek} onClick={() => setShowsWeek(!showsWeek)}>
            Test against the last week
          </button>
        )}
      </p>
      {showsGraph && (
        <QueryGraph
          expressions={[rule.query]}
          rangeS={rangeS}
          tenant={group.tenant}
          // The graph shows what the rule sees.
          isPlain
          Steps={Steps}
          notice={(run) => <MissesNotice run={run} onRun={(expressions) => navigate(addressOf(expressions))} />}
          empty={`The expression returned no series in the last ${formatDuration(rangeS)}.`}
        />
      )}
      {rule.type === 'alerting' && showsWeek && <LastWeek rule={rule} group={group} />}
      {alerts.length > 0 && <AlertTable name={rule.name} alerts={alerts} />}
    </div>
  );
}

export function StateBadge({ condition, count = 0 }: { readonly condition: RuleCondition; readonly count?: number }) {
  return (
    <span class={`rules-state rules-${condition}`}>
      {count > 0 && `${count.toLocaleString('en')} `}
      {condition === 'unknown' ? 'not evaluated yet' : condition}
    </span>
  );
}

/** Stands beside the state of a rule whose group is overdue. */
export function AgeBadge({ group: { overdueMs } }: Pick<RuleProps, 'group'>) {
  return overdueMs ? <span class="rules-state rules-warned">as of {roughSpan(overdueMs)} ago</span> : null;
}

export function RuleLine({ rule, group }: RuleProps) {
  const condition = conditionOf(rule);
  const alertsCount =
    rule.type === 'alerting' ? (rule.alerts?.filter(({ state }) => state === condition).length ?? 0) : 0;
  const summary = (
    <>
      <bdi>{visible(rule.name)}</bdi>
      <StateBadge condition={condition} count={alertsCount} />
      <AgeBadge group={group} />
      {rule.warning && <span class="rules-state rules-warned">warning</span>}
    </>
  );
  return (
    <Fold class="rules-rule" summary={summary}>
      <RuleDetails rule={rule} group={group} />
    </Fold>
  );
}
