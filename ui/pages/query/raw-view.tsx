// The samples that an expression reads, one by one and exactly as they are stored: what to look at when a result surprises.
import { useState } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { ApiFailure, ask as askNode, askByForm, evenIfPartial, nodeNowMs } from '../../base/node-api.ts';
import {
  commonLabels,
  type Labels,
  type QueryData,
  samplesIn,
  type SampleValue,
  selectorOf,
  type Series,
  seriesOf,
  sizeOf,
  valueText,
  withoutLabels,
} from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { startIncludedS } from '../../base/time-window.ts';
import { formatDuration, zoneName } from '../../base/time.ts';
import { type Selection, selectionsOf, selectionText, shiftOf } from '../../parts/editor/selectors.ts';
import { Notice } from '../../parts/notice.tsx';
import { TimeCell, ValueCell } from '../../parts/sample-value.tsx';
import { SeriesName } from '../../parts/series-name.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { countOf, Result } from '../../parts/results/result.tsx';
import { runAll } from '../../parts/results/runs.ts';
import { NothingFound } from './nothing-found.tsx';
import { useShownRows } from './shown-rows.ts';
import type { ViewProps } from './view-props.ts';

const seriesMax = 20;
/** Of a longer range with more samples than a browser takes, only the last day is read. */
const dayS = 86_400;
const samplesMax = 200_000;
const cutText =
  'This range has too many samples to list, so only its last day was read. Choose another end, or fewer series.';

interface Row {
  readonly key: string;
  readonly series: Series;
  /** Without those that all rows share. */
  readonly labels: Labels;
  readonly timeMs: number;
  readonly value: SampleValue;
  /** Since the sample before; undefined for the first. */
  readonly afterMs: number | undefined;
  /** The nodes of the cluster that keep it. */
  readonly nodes: string;
}

interface PlacedSeries {
  readonly labels: Labels;
  readonly nodes: readonly string[];
}

function rowsOf(series: Series, common: Labels, nodesOf: ReadonlyMap<string, string>): Row[] {
  const { metric } = series;
  const values = samplesIn(series);
  const name = selectorOf(metric);
  const nodes = nodesOf.get(name) ?? '';
  const labels = withoutLabels(metric, common);
  return values.map(([timeS, value], index) => {
    const before = values[index - 1];
    const timeMs = Math.round(timeS * 1000);
    const afterMs = before && timeMs - Math.round(before[0] * 1000);
    return { key: `${name} ${timeMs}`, series, labels, timeMs, value, afterMs, nodes };
  });
}

const seriesColumn: Column<Row> = {
  title: 'Series',
  cell: ({ labels }) => <SeriesName labels={labels} />,
  text: ({ labels }) => selectorOf(labels),
  compare: (a, b) => (a.key < b.key ? -1 : 1),
  // Below the time, where there is no room beside it.
  isExtra: true,
};

const nodesColumn: Column<Row> = {
  title: 'Stored on',
  cell: ({ nodes }) => nodes,
  compare: (a, b) => (a.nodes < b.nodes ? -1 : 1),
  isExtra: true,
};

const columns: readonly Column<Row>[] = [
  {
    title: 'Time',
    cell: ({ timeMs, labels }) => (
      <>
        <TimeCell timeMs={timeMs} />
        {Object.keys(labels).length > 0 && (
          <div class="narrow">
            <SeriesName labels={labels} />
          </div>
        )}
      </>
    ),
    compare: (a, b) => a.timeMs - b.timeMs,
  },
  seriesColumn,
  {
    title: 'Interval',
    cell: ({ afterMs }) => (afterMs === undefined ? '' : `${afterMs / 1000} s`),
    compare: (a, b) => (a.afterMs ?? 0) - (b.afterMs ?? 0),
    isNumber: true,
    isExtra: true,
  },
  {
    title: 'Value',
    cell: ({ value }) => <ValueCell value={value} />,
    compare: (a, b) => sizeOf(a.value) - sizeOf(b.value),
    isNumber: true,
  },
];

