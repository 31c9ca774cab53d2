// The expressions at one time, a row for each series.
import { useLoaded } from '../../base/loaded.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import { type HistogramValue, type Labels, parseValue, selectorOf } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { zonedTime } from '../../base/time.ts';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { countOf, Result } from '../../parts/results/result.tsx';
import { type Outcome, runAll } from '../../parts/results/runs.ts';
import { NothingFound } from './nothing-found.tsx';
import type { ViewProps } from './view-props.ts';

/** Of one expression. */
const rowsMax = 10_000;

interface Row {
  readonly badge: string | undefined;
  readonly expression: string;
  readonly name: string;
  readonly labels: Labels;
  readonly timeMs: number;
  readonly value: string;
}

const histogramText = ({ count, sum }: HistogramValue): string => `count ${count}, sum ${sum}`;

function rowsOf(outcomes: readonly Outcome[]): Row[] {
  return outcomes.flatMap(({ badge, expression, series }) =>
    series.flatMap(({ metric, value, histogram, values = [], histograms = [] }) => {
      // A range has many samples for a series; the view of raw samples shows them one by one.
      const last = value ?? values.at(-1);
      const lastHistogram = histogram ?? histograms.at(-1);
      const common = { badge, expression, name: selectorOf(metric), labels: metric };
      if (last) return { ...common, timeMs: last[0] * 1000, value: last[1] };
      return lastHistogram
        ? { ...common, timeMs: lastHistogram[0] * 1000, value: histogramText(lastHistogram[1]) }
        : [];
    }),
  );
}

const columns: readonly Column<Row>[] = [
  {
    title: 'Series',
    cell: ({ badge, labels, expression }) => (
      <>
        {badge && <span class="badge">{badge}</span>}
        <SeriesName labels={labels} fallback={expression} />
      </>
    ),
    text: ({ name }) => name,
    compare: (a, b) => (a.name < b.name ? -1 : 1),
  },
  {
    title: 'Value',
    cell: ({ value }) => value,
    compare: (a, b) => (parseValue(a.value) || 0) - (parseValue(b.value) || 0),
    isNumber: true,
  },
];

export default function TableView({ state: { expressions, endMs }, runsCount, refreshMs }: ViewProps) {
  const ask = async (signal: AbortSignal) => {
    const timeMs = endMs ?? nodeNowMs();
    const outcomes = await runAll('query', expressions, { time: timeMs / 1000, limit: rowsMax }, signal);
    return { frame: { timeMs, rows: rowsOf(outcomes) }, outcomes };
  };
  const loaded = useLoaded(JSON.stringify([expressions, endMs, runsCount]), ask, refreshMs);
  return (
    <Result
      loaded={loaded}
      summary={({ frame }) => countOf(frame.rows.length, 'series')}
      detail={({ frame }) => `at ${zonedTime(frame.timeMs, zone.value)}`}
      empty={<NothingFound expressions={expressions} instantMs={loaded.value?.frame.timeMs} />}
      samplesOf={({ frame }) => frame.rows}
    >
      {({ frame }) => (
        <Table label="Result" columns={columns} rows={frame.rows} rowKey={({ badge, name }) => `${badge} ${name}`} />
      )}
    </Result>
  );
}
