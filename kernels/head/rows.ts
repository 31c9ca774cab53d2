// Functions for the rows of a staged batch, by the partition of their series. Replication uses them to find the groups of partitions with
// the same destinations, to select the rows of some groups, to list the cells of the samples, and to compute the sum of
// fingerprints with which a peer's references are checked. Samples are only read for their windows.
import { Batch } from './batch';
import { REF_REJECTED } from './layout';
import { seriesAt } from './entries';
import { WINDOW_MS } from './run';

/** The partition is the first two bytes of the fingerprint, little-endian (docs/formats/labels.md). */
export function partitionOf(ref: u32): u32 {
  return load<u16>(seriesAt(ref));
}

/**
 * Sets the group of each row to its partition's entry in `groupOf`. Lists each group that occurs once (u16), and counts the samples of
 * these rows as taken. Rows without samples become REF_REJECTED. `seen` must be a zeroed bitmap of 65,536 bits.
 */
export function groupRows(batch: Batch, groupOf: usize, seen: usize): void {
  const rows = batch.rowsCount;
  const refs = batch.refs;
  const samplesEnd = batch.samplesEnd;
  const groups = batch.groups;
  const list = batch.list;
  let found: u32 = 0;
  let samples: u32 = 0;
  let start: u32 = 0;
  for (let row: u32 = 0; row < rows; row++) {
    const entry = refs + (<usize>row << 2);
    const ref = load<u32>(entry);
    const end = load<u32>(samplesEnd + (<usize>row << 2));
    if (end == start) {
      store<u32>(entry, REF_REJECTED);
    } else if (ref < REF_REJECTED) {
      const group: u32 = load<u16>(groupOf + (<usize>partitionOf(ref) << 1));
      store<u16>(groups + (<usize>row << 1), <u16>group);
      samples += end - start;
      const at = seen + (group >> 3);
      const bits = load<u8>(at);
      const bit = <u8>1 << <u8>(group & 7);
      if ((bits & bit) == 0) {
        store<u8>(at, bits | bit);
        store<u16>(list + (<usize>found << 1), <u16>group);
        found++;
      }
    }
    start = end;
  }
  batch.listLength = found;
  batch.takenCount = samples;
}

/**
 * Keeps the rows whose group is in `bitmap` (65,536 bits); the references of all others become REF_REJECTED. Lists the references of the
 * kept rows, and counts their samples as taken.
 */
export function keepGroups(batch: Batch, bitmap: usize): void {
  const rows = batch.rowsCount;
  const refs = batch.refs;
  const samplesEnd = batch.samplesEnd;
  const groups = batch.groups;
  const list = batch.list;
  let kept: u32 = 0;
  let samples: u32 = 0;
  let start: u32 = 0;
  for (let row: u32 = 0; row < rows; row++) {
    const entry = refs + (<usize>row << 2);
    const ref = load<u32>(entry);
    const end = load<u32>(samplesEnd + (<usize>row << 2));
    if (ref < REF_REJECTED) {
      const group: u32 = load<u16>(groups + (<usize>row << 1));
      if (((load<u8>(bitmap + (group >> 3)) >> <u8>(group & 7)) & 1) == 0) {
        store<u32>(entry, REF_REJECTED);
      } else {
        store<u32>(list + (<usize>kept << 2), ref);
        kept++;
        samples += end - start;
      }
    }
    start = end;
  }
  batch.listLength = kept;
  batch.takenCount = samples;
}

/**
 * Writes window × 65,536 + partition (f64) to `target`, once for all consecutive samples of a row in the same window. Returns the number of
 * entries, at most one for each sample. If several rows have the same partition and window, the entry occurs several times.
 */
export function writeCells(batch: Batch, target: usize): u32 {
  const rows = batch.rowsCount;
  const refs = batch.refs;
  const samplesEnd = batch.samplesEnd;
  const timestamps = batch.timestamps;
  let count: u32 = 0;
  let sample: u32 = 0;
  let window: i64 = 0;
  for (let row: u32 = 0; row < rows; row++) {
    const ref = load<u32>(refs + (<usize>row << 2));
    const end = load<u32>(samplesEnd + (<usize>row << 2));
    if (ref >= REF_REJECTED || sample == end) {
      sample = end;
      continue;
    }
    const partition = partitionOf(ref);
    const first = sample;
    for (; sample < end; sample++) {
      const timestamp = load<i64>(timestamps + (<usize>sample << 3));
      if (<u64>(timestamp - window * WINDOW_MS) >= <u64>WINDOW_MS) {
        window = timestamp / WINDOW_MS;
        if (window * WINDOW_MS > timestamp) window--;
      } else if (sample != first) {
        continue;
      }
      store<f64>(target + (<usize>count << 3), <f64>(window * 65536 + partition));
      count++;
    }
  }
  return count;
}

/** The sum, modulo 2⁶⁴, of the first halves of the series' fingerprints. Rows without a series are left out. */
export function sumFingerprints(batch: Batch): u64 {
  const rows = batch.rowsCount;
  const refs = batch.refs;
  let sum: u64 = 0;
  for (let row: u32 = 0; row < rows; row++) {
    const ref = load<u32>(refs + (<usize>row << 2));
    if (ref < REF_REJECTED) sum += load<u64>(seriesAt(ref));
  }
  return sum;
}

/** Writes the partitions (u16) of registered series to `target`. */
export function writePartitions(refs: usize, count: u32, target: usize): void {
  for (let i: u32 = 0; i < count; i++) {
    store<u16>(target + (<usize>i << 1), <u16>partitionOf(load<u32>(refs + (<usize>i << 2))));
  }
}

/**
 * Sets the bits of the rows' series in a bitmap by reference. The head then knows that their samples still pass through it to other nodes.
 */
export function markRows(batch: Batch, bitmap: usize, bits: u32): void {
  const rows = batch.rowsCount;
  const refs = batch.refs;
  for (let row: u32 = 0; row < rows; row++) {
    const ref = load<u32>(refs + (<usize>row << 2));
    if (ref >= bits) continue;
    const at = bitmap + (ref >> 3);
    store<u8>(at, load<u8>(at) | (<u8>1 << <u8>(ref & 7)));
  }
}
