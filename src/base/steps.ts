/** Synchronous work that its caller may pause at each `yield`. It must be run to its end, because only then it frees what it holds. */
export type Steps<Result> = Generator<void, Result, void>;

export function runWithoutPause<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Calls `check` before each step. If that throws, the steps end, and close what they have opened. */
export function* checked<Result>(steps: Steps<Result>, check: () => void): Steps<Result> {
  try {
    for (;;) {
      check();
      const step = steps.next();
      if (step.done) return step.value;
      yield;
    }
  } finally {
    steps.return(undefined as Result);
  }
}

/** The same steps, without the numbers that they yield. */
export function* uncounted<Result>(steps: Generator<number, Result, undefined>): Steps<Result> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    yield;
  }
}
