// A thread's snapshots of the ingester's generations, and its outlines of their series. Asking the ingester for them costs more than a
// small query. So the thread keeps its last snapshot while the board shows the same shape, and reads the figures and outlines of the
// active generation itself (head/head-board.ts). It asks only if a write comes in between.
//
// A query must see every write that was acknowledged before it began. Three rules make a kept snapshot as good as a fresh one.
//
// - It is used only while the shape is its own. Otherwise a flush could open a new generation, a write to that could be acknowledged, and
//   the next query would look only at the old one. The ingester also sends `outdated`, but that message may wait behind the query. So it
//   only frees memory early, and the board decides.
// - Its figures are read again for each query. A generation that ended at 12:00 when the snapshot was taken may have got a sample of 12:01
//   since. With the old figures, a query for that minute would pass over it.
// - The ingester hears of its release only after its last user. A flush gives the memory of a generation to new samples, so a query that
//   was still reading would decode the chunks of other series.
//
// No snapshot is kept while a generation is being flushed. So keeping never delays the memory that a flush frees.
import { hasCode, RpcPeer, type Served } from '../../base/index.ts';
import type { Channel } from '../../ports/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import { HeadBoard } from '../head/head-board.ts';
import type {
  GenerationView,
  HeadSnapshot,
  IngesterForReader,
  OutlineRequest,
  ReaderForIngester,
} from '../protocol.ts';

/** The heads that the thread has attached. */
export interface AttachedHeads {
  readonly knownHeadIds: readonly number[];
  adoptHeads(snapshot: HeadSnapshot): void;
  head(headId: number): { readonly reader: HeadReader };
}

export type Frames = Uint8Array<ArrayBuffer>[];

export class HeadSnapshots {
  readonly ingester: RpcPeer<IngesterForReader>;
  readonly #heads: AttachedHeads;
  /** The number of users of each snapshot, by its id. Keeping it counts as one. */
  readonly #usersCounts = new Map<number, number>();
  #kept: HeadSnapshot | undefined;
  /** Comes with the first snapshot. */
  #board: HeadBoard | undefined;

  constructor(ingester: Channel, heads: AttachedHeads) {
    const handlers: Served<ReaderForIngester> = { outdated: () => this.#dropOutdated() };
    this.ingester = new RpcPeer<IngesterForReader>(ingester, handlers);
    this.#heads = heads;
  }

  /** Pins the generations, which have every write that was acknowledged before the call. Throws STORAGE_REPLAYING. */
  async take(): Promise<HeadSnapshot> {
    this.#dropOutdated();
    const kept = this.#kept;
    const generations = kept && this.#board?.betweenWrites(() => kept.generations.map(this.#asOfNow, this));
    if (generations) {
      this.#countUsers(kept, 1);
      return { ...kept, generations };
    }
    const snapshot = await this.ingester.call('snapshot', { knownHeadIds: this.#heads.knownHeadIds });
    this.#heads.adoptHeads(snapshot);
    this.#board ??= new HeadBoard(snapshot.board);
    this.#countUsers(snapshot, 1);
    if (this.isCurrent(snapshot) && snapshot.generations.every(({ active }) => active)) this.#keep(snapshot);
    return snapshot;
  }

  /** To be called once for each result of `take`. */
  release(snapshot: HeadSnapshot): void {
    this.#countUsers(snapshot, -1);
  }

  /** False if a generation has been opened, frozen or flushed since. */
  isCurrent({ shape }: HeadSnapshot): boolean {
    return shape === this.#board?.shape;
  }

  /** No write comes between the outlines of one call. */
  outlines(requests: readonly OutlineRequest[]): Frames | Promise<Frames> {
    try {
      const frames = this.#board?.betweenWrites(() => requests.map(this.#outline, this));
      if (frames) return frames;
    } catch (error) {
      // The ingester has scratch memory of its own.
      if (!hasCode(error, 'HEAD_MEMORY_FULL')) throw error;
    }
    return this.ingester.call('outline', requests);
  }

  #outline({ headId, slot, refs }: OutlineRequest): Uint8Array<ArrayBuffer> {
    return this.#heads.head(headId).reader.outlineSeries(slot, refs);
  }

  #asOfNow({ generation, headId, slot, active }: GenerationView): GenerationView {
    const { minMs, maxMs, seriesCount, samplesCount } = this.#heads.head(headId).reader.generationStats(slot);
    return { generation, headId, slot, active, minMs, maxMs, seriesCount, samplesCount };
  }

  #countUsers({ snapshotId }: HeadSnapshot, change: number): void {
    const count = (this.#usersCounts.get(snapshotId) ?? 0) + change;
    if (count > 0) return void this.#usersCounts.set(snapshotId, count);
    this.#usersCounts.delete(snapshotId);
    this.ingester.notify('release', { snapshotId });
  }

  #keep(snapshot: HeadSnapshot | undefined): void {
    if (this.#kept) this.release(this.#kept);
    this.#kept = snapshot;
    if (snapshot) this.#countUsers(snapshot, 1);
  }

  #dropOutdated(): void {
    if (this.#kept && !this.isCurrent(this.#kept)) this.#keep(undefined);
  }

  close(): void {
    this.#keep(undefined);
    this.ingester.close('the reader has been closed');
  }
}
