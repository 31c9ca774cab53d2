// Divides the range of a graph among its steps. The first step and the tail stand for less time than the others.
import { startIncludedS, type TimeWindow } from '../../base/time-window.ts';

/** Steps from `startS` to `endS`, each of which looks back for `rangeS`. */
export interface StepStretch {
  readonly startS: number;
  readonly endS: number;
  readonly rangeS: number;
}

type Frame = TimeWindow & { readonly rangeS: number };

/** One step at the end of the graph, which looks back to its start. */
export function wholeRangeOf({ endS, tailS = endS, rangeS }: Frame): StepStretch {
  return { startS: tailS, endS: tailS, rangeS: rangeS + startIncludedS };
}

export function stretchesOf(frame: Frame): StepStretch[] {
  const { startS, endS, stepS, tailS } = frame;
  const whole = wholeRangeOf(frame);
  return [
    { startS, endS: startS, rangeS: whole.rangeS - (whole.endS - startS) },
    ...(endS > startS ? [{ startS: startS + stepS, endS, rangeS: stepS }] : []),
    ...(tailS === undefined ? [] : [{ startS: tailS, endS: tailS, rangeS: tailS - endS }]),
  ];
}
