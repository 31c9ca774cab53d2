// How far the WAL of each store was seen to reach. A directory that was restored from a snapshot, or copied while the original
// continued, has less than it once reported. It must not pass for the store that acknowledged the rest, so it becomes a new
// store.
//
// Every message of a store has the number of its life (chosen when the process starts), the position of its WAL when that life
// began, and the current position. A new life must begin where the last one was seen, or later. If two processes run with one
// store, one of them is found to be behind.
//
// A flush, a stop and a refused write all raise the position, and could carry a restored WAL past what peers have seen. So a store
// tells each peer the position of its start, also after further starts, until that peer has accepted it. The word of one peer would
// not do, because it may have joined later, or have been away.
import { reportIfBug } from '../base/index.ts';
import { decode, encode, list, struct, text, uvarint } from './codec.ts';
import type { ClusterState, Member } from './cluster-state/index.ts';
import type { LocalStore, NodeName, StoreId } from './contracts.ts';
import type { Decisions } from './decisions.ts';

export const lifeCodec = struct({ id: uvarint, startPosition: uvarint, position: uvarint });

export interface Life {
  readonly id: number;
  readonly startPosition: number;
  /** Position of the newest synced record in the WAL. */
  readonly position: number;
}

const seenCodec = list(struct({ store: text, id: uvarint, position: uvarint }));

/** Begins the keys of a node's own entries. 0.8.0 drops them, as it must, because that release tells later positions. */
const boundMark = '?';
/** Begins the names of the members that a node knew at its first start that none of them has checked. */
const earlierMark = '!';
/** The name that stands for all peers without a bound of their own. */
const anyPeer = '';
const unbounded = Number.MAX_SAFE_INTEGER;

/** The latest position that each peer may be told. */
type Bounds = ReadonlyMap<NodeName, number>;

/** What a node keeps about its own starts until they are checked. */
interface Unchecked {
  readonly bounds: Bounds;
  readonly earlier: readonly NodeName[];
}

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
  encode(isKept: (store: StoreId) => boolean, { bounds, earlier }: Unchecked): Uint8Array {
    this.#isChanged = false;
    for (const store of this.#seen.keys()) if (!isKept(store)) this.#seen.delete(store);
    const entries = [...this.#seen].map(([store, seen]) => ({ store, ...seen }));
    for (const [name, position] of bounds) entries.push({ store: boundMark + name, id: 0, position });
    for (const name of earlier) entries.push({ store: earlierMark + name, id: 0, position: 0 });
    return encode(seenCodec, entries);
  }

  /** Throws a DECODE_ error. */
  load(encoded: Uint8Array): Unchecked {
    const bounds = new Map<NodeName, number>();
    const earlier: NodeName[] = [];
    for (const { store, id, position } of decode(seenCodec, encoded)) {
      if (store.startsWith(boundMark)) bounds.set(store.slice(boundMark.length), position);
      else if (store.startsWith(earlierMark)) earlier.push(store.slice(earlierMark.length));
      else this.#seen.set(store, { id, position });
    }
    return { bounds, earlier };
  }
}

interface LivesHost {
  readonly store: LocalStore;
  readonly decisions: Decisions;
  readonly epoch: number;
  readonly clusterState: ClusterState;
  readonly otherMembers: readonly Member[];
}

/** What a node tells of its own WAL, and the file in which it keeps that and what it has seen of others. */
export class Lives {
  readonly #host: LivesHost;
  readonly #seen: SeenLives;
  /** The bounds that the file has, or is getting. */
  #bounds: Bounds = new Map();
  /** Peers that have accepted the position of this life. Their bounds end when that is saved. */
  readonly #checkers = new Set<NodeName>();
  /** The other members at the first unchecked start. Only they can have seen the life before it. */
  #earlier: ReadonlySet<NodeName> = new Set();
  #hasBegun = false;
  #hasSaveFailed = false;
  #saved: Promise<void> = Promise.resolve();

  constructor(host: LivesHost) {
    this.#host = host;
    this.#seen = new SeenLives(host.decisions);
  }

  async load(): Promise<void> {
    const encoded = await this.#host.store.loadState('lives');
    const { bounds = this.#bounds, earlier = [] } = encoded ? this.#seen.load(encoded) : {};
    this.#bounds = bounds;
    this.#earlier = new Set(earlier.length > 0 ? earlier : this.#host.otherMembers.map(({ name }) => name));
  }

  /** To be called when the WAL is replayed, and before it is flushed. */
  async begin(): Promise<void> {
    const { store, decisions } = this.#host;
    const names = [anyPeer, ...this.#bounds.keys()];
    this.#bounds = new Map(
      names.map((name) => [name, decisions.startPosition(store.recoveredPosition, this.#boundOf(name))]),
    );
    // A node also starts with a full disk.
    await this.#save().catch(reportIfBug);
    this.#hasBegun = true;
  }

  #boundOf(peer: NodeName): number {
    return this.#bounds.get(peer) ?? this.#bounds.get(anyPeer) ?? unbounded;
  }

  /** Undefined until `begin` has ended. */
  toldTo(peer: NodeName): Life | undefined {
    if (!this.#hasBegun) return undefined;
    const { epoch: id, store } = this.#host;
    const bound = this.#boundOf(peer);
    return { id, startPosition: Math.min(store.recoveredPosition, bound), position: Math.min(store.position, bound) };
  }

  /** The peer has accepted a request with what `toldTo` gave. */
  noteChecked(peer: NodeName): void {
    if (this.#checkers.has(peer)) return;
    this.#checkers.add(peer);
    if (this.#boundOf(peer) !== unbounded) void this.#save().catch(reportIfBug);
  }

  /** Whether a read of this peer may count on the store. A peer that has seen an earlier life checks each response itself. */
  isReliableFor(peer: NodeName): boolean {
    return this.#earlier.has(peer) || this.#answersNewcomers;
  }

  get #answersNewcomers(): boolean {
    const earlier = this.#host.otherMembers.filter(({ name }) => this.#earlier.has(name));
    const checkers = earlier.filter(({ name }) => this.#checkers.has(name));
    return this.#host.decisions.answersNewcomer(earlier.length, checkers.length);
  }

  /** See `SeenLives.note`. */
  note(store: StoreId, life: Life): boolean {
    return this.#seen.note(store, life);
  }

  /** A crash loses what was seen since the last call. */
  async saveChanges(): Promise<void> {
    if (this.#seen.isChanged || this.#hasSaveFailed) await this.#save();
  }

  /** One at a time, because an earlier save would bring bounds back. */
  #save(): Promise<void> {
    const saved = this.#saveAfter(this.#saved);
    this.#saved = saved.catch(reportIfBug);
    return saved;
  }

  async #saveAfter(earlier: Promise<void>): Promise<void> {
    await earlier;
    const { store, clusterState, otherMembers } = this.#host;
    const stores = new Set(clusterState.entries.map((entry) => entry.store));
    const bounds = new Map(this.#bounds);
    for (const name of this.#checkers) bounds.set(name, unbounded);
    if (this.#checkers.size > 0 && otherMembers.every(({ name }) => this.#checkers.has(name))) bounds.clear();
    const encoded = this.#seen.encode((id) => stores.has(id), {
      bounds,
      earlier: this.#answersNewcomers ? [] : [...this.#earlier],
    });
    this.#hasSaveFailed = true;
    await store.saveState('lives', encoded);
    this.#hasSaveFailed = false;
    // Before `begin` has ended, it may have set other bounds meanwhile.
    if (this.#hasBegun) this.#bounds = bounds;
  }
}
