// What lies between the steps of a graph. For plain selectors, it fetches the bands and finds the series that have ended, after the
// lines are drawn. Below the plot, it says what the lines and the legend's figures are.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { type Labels, nameLabel, visible } from '../../base/series.ts';
import { formatDuration } from '../../base/time.ts';
import type { Selection } from '../editor/selectors.ts';
import { Fold } from '../fold.tsx';
import type { Band } from '../graph/bands.ts';
import { Annotations, FailureNotice } from '../notice.tsx';
import { lookBackS, overTime, plainSelectionOf } from '../results/plain-selector.ts';
import { lineKey, type StepsProps } from '../results/query-graph.tsx';
import type { RangeFrame } from '../results/range-run.ts';
import type { Outcome, Run } from '../results/runs.ts';
import { bandsMax, drawBands } from './band-drawing.ts';
import { askExtremes, bandOf, type Extremes, namelessKey, selectionOfMetric } from './band-run.ts';
import { askEnded } from './ended.ts';

/** The limit for one expression. Each costs seven requests. */
const metricsMax = 10;
/** A live graph with such steps is refreshed every few seconds, and has all samples of the usual scrape intervals. */
const liveStepWithoutBandMaxS = 15;

/** A plain selector whose lines have skipped no series. */
interface Subject {
  readonly outcome: Outcome;
  readonly selection: Selection;
  /** The names of the metrics that get bands. */
  readonly metrics: readonly string[];
  /** False if some of its lines get none, because there are too many metrics. */
  readonly isWhole: boolean;
}

const nameOf = (labels: Labels): string => labels[nameLabel] ?? '';

const hasBands = ({ stepS, isPlain, isLive }: RangeFrame): boolean =>
  !isPlain && stepS > (isLive ? liveStepWithoutBandMaxS : 1);

function subjectsOf({ frame, outcomes }: Run<RangeFrame>, hidden: ReadonlySet<string>): Subject[] {
  return outcomes.flatMap((outcome) => {
    const selection = (outcome.askedAs || frame.stepS <= lookBackS) && plainSelectionOf(outcome.expression);
    if (!selection) return [];
    const all = outcome.series.filter(({ values }) => values && hasBands(frame)).map(({ metric }) => metric);
    const shown = all.filter((labels) => !hidden.has(lineKey(outcome, labels)));
    const [ofAll = [], ofShown = []] = [all, shown].map((lines) => [...new Set(lines.map(nameOf))]);
    const metrics = [ofAll, ofShown].find(({ length }) => length <= metricsMax) ?? [];
    return { outcome, selection, metrics, isWhole: metrics === ofAll };
  });
}

/** The results are by the keys of the lines. */
async function load(subjects: readonly Subject[], frame: RangeFrame, signal: AbortSignal) {
  const extremes = new Map<string, Extremes>();
  const endedKeys = new Set<string>();
  const warnings: string[] = [];
  for (const { outcome, selection, metrics } of subjects) {
    for (const name of metrics) {
      const found = await askExtremes(selectionOfMetric(selection, name), frame, signal);
      warnings.push(...found.warnings.filter((warning) => !outcome.warnings.includes(warning)));
      for (const { metric } of outcome.series) {
        const ofLine = nameOf(metric) === name && found.bySeries.get(namelessKey(metric));
        if (ofLine) extremes.set(lineKey(outcome, metric), ofLine);
      }
    }
    if (outcome.warnings.length > 0) continue;
    for (const labels of await askEnded(selection, outcome.series, frame, signal))
      endedKeys.add(lineKey(outcome, labels));
  }
  return { extremes, endedKeys, warnings };
}

