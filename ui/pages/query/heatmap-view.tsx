// Histograms over time, as heatmaps.
import { useContext } from 'preact/hooks';
import { unitOf } from '../../base/numbers.ts';
import { timesOf } from '../../base/time-window.ts';
import { formatDuration } from '../../base/time.ts';
import { metricsOf } from '../../parts/editor/selectors.ts';
import { heatRows } from '../../parts/graph/heat.ts';
import { Heatmap } from '../../parts/graph/heatmap.tsx';
import { Notice } from '../../parts/notice.tsx';
import { useRangeRun } from '../../parts/results/range-run.ts';
import { countOf, Result } from '../../parts/results/result.tsx';
import { samplesOf, seriesCount } from '../../parts/results/runs.ts';
import { MissesNotice } from '../../parts/steps/misses-notice.tsx';
import { NothingFound } from './nothing-found.tsx';
import { PanelChange, type ViewProps } from './view-props.ts';

const seriesMax = 10_000;

/** The unit of what an expression is about: `rate(request_duration_seconds_bucket[5m])` counts seconds. */
const unitWithin = (expression: string) => unitOf(metricsOf(expression)[0] ?? '');

export default function HeatmapView({ state, runsCount, refreshMs, onZoom }: ViewProps) {
  const change = useContext(PanelChange);
  const loaded = useRangeRun({ ...state, runsCount, refreshMs, isPlain: true }, seriesMax);
  return (
    <Result
      loaded={loaded}
      summary={({ outcomes }) => countOf(seriesCount(outcomes), 'series')}
      detail={({ frame }) => `with a step of ${formatDuration(frame.stepS)}`}
      empty={<NothingFound state={state} />}
      whyEmpty={(only) => <NothingFound state={state} only={only} />}
      notice={(run) => <MissesNotice run={run} onRun={(expressions) => change({ expressions })} />}
      samplesOf={samplesOf}
    >
      {({ frame, outcomes }) =>
        outcomes.map(({ expression, badge, series }) => {
          if (series.length === 0) return null;
          const timesS = timesOf(frame);
          const rows = heatRows(series, frame, timesS.length);
          return (
            <section key={`${badge} ${expression}`}>
              {badge && (
                <h2>
                  <span class="badge">{badge}</span> <code>{expression}</code>
                </h2>
              )}
              {rows.length === 0 ? (
                <Notice kind="info" title="The result has no histogram buckets">
                  A heatmap needs native histograms that have observations, or series with an le label, such as those of
                  sum by (le) (rate(…_bucket[5m])).
                </Notice>
              ) : (
                <Heatmap
                  label={`Heatmap of ${expression}`}
                  timesS={timesS}
                  rows={rows}
                  unit={unitWithin(expression)}
                  onZoom={onZoom}
                />
              )}
            </section>
          );
        })
      }
    </Result>
  );
}
