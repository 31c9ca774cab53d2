// Sets up uPlot for times on the x axis: 24-hour clock, the chosen time zone, colours of the theme, zoom by dragging.
import uPlot from 'uplot';
import { digitsFor, shortNumber, type Unit } from '../../base/numbers.ts';
import type { TimeZone } from '../../base/time.ts';
import type { BandPainter, DrawnBands } from './bands.ts';
import { strokeOf } from './colours.ts';
import { type DragSpan, followDrags } from './drag.ts';
import type { Exemplar, ExemplarLayer } from './exemplars.ts';
import { areasOf, covers, type Layer } from './stack.ts';
import { styleColour } from './style-colour.ts';

/** One line: a value for each of the graph's times, null where there is none. */
export type PlotValues = readonly (number | null)[];

export interface PlotOptions {
  readonly place: HTMLElement;
  readonly timesS: readonly number[];
  readonly lines: readonly PlotValues[];
  readonly isDark: boolean;
  readonly zone: TimeZone;
  readonly unit: Unit;
  /** The layers of the current data; undefined unless the graph is stacked. */
  layers(): readonly Layer[] | undefined;
  bands(): DrawnBands;
  readonly drawBands: BandPainter;
  exemplarLayer(): ExemplarLayer | undefined;
  onZoom(fromS: number, toS: number): void;
  onPoint(pointed: Pointed | undefined): void;
}

/** What is under the pointer, or under the cursor that keys move. */
export interface Pointed {
  /** The index of the time. */
  readonly index: number;
  /** The line next to it; undefined where there is none at that time. */
  readonly line: number | undefined;
  readonly exemplar: Exemplar | undefined;
  /** In the plot, from its left and top. */
  readonly leftPx: number;
  readonly topPx: number;
}

const day = '{YYYY}-{MM}-{DD}';
const time = '{HH}:{mm}';
/** For each distance of ticks: their text, and what is added where a year, a day or a minute begins (uPlot's columns). */
const tickTexts: uPlot.Axis.Values = [
  [365 * 86_400, '{YYYY}', null, null, null, null, null, null, 1],
  [28 * 86_400, '{MMM}', '\n{YYYY}', null, null, null, null, null, 1],
  [86_400, '{MM}-{DD}', '\n{YYYY}', null, null, null, null, null, 1],
  [60, time, `\n${day}`, null, '\n{MM}-{DD}', null, null, null, 1],
  [1, `${time}:{ss}`, `\n${day}`, null, '\n{MM}-{DD}', null, null, null, 1],
  [0.001, ':{ss}.{fff}', `\n${day} ${time}`, null, `\n{MM}-{DD} ${time}`, null, `\n${time}`, null, 1],
];

const heightPx = (widthPx: number): number => (widthPx < 600 ? 240 : 360);
const digitPx = 7.5;

/** A sample without neighbours makes no line: it is drawn as a point. */
function lonePoints(plot: uPlot, series: number, _isShown: boolean): number[] {
  const isThere = (index: number): boolean => typeof plot.data[series]?.[index] === 'number';
  const indices = plot.data[0].keys();
  return [...indices].filter((index) => isThere(index) && !isThere(index - 1) && !isThere(index + 1));
}

const layerOpacity = 0.35;

function fillLayers(plot: uPlot, layers: readonly Layer[], isDark: boolean): void {
  const { ctx } = plot;
  const leftsPx = Array.from(plot.data[0], (timeS) => plot.valToPos(timeS, 'x', true));
  ctx.save();
  ctx.globalAlpha = layerOpacity;
  for (const [line, layer] of layers.entries()) {
    ctx.fillStyle = strokeOf(line, isDark).colour;
    for (const corners of areasOf(layer)) {
      ctx.beginPath();
      for (const [index, value] of corners) ctx.lineTo(leftsPx[index] ?? 0, plot.valToPos(value, 'y', true));
      ctx.fill();
    }
  }
  ctx.restore();
}

function valueRange(linesMin: number | null, linesMax: number | null, options: PlotOptions): uPlot.Range.MinMax {
  const isStacked = options.layers() !== undefined;
  const others = [
    ...(options.exemplarLayer()?.exemplars.map(({ value }) => value) ?? []),
    ...options.bands().flatMap((band) => (band ? [...band.mins, ...band.maxes] : [])),
  ].filter((value) => value !== null);
  const min = others.reduce((least, value) => Math.min(least, value), linesMin ?? others[0] ?? 0);
  const max = others.reduce((most, value) => Math.max(most, value), linesMax ?? min);
  // uPlot would draw zeros, such as `up == 0`, on an axis up to 100.
  if (!min && !max) return [0, 1];
  // Layers can be compared only if the first one is whole.
  return uPlot.rangeNum(isStacked ? Math.min(min, 0) : min, isStacked ? Math.max(max, 0) : max, 0.1, true);
}

