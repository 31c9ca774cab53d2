/** Synchronous work that its caller may pause at each `yield`. It must be run to its end, because only then it frees what it holds. */
export type Steps<Result> = Generator<void, Result, void>;

export function runWithoutPause<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
