// The steps of a range query: as many as a screen can show, at times that stay the same while "now" moves on. Steps are round,
// and counted from midnight UTC. So those of long ranges lie on whole hours, which the node answers from hourly rollups.

export interface TimeWindow {
  readonly startS: number;
  readonly endS: number;
  readonly stepS: number;
}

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

/** `stepS` undefined: chosen by the range; a smaller one than the node answers is widened to a round one. */
export function windowOf(rangeS: number, endS: number, stepS?: number): TimeWindow {
  const usedS = stepS && stepS >= Math.ceil(rangeS / (stepsMax - 1)) ? stepS : stepFor(rangeS, stepS && stepsMax - 1);
  const alignedEndS = Math.floor(endS / usedS) * usedS;
  return { startS: Math.ceil((endS - rangeS) / usedS) * usedS, endS: alignedEndS, stepS: usedS };
}

/** The times of all steps. */
export function timesOf({ startS, endS, stepS }: TimeWindow): number[] {
  const count = Math.floor((endS - startS) / stepS + 1e-9) + 1;
  return Array.from({ length: Math.max(1, count) }, (_, index) => startS + index * stepS);
}
