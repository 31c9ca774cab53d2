// Stands where a query has no result, and says why.
import { useContext } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { visible } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { zonedTime } from '../../base/time.ts';
import { selectionsOf } from '../../parts/editor/selectors.ts';
import { windowFor } from '../../parts/results/range-run.ts';
import { badgeOf, type Outcome } from '../../parts/results/runs.ts';
import type { QueryState } from './address.ts';
import { type EmptyReason, emptyReason, type Misspelling } from './empty-reason.ts';
import { PanelChange } from './view-props.ts';

/** The limit for one expression. Each costs a few requests. */
const selectorsMax = 8;

const advice = {
  never: 'matches no stored series, at any time. Try fewer matchers.',
  'other-time': 'has series, but not in this time range. Try a longer range, or another end.',
  'between-steps': 'has samples in this range, but they lie between two steps.',
} as const;
const allMatch =
  'The selectors have series, but the rest of the expression leaves none. Explain shows where they are lost.';

interface NothingFoundProps {
  readonly state: QueryState;
  /** The time that was asked for; undefined for a range. */
  readonly instantMs?: number | undefined;
  /** The expression to explain, if others have series. */
  readonly only?: Outcome | undefined;
}

interface Finding {
  readonly selector: string;
  readonly reason: EmptyReason;
}

export function NothingFound({ state, instantMs, only }: NothingFoundProps) {
  const change = useContext(PanelChange);
  const { expressions } = state;
  const reasons = expressions.map((expression, index) => {
    const badge = badgeOf(index, expressions.length);
    // While a changed expression runs, the result is still that of the earlier one.
    if (only && (only.badge !== badge || only.expression !== expression)) return null;
    return (
      <Reasons
        key={`${badge} ${expression}`}
        state={{ ...state, expressions: [expression] }}
        instantMs={instantMs}
        badge={only ? undefined : badge}
        onMend={(mended) => change({ expressions: expressions.with(index, mended) })}
      />
    );
  });
  return (
    <>
      {!only && <strong>No series match.</strong>}
      {reasons}
    </>
  );
}

interface ReasonsProps extends Pick<NothingFoundProps, 'state' | 'instantMs'> {
  readonly badge: string | undefined;
  readonly onMend: (expression: string) => void;
}

/** `state` has one expression. */
function Reasons({ state, instantMs, badge, onMend }: ReasonsProps) {
  const change = useContext(PanelChange);
  const selections = state.expressions.flatMap(selectionsOf);
  const key = JSON.stringify([state.rangeS, state.endMs, state.stepS]);
  const { value, isLoading, error } = useLoaded(key, (signal): Promise<Finding[]> => {
    const steps = windowFor(state);
    return Promise.all(
      selections.slice(0, selectorsMax).map(async (selection) => ({
        selector: selection.selector,
        reason: await emptyReason(selection, steps, instantMs !== undefined, signal),
      })),
    );
  });
  if (isLoading || error || !value?.length) return null;
  const sentences = value.flatMap(({ selector, reason }) => {
    if ('written' in reason)
      return <Misspelt {...reason} onChoose={(meant) => onMend(reason.written.replacedBy(meant))} />;
    if (reason.kind === 'matches' || reason.kind === 'ended') return [];
    return (
      <>
        <bdi class="series-name">{selector}</bdi> {advice[reason.kind]}
      </>
    );
  });
  if (instantMs !== undefined && value.some(({ reason }) => reason.kind === 'ended')) {
    sentences.push(
      <>
        The table shows an instant query at {zonedTime(instantMs, zone.value)}. Series that ended before it are not
        shown.{' '}
        <button type="button" class="link" onClick={() => change({ view: 'graph' })}>
          Show the whole range
        </button>
      </>,
    );
  }
  if (sentences.length === 0 && selections.length <= selectorsMax) sentences.push(<>{allMatch}</>);
  return (
    <>
      {sentences.map((sentence) => (
        <p>
          {badge && <span class="badge">{badge}</span>}
          {sentence}
        </p>
      ))}
    </>
  );
}

function Misspelt({ kind, written, meant, onChoose }: Misspelling & { readonly onChoose: (meant: string) => void }) {
  return (
    <>
      {kind === 'metric' ? 'There is no metric' : `No series of this selector has the ${kind}`}{' '}
      <bdi class="series-name">{visible(written.text)}</bdi>.{meant.length > 0 && ' Did you mean '}
      {meant.map((each, index) => (
        <span key={each}>
          {index > 0 && ' or '}
          <button type="button" class="link series-name" onClick={() => onChoose(each)}>
            {visible(each)}
          </button>
        </span>
      ))}
      {meant.length > 0 && '?'}
    </>
  );
}
