// What the pages Rules and Alerts share: the rule groups of the whole cluster, below what keeps their alerts from being sent.
import type { ComponentChildren } from 'preact';
import type { ShownGroup } from '../../../src/api/rule-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { ask, nodeNowMs } from '../../base/node-api.ts';
import { overdueAgeMs } from '../../base/overdue.ts';
import { problems } from '../../base/problems.ts';
import { visible } from '../../base/series.ts';
import { roughSpan } from '../../base/spans.ts';
import { Annotations, FailureNotice, Notice } from '../../parts/notice.tsx';
import { ProblemList, RefusedFiles } from '../../parts/problem-list.tsx';

const refreshMs = 5_000;

export interface ListedGroup extends ShownGroup {
  /** The age of its last evaluation, if the next one is overdue. */
  readonly overdueMs: number | undefined;
}

interface RuleGroupsProps {
  /** Not set: recording rules too. */
  readonly type?: 'alert';
  /** Called if there is a group. */
  children(groups: readonly ListedGroup[]): ComponentChildren;
}

async function load(type: RuleGroupsProps['type'], signal: AbortSignal) {
  const [rules, alertmanagers] = await Promise.all([
    ask<{ readonly groups: readonly ShownGroup[] }>('rules', { type }, signal),
    ask<{ readonly activeAlertmanagers: readonly unknown[] }>('alertmanagers', {}, signal),
  ]);
  return {
    groups: rules.data.groups.map((group): ListedGroup => ({
      ...group,
      overdueMs: overdueAgeMs(group.lastEvaluation, group.interval, nodeNowMs()),
    })),
    warnings: rules.warnings,
    hasAlertmanagers: alertmanagers.data.activeAlertmanagers.length > 0,
  };
}

const namedGroupsMax = 3;

function OverdueGroups({ groups }: { readonly groups: readonly ListedGroup[] }) {
  const texts = groups.flatMap(({ name, overdueMs }) =>
    overdueMs ? `${visible(name)} was last evaluated ${roughSpan(overdueMs)} ago` : [],
  );
  if (texts.length === 0) return null;
  const others = texts.length > namedGroupsMax ? `, and ${texts.length - namedGroupsMax} more are overdue` : '';
  return (
    <Notice kind="warning" title="Some states and values are old">
      The group <bdi>{texts.slice(0, namedGroupsMax).join(', ')}</bdi>
      {others}. Since then, alerts may have begun or ended.
    </Notice>
  );
}

export function RuleGroups({ type, children }: RuleGroupsProps) {
  const { value, error } = useLoaded('rules', (signal) => load(type, signal), refreshMs, 1);
  const hasAlerts = value?.groups.some(({ rules }) => rules.some((rule) => rule.type === 'alerting'));
  const unsent = problems.value.page?.problems.filter(({ topic }) => topic === 'alerts') ?? [];
  return (
    <>
      {error && <FailureNotice failure={error} />}
      {!value && !error && <p class="result-empty">Loading …</p>}
      {value && <Annotations warnings={value.warnings} infos={[]} />}
      {value && <OverdueGroups groups={value.groups} />}
      <RefusedFiles />
      {unsent.length > 0 && <ProblemList problems={unsent} />}
      {/* That is no problem if the file says `alerting: null`. */}
      {hasAlerts && !value?.hasAlertmanagers && problems.value.page && unsent.length === 0 && (
        <Notice kind="info" title="Alerts are not sent to an Alertmanager">
          To send them, an operator adds an Alertmanager to the <code>alerting</code> section of the configuration file
          on every node.
        </Notice>
      )}
      {value?.groups.length === 0 && (
        <Notice kind="info" title={type ? 'There are no alerting rules' : 'There are no rules'}>
          List your rule files under <code>rule_files</code> in the configuration file, or upload them with{' '}
          <code>timbala rules sync FILE</code>. See docs/operating/rules.md.
        </Notice>
      )}
      {value && value.groups.length > 0 && <div class={error ? 'last-response' : ''}>{children(value.groups)}</div>}
    </>
  );
}
