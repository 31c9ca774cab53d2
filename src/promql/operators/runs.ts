// Sets of steps, written as runs of consecutive steps. A set needs memory for its runs, however long the grid is. The values at
// the steps of a set are *packed* if they follow each other in an array, without room for other steps.

/** For each run, its first step and the step after its last one. Ascending; runs are not empty, and do not touch. */
export type StepRuns = readonly number[];

/** Below this length, a loop is faster than a call of `fill` or `set`. */
const longRunSteps = 32;

/** Appends the steps from `first` to before `end`, which must come after all steps of `runs`. */
export function appendRun(runs: number[], first: number, end: number): void {
  if (runs.length > 0 && runs[runs.length - 1] === first) runs[runs.length - 1] = end;
  else runs.push(first, end);
}

export function forEachRun(runs: StepRuns, visit: (first: number, end: number) => void): void {
  for (let i = 0; i < runs.length; i += 2) visit(runs[i] as number, runs[i + 1] as number);
}

/** The steps at which `presence` is 1. */
export function runsOf(presence: Uint8Array): StepRuns {
  const first = presence.indexOf(1);
  const end = presence.lastIndexOf(1) + 1;
  if (end === 0) return [];
  // The loops have no branch on a mark, because the CPU cannot predict the marks that a filter leaves.
  let boundsCount = 2;
  for (let step = first + 1; step < end; step++)
    boundsCount += (presence[step] as number) ^ (presence[step - 1] as number);
  const runs = Array<number>(boundsCount);
  for (let step = first, next = 0; step < end; step++) {
    runs[next] = step;
    next += (presence[step] as number) ^ (next & 1);
  }
  runs[boundsCount - 1] = end;
  return runs;
}

export function stepsIn(runs: StepRuns): number[] {
  const steps: number[] = [];
  forEachRun(runs, (first, end) => {
    for (let step = first; step < end; step++) steps.push(step);
  });
  return steps;
}

export function stepsCountOf(runs: StepRuns): number {
  let count = 0;
  forEachRun(runs, (first, end) => (count += end - first));
  return count;
}

/** For QueryControl.addBytes. */
export function runsBytes(runs: StepRuns): number {
  return 8 * runs.length;
}

export const unionOf = (a: StepRuns, b: StepRuns): StepRuns =>
  a.length === 0 ? b : combined(a, b, (inA, inB) => inA | inB);
export const intersectionOf = (a: StepRuns, b: StepRuns): StepRuns => combined(a, b, (inA, inB) => inA & inB);
export const differenceOf = (a: StepRuns, b: StepRuns): StepRuns => combined(a, b, (inA, inB) => inA & ~inB);

function combined(a: StepRuns, b: StepRuns, inResult: (inA: number, inB: number) => number): StepRuns {
  const runs: number[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const step = j === b.length || (i < a.length && (a[i] as number) < (b[j] as number)) ? a[i] : b[j];
    if (a[i] === step) i++;
    if (b[j] === step) j++;
    // After an odd number of bounds, a run is open.
    if (inResult(i & 1, j & 1) !== (runs.length & 1)) runs.push(step as number);
  }
  return runs;
}

/** The indexes that the steps of `subset` have among the packed values of `all`. */
export function positionsIn(all: StepRuns, subset: StepRuns): StepRuns {
  const positions: number[] = [];
  let run = 0;
  let skippedCount = all[0] ?? 0;
  forEachRun(subset, (first, end) => {
    for (; (all[run + 1] as number) < end; run += 2)
      skippedCount += (all[run + 2] as number) - (all[run + 1] as number);
    appendRun(positions, first - skippedCount, end - skippedCount);
  });
  return positions;
}

/** Writes `mark` at the steps of `runs`, and its opposite at all others. */
export function markRuns(runs: StepRuns, mark: 0 | 1, into: Uint8Array): void {
  if ((runs.length / 2) * longRunSteps < into.length) {
    into.fill(1 - mark);
    forEachRun(runs, (first, end) => into.fill(mark, first, end));
    return;
  }
  // A filter can leave many short runs, whose ends the CPU cannot predict. So this notes the bounds, and flips the mark at each.
  into.fill(0);
  for (const bound of runs) if (bound < into.length) into[bound] = 1;
  for (let step = 0, current = 1 - mark; step < into.length; step++) into[step] = current ^= into[step] as number;
}

/** The values at the steps of `runs`, one after the other. */
export function gather(
  runs: StepRuns,
  byStep: Float64Array,
  packed: Float64Array = new Float64Array(stepsCountOf(runs)),
): Float64Array {
  let at = 0;
  forEachRun(runs, (first, end) => {
    copyValues(byStep, first, packed, at, end - first);
    at += end - first;
  });
  return packed;
}

/** The inverse of `gather`. Other steps keep their values. */
export function scatter(runs: StepRuns, packed: Float64Array, byStep: Float64Array): void {
  let at = 0;
  forEachRun(runs, (first, end) => {
    copyValues(packed, at, byStep, first, end - first);
    at += end - first;
  });
}

export function copyValues(from: Float64Array, fromAt: number, to: Float64Array, toAt: number, count: number): void {
  if (count < longRunSteps) for (let i = 0; i < count; i++) to[toAt + i] = from[fromAt + i] as number;
  else to.set(count === from.length ? from : from.subarray(fromAt, fromAt + count), toAt);
}
