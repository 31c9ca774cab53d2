// Bands on a plot: for each step a bar from its minimum to its maximum. A polygon would narrow the peak of one step to a hair.
import type uPlot from 'uplot';
import type { Band, DrawnBands } from '../graph/bands.ts';
import { strokeOf } from '../graph/colours.ts';
import { styleColour } from '../graph/style-colour.ts';

/** More bands would hide each other, so one grey band then spans them all. */
export const bandsMax = 4;
const opacity = 0.3;
/** A narrower bar would look like a line of the grid. */
const barMinPx = 3;

type Bounds = Pick<Band, 'mins' | 'maxes'>;

function hullOf(bands: readonly Band[]): Bounds {
  const extremes = (side: keyof Bounds, pick: (...values: number[]) => number) =>
    (bands[0]?.[side] ?? []).map((_, index) => {
      const values = bands.flatMap((band) => band[side][index] ?? []);
      return values.length > 0 ? pick(...values) : null;
    });
  return { mins: extremes('mins', Math.min), maxes: extremes('maxes', Math.max) };
}

function fillBars(plot: uPlot, { mins, maxes }: Bounds, colour: string): void {
  const { ctx } = plot;
  const centresPx = Array.from(plot.data[0], (timeS) => plot.valToPos(timeS, 'x', true));
  // One path, so that bars which overlap are no darker than the others.
  ctx.beginPath();
  for (const [index, centrePx] of centresPx.entries()) {
    const min = mins[index];
    const max = maxes[index];
    if (typeof min !== 'number' || typeof max !== 'number') continue;
    const leftPx = Math.round((centrePx + (centresPx[index - 1] ?? centrePx)) / 2);
    const rightPx = Math.round((centrePx + (centresPx[index + 1] ?? centrePx)) / 2);
    const topPx = plot.valToPos(max, 'y', true);
    const widthPx = Math.max(rightPx - leftPx, barMinPx * devicePixelRatio);
    ctx.rect(leftPx, topPx, widthPx, plot.valToPos(min, 'y', true) - topPx);
  }
  ctx.fillStyle = colour;
  ctx.fill();
}

export function drawBands(plot: uPlot, bands: DrawnBands, isDark: boolean): void {
  const drawn = bands.filter((band) => band !== undefined);
  plot.ctx.save();
  plot.ctx.globalAlpha = opacity;
  if (drawn.length > bandsMax) fillBars(plot, hullOf(drawn), styleColour(plot.root, '--text-quiet'));
  else for (const [line, band] of bands.entries()) if (band) fillBars(plot, band, strokeOf(line, isDark).colour);
  plot.ctx.restore();
}
