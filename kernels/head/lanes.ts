// Divides a staged batch among the lanes of a head (src/wasm/lanes.ts). It reads no registry, so it may run in any head's memory.
import { Batch } from './batch';
import { REF_REJECTED } from './layout';

/**
 * Copies the rows of `batch` to `target`, ordered by lane and otherwise in their order, without unknown and rejected ones. There,
 * references and ends of samples count within their lane, and `list` has the row that each had in `batch`. `ends` gets {rows u32, samples
 * u32} for each lane: where it ends in `target`. It needs room for twice as many. Returns false if the ends of samples are invalid.
 */
export function divideRows(batch: Batch, laneBits: u32, target: Batch, ends: usize): bool {
  const endsBytes = <usize>8 << laneBits;
  if (!countByLane(batch, laneBits, ends)) return false;
  const starts = ends + endsBytes;
  let rowsBefore: u32 = 0;
  let samplesBefore: u32 = 0;
  for (let at = ends; at < starts; at += 8) {
    const rowsCount = load<u32>(at);
    const samplesCount = load<u32>(at, 4);
    store<u32>(at, rowsBefore);
    store<u32>(at, samplesBefore, 4);
    store<u32>(at + endsBytes, samplesBefore);
    rowsBefore += rowsCount;
    samplesBefore += samplesCount;
  }
  const rows = batch.rowsCount;
  const laneMask: u32 = (1 << laneBits) - 1;
  let sample: u32 = 0;
  for (let row: u32 = 0; row < rows; row++) {
    const ref = load<u32>(batch.refs + (<usize>row << 2));
    const end = load<u32>(batch.samplesEnd + (<usize>row << 2));
    if (ref >= REF_REJECTED) {
      sample = end;
      continue;
    }
    const next = ends + (<usize>(ref & laneMask) << 3);
    const toRow = <usize>load<u32>(next) << 2;
    let toSample = load<u32>(next, 4);
    for (; sample < end; sample++, toSample++) {
      store<i64>(target.timestamps + (<usize>toSample << 3), load<i64>(batch.timestamps + (<usize>sample << 3)));
      store<u64>(target.values + (<usize>toSample << 3), load<u64>(batch.values + (<usize>sample << 3)));
    }
    store<u32>(target.refs + toRow, ref >> laneBits);
    store<u32>(target.samplesEnd + toRow, toSample - load<u32>(next + endsBytes));
    store<u32>(target.list + toRow, row);
    store<u32>(next, load<u32>(next) + 1);
    store<u32>(next, toSample, 4);
  }
  return true;
}

function countByLane(batch: Batch, laneBits: u32, counts: usize): bool {
  const laneMask: u32 = (1 << laneBits) - 1;
  for (let lane: u32 = 0; lane <= laneMask; lane++) store<u64>(counts + (<usize>lane << 3), 0);
  const rows = batch.rowsCount;
  let start: u32 = 0;
  for (let row: u32 = 0; row < rows; row++) {
    const ref = load<u32>(batch.refs + (<usize>row << 2));
    const end = load<u32>(batch.samplesEnd + (<usize>row << 2));
    if (end < start || end > batch.samplesCount) return false;
    if (ref < REF_REJECTED) {
      const at = counts + (<usize>(ref & laneMask) << 3);
      store<u32>(at, load<u32>(at) + 1);
      store<u32>(at, load<u32>(at, 4) + end - start, 4);
    }
    start = end;
  }
  return true;
}
