// Restart points let a reader decode the last minutes of a series without the two hours before. A point is the state of the encoder after
// every 32nd sample in the open chunk of the first run. A series keeps the last two, and readers get the older one, which 32 to 63 samples
// follow. The writer overwrites points, so readers use the copy in an outline (image.ts).
import { allocate, STATE_POINTS } from './generation';
import { RUN_COUNT, RUN_LEADING, RUN_SLAB, RUN_VALUE } from './run';

// Fields of a point. They are those of a run, in the same order.
export const POINT_VALUE: usize = 0;
export const POINT_DELTA: usize = 8;
export const POINT_LAST_OFFSET: usize = 12;
export const POINT_SLAB: usize = 16;
export const POINT_BIT: usize = 20;
export const POINT_BIT_END: usize = 22;
export const POINT_COUNT: usize = 24;
export const POINT_BYTES_BEFORE: usize = 26;
export const POINT_LEADING: usize = 28;
export const POINT_LENGTH: usize = 29;
export const POINT_SIZE: usize = 30;
export const POINT_BYTES: u32 = 32;

export const POINTS_BYTES: u32 = 2 * POINT_BYTES;
const SAMPLES_PER_POINT: u32 = 32;

/** The place of the newest point of a chunk with `count` samples. */
function pointAt(state: usize, count: u32): usize {
  return <usize>load<u32>(state, STATE_POINTS) + ((count / SAMPLES_PER_POINT) & 1) * POINT_BYTES;
}

/** To be called after each sample of the first run. */
export function keepPoint(generation: usize, state: usize): void {
  const count: u32 = load<u16>(state, RUN_COUNT);
  if (count % SAMPLES_PER_POINT != 0) return;
  if (load<u32>(state, STATE_POINTS) == 0) store<u32>(state, <u32>allocate(generation, POINTS_BYTES), STATE_POINTS);
  const point = pointAt(state, count);
  v128.store(point, v128.load(state, RUN_VALUE), POINT_VALUE);
  v128.store(point, v128.load(state, RUN_SLAB), POINT_SLAB);
  store<u32>(point, load<u32>(state, RUN_LEADING), POINT_LEADING);
}

/** Whether an open chunk with so many samples has both points. */
export function hasOlderPoint(count: u32): bool {
  return count >= 2 * SAMPLES_PER_POINT;
}

/** 0 if there is none. */
export function olderPoint(state: usize): usize {
  const count: u32 = load<u16>(state, RUN_COUNT);
  return hasOlderPoint(count) ? pointAt(state, count - SAMPLES_PER_POINT) : 0;
}
