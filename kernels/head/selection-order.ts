// Sorts some series in the order of Labels.compare, for a query. It compares their texts, because to rank all pairs of the head first, as
// order.ts does for a flush, would cost more than most selections.
import { PAIR_NAME, PAIR_VALUE, pairAt, SERIES_LABELS_COUNT, SERIES_PAIRS, seriesAt, symbolLength, symbolText } from './registry';

/** A merge sort. `spare` has room for as many references as `refs`. Returns the one of the two that has the result. */
export function sortSelection(refs: usize, spare: usize, count: u32): usize {
  const bytes = <usize>count << 2;
  for (let width: usize = 4; width < bytes; width <<= 1) {
    for (let at: usize = 0; at < bytes; at += width << 1) {
      merge(refs + at, refs + min(at + width, bytes), refs + min(at + (width << 1), bytes), spare + at);
    }
    const merged = spare;
    spare = refs;
    refs = merged;
  }
  return refs;
}

function merge(left: usize, middle: usize, end: usize, target: usize): void {
  let right = middle;
  for (; left < middle || right < end; target += 4) {
    if (right == end || (left < middle && compareSeries(load<u32>(left), load<u32>(right)) < 0)) {
      store<u32>(target, load<u32>(left));
      left += 4;
    } else {
      store<u32>(target, load<u32>(right));
      right += 4;
    }
  }
}

function compareSeries(leftRef: u32, rightRef: u32): i32 {
  const left = seriesAt(leftRef);
  const right = seriesAt(rightRef);
  const leftCount = load<u32>(left, SERIES_LABELS_COUNT);
  const rightCount = load<u32>(right, SERIES_LABELS_COUNT);
  for (let at: usize = 0, end = <usize>min(leftCount, rightCount) << 2; at < end; at += 4) {
    const leftPair = load<u32>(left + at, SERIES_PAIRS);
    const rightPair = load<u32>(right + at, SERIES_PAIRS);
    if (leftPair == rightPair) continue;
    // Each text has one symbol, so pairs with the same name differ in their values.
    const field = load<u32>(pairAt(leftPair), PAIR_NAME) == load<u32>(pairAt(rightPair), PAIR_NAME) ? PAIR_VALUE : PAIR_NAME;
    return compareSymbols(load<u32>(pairAt(leftPair) + field), load<u32>(pairAt(rightPair) + field));
  }
  return <i32>leftCount - <i32>rightCount;
}

function compareSymbols(left: usize, right: usize): i32 {
  const order = memory.compare(symbolText(left), symbolText(right), min(symbolLength(left), symbolLength(right)));
  return order != 0 ? order : <i32>symbolLength(left) - <i32>symbolLength(right);
}
