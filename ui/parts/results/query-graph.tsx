// PromQL expressions over time, all in one graph: for the page of queries, and for every page that shows how something went.
import type { ComponentChildren, ComponentType } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Unit } from '../../base/numbers.ts';
import { type Labels, parseValue, selectorOf, type Series } from '../../base/series.ts';
import { stepAt, timesOf, type TimeWindow, wholeSteps } from '../../base/time-window.ts';
import { formatDuration } from '../../base/time.ts';
import { Caveat } from '../caveat.tsx';
import type { Band, BandPainter } from '../graph/bands.ts';
import type { ExemplarLayer } from '../graph/exemplars.ts';
import { Graph } from '../graph/graph.tsx';
import type { GraphLine } from '../graph/legend.tsx';
import { Notice } from '../notice.tsx';
import { countOf, Result } from './result.tsx';
import { lookBackS } from './plain-selector.ts';
import { type RangeAsked, type RangeFrame, useRangeRun } from './range-run.ts';
import { type Outcome, type Run, samplesOf, seriesCount } from './runs.ts';

/** The limit for one expression: beyond, lines can't be told apart, and drawing takes seconds. */
export const linesMax = 500;

export interface ExemplarsProps {
  readonly run: Run<TimeWindow>;
  readonly lines: readonly GraphLine[];
  readonly hidden: ReadonlySet<string>;
  readonly unit: Unit;
  readonly onLayer: (layer: ExemplarLayer | undefined) => void;
}

/** What has become known of the lines after they were drawn, by their keys. */
export interface LineDetails {
  readonly bands: ReadonlyMap<string, Band>;
  /** The keys of the series that have no later sample. */
  readonly endedKeys: ReadonlySet<string>;
  readonly drawBands: BandPainter;
}

export interface StepsProps extends Pick<QueryGraphProps, 'refreshMs' | 'onPlain'> {
  readonly run: Run<RangeFrame>;
  readonly hidden: ReadonlySet<string>;
  readonly isStacked: boolean;
  readonly onDetails: (details: LineDetails | undefined) => void;
}

export interface QueryGraphProps extends RangeAsked {
  /** What to call the expressions, if not by their text. */
  readonly names?: readonly string[];
  readonly unit?: Unit;
  readonly isStacked?: boolean;
  /** Fetches the exemplars of the lines. Undefined: none are shown. */
  readonly Exemplars?: ComponentType<ExemplarsProps> | undefined;
  /** Fetches what lies between the steps, and says what is drawn. Undefined only for a graph whose steps skip nothing. */
  readonly Steps: ComponentType<StepsProps> | undefined;
  /** Switches between all samples and PromQL's plain result. Undefined: there is no choice. */
  readonly onPlain?: ((isPlain: boolean) => void) | undefined;
  /** Stands above the graph, also above an empty one. */
  notice?(run: Run<RangeFrame>): ComponentChildren;
  /** Leaves out the time before the first sample: of a node that has just begun. */
  readonly startsWithData?: boolean;
  /** Instead of a result without series. */
  readonly empty?: ComponentChildren;
  /** For an expression without series, beside others that have some. */
  readonly whyEmpty?: (outcome: Outcome) => ComponentChildren;
  onZoom?(fromS: number, toS: number): void;
}

const noKeys: ReadonlySet<string> = new Set();

/** Tells a line from the others, also after new samples have come. */
export const lineKey = ({ badge }: Outcome, labels: Labels): string => `${badge ?? ''} ${selectorOf(labels)}`;

export function QueryGraph(props: QueryGraphProps) {
  const loaded = useRangeRun(props, linesMax);
  const outcomes = loaded.value?.outcomes ?? [];
  const ofQuery = JSON.stringify(outcomes.map(({ expression }) => expression));
  const [chosen, setChosen] = useState({ ofQuery, hidden: noKeys });
  // The lines that were hidden may belong to an earlier query, and the only line that was shown may be missing in another range.
  const leavesAny = outcomes.some((each) =>
    each.series.some(({ metric }) => !chosen.hidden.has(lineKey(each, metric))),
  );
  const hidden = chosen.ofQuery === ofQuery && leavesAny ? chosen.hidden : noKeys;
  return (
    <Result
      loaded={loaded}
      summary={(run) => countOf(seriesCount(run.outcomes), 'series')}
      detail={({ frame }) => `with a step of ${formatDuration(frame.stepS)}`}
      empty={props.empty}
      whyEmpty={props.whyEmpty}
      notice={(run) => props.notice?.(run)}
      isShown={({ metric }, outcome) => hidden.size === 0 || !hidden.has(lineKey(outcome, metric))}
      samplesOf={(run) => samplesOf(run, props.names)}
    >
      {(run) => (
        <Lines
          key={ofQuery}
          {...props}
          run={run}
          hidden={hidden}
          onHide={(keys) => setChosen({ ofQuery, hidden: keys })}
        />
      )}
    </Result>
  );
}

