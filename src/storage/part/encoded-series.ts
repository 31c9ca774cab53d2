// A series as one part stores it, on its way into another part of the same window, and the map from the numbers of the one to those of
// the other. All bytes come from blocks whose checksums were right.
import type { Steps } from '../../base/index.ts';
import type { EncodedPage } from './tile-reader.ts';
import type { TimelinePages } from './timeline-leaves.ts';
import type { TimelineReader } from './timeline-reader.ts';
import type { PartitionDigest, PartSeries } from './types.ts';

/** Positions and ids are those of the part that is read. The functions throw what `Part.read` throws. */
export interface EncodedSeries {
  readonly position: number;
  readonly timelineId: number;
  readonly timeline: TimelinePages;
  timeRange(): ReturnType<TimelineReader['timeRange']>;
  column(id: number): ReturnType<TimelineReader['encodedColumn']>;
  /** By its number in the timeline. */
  page(page: number): EncodedPage;
  outline(): Uint8Array | undefined;
  rollups(): Uint8Array | undefined;
}

export interface CopiedSeries extends Omit<PartSeries, 'samples'> {
  readonly encoded: EncodedSeries;
}

/** Like a `SeriesSource`. All encoded series come from one part. */
export interface CopySource {
  next(): PartSeries | CopiedSeries | undefined;
  /** The digests of the encoded series since the last call. `isCut`: `next` has not ended yet. */
  digestsOfCopies(isCut: boolean): Steps<Iterable<PartitionDigest>>;
}

/** The numbers that copied series, timelines or columns have in the new part. A part may have millions, so this is no Map. */
export class CopiedOrdinals {
  /** One more than the number, so that 0 means none. */
  #copies = new Uint32Array(0);

  get(ordinal: number): number | undefined {
    const copy = this.#copies[ordinal];
    return copy ? copy - 1 : undefined;
  }

  /** Returns `copy`. */
  set(ordinal: number, copy: number): number {
    if (ordinal >= this.#copies.length) {
      const grown = new Uint32Array(2 * ordinal + 64);
      grown.set(this.#copies);
      this.#copies = grown;
    }
    this.#copies[ordinal] = copy + 1;
    return copy;
  }
}
