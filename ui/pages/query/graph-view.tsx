// The expressions over time.
import { useContext } from 'preact/hooks';
import { loadedComponent } from '../../parts/loaded-component.tsx';
import { QueryGraph } from '../../parts/results/query-graph.tsx';
import { PanelChange, type ViewProps } from './view-props.ts';

const later = () => import('../../loaded-later.ts');
const NothingFound = loadedComponent(async () => ({ default: (await later()).NothingFound }));
const Exemplars = loadedComponent(async () => ({ default: (await later()).Exemplars }));
const Steps = loadedComponent(async () => ({ default: (await later()).Steps }));
const MissesNotice = loadedComponent(async () => ({ default: (await later()).MissesNotice }));

export function GraphView({ state, isExample, runsCount, refreshMs, onZoom }: ViewProps) {
  const { expressions, rangeS, endMs, stepS, isStacked = false, showsExemplars = false, isPlain } = state;
  const change = useContext(PanelChange);
  return (
    <QueryGraph
      expressions={expressions}
      rangeS={rangeS}
      endMs={endMs}
      stepS={stepS}
      isStacked={isStacked}
      Exemplars={showsExemplars ? Exemplars : undefined}
      // The example has steps of a second, and must not add to the first load.
      Steps={isExample ? undefined : Steps}
      notice={(run) => !isExample && <MissesNotice run={run} onRun={(changed) => change({ expressions: changed })} />}
      isPlain={isPlain}
      onPlain={(chosen) => change({ isPlain: chosen })}
      startsWithData={isExample}
      empty={<NothingFound state={state} />}
      whyEmpty={(only) => <NothingFound state={state} only={only} />}
      runsCount={runsCount}
      refreshMs={refreshMs}
      onZoom={onZoom}
    />
  );
}
