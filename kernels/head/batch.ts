// The descriptor of a staged batch of samples, which every function for batches takes. `Head.stage` (src/wasm/head.ts) writes it, as words
// in the order of these fields, and the columns after it. Row i has the samples from samplesEnd[i - 1] (or 0) until before samplesEnd[i].

@unmanaged
export class Batch {
  rowsCount: u32;
  samplesCount: u32;
  /** Per row: the reference of its series, u32. */
  refs: usize;
  /** Per row: the index after its last sample, u32. */
  samplesEnd: usize;
  /** Per row: its group, u16. */
  groups: usize;
  /** Per sample: ms since the epoch, i64. */
  timestamps: usize;
  /** Per sample: the bits of the value, u64. */
  values: usize;
  /** Room for a u32 per row, for functions that return a list. */
  list: usize;
  /** Room for a u32 per row, for a second list of `append`. */
  lateRows: usize;
  // Results. Each function says which of them it sets.
  listLength: u32;
  takenCount: u32;
  duplicatesCount: u32;
  lateRowsCount: u32;
  /** Takes results that are only stored so that the compiler keeps the loads that led to them. */
  sink: u32;
}