/** uPlot would draw a single time on an axis of years. */
function timeRange({ data }: uPlot, minS: number, maxS: number): uPlot.Range.MinMax {
  return data[0].length === 1 ? [minS - 60, minS + 60] : [minS, maxS];
}

/** uPlot follows only the mouse. */
function selectByFinger(plot: uPlot): void {
  const select = ([from, to]: DragSpan, isDone: boolean): void => {
    const { clientWidth, clientHeight: height } = plot.over;
    plot.setSelect({ left: from * clientWidth, width: (to - from) * clientWidth, top: 0, height }, isDone);
  };
  followDrags(plot.over, {
    isWanted: ({ pointerType }) => pointerType === 'touch',
    onSpan: (span = [0, 0]) => select(span, false),
    onDrop: (span) => select(span, true),
  });
}

export function makePlot(options: PlotOptions): uPlot {
  const { place, zone, unit, isDark, lines } = options;
  const text = styleColour(place, '--text-quiet');
  const grid = { stroke: styleColour(place, '--line'), width: 1 };
  const font = `12px ${getComputedStyle(place).fontFamily}`;
  const series = lines.map((_, index): uPlot.Series => {
    const { colour, dash } = strokeOf(index, isDark);
    const points = { show: true, filter: lonePoints, size: 5, fill: colour } satisfies uPlot.Series.Points;
    return { stroke: colour, width: 1.5, dash: [...dash], points };
  });
  const width = place.clientWidth;
  return new uPlot(
    {
      width,
      height: heightPx(width),
      ...(zone === 'utc' ? { tzDate: (timeS: number) => uPlot.tzDate(new Date(timeS * 1000), 'Etc/UTC') } : {}),
      scales: { x: { range: timeRange }, y: { range: (_plot, min, max) => valueRange(min, max, options) } },
      legend: { show: false },
      series: [{}, ...series],
      axes: [
        { stroke: text, grid, ticks: grid, font, values: tickTexts, space: 72 },
        {
          stroke: text,
          grid,
          ticks: grid,
          font,
          values: (_plot, splits) =>
            splits.map((value) => shortNumber(value, unit, digitsFor(Math.min(...splits), Math.max(...splits)))),
          size: (_plot, values) => 24 + digitPx * Math.max(3, ...(values ?? []).map((value) => value.length)),
        },
      ],
      cursor: { drag: { x: true, y: false, setScale: false }, y: false, points: { size: 7 } },
      hooks: {
        setSelect: [
          (plot) => {
            const { left, width: selectedPx } = plot.select;
            if (selectedPx < 4) return;
            plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
            options.onZoom(plot.posToVal(left, 'x'), plot.posToVal(left + selectedPx, 'x'));
          },
        ],
        init: [selectByFinger],
        setCursor: [(plot) => options.onPoint(pointedIn(plot, options))],
        draw: [(plot) => options.exemplarLayer()?.draw(plot)],
        drawAxes: [
          (plot) => fillLayers(plot, options.layers() ?? [], isDark),
          (plot) => options.drawBands(plot, options.bands(), isDark),
        ],
      },
    },
    plotData(options),
    place,
  );
}

/** Within a band, its line counts as this near. So a peak tells whose it is, and another line can still be pointed at. */
const bandReachPx = 8;

function pointedIn(plot: uPlot, options: PlotOptions): Pointed | undefined {
  const { left = -1, top = 0, idx: index } = plot.cursor;
  if (left < 0 || typeof index !== 'number') return undefined;
  const pointedValue = plot.posToVal(top, 'y');
  let line: number | undefined;
  let leastPx = Infinity;
  for (let series = 1; series < plot.series.length; series++) {
    const value = plot.data[series]?.[index];
    if (typeof value !== 'number' || !plot.series[series]?.show) continue;
    const slice = options.layers()?.[series - 1]?.[index];
    const band = options.bands()[series - 1];
    const isInBand = (band?.mins[index] ?? value) <= pointedValue && pointedValue <= (band?.maxes[index] ?? value);
    const linePx = Math.abs(plot.valToPos(value, 'y') - top);
    const distancePx = slice && covers(slice, pointedValue) ? 0 : isInBand ? Math.min(linePx, bandReachPx) : linePx;
    if (distancePx >= leastPx) continue;
    leastPx = distancePx;
    line = series - 1;
  }
  const { offsetLeft, offsetTop } = plot.over;
  return {
    index,
    line,
    exemplar: options.exemplarLayer()?.near(plot, left, top),
    leftPx: offsetLeft + left,
    topPx: offsetTop + top,
  };
}

export function plotData({ timesS, lines }: Pick<PlotOptions, 'timesS' | 'lines'>): uPlot.AlignedData {
  return [timesS as number[], ...(lines as (number | null)[][])];
}

/** Fits the plot to its place, which has got another width. */
export function fitPlot(plot: uPlot, widthPx: number): void {
  if (widthPx > 0 && widthPx !== plot.width) plot.setSize({ width: widthPx, height: heightPx(widthPx) });
}
