// The legend of a graph: each line with its last, smallest, mean and largest value, the largest line first. While somebody points at
// the graph, the first column has the values at that time.
import type { ReadonlySignal } from '@preact/signals';
import { useMemo, useState } from 'preact/hooks';
import { shortNumber, type Unit } from '../../base/numbers.ts';
import { commonLabels, type Labels, withoutLabels } from '../../base/series.ts';
import { isDark, zone } from '../../base/settings.ts';
import { formatTime, zoneName } from '../../base/time.ts';
import { useGrowth } from '../growth.tsx';
import { SeriesName } from '../series-name.tsx';
import type { Band } from './bands.ts';
import { strokeOf } from './colours.ts';
import { digitsOf, type FigureName, figureNames, type Figures, figuresOf, orderBy, stopIndexOf } from './figures.ts';
import type { PlotValues } from './plot.ts';

export interface GraphLine {
  /** Tells it from the others, also after new samples have come. */
  readonly key: string;
  readonly labels: Labels;
  /** For a line without labels: the expression that it is the result of. */
  readonly name: string;
  /** Tells which expression it belongs to, where there are several. */
  readonly badge?: string | undefined;
  readonly values: PlotValues;
  readonly band?: Band | undefined;
  /** What to say before the time of its last value, if its series is known to have no later sample. */
  readonly ending?: string | undefined;
}

interface LegendProps {
  readonly timesS: readonly number[];
  readonly lines: readonly GraphLine[];
  readonly unit: Unit;
  readonly pointed: ReadonlySignal<number | undefined>;
  readonly hidden: ReadonlySet<string>;
  readonly onHide: (hidden: ReadonlySet<string>) => void;
}

const titles = { last: 'Last', min: 'Min', mean: 'Mean', max: 'Max' } as const;

export function Legend({ timesS, lines, unit, pointed, hidden, onHide }: LegendProps) {
  const common = useMemo(() => commonLabels(lines.map(({ labels }) => labels)), [lines]);
  const figures = useMemo(() => lines.map(figuresOf), [lines]);
  const stops = useMemo(() => lines.map(({ values }) => stopIndexOf(values)), [lines]);
  const digits = useMemo(() => digitsOf(figures), [figures]);
  const [sortedBy, setSortedBy] = useState<FigureName>('last');
  const [drawnCount, end] = useGrowth(lines.length);
  /** A click shows one line alone, and again all; with Ctrl or Shift it hides or shows one. */
  const choose = (key: string, isOne: boolean): void => {
    const others = lines.map((line) => line.key).filter((each) => each !== key);
    const isAlone = !hidden.has(key) && others.every((each) => hidden.has(each));
    if (!isOne) return onHide(new Set(isAlone ? [] : others));
    const next = new Set(hidden);
    if (!next.delete(key)) next.add(key);
    onHide(next);
  };
  const rows = orderBy(sortedBy, figures).flatMap((index) => (lines[index] ? { ...lines[index], index } : []));
  return (
    <figcaption class="legend">
      <Head timesS={timesS} pointed={pointed} sortedBy={sortedBy} onSort={setSortedBy} />
      <ul>
        {rows.slice(0, drawnCount).map(({ key, labels, name, badge, values, ending, index }) => (
          <li key={key}>
            <button
              type="button"
              aria-pressed={!hidden.has(key)}
              title="Click to show only this series. Ctrl-click to hide or show it."
              onClick={(event) => choose(key, event.ctrlKey || event.metaKey || event.shiftKey)}
            >
              <Values values={values} figures={figures[index]} digits={digits[index]} unit={unit} pointed={pointed} />
              <span class="legend-name">
                <Swatch index={index} />
                {badge && <span class="badge">{badge}</span>}
                <span>
                  <SeriesName labels={withoutLabels(labels, common)} fallback={name} isInControl />
                  <Stop timeS={timesS[stops[index] ?? -1]} ending={ending} />
                </span>
              </span>
            </button>
          </li>
        ))}
      </ul>
      {end}
      {Object.keys(common).length > 0 && (
        <p class="legend-common">
          Common labels: <SeriesName labels={common} />
        </p>
      )}
    </figcaption>
  );
}

interface HeadProps extends Pick<LegendProps, 'timesS' | 'pointed'> {
  readonly sortedBy: FigureName;
  readonly onSort: (name: FigureName) => void;
}

function Head({ timesS, pointed, sortedBy, onSort }: HeadProps) {
  const isPointed = pointed.value !== undefined;
  const lastMs = (timesS[pointed.value ?? timesS.length - 1] ?? 0) * 1000;
  return (
    <div class="legend-head">
      <span class="legend-values" role="group" aria-label="Sort the legend">
        {figureNames.map((name) => (
          <button key={name} type="button" aria-pressed={name === sortedBy} onClick={() => onSort(name)}>
            {name === 'last' && isPointed ? 'Value' : titles[name]}
          </button>
        ))}
      </span>
      <span class="legend-times">
        {isPointed ? 'at' : `${formatTime((timesS[0] ?? 0) * 1000, zone.value)} to`}{' '}
        <time>{formatTime(lastMs, zone.value)}</time> {zoneName(zone.value, lastMs)}
      </span>
    </div>
  );
}

interface ValuesProps extends Pick<LegendProps, 'unit' | 'pointed'> {
  readonly values: PlotValues;
  readonly figures: Figures | undefined;
  readonly digits: number | undefined;
}

function Values({ values, figures, digits, unit, pointed }: ValuesProps) {
  const index = pointed.value;
  return (
    <span class="legend-values">
      {figureNames.map((name) => {
        const isPointed = name === 'last' && index !== undefined;
        const value = (isPointed ? values[index] : figures?.[name]) ?? undefined;
        const isCurrent = name === 'last' && (isPointed || figures?.endIndex === undefined);
        return (
          <span key={name} class={isCurrent ? 'legend-value' : 'legend-value quiet-text'} title={value?.toString()}>
            {value === undefined ? '–' : shortNumber(value, unit, digits)}{' '}
          </span>
        );
      })}
    </span>
  );
}

function Stop({ timeS, ending = 'last value' }: Pick<GraphLine, 'ending'> & { readonly timeS: number | undefined }) {
  if (timeS === undefined) return null;
  return (
    <>
      {' '}
      <span class="legend-ended">
        {ending} {formatTime(timeS * 1000, zone.value)}
      </span>
    </>
  );
}

export function Swatch({ index }: { readonly index: number }) {
  const { colour, dash } = strokeOf(index, isDark.value);
  return (
    <svg class="swatch" width="16" height="4" aria-hidden="true">
      <line
        x1="0"
        x2="16"
        y1="2"
        y2="2"
        stroke={colour}
        stroke-width="3"
        stroke-dasharray={dash.map((each) => each / 2).join(' ')}
      />
    </svg>
  );
}
