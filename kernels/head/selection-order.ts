// Sorts some series in the order of Labels.compare, for a query. To rank all pairs of the head first, as order.ts does for a flush, would
// cost more than most selections. So it sorts them by the texts of their first pairs, then each group with the same pair by the second, and
// so on. A series is thus read once for each pair and not for each comparison; reading it usually misses the processor's cache.
//
// entry  as in order.ts: the id is that of a pair, and the last four bytes are the reference
import { beginPass, BY_NAME, BY_VALUE, ENTRY_ID, entryAt, sortGroup, swap } from './order';
import { PAIR_NAME, pairAt, SERIES_LABELS_COUNT, SERIES_PAIRS, seriesAt } from './entries';

const ENTRY_REF: usize = 12;

/** Sorts the references at `refs`. `entries` needs one entry for each. */
export function sortSelection(refs: usize, count: u32, entries: usize): void {
  for (let i: u32 = 0; i < count; i++) store<u32>(entryAt(entries, i), load<u32>(refs + (<usize>i << 2)), ENTRY_REF);
  sortFrom(0, entries, 0, count);
  for (let i: u32 = 0; i < count; i++) store<u32>(refs + (<usize>i << 2), load<u32>(entryAt(entries, i), ENTRY_REF));
}

function pairOf(entries: usize, index: u32): u32 {
  return load<u32>(entryAt(entries, index), ENTRY_ID);
}

function nameOf(entries: usize, index: u32): u32 {
  return load<u32>(pairAt(pairOf(entries, index)), PAIR_NAME);
}

/** Sorts the entries [low, high), whose series have the same pairs before `place`. */
function sortFrom(place: u32, entries: usize, low: u32, high: u32): void {
  if (high - low < 2) return;
  beginPass(high - low);
  for (let i = low; i < high; i++) {
    const series = seriesAt(load<u32>(entryAt(entries, i), ENTRY_REF));
    // A series that ends here comes first.
    if (place == load<u32>(series, SERIES_LABELS_COUNT)) swap(entries, low++, i);
    else store<u32>(entryAt(entries, i), load<u32>(series + (<usize>place << 2), SERIES_PAIRS), ENTRY_ID);
  }
  if (endOfPair(entries, low, high) < high) sortByPair(entries, low, high);
  while (low < high) {
    const end = endOfPair(entries, low, high);
    sortFrom(place + 1, entries, low, end);
    low = end;
  }
}

function sortByPair(entries: usize, low: u32, high: u32): void {
  if (endOfName(entries, low, high) < high) sortGroup(BY_NAME, entries, low, high, 0, 0);
  while (low < high) {
    const end = endOfName(entries, low, high);
    sortGroup(BY_VALUE, entries, low, end, 0, 0);
    low = end;
  }
}

/** The first entry after `low` that has another pair, or `high`. */
function endOfPair(entries: usize, low: u32, high: u32): u32 {
  let end = low;
  while (end < high && pairOf(entries, end) == pairOf(entries, low)) end++;
  return end;
}

function endOfName(entries: usize, low: u32, high: u32): u32 {
  let end = low;
  while (end < high && nameOf(entries, end) == nameOf(entries, low)) end++;
  return end;
}
