// What the protocols of a cluster need of storage to take over the parts that a lost store has left in the bucket
// (docs/cluster.md#taking-over-from-a-lost-store).
import type { Digest } from './copies.ts';
import type { StoredWindow } from './pieces.ts';

/** A window in which lost stores have left parts. */
export interface LeftWindow extends StoredWindow {
  /** Of its first sample. */
  readonly minTimeMs: number;
}

export interface DigestOfPartition extends Digest {
  readonly partition: number;
}

/**
 * Works on one window at a time. Nothing shows its samples before `commit`, and a restart forgets all else. PART_CORRUPT, PART_VERSION and
 * OBJECT_NOT_FOUND mean that its objects are of no use. Other errors may pass.
 */
export interface TakeoverStore {
  /** Windows that end by this time belong in the bucket; −∞ if none do. Asks nothing of the bucket. */
  movedUntilMs(): Promise<number>;
  /** The windows that these stores have left and this one lacks, the newest first. Nobody removes their objects until `release`. */
  claim(lostStores: readonly string[]): Promise<readonly LeftWindow[]>;
  /**
   * Fetches what stays on the disk of a claimed window's parts. Resolves with the sums of their stored digests, ascending. `deleteIds`: the
   * deletes in force. They will hide nothing in these parts, but later ones will.
   */
  fetch(order: { readonly startMs: number; readonly deleteIds: readonly string[] }): Promise<DigestOfPartition[]>;
  /** Lets all deletes hide samples in the fetched parts. Resolves with the digests of the rest, in which each sample counts once. */
  hideDeleted(): Promise<DigestOfPartition[]>;
  /** Whether the fetched parts would change what this store's parts show in these partitions, which are ascending. */
  addsSamples(partitions: Uint32Array): Promise<boolean>;
  /** Adds all fetched parts to the store, or none. */
  commit(): Promise<void>;
  /** Gives up the claim, and what was fetched and not committed. */
  release(): Promise<void>;
}
