// Exemplars as diamonds on a plot, each in the colour of its line.
import type uPlot from 'uplot';
import { strokeOf } from '../graph/colours.ts';
import type { Exemplar } from '../graph/exemplars.ts';
import { styleColour } from '../graph/style-colour.ts';

const radiusPx = 5;
/** The pointer need not hit a diamond exactly. */
const reachPx = 8;

export function drawExemplars(plot: uPlot, exemplars: readonly Exemplar[], isDark: boolean): void {
  const { ctx } = plot;
  const radius = radiusPx * devicePixelRatio;
  // There may be 100,000, most of which would cover each other.
  const taken = new Set<number>();
  ctx.save();
  Object.assign(ctx, { strokeStyle: styleColour(plot.root, '--page'), lineWidth: devicePixelRatio });
  ctx.setLineDash([]);
  for (const { timeS, value, line } of exemplars) {
    const x = plot.valToPos(timeS, 'x', true);
    const y = plot.valToPos(value, 'y', true);
    const cell = Math.round(x / radius) * 2 ** 16 + Math.round(y / radius);
    if (taken.has(cell)) continue;
    taken.add(cell);
    ctx.fillStyle = strokeOf(line, isDark).colour;
    ctx.beginPath();
    for (const [across, down] of [
      [1, 0],
      [0, 1],
      [-1, 0],
      [0, -1],
    ] as const)
      ctx.lineTo(x + across * radius, y + down * radius);
    ctx.closePath();
    ctx.fill();
    ctx.stroke();
  }
  ctx.restore();
}

export function exemplarNear(
  plot: uPlot,
  exemplars: readonly Exemplar[],
  leftPx: number,
  topPx: number,
): Exemplar | undefined {
  let nearest: Exemplar | undefined = undefined;
  let leastPx: number = reachPx;
  for (const each of exemplars) {
    const distancePx = Math.hypot(plot.valToPos(each.timeS, 'x') - leftPx, plot.valToPos(each.value, 'y') - topPx);
    if (distancePx < leastPx) [nearest, leastPx] = [each, distancePx];
  }
  return nearest;
}
