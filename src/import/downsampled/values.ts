// Invents the values of one downsampled window, as many as it had. They keep its minimum and maximum, and no value leaves that range. A
// gauge also keeps its sum, and a counter its increase. Whole numbers stay whole, so that `up == 0` keeps its duration.
import type { CounterWindow } from './floats.ts';

export interface WindowTotals {
  readonly count: number;
  readonly sum: number;
  readonly minimum: number;
  readonly maximum: number;
}

/** Each value of a ramp is off by at most this fraction of a step. Few digits compress far better than all. */
const roundingFraction = 1 / 100;
const decimalsMax = 15;

export function gaugeValues({ count, sum, minimum, maximum }: WindowTotals): number[] {
  // Thanos leaves its extremes as they began if no value was a number.
  if (!(minimum <= maximum)) return Array.from({ length: count }, () => NaN);
  if (count < 3) return [minimum, maximum].slice(0, count);
  const othersCount = count - 2;
  const rest = sum - minimum - maximum;
  const isWhole = [sum, minimum, maximum].every(Number.isSafeInteger);
  let base = Math.min(maximum, Math.max(minimum, isWhole ? Math.floor(rest / othersCount) : rest / othersCount));
  if (Number.isNaN(base) && !Number.isNaN(sum)) base = Number.isFinite(minimum) ? minimum : maximum;
  const raisedCount = isWhole && base < maximum ? rest - base * othersCount : 0;
  const values: number[] = [];
  for (let i = 0; i < othersCount; i++) {
    if (i === othersCount >> 1) values.push(minimum, maximum);
    values.push(i < othersCount - raisedCount ? base : base + 1);
  }
  return values;
}

/** Rises from `first` to `last`. A single value is `last`. */
function ramp(first: number, last: number, length: number): number[] {
  const step = (last - first) / (length - 1);
  let scale = 1;
  const isExact = (value: number): boolean => Math.round(value * scale) / scale === value;
  const isFineEnough = (): boolean => (isExact(first) && isExact(last)) || scale * step * roundingFraction >= 1;
  for (let decimals = 0; decimals < decimalsMax && !isFineEnough(); decimals++) scale *= 10;
  const values: number[] = [];
  for (let i = 0; i < length - 1; i++)
    values.push(i === 0 ? first : Math.min(last, Math.max(first, Math.round((first + step * i) * scale) / scale)));
  if (length > 0) values.push(last);
  return values;
}

/** Peaks of at most `maximum` that add up to `total`, the highest first. */
function peaksOf(total: number, maximum: number, countMax: number, beginsAtMaximum: boolean, slack: number): number[] {
  if (!(total > slack) || countMax < 1) return [];
  if (beginsAtMaximum) return [maximum, ...peaksOf(total - maximum, maximum, countMax - 1, false, slack)];
  const length = Math.min(countMax, Math.ceil((total - slack) / maximum));
  const base = Number.isInteger(total) ? Math.floor(total / length) : total / length;
  const raisedCount = Number.isInteger(total) ? total - base * length : 0;
  return Array.from({ length }, (_, i) => Math.min(maximum, base + Number(i < raisedCount)));
}

/** The sum of the values from which a counter falls. */
export const peaksIn = (from: number, values: readonly number[]): number =>
  values.reduce((sum, value, i) => (value < (values[i - 1] ?? from) ? sum + (values[i - 1] ?? from) : sum), 0);

/**
 * increase = last value − value before + the peaks before resets. The aggregates tell neither whether the first reset lay before the
 * window, nor whether the maximum was a peak. So each shape is tried, and the simplest with the best increase wins. `beginsAtFrom`: the
 * window is the first of its chunk, so `from` is its own first value.
 */
export function counterValues(totals: WindowTotals, window: CounterWindow, beginsAtFrom: boolean): number[] {
  const { count, minimum, maximum } = totals;
  const { from, peaksSum, slack } = window;
  const rising = ramp(minimum, maximum, count);
  if (peaksSum === 0) return rising;
  const to = window.to > maximum - slack ? maximum : Math.max(minimum, window.to);
  const shapeOf = (lead: readonly number[], inside: number, beginsAtMaximum: boolean): number[] => {
    const all = peaksOf(inside, maximum, count >> 1, beginsAtMaximum, slack);
    // A first peak that rounding has put below the value before it would be a further fall.
    const peaks = all.map((peak) =>
      Math.abs(peak - from) <= slack && from <= maximum && peak < maximum ? from : peak,
    );
    const falls = peaks.flatMap((peak, i) =>
      (peaks[i + 1] ?? minimum) < peak ? peak : peak > minimum ? [peak, minimum] : [],
    );
    return [...lead, ...falls, ...ramp(minimum, to, count - lead.length - falls.length)];
  };
  const leads = beginsAtFrom ? [[from], [from, minimum]] : [[], [minimum]];
  const shapes = [peaksSum - from, peaksSum].flatMap((inside) =>
    leads.flatMap((lead) => [shapeOf(lead, inside, true), shapeOf(lead, inside, false)]),
  );
  const errorOf = (values: readonly number[]): number =>
    Math.abs(peaksIn(from, values) - peaksSum) +
    Math.abs((values.at(-1) as number) - to) +
    (beginsAtFrom ? Math.abs((values[0] as number) - from) : 0);
  const fallsIn = (values: readonly number[]): number =>
    values.filter((value, i) => value < (values[i - 1] ?? from)).length;
  const isBetter = (a: readonly number[], b: readonly number[]): boolean =>
    Math.abs(errorOf(a) - errorOf(b)) > slack ? errorOf(a) < errorOf(b) : fallsIn(a) < fallsIn(b);
  const isInRange = (value: number): boolean => value >= minimum && value <= maximum;
  const fits = (values: readonly number[]): boolean =>
    values.length === count && values.includes(minimum) && values.includes(maximum) && values.every(isInRange);
  return shapes.filter(fits).reduce((best, each) => (isBetter(each, best) ? each : best), rising);
}
