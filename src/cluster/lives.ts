// How far the WAL of each store was seen to reach. A directory that was restored from a snapshot, or copied while the original
// continued, has less than it once reported. It must not pass for the store that acknowledged the rest, so it becomes a new
// store.
//
// Every message of a store has the number of its life (chosen when the process starts), the position of its WAL when that life
// began, and the current position. A new life must begin where the last one was seen, or later. If two processes run with one
// store, one of them is found to be behind.
//
// A flush, a stop and a refused write all raise the position, and could carry a restored WAL past what peers have seen. So a store
// tells the position of its start, also after further starts, until a peer has accepted it.
import { reportIfBug } from '../base/index.ts';
import { decode, encode, list, struct, text, uvarint } from './codec.ts';
import type { ClusterState } from './cluster-state/index.ts';
import type { LocalStore, StoreId } from './contracts.ts';
import type { Decisions } from './decisions.ts';

export const lifeCodec = struct({ id: uvarint, startPosition: uvarint, position: uvarint });

export interface Life {
  readonly id: number;
  readonly startPosition: number;
  /** Position of the newest synced record in the WAL. */
  readonly position: number;
}

const seenCodec = list(struct({ store: text, id: uvarint, position: uvarint }));

/** The entry of the node's own unchecked position. 0.8.0 drops it, as it must, because that release tells later positions. */
const uncheckedKey = '';

export class SeenLives {
  readonly #seen = new Map<StoreId, { readonly id: number; readonly position: number }>();
  readonly #decisions: Decisions;
  #isChanged = false;

  constructor(decisions: Decisions) {
    this.#decisions = decisions;
  }

  /** False if the store once reported more than it has. Otherwise remembers what it reports. */
  note(store: StoreId, life: Life): boolean {
    const known = this.#seen.get(store);
    if (known && known.id !== life.id && !this.#decisions.continues(known.position, life.startPosition)) return false;
    const position = known?.id === life.id ? Math.max(known.position, life.position) : life.position;
    if (known?.id === life.id && known.position === position) return true;
    this.#seen.set(store, { id: life.id, position });
    this.#isChanged = true;
    return true;
  }

  get isChanged(): boolean {
    return this.#isChanged;
  }

  /** Leaves out, and forgets, the stores that are in no entry any more. */
  encode(isKept: (store: StoreId) => boolean, uncheckedPosition: number | undefined): Uint8Array {
    this.#isChanged = false;
    for (const store of this.#seen.keys()) if (!isKept(store)) this.#seen.delete(store);
    const entries = [...this.#seen].map(([store, seen]) => ({ store, ...seen }));
    if (uncheckedPosition !== undefined) entries.push({ store: uncheckedKey, id: 0, position: uncheckedPosition });
    return encode(seenCodec, entries);
  }

  /** Returns the unchecked position. Throws a DECODE_ error. */
  load(encoded: Uint8Array): number | undefined {
    for (const { store, id, position } of decode(seenCodec, encoded)) this.#seen.set(store, { id, position });
    const unchecked = this.#seen.get(uncheckedKey);
    this.#seen.delete(uncheckedKey);
    return unchecked?.position;
  }
}

interface LivesHost {
  readonly store: LocalStore;
  readonly decisions: Decisions;
  readonly epoch: number;
  readonly clusterState: ClusterState;
}

/** What a node tells of its own WAL, and the file in which it keeps that and what it has seen of others. */
export class Lives {
  readonly #host: LivesHost;
  readonly #seen: SeenLives;
  #startPosition: number | undefined;
  /** The position that the file has, or is getting. While it is set, no later one may be told. */
  #uncheckedPosition: number | undefined;
  #isChecked = false;
  #hasSaveFailed = false;
  #saved: Promise<void> = Promise.resolve();

  constructor(host: LivesHost) {
    this.#host = host;
    this.#seen = new SeenLives(host.decisions);
  }

  async load(): Promise<void> {
    const encoded = await this.#host.store.loadState('lives');
    if (encoded) this.#uncheckedPosition = this.#seen.load(encoded);
  }

  /** To be called when the WAL is replayed, and before it is flushed. */
  async begin(): Promise<void> {
    const { store, decisions } = this.#host;
    const startPosition = decisions.startPosition(store.recoveredPosition, this.#uncheckedPosition);
    const isSaved = this.#uncheckedPosition === startPosition;
    this.#uncheckedPosition = startPosition;
    // A node also starts with a full disk.
    if (!isSaved) await this.#save().catch(reportIfBug);
    this.#startPosition = startPosition;
  }

  /** Undefined until `begin` has ended. */
  get own(): Life | undefined {
    const { epoch: id, store } = this.#host;
    if (this.#startPosition === undefined) return undefined;
    return { id, startPosition: this.#startPosition, position: this.#uncheckedPosition ?? store.position };
  }

  /** A peer has accepted a request with `own`. */
  noteChecked(): void {
    if (this.#isChecked) return;
    this.#isChecked = true;
    void this.#save().catch(reportIfBug);
  }

  /** See `SeenLives.note`. */
  note(store: StoreId, life: Life): boolean {
    return this.#seen.note(store, life);
  }

  /** A crash loses what was seen since the last call. */
  async saveChanges(): Promise<void> {
    if (this.#seen.isChanged || this.#hasSaveFailed) await this.#save();
  }

  /** One at a time, because an earlier save would bring the unchecked position back. */
  #save(): Promise<void> {
    const saved = this.#saveAfter(this.#saved);
    this.#saved = saved.catch(reportIfBug);
    return saved;
  }

  async #saveAfter(earlier: Promise<void>): Promise<void> {
    await earlier;
    const { store, clusterState } = this.#host;
    const stores = new Set(clusterState.entries.map((entry) => entry.store));
    const isChecked = this.#isChecked;
    const encoded = this.#seen.encode((id) => stores.has(id), isChecked ? undefined : this.#uncheckedPosition);
    this.#hasSaveFailed = true;
    await store.saveState('lives', encoded);
    this.#hasSaveFailed = false;
    if (isChecked) this.#uncheckedPosition = undefined;
  }
}