export default function Steps({ run, hidden, isStacked, refreshMs, onDetails, onPlain }: StepsProps) {
  const { frame } = run;
  const subjects = useMemo(() => subjectsOf(run, hidden), [run, hidden]);
  // The bands are refreshed at their own pace. Each refresh of the lines would otherwise end a request that takes longer.
  const latest = useRef({ subjects, frame });
  latest.current = { subjects, frame };
  const question = JSON.stringify([frame.question, subjects.map(({ metrics }) => metrics)]);
  const { value, error } = useLoaded(
    question,
    async (signal) => ({ question, ...(await load(latest.current.subjects, latest.current.frame, signal)) }),
    refreshMs,
  );
  const found = value?.question === question ? value : undefined;
  const bands = useMemo(
    () => new Map<string, Band>([...(found?.extremes ?? [])].map(([key, each]) => [key, bandOf(each, frame)])),
    [found, frame],
  );
  useLayoutEffect(() => {
    onDetails(found && { bands, endedKeys: found.endedKeys, drawBands });
    return () => onDetails(undefined);
  }, [bands]);
  const drawnCount = isStacked ? 0 : [...bands.keys()].filter((key) => !hidden.has(key)).length;
  const state = { frame, isLoaded: found !== undefined, hasFailed: error !== undefined, drawnCount };
  const hasChoice = hasBands({ ...frame, isPlain: false }) && run.outcomes.some(isPlainSelector);
  return (
    <div class="steps" aria-busy={!found && !error}>
      {error && <FailureNotice failure={error} title="The samples between the steps could not be read" />}
      {found && <Annotations warnings={found.warnings} infos={[]} />}
      <p class="quiet-text">
        {sentencesOf(run.outcomes, subjects, state)}
        {onPlain && hasChoice && (
          <button type="button" class="link" onClick={() => onPlain(!frame.isPlain)}>
            {frame.isPlain ? 'Draw all samples' : 'Show PromQL’s plain result'}
          </button>
        )}
      </p>
      {hasBands(frame) && subjects.length > 0 && <Queries subjects={subjects} frame={frame} />}
    </div>
  );
}

const isPlainSelector = ({ expression }: Outcome): boolean => plainSelectionOf(expression) !== undefined;

interface DrawingState {
  readonly frame: RangeFrame;
  readonly isLoaded: boolean;
  readonly hasFailed: boolean;
  /** The number of bands. */
  readonly drawnCount: number;
}

const ofSteps = 'Min, Mean and Max are those of the steps';

function sentenceOf(subject: Subject | undefined, { frame, isLoaded, hasFailed, drawnCount }: DrawingState): string {
  if (!subject || !hasBands(frame)) return `This is PromQL’s plain result, so ${ofSteps}.`;
  const lines = 'A line has the last sample of each step.';
  if (subject.metrics.length === 0) {
    const remedy = subject.isWhole ? '' : `, because there are over ${metricsMax} metrics. Choose a line for its band`;
    return `${lines} ${ofSteps}${remedy}.`;
  }
  if (!isLoaded) return `${lines} ${ofSteps}${hasFailed ? '.' : ', until all samples are read …'}`;
  const figures = `Min, Mean and Max${subject.isWhole ? '' : ' of the chosen lines'} are those of all samples.`;
  if (drawnCount === 0) return `${lines} ${figures}`;
  return drawnCount > bandsMax
    ? `${lines} The grey band spans the samples of all lines. Choose a line for its own. ${figures}`
    : `${lines} Its band runs from the step’s minimum to its maximum. ${figures}`;
}

/** Expressions of which the same holds share their sentence. */
function sentencesOf(
  outcomes: readonly Outcome[],
  subjects: readonly Subject[],
  state: DrawingState,
): ComponentChildren {
  const groups = Map.groupBy(
    outcomes.filter(({ series }) => series.length > 0),
    (outcome) =>
      sentenceOf(
        subjects.find((each) => each.outcome === outcome),
        state,
      ),
  );
  return [...groups].map(([sentence, ofGroup]) => (
    <span key={sentence}>
      {groups.size > 1 && <span class="badge">{ofGroup.map(({ badge }) => badge).join(', ')}</span>}
      {sentence}{' '}
    </span>
  ));
}

function Queries({ subjects, frame }: { readonly subjects: readonly Subject[]; readonly frame: RangeFrame }) {
  const queries = subjects.flatMap(({ outcome, selection, metrics }) => [
    outcome.askedAs ?? outcome.expression,
    ...metrics.flatMap((name) => {
      const ofMetric = selectionOfMetric(selection, name);
      const ofBand = ['min', 'max'].map((kind) => overTime(kind, ofMetric, frame.stepS));
      return [...ofBand, overTime('avg', ofMetric, frame.rangeS)];
    }),
  ]);
  return (
    <Fold summary="Queries">
      <pre>{queries.map((query) => query.split('\n').map(visible).join('\n')).join('\n')}</pre>
      <p class="quiet-text">
        They run every {formatDuration(frame.stepS)}, and the mean runs once. The first and the last bar of a band end
        where the range does.
      </p>
    </Fold>
  );
}
