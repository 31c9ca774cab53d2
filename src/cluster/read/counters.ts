// What the reads of a node count.

export interface ReadCounters {
  plans: number;
  /** Those of them that rested on recalled marks. */
  early: number;
  /** Those in which the vouchers let one owner of each partition suffice. */
  vouched: number;
  /** Partitions whose sources were worked out, and not remembered. */
  plannedPartitions: number;
  /** Nodes read, over all plans. */
  sources: number;
  warned: number;
  /** Frames of others, and their bytes. */
  frames: number;
  bytes: number;
  /** Plans that were given up because something changed, or because a node failed. */
  stale: number;
  failedSources: number;
  /** Reads that went on without a slow member. */
  slowSources: number;
  /** Reads of other nodes that were answered, and those that were refused because too many were waiting. */
  served: number;
  refused: number;
  /** Push-downs that were tried without a comparison, and those of them that the marks did not allow. Metrics have these names. */
  shared: number;
  notShared: number;
  /** Agreements that were begun, and rounds of aggregation that left disputed partitions to a read of samples. */
  agreements: number;
  disputed: number;
}

export function noReads(): ReadCounters {
  return {
    plans: 0,
    early: 0,
    vouched: 0,
    plannedPartitions: 0,
    sources: 0,
    warned: 0,
    frames: 0,
    bytes: 0,
    stale: 0,
    failedSources: 0,
    slowSources: 0,
    served: 0,
    refused: 0,
    shared: 0,
    notShared: 0,
    agreements: 0,
    disputed: 0,
  };
}
