// The expressions at one time, a row for each series.
import { useRef } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import { type Labels, samplesIn, type SampleValue, selectorOf, sizeOf, valueText } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { zonedTime } from '../../base/time.ts';
import { ValueCell } from '../../parts/sample-value.tsx';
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
  readonly value: SampleValue;
}

function rowsOf(outcomes: readonly Outcome[]): Row[] {
  return outcomes.flatMap(({ badge, expression, series }) =>
    series.flatMap((each) => {
      // A range has many samples for a series; the view of raw samples shows them one by one.
      const last = samplesIn(each).at(-1);
      const common = { badge, expression, name: selectorOf(each.metric), labels: each.metric };
      return last ? { ...common, timeMs: last[0] * 1000, value: last[1] } : [];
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
    cell: ({ value }) => <ValueCell value={value} />,
    compare: (a, b) => sizeOf(a.value) - sizeOf(b.value),
    isNumber: true,
  },
];

export default function TableView({ state, runsCount, refreshMs }: ViewProps) {
  const { expressions, endMs } = state;
  const shownRows = useRef<readonly Row[]>([]);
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
      empty={<NothingFound state={state} instantMs={loaded.value?.frame.timeMs} />}
      samplesOf={() =>
        shownRows.current.map((row) => ({
          ...row,
          value: valueText(row.value),
          expression: row.badge && row.expression,
        }))
      }
    >
      {({ frame }) => (
        <Table
          label="Result"
          columns={columns}
          rows={frame.rows}
          shownRows={shownRows}
          rowKey={({ badge, name }) => `${badge} ${name}`}
        />
      )}
    </Result>
  );
}
