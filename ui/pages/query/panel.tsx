// One panel of the start page: expressions, the time that they are asked for, and a view of the results.
import { useState } from 'preact/hooks';
import { stepFor } from '../../base/time-window.ts';
import { firstClick } from '../../parts/clicks.ts';
import type { QueryState } from './address.ts';
import { remember, textsOf, useDrafts, withoutGaps } from './drafts.ts';
import { Expressions } from './expressions.tsx';
import { RangeControls } from './range-controls.tsx';
import { PanelChange } from './view-props.ts';
import { viewOf, views } from './views.ts';

const refreshMinMs = 5_000;
const refreshMaxMs = 60_000;
const graphSwitches = [
  ['isStacked', 'Stacked'],
  ['showsExemplars', 'Exemplars'],
] as const;

interface PanelProps {
  readonly state: QueryState;
  readonly isExample: boolean;
  readonly runsCount: number;
  readonly onChange: (state: QueryState) => void;
  /** Unlike another change, it runs nothing, and Back skips it. */
  readonly onFilter: (text: string) => void;
  /** Adds a panel. `state` has what is being written in this one. */
  readonly onAdd: (state: QueryState) => void;
  /** Undefined for the only panel. */
  readonly onRemove: (() => void) | undefined;
}

export function Panel({ state, isExample, runsCount, onChange, onFilter, onAdd, onRemove }: PanelProps) {
  const [drafts, setDrafts] = useDrafts(state.expressions);
  const [isLive, setIsLive] = useState(true);
  const withDrafts = (): QueryState => {
    const written = textsOf(drafts);
    remember(written);
    setDrafts(withoutGaps(drafts));
    return { ...state, expressions: written };
  };
  const change = (part: Partial<QueryState>): void => onChange({ ...withDrafts(), ...part });
  // The other expressions get new letters, which the result must have too.
  const remove = (id: number): void => {
    const others = withoutGaps(drafts.filter((draft) => draft.id !== id));
    setDrafts(others);
    if (drafts.findIndex((draft) => draft.id === id) < state.expressions.length)
      onChange({ ...state, expressions: textsOf(others) });
  };
  const stepMs = (state.stepS ?? stepFor(state.rangeS)) * 1000;
  const refreshMs = Math.min(refreshMaxMs, Math.max(refreshMinMs, stepMs));
  const { id: viewId, Content } = viewOf(state.view);
  return (
    <PanelChange.Provider value={change}>
      <Expressions drafts={drafts} onChange={setDrafts} onRun={() => change({})} onRemove={remove}>
        <button type="button" onClick={() => onAdd(withDrafts())}>
          Add panel
        </button>
        {onRemove && (
          <button type="button" class="quiet" onClick={firstClick(onRemove)}>
            Remove panel
          </button>
        )}
      </Expressions>
      <div class="toolbar">
        <div class="joined" role="group" aria-label="View">
          {views.map(({ id, title }) => (
            <button key={id} type="button" aria-pressed={id === viewId} onClick={() => change({ view: id })}>
              {title}
            </button>
          ))}
        </div>
        <RangeControls state={state} isLive={isLive} onLive={setIsLive} onChange={change}>
          {viewId === 'graph' &&
            graphSwitches.map(([key, title]) => (
              <button
                key={key}
                type="button"
                aria-pressed={state[key] ?? false}
                onClick={() => change({ [key]: !state[key] })}
              >
                {title}
              </button>
            ))}
        </RangeControls>
      </div>
      {state.expressions.length === 0 ? (
        <p class="result-empty">Enter an expression, and run it.</p>
      ) : (
        <Content
          state={state}
          isExample={isExample}
          runsCount={runsCount}
          refreshMs={isLive && state.endMs === undefined ? refreshMs : undefined}
          onFilter={onFilter}
          onZoom={(fromS, toS) =>
            change({ rangeS: Math.max(1, Math.round(toS - fromS)), endMs: Math.round(toS) * 1000 })
          }
        />
      )}
    </PanelChange.Provider>
  );
}
