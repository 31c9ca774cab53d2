// The expressions at one time, a row for each series. A range vector has a row for each sample.
import { useLoaded } from '../../base/loaded.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import {
  type Labels,
  samplesIn,
  type SampleValue,
  selectorOf,
  type Series,
  sizeOf,
  valueText,
} from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { zonedTime } from '../../base/time.ts';
import { TimeCell, ValueCell } from '../../parts/sample-value.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { countOf, Result } from '../../parts/results/result.tsx';
import { type Outcome, runAll, seriesCount } from '../../parts/results/runs.ts';
import { NothingFound } from './nothing-found.tsx';
import { useShownRows } from './shown-rows.ts';
import type { ViewProps } from './view-props.ts';

/** The limit for one expression. */
const rowsMax = 10_000;

interface Row {
  readonly series: Series;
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
      const common = { series: each, badge, expression, name: selectorOf(each.metric), labels: each.metric };
      return samplesIn(each).map(([timeS, value]) => ({ ...common, timeMs: Math.round(timeS * 1000), value }));
    }),
  );
}

const hasRanges = (outcomes: readonly Outcome[]): boolean => outcomes.some(({ data }) => data?.resultType === 'matrix');

const timeColumn: Column<Row> = {
  title: 'Time',
  cell: ({ timeMs }) => <TimeCell timeMs={timeMs} />,
  compare: (a, b) => a.timeMs - b.timeMs,
};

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
    compare: (a, b) => Number(a.name > b.name) - Number(a.name < b.name),
  },
  {
    title: 'Value',
    cell: ({ value }) => <ValueCell value={value} />,
    compare: (a, b) => sizeOf(a.value) - sizeOf(b.value),
    isNumber: true,
  },
];

export default function TableView({ state, runsCount, refreshMs, onFilter }: ViewProps) {
  const { expressions, endMs } = state;
  const shown = useShownRows<Row>();
  const ask = async (signal: AbortSignal) => {
    const timeMs = endMs ?? nodeNowMs();
    const outcomes = await runAll('query', expressions, { time: timeMs / 1000, limit: rowsMax }, signal);
    return { frame: { timeMs, rows: rowsOf(outcomes) }, outcomes };
  };
  const loaded = useLoaded(JSON.stringify([expressions, endMs, runsCount]), ask, refreshMs);
  const whyEmpty = (only?: Outcome) => (
    <NothingFound state={state} instantMs={loaded.value?.frame.timeMs} only={only} />
  );
  return (
    <Result
      loaded={loaded}
      summary={({ frame, outcomes }) =>
        `${hasRanges(outcomes) ? `${countOf(frame.rows.length, 'sample')} of ` : ''}${countOf(seriesCount(outcomes), 'series')}`
      }
      detail={({ frame, outcomes }) =>
        `${hasRanges(outcomes) ? 'until' : 'at'} ${zonedTime(frame.timeMs, zone.value)}, as PromQL’s plain result`
      }
      empty={whyEmpty()}
      whyEmpty={whyEmpty}
      isShown={shown.isShown}
      samplesOf={() =>
        shown.rows.map((row) => ({
          ...row,
          value: valueText(row.value),
          expression: row.badge && row.expression,
        }))
      }
    >
      {({ frame, outcomes }) => (
        <Table
          label="Result"
          columns={hasRanges(outcomes) ? columns.toSpliced(1, 0, timeColumn) : columns}
          rows={frame.rows}
          onShown={shown.onShown}
          filter={[state.filter ?? '', onFilter]}
          rowKey={({ badge, name, timeMs }) => `${badge} ${name} ${hasRanges(outcomes) && timeMs}`}
        />
      )}
    </Result>
  );
}
