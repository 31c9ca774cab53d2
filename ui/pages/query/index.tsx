// The start page: expressions, the time that they are asked for, and a view of the results. What is shown stands in the address,
// so a link, a bookmark and the browser's Back button bring it again.
import { useMemo, useState } from 'preact/hooks';
import { useLocation, useSearch } from 'wouter-preact';
import { stepFor } from '../../base/time-window.ts';
import { useTitle } from '../../base/title.ts';
import { type QueryState, readAddress, writeAddress } from './address.ts';
import { Connect } from './connect.tsx';
import { remember, textsOf, useDrafts } from './drafts.ts';
import { Expressions } from './expressions.tsx';
import { RangeControls } from './range-controls.tsx';
import { viewOf, views } from './views.ts';

/** Every node stores its own metrics from its first second on, so these always show something. A rate would need a second scrape. */
const example = { expressions: ['up', 'timbala_head_series'], rangeS: 300 };

const refreshMinMs = 5_000;
const refreshMaxMs = 60_000;

export default function QueryPage() {
  const search = useSearch();
  const [, navigate] = useLocation();
  const address = useMemo(() => readAddress(search), [search]);
  const isExample = address.expressions.length === 0;
  const state: QueryState = isExample ? { ...address, ...example } : address;
  useTitle(isExample ? 'Query' : state.expressions.join(', '));
  const [drafts, setDrafts] = useDrafts(state.expressions);
  const [runsCount, setRunsCount] = useState(0);
  const [isLive, setIsLive] = useState(true);

  const change = (part: Partial<QueryState>): void => {
    const written = textsOf(drafts);
    remember(written);
    const next = { ...state, ...(written.length > 0 ? { expressions: written } : {}), ...part };
    const target = `/query?${writeAddress(next)}`;
    if (target === `/query?${writeAddress(address)}`) setRunsCount((count) => count + 1);
    else navigate(target);
  };
  const stepMs = (state.stepS ?? stepFor(state.rangeS)) * 1000;
  const refreshMs = Math.min(refreshMaxMs, Math.max(refreshMinMs, stepMs));
  const { Content } = viewOf(state.view);
  return (
    <>
      <h1 class="hidden-text">Query</h1>
      <Expressions drafts={drafts} onChange={setDrafts} onRun={() => change({})} />
      <div class="toolbar">
        <div class="joined" role="group" aria-label="View">
          {views.map(({ id, title }) => (
            <button
              key={id}
              type="button"
              aria-pressed={id === viewOf(state.view).id}
              onClick={() => change({ view: id })}
            >
              {title}
            </button>
          ))}
        </div>
        <RangeControls state={state} isLive={isLive} onLive={setIsLive} onChange={change}>
          {viewOf(state.view).id === 'graph' && (
            <button
              type="button"
              aria-pressed={state.isStacked ?? false}
              onClick={() => change({ isStacked: !state.isStacked })}
            >
              Stacked
            </button>
          )}
        </RangeControls>
      </div>
      <Content
        state={state}
        isExample={isExample}
        runsCount={runsCount}
        refreshMs={isLive && state.endMs === undefined ? refreshMs : undefined}
        onZoom={(fromS, toS) => change({ rangeS: Math.max(1, Math.round(toS - fromS)), endMs: Math.round(toS) * 1000 })}
      />
      <Connect asked={`${runsCount} ${search}`} />
    </>
  );
}
