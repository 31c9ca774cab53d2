// The sums of an aggregation, with a *slot* for each group and step. They are compensated as in src/promql/functions/kahan.ts. Rows must be
// added in the order of their series, so two numbers at a time are always those of two steps.
import { presenceAt, resultsAt, sumsAt } from './layout';

/** The slots of a group, which are an even number. */
let width: usize = 0;
/** The three columns of the slots lie one after the other: sums f64, compensations f64, and u8 that is 1 if a value was added. */
let slotsCount: usize = 0;

export function beginSums(groupsCount: usize, slotsPerGroup: usize): void {
  width = slotsPerGroup;
  slotsCount = groupsCount * width;
  memory.fill(sumsAt, 0, 17 * slotsCount);
}

/** Adds the steps from `first` to before `end` of the first row. Unless it `isFull`, its presence counts, also one step beside them. */
export function addRow(group: usize, first: usize, end: usize, isFull: bool): void {
  const sums = sumsAt + ((group * width) << 3);
  const compensations = sums + (slotsCount << 3);
  const marks = sumsAt + (slotsCount << 4) + group * width;
  for (let step = first & ~1; step < end; step += 2) {
    const at = step << 3;
    let value = v128.load(at, resultsAt);
    if (isFull) store<u16>(marks + step, 0x0101);
    else {
      const two = <u32>load<u16>(step, presenceAt);
      store<u16>(marks + step, load<u16>(marks + step) | two);
      // To add 0 changes no sum and no compensation.
      value = v128.and(value, i64x2.replace_lane(i64x2.splat(-<i64>(two & 1)), 1, -<i64>((two >> 8) & 1)));
    }
    const sum = v128.load(sums + at);
    const total = f64x2.add(sum, value);
    const isLarger = f64x2.ge(f64x2.abs(sum), f64x2.abs(value));
    const error = f64x2.add(f64x2.sub(v128.bitselect(sum, value, isLarger), total), v128.bitselect(value, sum, isLarger));
    const isInfinite = f64x2.eq(f64x2.abs(total), f64x2.splat(Infinity));
    v128.store(sums + at, total);
    v128.store(compensations + at, v128.andnot(f64x2.add(v128.load(compensations + at), error), isInfinite));
  }
}

/** Replaces the sums by the results. */
export function finishSums(): void {
  const bytes = slotsCount << 3;
  for (let at = sumsAt; at < sumsAt + bytes; at += 16) v128.store(at, f64x2.add(v128.load(at), v128.load(at + bytes)));
}
