// A histogram over time: the stronger a cell's colour, the more values fell into its bucket. The pointer, or arrow keys, tell what
// a cell holds. Dragging zooms.
import type { RefObject } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { shortNumber, type Unit } from '../../base/numbers.ts';
import { isDark, zone } from '../../base/settings.ts';
import { formatTime, zoneName } from '../../base/time.ts';
import { type DragSpan, followDrags, fractionOf } from './drag.ts';
import { type Bounds, type HeatRow, largestOf } from './heat.ts';
import { styleColour } from './style-colour.ts';

interface HeatmapProps {
  readonly label: string;
  readonly timesS: readonly number[];
  /** The lowest bucket first. */
  readonly rows: readonly HeatRow[];
  readonly unit: Unit;
  readonly onZoom: (fromS: number, toS: number) => void;
}

interface Cell {
  readonly row: number;
  readonly step: number;
}

const labelPx = 24;
/** Native histograms may have hundreds of buckets, whose rows are then lower than a label. */
const heightPxMax = 480;
const ticksCount = 5;
const scaleFractions = [0.1, 0.25, 0.5, 0.75, 1];
/** So that rare values, the slow requests, can still be seen. */
const shadeOf = (value: number, largest: number): number => (value > 0 ? 0.12 + 0.88 * Math.sqrt(value / largest) : 0);

/** The zero bucket of a native histogram usually ends at ±2⁻¹²⁸. */
const isZero = (bound: number): boolean => Math.abs(bound) < 1e-38;
const boundText = (bound: number, unit: Unit): string => shortNumber(isZero(bound) ? 0 : bound, unit);

const moves: Readonly<Record<string, Cell>> = {
  ArrowLeft: { row: 0, step: -1 },
  ArrowRight: { row: 0, step: 1 },
  ArrowUp: { row: 1, step: 0 },
  ArrowDown: { row: -1, step: 0 },
};

export function Heatmap({ label, timesS, rows, unit, onZoom }: HeatmapProps) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [cell, setCell] = useState<Cell>();
  const stepsCount = timesS.length;
  const rowPx = Math.max(1, Math.min(labelPx, Math.floor(heightPxMax / rows.length)));
  const rowsPerLabel = Math.ceil(labelPx / rowPx);
  const labelled = rows
    .toReversed()
    .filter((_, index) => index % rowsPerLabel === 0 && index + rowsPerLabel <= rows.length);
  const largest = useMemo(() => largestOf(rows), [rows]);
  useEffect(() => {
    if (canvas.current) draw(canvas.current, rows, stepsCount, largest);
  }, [rows, stepsCount, isDark.value]);
  const choose = ({ row, step }: Cell): void =>
    setCell({
      row: Math.max(0, Math.min(rows.length - 1, row)),
      step: Math.max(0, Math.min(stepsCount - 1, step)),
    });
  const stepAt = (share: number): number => Math.min(stepsCount - 1, Math.floor(share * stepsCount));
  const point = (event: PointerEvent & { readonly currentTarget: Element }): void =>
    choose({
      row: rows.length - 1 - Math.floor(event.offsetY / rowPx),
      step: stepAt(fractionOf(event.currentTarget, event)),
    });
  const dragged = useDragged(canvas, (span) => {
    const [fromS = 0, toS = 0] = span.map((share) => timesS[stepAt(share)]);
    if (fromS < toS) onZoom(fromS, toS);
  });
  const ticks = Array.from(
    { length: ticksCount },
    (_, tick) => timesS[Math.floor((tick * (stepsCount - 1)) / (ticksCount - 1))],
  );
  return (
    <figure class="heatmap">
      <ol class="heatmap-bounds" aria-hidden="true">
        {labelled.map(({ upTo }) => (
          <li key={upTo} style={{ height: `${rowsPerLabel * rowPx}px` }}>
            {upTo === Infinity ? 'more' : `≤ ${boundText(upTo, unit)}`}
          </li>
        ))}
      </ol>
      <div class="heatmap-cells">
        <canvas
          ref={canvas}
          width={stepsCount}
          height={rows.length}
          style={{ height: `${rows.length * rowPx}px` }}
          role="img"
          aria-label={`${label}. Arrow keys move from cell to cell.`}
          tabIndex={0}
          onPointerDown={point}
          onPointerMove={point}
          // A finger leaves at the end of each tap, and its cell must stay.
          onPointerLeave={({ pointerType }) => pointerType !== 'touch' && setCell(undefined)}
          onKeyDown={(event) => {
            const move = moves[event.key];
            if (!move) return;
            event.preventDefault();
            const from = cell ?? { row: 0, step: stepsCount };
            choose({ row: from.row + move.row, step: from.step + move.step });
          }}
        />
        {dragged && (
          <div class="heatmap-drag" style={{ left: `${100 * dragged[0]}%`, right: `${100 * (1 - dragged[1])}%` }} />
        )}
      </div>
      <p class="heatmap-times" aria-hidden="true">
        {[...new Set(ticks)].map((timeS = 0) => (
          <span key={timeS}>{formatTime(timeS * 1000, zone.value).slice(5, 16)}</span>
        ))}
      </p>
      <figcaption>
        <Scale largest={largest} />
        <p>
          <span class="quiet-text">Times are in {zoneName(zone.value, (timesS.at(-1) ?? 0) * 1000)}.</span>{' '}
          <span role="status">{cell && textOf(rows[cell.row], timesS[cell.step], cell.step, unit)}</span>
        </p>
      </figcaption>
    </figure>
  );
}

