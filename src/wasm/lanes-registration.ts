// Registers many series in the lanes of a head (lanes.ts): it fills a queue for each lane, has the lanes empty them together, and collects
// the references in the order in which the series came. Every method throws HEAD_MEMORY_FULL; some series may be registered then.
import { kib } from '../base/index.ts';
import { rejectedRef } from './head-contract.ts';
import { type HeadCall, labelBytesMax, seriesEntry } from './head-kernel.ts';
import type { SeriesQueue } from './head-series-queue.ts';
import type { Head } from './head.ts';

/** Makes a call in each of some lanes, which together register so many series. See `LaneWork` for `meanwhile`. */
export type RunCalls = (calls: readonly (HeadCall | undefined)[], seriesCount: number, meanwhile?: () => void) => void;

/** A run of entries ends after so many bytes. With the longest series, it still fits into an empty queue. */
const runBytesUsual = 64 * kib;

/** The partition is the first two bytes of the fingerprint, little-endian. `at`: where the fingerprint begins. */
export const laneOf = (bytes: Uint8Array, laneBits: number, at = 0): number =>
  (bytes[at + 1] as number) >> (8 - laneBits);

export const refOf = (lane: number, ownRef: number, laneBits: number): number => (ownRef << laneBits) | lane;

export class Registration {
  readonly #heads: readonly Head[];
  readonly #bits: number;
  readonly #run: RunCalls;
  readonly #queues: readonly SeriesQueue[];
  readonly #meanwhile: (() => void) | undefined;
  /** The lane of each series in the queues. */
  readonly #waiting: number[] = [];
  readonly #refs: number[] = [];

  constructor(heads: readonly Head[], run: RunCalls, meanwhile?: () => void) {
    this.#meanwhile = meanwhile;
    this.#heads = heads;
    this.#bits = Math.log2(heads.length);
    this.#run = run;
    this.#queues = heads.map((head) => head.emptyQueue());
  }

  add(labels: Uint8Array, fingerprint: Uint8Array): void {
    const lane = laneOf(fingerprint, this.#bits);
    const queue = this.#queues[lane] as SeriesQueue;
    while (!queue.add(labels, fingerprint)) this.#registerWaiting();
    this.#waiting.push(lane);
  }

  /** Adds the series of a record, which must be whole. A WAL has them lane by lane, so they are copied in long runs. */
  addRecord(record: Uint8Array): void {
    const view = new DataView(record.buffer, record.byteOffset, record.length);
    const lengthAt = (at: number): number => view.getUint32(at + seriesEntry.length, true);
    const laneAt = (at: number): number => laneOf(record, this.#bits, at + seriesEntry.fingerprint);
    for (let start = 0, end = 0; start < record.length; start = end) {
      const lane = laneAt(start);
      const endMax = Math.min(record.length, start + runBytesUsual);
      let count = 0;
      for (; end < endMax && laneAt(end) === lane && lengthAt(end) <= labelBytesMax; count++)
        end += seriesEntry.labels + lengthAt(end);
      if (count === 0) {
        end += seriesEntry.labels + lengthAt(end);
        const fingerprint = record.subarray(start + seriesEntry.fingerprint, start + seriesEntry.length);
        this.add(record.subarray(start + seriesEntry.labels, end), fingerprint);
        continue;
      }
      const queue = this.#queues[lane] as SeriesQueue;
      while (!queue.addEntries(record.subarray(start, end), count)) this.#registerWaiting();
      for (; count > 0; count--) this.#waiting.push(lane);
    }
  }

  /** The references of all series; `rejectedRef` for those for which `register` would throw HEAD_BAD_LABELS. */
  finish(): Uint32Array<ArrayBuffer> {
    this.#registerWaiting();
    return new Uint32Array(this.#refs);
  }

  #registerWaiting(): void {
    const queues = this.#queues;
    this.#run(
      queues.map((queue) => queue.prepareCall()),
      this.#waiting.length,
      this.#meanwhile,
    );
    const takenCounts = queues.map(() => 0);
    for (const lane of this.#waiting.splice(0)) {
      const ownRef = (this.#heads[lane] as Head).queuedRef((takenCounts[lane] as number)++);
      this.#refs.push(ownRef === rejectedRef ? ownRef : refOf(lane, ownRef, this.#bits));
    }
    for (const queue of queues) queue.clear();
  }
}
