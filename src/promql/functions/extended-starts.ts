// `rate` and `increase` over extended ranges (extended-range.ts) of counters with start timestamps. A counter was 0 at its start, and this
// is another point for the interpolation. Operations have Prometheus's order (pickOrInterpolateLeft and -Right upstream).
import { firstAfter, interpolate } from './neighbours.ts';
import type { RangeWindow } from './range-window.ts';
import { hasRestarted, hasStartedAfter } from './start-timestamps.ts';

interface Ends {
  readonly startMs: number;
  readonly endMs: number;
  readonly isSmoothed: boolean;
}

interface Point {
  readonly timeMs: number;
  readonly value: number;
  /** 0: not known. */
  readonly startMs: number;
}

/** The increase of a counter in a range. `window`: all samples that the selector reads. Undefined: there is no result. */
export function increaseOfStarted(window: RangeWindow, ends: Ends): number | undefined {
  const { timestampsMs } = window;
  const { startMs, endMs, isSmoothed } = ends;
  const newest = window.end - 1;
  const first = Math.max(window.first, firstAfter(timestampsMs, window.first, newest, startMs) - 1);
  const last = isSmoothed ? firstAfter(timestampsMs, window.first, newest, endMs - 1) : newest;
  const oldest = pointAt(window, first);
  const latest = pointAt(window, last);
  if (latest.timeMs <= startMs) return undefined;
  if (oldest.timeMs > endMs) {
    const hasBegun = beganAfter(window.rangeStartMs, oldest) && !beganAfter(endMs, oldest);
    if (!hasBegun) return undefined;
  }
  const left =
    oldest.timeMs < startMs
      ? leftBetween(oldest, pointAt(window, first + 1), ends)
      : { ...leftmost(oldest, window.rangeStartMs, ends), timeMs: startMs };
  const right = rightEnd(window, last, ends);
  // As in Prometheus, the values before the resets are first added to each other, and then to the result.
  let lost = 0;
  let previous = left;
  const add = (point: Point): void => {
    const { timeMs, value } = point;
    if (value < previous.value || hasRestarted(previous.startMs, previous.timeMs, point.startMs, timeMs)) {
      lost += previous.value;
    }
    previous = point;
  };
  const innerEnd = latest.timeMs >= endMs ? last : last + 1;
  for (let i = oldest.timeMs <= startMs ? first + 1 : first; i < innerEnd; i++) add(pointAt(window, i));
  add(right);
  return right.value - left.value + lost;
}

function pointAt({ timestampsMs, values, startsMs }: RangeWindow, index: number): Point {
  return {
    timeMs: timestampsMs[index] as number,
    value: values[index] as number,
    startMs: startsMs?.[index] ?? 0,
  };
}

function beganAfter(timeMs: number, point: Point): boolean {
  return hasStartedAfter(timeMs, point.startMs, point.timeMs);
}

/** The start of the counter of a point, where its value was 0. */
function beginning({ startMs }: Point): Point {
  return { timeMs: startMs, value: 0, startMs };
}

/** The start timestamp of a point, or 0 (not known) if it is after `timeMs`. */
function startUpTo(timeMs: number, { startMs }: Point): number {
  return startMs > timeMs ? 0 : startMs;
}

function valueBetween(left: Point, right: Point, timeMs: number): number {
  const leftValue = right.value < left.value ? 0 : left.value;
  return interpolate(left.timeMs, leftValue, right.timeMs, right.value, timeMs);
}

/** The value at an end of the range that is before all points. `readFromMs`: starts before this time are ignored. */
function valueBefore(point: Point, readFromMs: number, timeMs: number, isSmoothed: boolean): number {
  if (!beganAfter(readFromMs, point)) return point.value;
  return isSmoothed && !beganAfter(timeMs, point) ? valueBetween(beginning(point), point, timeMs) : 0;
}

/** The value at the start of the range, if no point is before it. */
function leftmost(point: Point, readFromMs: number, { startMs, isSmoothed }: Ends): Omit<Point, 'timeMs'> {
  if (point.timeMs === startMs) return point;
  return { value: valueBefore(point, readFromMs, startMs, isSmoothed), startMs: startUpTo(startMs, point) };
}

/** The value at the start of the range, if it is between two points. */
function leftBetween(before: Point, after: Point, { startMs: timeMs, isSmoothed }: Ends): Point {
  let from = before;
  let to = after;
  let startMs = startUpTo(timeMs, before);
  if (beganAfter(timeMs, after)) to = beginning(after);
  else if (hasRestarted(before.startMs, before.timeMs, after.startMs, after.timeMs)) {
    from = beginning(after);
    startMs = after.startMs;
  }
  return { timeMs, value: isSmoothed ? valueBetween(from, to, timeMs) : from.value, startMs };
}

function rightEnd(window: RangeWindow, last: number, { endMs: timeMs, isSmoothed }: Ends): Point {
  const point = pointAt(window, last);
  const startMs = startUpTo(timeMs, point);
  if (point.timeMs <= timeMs) return { timeMs, value: point.value, startMs };
  if (last === window.first) {
    return { timeMs, value: valueBefore(point, window.rangeStartMs, timeMs, isSmoothed), startMs };
  }
  const before = pointAt(window, last - 1);
  if (beganAfter(timeMs, point)) {
    const value = isSmoothed ? valueBetween(before, beginning(point), timeMs) : before.value;
    return { timeMs, value, startMs: before.startMs };
  }
  const hasBegunBetween = hasRestarted(before.startMs, before.timeMs, point.startMs, point.timeMs);
  const from = hasBegunBetween ? beginning(point) : before;
  return { timeMs, value: isSmoothed ? valueBetween(from, point, timeMs) : from.value, startMs };
}