interface LinesProps extends QueryGraphProps {
  readonly run: Run<RangeFrame>;
  readonly hidden: ReadonlySet<string>;
  readonly onHide: (hidden: ReadonlySet<string>) => void;
}

/** With fewer, the axis of time would show fractions of a second. */
const stepsShownMin = 15;

function Lines(props: LinesProps) {
  const { run, names, unit = '', isStacked = false, Exemplars, Steps, startsWithData, hidden } = props;
  const [exemplarLayer, setExemplarLayer] = useState<ExemplarLayer>();
  const [details, setDetails] = useState<LineDetails>();
  const { timesS, lines } = useMemo(() => {
    const all = { timesS: timesOf(run.frame), lines: linesOf(run, names, details) };
    if (!startsWithData) return all;
    const first = all.timesS.findIndex((_, index) => all.lines.some(({ values }) => typeof values[index] === 'number'));
    const from = Math.max(0, Math.min(first, all.timesS.length - stepsShownMin));
    return {
      timesS: all.timesS.slice(from),
      lines: all.lines.map((line) => ({ ...line, values: line.values.slice(from) })),
    };
  }, [run, startsWithData, details]);
  const zoom = (fromS: number, toS: number): void => {
    const isBanded = lines.some(({ band }) => band) || run.outcomes.some(({ askedAs }) => askedAs);
    props.onZoom?.(...(isBanded ? wholeSteps(run.frame, fromS, toS) : ([fromS, toS] as const)));
  };
  const label = `Graph of ${(names ?? run.outcomes.map(({ expression }) => expression)).join(' and ')}`;
  const hasHistograms = run.outcomes.some(({ series }) => series.some(({ histograms }) => histograms));
  return (
    <>
      {hasHistograms && (
        <Notice kind="info" title="Histograms have no single value">
          To graph them, use histogram_quantile(0.99, …) or histogram_avg(…), or the view Heatmap of the Query page.
        </Notice>
      )}
      {!hasHistograms && lines.some(({ values }) => values.every((value) => value === null)) && (
        <Caveat kind="cut">A series whose values are all NaN or infinite has no line.</Caveat>
      )}
      <Graph
        label={label}
        timesS={timesS}
        lines={lines}
        unit={unit}
        isStacked={isStacked}
        hidden={hidden}
        exemplarLayer={exemplarLayer}
        drawBands={details?.drawBands}
        onHide={props.onHide}
        onZoom={zoom}
      >
        {Steps && (
          <Steps
            run={run}
            hidden={hidden}
            isStacked={isStacked}
            refreshMs={props.refreshMs}
            onDetails={setDetails}
            onPlain={props.onPlain}
          />
        )}
      </Graph>
      {Exemplars && <Exemplars run={run} lines={lines} hidden={hidden} unit={unit} onLayer={setExemplarLayer} />}
    </>
  );
}

function linesOf({ frame, outcomes }: Run<TimeWindow>, names: LinesProps['names'], details?: LineDetails): GraphLine[] {
  const stepsCount = timesOf(frame).length;
  // The last sample may be a whole step before the last value.
  const ending = frame.stepS > lookBackS ? 'ended by' : 'ended';
  return outcomes.flatMap((outcome, index) =>
    outcome.series.map((each) => {
      const key = lineKey(outcome, each.metric);
      return {
        key,
        labels: each.metric,
        name: names?.[index] ?? outcome.expression,
        badge: outcome.badge,
        values: valuesOf(each, frame, stepsCount),
        band: details?.bands.get(key),
        ending: details?.endedKeys.has(key) ? ending : undefined,
      };
    }),
  );
}

/** A value for each step; null where there is none, or none that can be drawn. */
export function valuesOf({ values = [] }: Series, window: TimeWindow, stepsCount: number): (number | null)[] {
  const aligned: (number | null)[] = Array.from({ length: stepsCount }, () => null);
  for (const [timeS, text] of values) {
    const value = parseValue(text);
    if (Number.isFinite(value)) aligned[stepAt(window, timeS)] = value;
  }
  return aligned;
}
