// The start page: panels of queries, one below the other. What is shown stands in the address, so a link, a bookmark and the browser's Back
// button bring it again.
import { useMemo, useState } from 'preact/hooks';
import { useLocation } from 'wouter-preact';
import { useAddress } from '../../base/address.ts';
import { useTitle } from '../../base/title.ts';
import { emptyPanel, type QueryState, readAddress, writeAddress } from './address.ts';
import { Connect } from './connect.tsx';
import { Panel } from './panel.tsx';

/** Every node stores it for itself from its first second on, and all its series fit one axis. A rate would need a second scrape. */
const example = { expressions: ['up'], rangeS: 300 };

/** What the page knows of a panel beside the address. The `id` keeps its editors with it when another panel is removed. */
interface Slot {
  readonly id: number;
  /** How often it was run again without a change. */
  readonly runsCount: number;
}

export default function QueryPage() {
  const parameters = useAddress();
  const [, navigate] = useLocation();
  const address = useMemo(() => readAddress(parameters), [parameters]);
  // An empty panel of the address may have text that was not run yet, which the example must not replace.
  const isExample = address.length === 1 && !parameters.has('g0.expr');
  const panels = isExample ? address.map((panel) => ({ ...panel, ...example })) : address;
  useTitle((isExample ? '' : panels.flatMap(({ expressions }) => expressions).join(', ')) || 'Query');
  const [knownSlots, setSlots] = useState<readonly Slot[]>([]);
  const freeId = (knownSlots.at(-1)?.id ?? -1) + 1;
  const slotAt = (index: number): Slot => knownSlots[index] ?? { id: freeId + index - knownSlots.length, runsCount: 0 };
  const slots = panels.map((_, index) => slotAt(index));

  const show = (next: readonly QueryState[], replace = false): void =>
    navigate(`/query?${writeAddress(...next)}`, { replace });
  const change = (index: number, changed: QueryState): void => {
    const next = panels.with(index, changed);
    const slot = slotAt(index);
    if (writeAddress(...next) !== writeAddress(...address)) show(next);
    else setSlots(slots.with(index, { ...slot, runsCount: slot.runsCount + 1 }));
  };
  const remove = (index: number): void => {
    setSlots(slots.toSpliced(index, 1));
    show(panels.toSpliced(index, 1));
  };
  return (
    <>
      <h1 class="hidden-text">Query</h1>
      {panels.map((state, index) => (
        <section key={slotAt(index).id} class="panel" aria-label={panels.length > 1 ? `Panel ${index + 1}` : undefined}>
          <Panel
            state={state}
            isExample={isExample}
            runsCount={slotAt(index).runsCount}
            onChange={(changed) => change(index, changed)}
            onFilter={(filter) => show(panels.with(index, { ...state, filter }), true)}
            onAdd={(changed) =>
              show([...panels.with(index, changed), { ...emptyPanel, rangeS: state.rangeS, endMs: state.endMs }])
            }
            onRemove={panels.length > 1 ? () => remove(index) : undefined}
          />
        </section>
      ))}
      <Connect asked={`${slots.map(({ runsCount }) => runsCount).join()} ${parameters}`} />
    </>
  );
}
