// The expressions over time.
import { loadedComponent } from '../../parts/loaded-component.tsx';
import { QueryGraph } from '../../parts/results/query-graph.tsx';
import type { ViewProps } from './view-props.ts';

const NothingFound = loadedComponent(async () => ({ default: (await import('../../loaded-later.ts')).NothingFound }));

export function GraphView({ state, isExample, ...others }: ViewProps) {
  const { expressions, rangeS, endMs, stepS, isStacked = false, showsExemplars = false } = state;
  return (
    <QueryGraph
      expressions={expressions}
      rangeS={rangeS}
      endMs={endMs}
      stepS={stepS}
      isStacked={isStacked}
      showsExemplars={showsExemplars}
      startsWithData={isExample}
      empty={<NothingFound state={state} />}
      {...others}
    />
  );
}
