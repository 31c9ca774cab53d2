// Batches of samples on their way from a decoded request to the head, the WAL and other nodes.

/** Columns. Row i has the samples from samplesEnd[i - 1] (or 0) until before samplesEnd[i]. */
export interface SampleBatch {
  /**
   * Per row: reference of the series in the ingester's head. The kernels have two special values for series without
   * one.
   */
  readonly refs: Uint32Array;
  /** Per row: index after its last sample. */
  readonly samplesEnd: Uint32Array;
  /** Per sample: ms since the epoch. */
  readonly timestampsMs: BigInt64Array;
  /** Per sample: bits of the value. */
  readonly valueBits: BigUint64Array;
}

/** A batch whose rows are divided into groups. Each group goes to certain nodes. */
export interface GroupedBatch extends SampleBatch {
  /** Per row: its group. */
  readonly groups: Uint16Array;
}
