// The input of range functions: some samples of one series, as columns, without stale markers.

/**
 * Each operator reuses one object. A function reads the samples `first` ≤ i < `end`, in time order, and returns a value. If it has no
 * result, it sets `absent`, and its return value is ignored. It must not keep a reference to the arrays.
 */
export interface RangeWindow {
  timestampsMs: Float64Array;
  values: Float64Array;
  first: number;
  /** Exclusive. A window has at least one sample, unless there are histograms beside the floats. */
  end: number;
  /** Further samples of the window, which rollups stand for (plan/rollup-windows.ts names the functions that may get any). */
  omittedCount?: number;
  /** The window is (rangeStartMs, rangeEndMs], left-open as in Prometheus 3. */
  rangeStartMs: number;
  rangeEndMs: number;
  /** Evaluation time of the step, ms (differs from rangeEndMs by offset and `@`). */
  stepMs: number;
  absent: boolean;
  /** The start timestamp of each sample, ms; 0: not known. Undefined, as usual: the query or the series has none. */
  startsMs?: Float64Array | undefined;
  /** A function sets it if start timestamps contradict each other. */
  hasOverlap?: boolean;
}

/** `parameters`: the scalar arguments at this step, in their order. */
export type RangeFunction = (window: RangeWindow, parameters: Float64Array) => number;

/** Marks that a function has no result for this window. */
export function absent(window: RangeWindow): number {
  window.absent = true;
  return 0;
}
