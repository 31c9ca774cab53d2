// The start page: panels of queries, one below the other. What is shown stands in the address, so a link, a bookmark and the browser's Back
// button bring it again.
import { useMemo, useState } from 'preact/hooks';
import { useLocation, useSearch } from 'wouter-preact';
import { useTitle } from '../../base/title.ts';
import { emptyPanel, type QueryState, readAddress, writeAddress } from './address.ts';
import { Connect } from './connect.tsx';
import { Panel } from './panel.tsx';

/** Every node stores it for itself from its first second on, and all its series fit one axis. A rate would need a second scrape. */
const example = { expressions: ['up'], rangeS: 300 };

export default function QueryPage() {
  const search = useSearch();
  const [, navigate] = useLocation();
  const address = useMemo(() => readAddress(search), [search]);
  const isExample = address.length === 1 && address[0]?.expressions.length === 0;
  const panels = isExample ? address.map((panel) => ({ ...panel, ...example })) : address;
  useTitle(isExample ? 'Query' : panels.flatMap(({ expressions }) => expressions).join(', '));
  /** By panel: how often it was run again without a change. */
  const [runsCounts, setRunsCounts] = useState<readonly number[]>([]);

  const show = (next: readonly QueryState[]): void => navigate(`/query?${writeAddress(...next)}`);
  const change = (index: number, changed: QueryState): void => {
    const next = panels.with(index, changed);
    if (writeAddress(...next) !== writeAddress(...address)) show(next);
    else setRunsCounts(panels.map((_, each) => (runsCounts[each] ?? 0) + Number(each === index)));
  };
  return (
    <>
      <h1 class="hidden-text">Query</h1>
      {panels.map((state, index) => (
        <section key={index} class="panel" aria-label={panels.length > 1 ? `Panel ${index + 1}` : undefined}>
          <Panel
            state={state}
            isExample={isExample}
            runsCount={runsCounts[index] ?? 0}
            onChange={(changed) => change(index, changed)}
            onAdd={(changed) =>
              show([...panels.with(index, changed), { ...emptyPanel, rangeS: state.rangeS, endMs: state.endMs }])
            }
            onRemove={panels.length > 1 ? () => show(panels.toSpliced(index, 1)) : undefined}
          />
        </section>
      ))}
      <Connect asked={`${runsCounts.join()} ${search}`} />
    </>
  );
}
