// The type of functions that evaluate a range function at all steps of a series at once (row-functions.ts).
import type { SampleBuffer } from '../../model/index.ts';
import type { Row } from './operator.ts';

/** The windows of all steps in the samples of a series. Both ends of the windows only move forward. */
export interface Windows {
  /** By step: the first index at 2 × step, the exclusive end at 2 × step + 1. The same object means the same timestamps. */
  readonly bounds: Int32Array;
  /** All windows with samples are those from `firstStep` to before `endStep`. */
  readonly firstStep: number;
  readonly endStep: number;
  /** By step: the end of the window, ms. */
  readonly references: Float64Array;
  readonly rangeMs: number;
  /** By step: further samples of the window, which rollups stand for. Usually undefined. */
  readonly omitted: Float64Array | undefined;
}

/**
 * Fills the steps of `row` that may have samples; the others must be empty. Returns false if it cannot handle the series. The caller must
 * then evaluate each window on its own.
 */
export type RowFunction = (row: Row, samples: SampleBuffer, windows: Windows) => boolean;