/** What a drag over the cells covers, while it lasts. */
function useDragged(cells: RefObject<HTMLElement | null>, onDrop: (span: DragSpan) => void): DragSpan | undefined {
  const [dragged, onSpan] = useState<DragSpan>();
  const latestDrop = useRef(onDrop);
  latestDrop.current = onDrop;
  useEffect(() => {
    if (cells.current)
      followDrags(cells.current, { isWanted: () => true, onSpan, onDrop: (span) => latestDrop.current(span) });
  }, []);
  return dragged;
}

/** Equal steps of colour, each with the value of a cell that has it. */
function Scale({ largest }: { readonly largest: number }) {
  if (largest === 0) return <p class="heatmap-scale">All buckets are empty.</p>;
  const values = scaleFractions.map((fraction) => fraction ** 2 * largest);
  return (
    <ol class="heatmap-scale" aria-label="Scale: the value of a cell by its colour">
      {values.map((value) => (
        <li key={value}>
          <span style={{ opacity: shadeOf(value, largest) }} />
          {shortNumber(value, '', 3)}
        </li>
      ))}
    </ol>
  );
}

function bucketText({ above, upTo }: Bounds, unit: Unit): string {
  if (isZero(above) && isZero(upTo)) return shortNumber(0, unit);
  const bounds = [
    above === -Infinity ? '' : `above ${boundText(above, unit)}`,
    upTo === Infinity ? '' : `up to ${boundText(upTo, unit)}`,
  ];
  return bounds.filter(Boolean).join(', ') || 'all values';
}

function textOf(row: HeatRow | undefined, timeS = 0, step: number, unit: Unit): string {
  if (!row) return '';
  const value = row.values[step] ?? NaN;
  const held = Number.isNaN(value) ? 'no histogram' : shortNumber(value, '', 6);
  return `${formatTime(timeS * 1000, zone.value)}, ${bucketText(row.wider.get(step) ?? row, unit)}: ${held}`;
}

/** A pixel for each cell; the browser makes them as large as the place is. */
function draw(canvas: HTMLCanvasElement, rows: readonly HeatRow[], stepsCount: number, largest: number): void {
  const context = canvas.getContext('2d');
  if (!context) return;
  context.clearRect(0, 0, stepsCount, rows.length);
  context.fillStyle = styleColour(canvas.parentElement ?? canvas, '--accent');
  for (const [index, { values }] of rows.entries()) {
    for (const [step, value] of values.entries()) {
      const shade = shadeOf(value, largest);
      if (shade === 0) continue;
      context.globalAlpha = shade;
      context.fillRect(step, rows.length - 1 - index, 1, 1);
    }
  }
}
