// The steps of a range query: as many as a screen can show, at times that stay the same while "now" moves on. Steps are round,
// and counted from midnight UTC. So those of long ranges lie on whole hours, which the node answers from hourly rollups.
// The last round step may be hours before the end of the range, so the end is evaluated too, as the tail.

export interface TimeWindow {
  readonly startS: number;
  readonly endS: number;
  readonly stepS: number;
  /** The end of the range, if it lies after the last step. */
  readonly tailS?: number;
}

/** A range of PromQL leaves out its start. With this much more it has it, as people expect of a range from midnight. */
export const startIncludedS = 0.001;

const stepsWanted = 300;
/** What a node answers at most. */
const stepsMax = 11_000;
const roundStepsS = [
  1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200, 86_400, 172_800, 604_800,
];

export function stepFor(rangeS: number, stepsCount = stepsWanted): number {
  const wantedS = rangeS / stepsCount;
  return roundStepsS.find((stepS) => stepS >= wantedS) ?? Math.ceil(wantedS / 604_800) * 604_800;
}

/** Times of the API are whole milliseconds. */
const isLater = (timeS: number, thanS: number): boolean => timeS - thanS > 0.000_5;

/** `stepS` undefined: chosen by the range; a smaller one than the node answers is widened to a round one. */
export function windowOf(rangeS: number, endS: number, stepS?: number): TimeWindow {
  const usedS = stepS && stepS >= Math.ceil(rangeS / (stepsMax - 1)) ? stepS : stepFor(rangeS, stepS && stepsMax - 1);
  const steps = { startS: Math.ceil((endS - rangeS) / usedS) * usedS, endS: Math.floor(endS / usedS) * usedS };
  // A range that is shorter than a step may have no round one.
  if (steps.startS > steps.endS) return { startS: endS, endS, stepS: usedS };
  return { ...steps, stepS: usedS, ...(isLater(endS, steps.endS) && { tailS: endS }) };
}

/** As `windowOf`, but with steps that are counted back from the end, so that there is no tail. */
export function windowEndingAt(rangeS: number, endS: number, stepS?: number): TimeWindow {
  const usedS = windowOf(rangeS, endS, stepS).stepS;
  return { startS: endS - Math.floor(rangeS / usedS) * usedS, endS, stepS: usedS };
}

/** The index of a result's time in `timesOf`. */
export const stepAt = ({ startS, endS, stepS }: TimeWindow, timeS: number): number =>
  Math.round((Math.min(timeS, endS) - startS) / stepS) + Number(isLater(timeS, endS));

/** The times of all steps, and of the tail. */
export function timesOf(window: TimeWindow): number[] {
  const { startS, endS, stepS, tailS } = window;
  const steps = Array.from({ length: stepAt(window, endS) + 1 }, (_, index) => startS + index * stepS);
  return tailS === undefined ? steps : [...steps, tailS];
}

/** Widens a span to all the time that its steps stand for. A step is drawn at its end, so its peak may be a whole step earlier. */
export function wholeSteps(window: TimeWindow, fromS: number, toS: number): readonly [fromS: number, toS: number] {
  const timesS = timesOf(window);
  const nearest = (timeS: number): number =>
    timesS.findLastIndex((each, index) => timeS >= (each + (timesS[index - 1] ?? -Infinity)) / 2);
  return [timesS[nearest(fromS) - 1] ?? window.startS - window.stepS, timesS[nearest(toS)] ?? toS];
}
