// One rule: a line with its state, which opens to its expression, its error and its active alerts.
import { useState } from 'preact/hooks';
import { Link } from 'wouter-preact';
import type { ShownAlert, ShownGroup, ShownRule } from '../../../src/api/rule-pages.ts';
import { shortNumber } from '../../base/numbers.ts';
import { parseValue, selectorOf, visible } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { formatDuration, formatTime } from '../../base/time.ts';
import { Notice } from '../../parts/notice.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { readAddress, writeAddress } from '../query/address.ts';
import { LastWeek } from './last-week.tsx';

export type RuleCondition = 'firing' | 'pending' | 'failing' | 'inactive' | 'recording' | 'unknown';

export function conditionOf(rule: ShownRule): RuleCondition {
  if (rule.health !== 'ok') return rule.health === 'err' ? 'failing' : 'unknown';
  return rule.type === 'recording' ? 'recording' : rule.state;
}

const alertColumns: readonly Column<ShownAlert>[] = [
  {
    title: 'Alert',
    cell: ({ labels, annotations }) => (
      <>
        <SeriesName labels={labels} />
        {Object.entries(annotations).map(([name, text]) => (
          <p key={name} class="rules-annotation">
            <bdi class="quiet-text">{visible(name)}</bdi> <bdi>{text.split('\n').map(visible).join('\n')}</bdi>
          </p>
        ))}
      </>
    ),
    text: ({ labels, annotations }) => selectorOf(labels) + Object.values(annotations).join('\n'),
  },
  { title: 'State', cell: ({ state }) => state, compare: (a, b) => a.state.localeCompare(b.state) },
  {
    title: 'Active since',
    cell: ({ activeAt }) => formatTime(Date.parse(activeAt), zone.value),
    compare: (a, b) => Date.parse(a.activeAt) - Date.parse(b.activeAt),
    isExtra: true,
  },
  { title: 'Value', cell: ({ value }) => shortNumber(parseValue(value)), isNumber: true, isExtra: true },
];

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${visible(text.slice(1))}.`;

function RuleDetails({ rule, group }: { readonly rule: ShownRule; readonly group: ShownGroup }) {
  const [showsWeek, setShowsWeek] = useState(false);
  const alerts = (rule.type === 'alerting' && rule.alerts) || [];
  return (
    <div class="rules-details">
      {rule.lastError && (
        <Notice kind="error" title="The last evaluation has failed">
          <p class="notice-text">{visible(rule.lastError)}</p>
        </Notice>
      )}
      {rule.warning && (
        <Notice kind="warning" title="External labels can break this rule">
          <p class="notice-text">{sentence(rule.warning)}</p>
        </Notice>
      )}
      <p>
        <Link href={`/query?${writeAddress({ ...readAddress(''), expressions: [rule.query] })}`}>
          <code>{visible(rule.query)}</code>
        </Link>
        {rule.type === 'alerting' && rule.duration > 0 && ` for ${formatDuration(rule.duration)}`}
      </p>
      {Object.keys(rule.labels).length > 0 && <SeriesName labels={rule.labels} />}
      {alerts.length > 0 && (
        <Table
          label={`Alerts of ${rule.name}`}
          columns={alertColumns}
          rows={alerts}
          rowKey={({ labels }) => selectorOf(labels)}
        />
      )}
      {rule.type === 'alerting' && showsWeek && <LastWeek rule={rule} group={group} />}
      {rule.type === 'alerting' && !showsWeek && (
        <p>
          <button type="button" onClick={() => setShowsWeek(true)}>
            What would it have done last week?
          </button>
        </p>
      )}
    </div>
  );
}

export function RuleLine({ rule, group }: { readonly rule: ShownRule; readonly group: ShownGroup }) {
  const [isOpen, setIsOpen] = useState(false);
  const condition = conditionOf(rule);
  const alertsCount =
    rule.type === 'alerting' ? (rule.alerts?.filter(({ state }) => state === condition).length ?? 0) : 0;
  return (
    <details class="rules-rule" onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
      <summary>
        <bdi>{visible(rule.name)}</bdi>
        <span class={`rules-state rules-${condition}`}>
          {alertsCount > 0 && `${alertsCount} `}
          {condition === 'unknown' ? 'not evaluated yet' : condition}
        </span>
        {rule.warning && <span class="rules-state rules-warned">warning</span>}
      </summary>
      {isOpen && <RuleDetails rule={rule} group={group} />}
    </details>
  );
}
