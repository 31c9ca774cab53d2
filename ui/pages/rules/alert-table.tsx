// The active alerts of one rule, firing ones first, each with its labels, annotations and value.
import type { ShownAlert } from '../../../src/api/rule-pages.ts';
import { shortNumber } from '../../base/numbers.ts';
import { parseValue, selectorOf, visible } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { formatTime } from '../../base/time.ts';
import { withManualLinks } from '../../parts/manual-links.tsx';
import { SeriesName, ShortText } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';

const firstCount = 10;
/** Descriptions stay whole, unless a template has put a huge label into them. */
const annotationLengthMax = 2_000;

const inLines = (text: string): string => text.split('\n').map(visible).join('\n');
const sinceText = ({ activeAt }: ShownAlert): string => formatTime(Date.parse(activeAt), zone.value);
const valueText = ({ value }: ShownAlert): string => shortNumber(parseValue(value));
const byState = (a: ShownAlert, b: ShownAlert): number => a.state.localeCompare(b.state);

/** Only a runbook may link to another site, and it shows where it leads. */
function annotation(name: string, text: string) {
  if (text.length > annotationLengthMax) return <ShortText text={text} show={inLines} isInControl={false} />;
  if (name === 'runbook_url' && /^https?:\/\/\S+$/.test(text)) return <a href={text}>{visible(text)}</a>;
  return withManualLinks(inLines(text));
}

function Alert({ alert }: { readonly alert: ShownAlert }) {
  const { alertname: _, ...labels } = alert.labels;
  return (
    <>
      <SeriesName labels={labels} />
      {Object.entries(alert.annotations).map(([name, text]) => (
        <p key={name} class="rules-annotation">
          <bdi class="quiet-text">{visible(name)}</bdi> <bdi>{annotation(name, text)}</bdi>
        </p>
      ))}
      <p class="narrow quiet-text">
        {alert.state}, value {valueText(alert)}, active since {sinceText(alert)}
      </p>
    </>
  );
}

const columns: readonly Column<ShownAlert>[] = [
  { title: 'Alert', cell: (alert) => <Alert alert={alert} /> },
  { title: 'State', cell: ({ state }) => state, compare: byState, isExtra: true },
  {
    title: 'Active since',
    cell: sinceText,
    compare: (a, b) => Date.parse(a.activeAt) - Date.parse(b.activeAt),
    isExtra: true,
  },
  {
    title: 'Value',
    cell: (alert) => <span title={String(parseValue(alert.value))}>{valueText(alert)}</span>,
    compare: (a, b) => parseValue(a.value) - parseValue(b.value),
    isNumber: true,
    isExtra: true,
  },
];

export function AlertTable({ name, alerts }: { readonly name: string; readonly alerts: readonly ShownAlert[] }) {
  return (
    <div class="rules-alerts">
      <Table
        label={`Alerts of ${name}`}
        columns={columns}
        rows={alerts.toSorted(byState)}
        firstCount={firstCount}
        rowKey={({ labels }) => selectorOf(labels)}
      />
    </div>
  );
}
