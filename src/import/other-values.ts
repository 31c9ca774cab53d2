// Counts the samples of an import that are not stored because their time has another value, at the node or in another block.
import { lowerBound } from '../base/index.ts';
import type { Labels, SampleBuffer } from '../model/index.ts';

export interface OtherValues {
  readonly count: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly example: {
    /** As people write it. */
    readonly series: string;
    readonly timeMs: number;
    readonly sent: string;
    readonly stored: string;
  };
}

/** A histogram is given by its count and its sum. */
export type ComparedValue = number | readonly [count: number, sum: number];

/** VictoriaMetrics keeps about twelve digits, and text may have fewer. */
const toleranceFraction = 1e-9;

const areNear = (a: number, b: number): boolean =>
  Object.is(a, b) ||
  (Number.isFinite(a - b) && Math.abs(a - b) <= toleranceFraction * Math.max(Math.abs(a), Math.abs(b)));

function areAlike(a: ComparedValue, b: ComparedValue): boolean {
  if (typeof a === 'number' || typeof b === 'number') return typeof a === typeof b && areNear(a as number, b as number);
  return areNear(a[0], b[0]) && areNear(a[1], b[1]);
}

const valueText = (value: ComparedValue): string =>
  typeof value === 'number' ? String(value) : `a histogram with the count ${value[0]} and the sum ${value[1]}`;

export function together(a: OtherValues | undefined, b: OtherValues | undefined): OtherValues | undefined {
  if (!a || !b) return a ?? b;
  return { ...a, count: a.count + b.count, startMs: Math.min(a.startMs, b.startMs), endMs: Math.max(a.endMs, b.endMs) };
}

/** Adds one sample to `found`, unless its two values agree to nine digits. */
export function withOtherValue(
  found: OtherValues | undefined,
  labels: () => Labels,
  timeMs: number,
  sent: ComparedValue,
  stored: ComparedValue,
): OtherValues | undefined {
  if (areAlike(sent, stored)) return found;
  const example = found?.example ?? {
    series: String(labels()),
    timeMs,
    sent: valueText(sent),
    stored: valueText(stored),
  };
  return together(found, { count: 1, startMs: timeMs, endMs: timeMs, example });
}

/** The samples in which two blocks differ. A merge keeps the larger value. A stale marker that loses is no loss: the series has gone on. */
export function differingValues(a: SampleBuffer, b: SampleBuffer, labels: () => Labels): OtherValues | undefined {
  let found: OtherValues | undefined;
  let at = lowerBound(b.timestampsMs, a.timestampsMs[0] as number, 0, b.count);
  for (let i = 0; i < a.count; i++) {
    const timeMs = a.timestampsMs[i] as number;
    while (at < b.count && (b.timestampsMs[at] as number) < timeMs) at++;
    if (at === b.count || b.timestampsMs[at] !== timeMs || a.values[i] === b.values[at]) continue;
    if (a.isStale(i) || b.isStale(at)) continue;
    const [smaller = NaN, larger = NaN] = Float64Array.of(a.values[i] as number, b.values[at] as number).sort();
    found = withOtherValue(found, labels, timeMs, smaller, larger);
  }
  return found;
}
