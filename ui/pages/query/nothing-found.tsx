// Stands where a query has no result, and says why.
import { useContext } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { nodeNowMs } from '../../base/node-api.ts';
import { visible } from '../../base/series.ts';
import { zone } from '../../base/settings.ts';
import { windowOf } from '../../base/time-window.ts';
import { zonedTime } from '../../base/time.ts';
import { selectionsOf } from '../../parts/editor/selectors.ts';
import type { QueryState } from './address.ts';
import { type EmptyReason, emptyReason, type Misspelling } from './empty-reason.ts';
import { PanelChange } from './view-props.ts';

/** Each costs a few requests. */
const selectorsMax = 8;

const advice = {
  never: 'matches no stored series, at any time. Try fewer matchers.',
  'other-time': 'has series, but not in this time range. Try a longer range, or another end.',
  'between-steps': 'has samples in this range, but they lie between two steps. Try a shorter range, or a smaller step.',
} as const;

interface NothingFoundProps {
  readonly state: QueryState;
  /** The time that was asked for; undefined for a range. */
  readonly instantMs?: number | undefined;
}

interface Finding {
  /** The index of the expression. */
  readonly index: number;
  readonly selector: string;
  readonly reason: EmptyReason;
}

export function NothingFound({ state: { expressions, rangeS, endMs, stepS }, instantMs }: NothingFoundProps) {
  const change = useContext(PanelChange);
  const key = JSON.stringify([expressions, rangeS, endMs, stepS]);
  const { value, isLoading, error } = useLoaded(key, (signal): Promise<Finding[]> => {
    const steps = windowOf(rangeS, (endMs ?? nodeNowMs()) / 1000, stepS);
    const all = expressions.flatMap((text, index) => selectionsOf(text).map((selection) => ({ index, selection })));
    return Promise.all(
      all.slice(0, selectorsMax).map(async ({ index, selection }) => ({
        index,
        selector: selection.selector,
        reason: await emptyReason(selection, steps, signal),
      })),
    );
  });
  const findings = isLoading || error || value?.length === 0 ? undefined : value;
  const isInRange = findings?.every(({ reason }) => reason.kind === 'matches' || reason.kind === 'between-steps');
  const replace = (index: number, { written }: Misspelling, meant: string): void =>
    change({ expressions: expressions.with(index, written.replacedBy(meant)) });
  return (
    <>
      <strong>No series match.</strong>
      {instantMs !== undefined && isInRange ? (
        <p>
          The table shows an instant query at {zonedTime(instantMs, zone.value)}. Series that ended before it are not
          shown.{' '}
          <button type="button" class="link" onClick={() => change({ view: 'graph' })}>
            Show the whole range
          </button>
        </p>
      ) : (
        findings?.map(({ index, selector, reason }) =>
          'written' in reason ? (
            <Misspelt {...reason} onChoose={(meant) => replace(index, reason, meant)} />
          ) : (
            reason.kind !== 'matches' && (
              <p>
                <bdi class="series-name">{selector}</bdi> {advice[reason.kind]}
              </p>
            )
          ),
        )
      )}
      {instantMs === undefined && findings?.every(({ reason }) => reason.kind === 'matches') && (
        <p>The selectors have series, but the rest of the expression leaves none. Explain shows where they are lost.</p>
      )}
    </>
  );
}

function Misspelt({ kind, written, meant, onChoose }: Misspelling & { readonly onChoose: (meant: string) => void }) {
  return (
    <p>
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
    </p>
  );
}
