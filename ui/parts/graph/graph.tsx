// A graph of series over time, with its legend: every page draws with this one. Dragging zooms; arrow keys move along the samples.
import { type ReadonlySignal, useComputed, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type uPlot from 'uplot';
import { shortNumber, type Unit } from '../../base/numbers.ts';
import { isDark, zone } from '../../base/settings.ts';
import { formatTime } from '../../base/time.ts';
import { SeriesName } from '../series-name.tsx';
import type { BandPainter } from './bands.ts';
import type { Exemplar, ExemplarLayer } from './exemplars.ts';
import { digitsOf, figuresOf } from './figures.ts';
import { type GraphLine, Legend, Swatch } from './legend.tsx';
import { fitPlot, makePlot, plotData, type Pointed } from './plot.ts';
import { stack } from './stack.ts';

export interface GraphProps {
  readonly label: string;
  readonly timesS: readonly number[];
  readonly lines: readonly GraphLine[];
  readonly unit?: Unit;
  readonly isStacked: boolean;
  /** The keys of the lines that are hidden. */
  readonly hidden: ReadonlySet<string>;
  readonly exemplarLayer: ExemplarLayer | undefined;
  readonly drawBands: BandPainter | undefined;
  /** Stands between the plot and the legend. */
  readonly children: ComponentChildren;
  readonly onHide: (hidden: ReadonlySet<string>) => void;
  readonly onZoom: (fromS: number, toS: number) => void;
}

/** Only the plot gets sums: the legend and the tip show the values of each line. */
function drawnOf(lines: readonly GraphLine[], isStacked: boolean, hidden: ReadonlySet<string>) {
  const values = lines.map((line) => line.values);
  const layers = isStacked ? stack(values, (index) => !hidden.has(lines[index]?.key ?? '')) : undefined;
  const bands = lines.map(({ key, band }) => (isStacked || hidden.has(key) ? undefined : band));
  return { layers, bands, lines: layers?.map((layer) => layer.map((slice) => slice?.edge ?? null)) ?? values };
}

export function Graph(props: GraphProps) {
  const { label, timesS, lines, unit = '', isStacked, hidden, exemplarLayer, onHide } = props;
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const pointed = useSignal<Pointed | undefined>(undefined);
  // Changes less often, and is what every row of the legend shows.
  const pointedIndex = useComputed(() => pointed.value?.index);
  const identity = lines.map(({ key }) => key).join('\n');
  const data = useMemo(() => ({ timesS, ...drawnOf(lines, isStacked, hidden) }), [timesS, lines, isStacked, hidden]);
  const latest = useRef({ ...props, data });
  latest.current = { ...props, data };
  const [chosen, setChosen] = useState<Exemplar>();
  const chosenText = chosen && exemplarLayer?.describe(chosen);

  useEffect(() => {
    if (!place.current) return undefined;
    const made = makePlot({
      ...data,
      place: place.current,
      isDark: isDark.value,
      zone: zone.value,
      unit,
      layers: () => latest.current.data.layers,
      bands: () => latest.current.data.bands,
      drawBands: (...drawn) => latest.current.drawBands?.(...drawn),
      exemplarLayer: () => latest.current.exemplarLayer,
      onZoom: (fromS, toS) => latest.current.onZoom(fromS, toS),
      onPoint: (point) => {
        pointed.value = point;
      },
    });
    plot.current = made;
    const observer = new ResizeObserver(([entry]) => fitPlot(made, Math.floor(entry?.contentRect.width ?? 0)));
    observer.observe(place.current);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [identity, isDark.value, zone.value, unit, isStacked]);
  useEffect(() => plot.current?.setData(plotData(data)), [data, exemplarLayer]);
  useEffect(() => {
    for (const [index, { key }] of lines.entries()) {
      const show = !hidden.has(key);
      if (plot.current?.series[index + 1]?.show !== show) plot.current?.setSeries(index + 1, { show });
    }
  }, [hidden, identity, isDark.value, zone.value, unit, isStacked]);

  return (
    <figure class="graph">
      <div class="graph-area">
        <div
          ref={place}
          class="graph-plot"
          role="img"
          aria-label={`${label}. Use the arrow keys to move along the samples. The legend shows their values.`}
          tabIndex={0}
          onKeyDown={(event) => moveCursor(event, plot.current)}
          onClickCapture={() => setChosen(pointed.peek()?.exemplar)}
        />
        <Tip timesS={timesS} lines={lines} unit={unit} pointed={pointed} exemplarLayer={exemplarLayer} />
      </div>
      {/* Unlike the tip, it stays, so that the ID of a trace can be copied. */}
      {chosenText && (
        <p class="graph-exemplar" role="status">
          {chosenText}
        </p>
      )}
      {props.children}
      <Legend timesS={timesS} lines={lines} unit={unit} pointed={pointedIndex} hidden={hidden} onHide={onHide} />
    </figure>
  );
}

interface TipProps {
  readonly timesS: readonly number[];
  readonly lines: readonly GraphLine[];
  readonly unit: Unit;
  readonly pointed: ReadonlySignal<Pointed | undefined>;
  readonly exemplarLayer: ExemplarLayer | undefined;
}

/** Beside the pointer: which line is next to it, and its value. */
function Tip({ timesS, lines, unit, pointed, exemplarLayer }: TipProps) {
  const { index = 0, line, exemplar, leftPx = 0, topPx = 0 } = pointed.value ?? {};
  const pointedLine = line === undefined ? undefined : lines[line];
  const value = pointedLine?.values[index];
  const place = {
    class: index > timesS.length / 2 ? 'graph-tip graph-tip-left' : 'graph-tip',
    style: { left: `${leftPx}px`, top: `${topPx}px` },
  };
  const exemplarText = exemplar && exemplarLayer?.describe(exemplar);
  if (exemplarText) return <div {...place}>{exemplarText}</div>;
  if (line === undefined || !pointedLine || typeof value !== 'number') return null;
  const digits = Math.max(6, ...digitsOf([figuresOf(pointedLine)]));
  const textOf = (each: number): string => shortNumber(each, unit, digits);
  const min = pointedLine.band?.mins[index] ?? value;
  const max = pointedLine.band?.maxes[index] ?? value;
  return (
    <div {...place}>
      <Swatch index={line} /> <strong>{textOf(value)}</strong> {min < max && `(${textOf(min)} to ${textOf(max)}) `}
      <span class="quiet-text">{formatTime((timesS[index] ?? 0) * 1000, zone.value)}</span>
      <br />
      <SeriesName labels={pointedLine.labels} fallback={pointedLine.name} isInControl />
    </div>
  );
}

function moveCursor(event: KeyboardEvent, plot: uPlot | undefined): void {
  const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!plot || step === undefined) return;
  event.preventDefault();
  const times = plot.data[0];
  const before = (plot.cursor.left ?? -1) < 0 ? times.length - step : (plot.cursor.idx ?? 0);
  const index = Math.min(times.length - 1, Math.max(0, before + step));
  plot.setCursor({ left: plot.valToPos(times[index] ?? 0, 'x'), top: plot.cursor.top ?? 0 });
}