export default function RawView(props: ViewProps) {
  const selections = new Map(props.state.expressions.flatMap(selectionsOf).map((each) => [selectionText(each), each]));
  const [chosen, setChosen] = useState('');
  const selection = selections.get(chosen) ?? [...selections.values()][0];
  if (selection === undefined) {
    return (
      <Notice kind="info" title="Nothing is read from storage">
        The expression names no metric, so there are no samples to show.
      </Notice>
    );
  }
  return (
    <>
      {selections.size > 1 && (
        <label class="raw-choice">
          Samples of{' '}
          <select value={selectionText(selection)} onChange={({ currentTarget }) => setChosen(currentTarget.value)}>
            {[...selections.keys()].map((each) => (
              <option key={each} value={each}>
                {each}
              </option>
            ))}
          </select>
        </label>
      )}
      <Samples {...props} selection={selection} />
    </>
  );
}

/** How much of the range to read. */
async function readableS(selector: string, time: number, rangeS: number, signal: AbortSignal): Promise<number> {
  if (rangeS <= dayS) return rangeS;
  const query = `sum(count_over_time(${selector}[${formatDuration(rangeS)}]))`;
  try {
    const { data } = await askByForm<QueryData>('query', { query, time, ...evenIfPartial }, signal);
    return sizeOf(seriesOf(data)[0]?.value?.[1] ?? '0') <= samplesMax ? rangeS : dayS;
  } catch (error) {
    // The samples may be too many even to count.
    if (error instanceof ApiFailure && ['execution', 'timeout'].includes(error.type)) return dayS;
    throw error;
  }
}

function Samples({ selection, state, runsCount, refreshMs, onFilter }: ViewProps & { readonly selection: Selection }) {
  const { selector } = selection;
  const shown = useShownRows<Row>();
  const key = JSON.stringify([selectionText(selection), state.rangeS, state.endMs, runsCount]);
  const ask = async (signal: AbortSignal) => {
    const time = shiftOf(selection, (state.endMs ?? nodeNowMs()) / 1000);
    const rangeS = await readableS(selector, time, state.rangeS, signal);
    const expression = `${selector}[${formatDuration(rangeS + startIncludedS)}]`;
    const selected = { 'match[]': selector, start: time - rangeS, end: time, limit: seriesMax };
    const [outcomes, { data: placed }] = await Promise.all([
      runAll('query', [expression], { time, limit: seriesMax }, signal),
      askNode<readonly PlacedSeries[]>('series/nodes', selected, signal),
    ]);
    const nodesOf = new Map(placed.map(({ labels, nodes }) => [selectorOf(labels), nodes.join(', ')]));
    const all = outcomes.flatMap(({ series }) => series);
    const common = all.length === 1 ? (all[0]?.metric ?? {}) : commonLabels(all.map(({ metric }) => metric));
    const rows = all.flatMap((series) => rowsOf(series, common, nodesOf)).sort((a, b) => b.timeMs - a.timeMs);
    return { frame: { rows, common, isOne: all.length === 1, rangeS, isCut: rangeS < state.rangeS }, outcomes };
  };
  const loaded = useLoaded(key, ask, refreshMs);
  return (
    <Result
      loaded={loaded}
      summary={({ frame }) => countOf(frame.rows.length, 'sample')}
      detail={({ frame }) =>
        `of ${formatDuration(frame.rangeS)}, in ${zoneName(zone.value, state.endMs ?? nodeNowMs())}`
      }
      cut={({ frame }) => (frame.isCut ? cutText : undefined)}
      empty={loaded.value?.frame.isCut ? 'That day has no samples.' : <NothingFound state={state} />}
      isShown={shown.isShown}
      samplesOf={() =>
        shown.rows.map(({ series, timeMs, value }) => ({ labels: series.metric, timeMs, value: valueText(value) }))
      }
    >
      {({ frame: { rows, common, isOne } }) => (
        <>
          <p class="raw-common">
            {isOne ? '' : 'Common labels: '}
            <SeriesName labels={common} />
          </p>
          <Table
            label="Samples"
            columns={[
              ...columns.filter((column) => !isOne || column !== seriesColumn),
              ...(rows.some(({ nodes }) => nodes) ? [nodesColumn] : []),
            ]}
            rows={rows}
            onShown={shown.onShown}
            filter={[state.filter ?? '', onFilter]}
            rowKey={(row) => row.key}
          />
        </>
      )}
    </Result>
  );
}
