// What an alerting rule would have done in the last week, by one range query of its expression.
import type { ShownAlertingRule, ShownGroup } from '../../../src/api/rule-pages.ts';
import { useLoaded } from '../../base/loaded.ts';
import { askByForm, evenIfPartial, nodeNowMs, tenantHeaders } from '../../base/node-api.ts';
import { counted } from '../../base/numbers.ts';
import {
  type Labels,
  nameLabel,
  pairsOf,
  type QueryData,
  samplesIn,
  selectorOf,
  seriesOf,
  withoutLabels,
} from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { formatDuration, formatTime } from '../../base/time.ts';
import { Caveat } from '../../parts/caveat.tsx';
import { Annotations, FailureNotice, isPartial } from '../../parts/notice.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { type Episode, episodesOf, lastingSeriesOf, withCurrent } from './episodes.ts';

const weekS = 7 * 86_400;
/** A week in shorter steps has more points than a query may have. */
const stepSMin = 60;
const seriesMax = 200;

interface Row {
  readonly labels: Labels;
  readonly episodes: readonly Episode[];
}

const firedS = ({ episodes }: Row): number => episodes.reduce((sum, { fromS, toS }) => sum + toS - fromS, 0);

const isCut = (warning: string): boolean => warning.includes('truncated');

/** `isWhole`: the result has all series and all samples. */
function verdictOf(count: number, isWhole: boolean): string {
  if (count === 0) return isWhole ? 'It would not have fired' : 'It is not known whether it would have fired';
  return `It would have fired ${isWhole ? '' : 'at least '}${count === 1 ? 'once' : counted(count, 'time')}`;
}

async function load(rule: ShownAlertingRule, stepS: number, tenant: string | undefined, signal: AbortSignal) {
  // The last round step may be earlier than an alert that has just begun.
  const endS = Math.ceil(nodeNowMs() / 1000);
  const range = { start: endS - weekS, end: endS, step: stepS, limit: seriesMax, ...evenIfPartial };
  const timing = { stepS, forS: rule.duration, keepFiringForS: rule.keepFiringFor };
  const headers = tenantHeaders(tenant);
  const evaluate = (query: string) => askByForm<QueryData>('query_range', { ...range, query }, signal, headers);
  const plain = await evaluate(rule.query);
  // The limit should not be spent on series that never outlast `for`. Leaving those out costs more, and may fail for that.
  const narrowed = plain.warnings.some(isCut) && lastingSeriesOf(rule.query, range, timing);
  const { data, warnings } = narrowed ? await evaluate(narrowed).catch(() => plain) : plain;
  const rows = seriesOf(data).map((series): Row => {
    const timesS = samplesIn(series).map(([timeS]) => timeS);
    return { labels: series.metric, episodes: episodesOf(timesS, timing) };
  });
  // The rule may run more often than these steps, so an alert that fires can be younger than they can show.
  const ownLabels = { ...rule.labels, [nameLabel]: '', alertname: '' };
  const keyOf = (labels: Labels): string => pairsOf(withoutLabels(labels, ownLabels)).sort().join();
  const indexes = new Map(rows.map(({ labels }, index) => [keyOf(labels), index]));
  for (const { labels, activeAt } of rule.alerts?.filter(({ state }) => state === 'firing') ?? []) {
    const index = indexes.get(keyOf(labels));
    const row = rows[index ?? -1];
    const fromS = Math.max(range.start, Math.floor(Date.parse(activeAt) / 1000) + rule.duration);
    if (row && index !== undefined) rows[index] = { ...row, episodes: withCurrent(row.episodes, { fromS, toS: endS }) };
  }
  return { rows: rows.filter(({ episodes }) => episodes.length > 0), startS: range.start, warnings };
}

function Timeline({ episodes, startS }: { readonly episodes: readonly Episode[]; readonly startS: number }) {
  const share = (lengthS: number): string => `${(100 * lengthS) / weekS}%`;
  return (
    <div class="rules-timeline">
      {episodes.map(({ fromS, toS }) => (
        <span
          key={fromS}
          style={{ left: `min(${share(fromS - startS)}, 100% - var(--width-min))`, width: share(toS - fromS) }}
          title={`${formatTime(fromS * 1000, zone.value)}, for ${formatDuration(toS - fromS)}`}
        />
      ))}
    </div>
  );
}

export function LastWeek({ rule, group }: { readonly rule: ShownAlertingRule; readonly group: ShownGroup }) {
  const stepS = Math.max(stepSMin, Math.ceil(group.interval));
  const { value, error } = useLoaded(JSON.stringify([rule.query, rule.duration, rule.keepFiringFor, stepS]), (signal) =>
    load(rule, stepS, group.tenant, signal),
  );
  if (error) return <FailureNotice failure={error} />;
  if (!value) return <p class="quiet-text">Evaluating the last week…</p>;
  const { rows, startS, warnings } = value;
  const count = rows.reduce((sum, { episodes }) => sum + episodes.length, 0);
  const columns: Column<Row>[] = [
    { title: 'Series', cell: ({ labels }) => <SeriesName labels={labels} />, text: ({ labels }) => selectorOf(labels) },
    {
      title: 'The last seven days',
      cell: ({ episodes }) => <Timeline episodes={episodes} startS={startS} />,
      isExtra: true,
    },
    {
      title: 'Times',
      cell: ({ episodes }) => episodes.length,
      compare: (a, b) => a.episodes.length - b.episodes.length,
      isNumber: true,
    },
    {
      title: 'Total',
      cell: (row) => formatDuration(firedS(row)),
      compare: (a, b) => firedS(a) - firedS(b),
      isNumber: true,
    },
  ];
  return (
    <>
      <Annotations warnings={warnings.filter((warning) => !isCut(warning))} infos={[]} />
      {warnings.some(isCut) && (
        <Caveat kind="cut">
          More than {seriesMax} series match, and only the first {seriesMax} were tested.
        </Caveat>
      )}
      <p>
        {verdictOf(count, !warnings.some(isPartial))} in the last week, if evaluated every {formatDuration(stepS)}.
      </p>
      {count > 0 && (
        <Table
          label="Alerts of the last week"
          columns={columns}
          rows={rows}
          rowKey={({ labels }) => selectorOf(labels)}
        />
      )}
    </>
  );
}
