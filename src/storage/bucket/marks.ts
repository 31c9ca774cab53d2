// The marks of stores in a bucket (docs/formats/bucket.md). A mark says whose the objects below a store's id are, and which objects of
// other stores it needs.
//
// Only one directory may act under an id. A copy of the files sees that it is another directory, and takes a new id. A clone of the whole
// disk can't see that. But each run writes a new token into the mark, and removes nothing for `restMs`. A run that finds a foreign token
// there takes a new id, and lists all its parts as needed.
import { hasCode, hourMs, utf8Text } from '../../base/index.ts';
import type { Clock, Disk, Log, Random } from '../../ports/index.ts';
import { StateFiles } from '../state/state-files.ts';
import { storedIdentity } from '../state/store-identity.ts';
import { type BucketPort, markKey, marksPrefix, storeOf, storePrefix, unavailable } from './layout.ts';

/** A store reads its mark this often... */
export const lookIntervalMs = 3 * hourMs;
/** ...and objects rest much longer than that before they are removed. */
export const restMs = 12 * hourMs;
export const bucketStateName = 'bucket';

export interface StoreMark {
  readonly version: 1;
  readonly token: string;
  /** For people: the node that has written the mark, and when its run began. */
  readonly node: string;
  readonly startedMs: number;
  /** The id by which a cluster knows the store; empty for a single node. */
  readonly member: string;
  readonly needs: readonly string[];
  /** An operator has said that the store is lost. Any store may remove its objects. */
  readonly isGivenUp?: true;
}

/** Undefined if there is none. Throws BUCKET_UNAVAILABLE for a mark of a later release, and the bucket's errors. */
async function readMark({ objects }: BucketPort, store: string): Promise<StoreMark | 'torn' | undefined> {
  const bytes = await objects.get(markKey(store)).catch((error: unknown) => {
    if (!hasCode(error, 'OBJECT_NOT_FOUND')) throw error;
  });
  let mark: StoreMark | undefined;
  try {
    if (bytes) mark = JSON.parse(utf8Text(bytes)) as StoreMark;
  } catch {
    return 'torn';
  }
  if (mark && mark.version !== 1) throw unavailable(`${markKey(store)} is no mark that this release reads`);
  return mark;
}

export async function readMarks(bucket: BucketPort): Promise<Map<string, StoreMark>> {
  const marks = new Map<string, StoreMark>();
  for await (const { key } of bucket.objects.list(marksPrefix)) {
    const store = key.slice(marksPrefix.length);
    const mark = /^[\da-f]{32}$/.test(store) ? await readMark(bucket, store) : undefined;
    if (mark === 'torn') throw unavailable(`${key} is incomplete; if its node does not write it again, remove it`);
    if (mark) marks.set(store, mark);
  }
  return marks;
}

export async function writeMark(bucket: BucketPort, store: string, mark: StoreMark): Promise<void> {
  const text = JSON.stringify(mark);
  await bucket.objects.put(markKey(store), new TextEncoder().encode(`${text}\n`));
  if (JSON.stringify(await readMark(bucket, store)) !== text) throw unavailable(`${markKey(store)} was not kept`);
}

export function newName(random: Random): string {
  const bytes = new Uint8Array(16);
  random.fill(bytes);
  return Buffer.from(bytes).toString('hex');
}

export interface OwnMarkOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly bucket: BucketPort;
  readonly onFatal: (error: unknown) => void;
}

/** The state file. `place` is Disk.identity(). `tokens`: those that this directory may have left in the mark. */
interface Saved {
  readonly store: string;
  readonly place: string;
  readonly tokens: readonly string[];
  /** The bucket that has had the mark, if that is a directory. */
  readonly heldIn?: string | undefined;
}

export class OwnMark {
  readonly #options: OwnMarkOptions;
  readonly #files: StateFiles;
  readonly #token: string;
  readonly #startedMs: number;
  #saved: Saved;
  /** Monotonic time since which the mark has this run's token. */
  #heldSinceMs = Infinity;

  constructor(options: OwnMarkOptions) {
    const { disk, clock, random, onFatal } = options;
    this.#options = options;
    this.#files = new StateFiles(disk, onFatal, '.');
    this.#token = newName(random);
    this.#startedMs = clock.nowMs();
    const saved = this.#load();
    this.#saved = saved?.place === disk.identity() ? saved : this.#newStore();
  }

  /** Without its file the directory is a new store, as a copy is. */
  #load(): Saved | undefined {
    try {
      const bytes = this.#files.load(bucketStateName);
      return bytes && (JSON.parse(utf8Text(bytes)) as Saved);
    } catch (error) {
      if (hasCode(error, 'STATE_CORRUPT')) return undefined;
      throw error;
    }
  }

  #newStore(): Saved {
    this.#heldSinceMs = Infinity;
    return { store: newName(this.#options.random), place: this.#options.disk.identity(), tokens: [] };
  }

  get store(): string {
    return this.#saved.store;
  }

  /** Whether a clone that runs would have taken another id by now. */
  get mayRemove(): boolean {
    return this.#options.clock.monotonicMs() - this.#heldSinceMs >= restMs;
  }

  /**
   * Makes sure that the mark is this run's, and that it names what is `named` of other stores. `store` may change. `expected`: objects
   * without which this would be a wrong bucket.
   */
  async hold(node: string, named: ReadonlySet<string>, expected: readonly string[]): Promise<void> {
    const { bucket, disk, clock, log } = this.#options;
    let found = await readMark(bucket, this.store);
    if (!found && expected.some((objects) => storeOf(objects) === this.store)) {
      const listed = await Array.fromAsync(bucket.objects.list(storePrefix(this.store)));
      const what = `neither ${markKey(this.store)} nor an object of its parts is there`;
      if (listed.length === 0)
        throw unavailable(`${what}: the bucket was emptied, or is not the bucket to which they have moved`);
    }
    const tokens = Number.isFinite(this.#heldSinceMs) ? [this.#token] : this.#saved.tokens;
    // A torn mark is written again, and is then held no longer than a new one.
    if (found === 'torn') found = undefined;
    if (found && !tokens.includes(found.token)) {
      const before = this.store;
      [this.#saved, found] = [this.#newStore(), undefined];
      log.warn('bucket-store-renewed', { before, store: this.store });
    }
    const needs = [...named].filter((objects) => storeOf(objects) !== this.store).sort();
    const member = storedIdentity(new StateFiles(disk, () => undefined)) ?? '';
    const mark: StoreMark = { version: 1, token: this.#token, node, startedMs: this.#startedMs, member, needs };
    if (JSON.stringify(found) !== JSON.stringify(mark)) {
      this.#save({ tokens: [this.#token, ...(found ? [found.token] : [])] });
      if (!found) this.#heldSinceMs = Infinity;
      await writeMark(bucket, this.store, mark);
    }
    this.#heldSinceMs = Math.min(this.#heldSinceMs, clock.monotonicMs());
  }

  /** A mount point would take the mark and then the parts, and the next mount would hide them. Throws BUCKET_UNAVAILABLE. */
  async demandMounted(directory: string | undefined): Promise<void> {
    if (directory === undefined || directory !== this.#saved.heldIn) return;
    const { bucket } = this.#options;
    if (await readMark(bucket, this.store)) return;
    if ((await Array.fromAsync(bucket.objects.list(''))).length > 0) return;
    const remedy = 'check that its file system is mounted. If it was emptied for good, put any file into it';
    throw unavailable(`${directory} has had objects of this node, and is empty; ${remedy}`);
  }

  /** To be called after `hold`. */
  noteHeldIn(directory: string | undefined): void {
    if (directory !== this.#saved.heldIn) this.#save({ heldIn: directory });
  }

  #save(change: Partial<Saved>): void {
    const saved = { ...this.#saved, ...change };
    this.#files.save(bucketStateName, new TextEncoder().encode(JSON.stringify(saved)));
    this.#saved = saved;
  }

  /** For a store that has no objects any more. */
  async remove(): Promise<void> {
    await this.#options.bucket.objects.remove(markKey(this.store));
    if (this.#options.disk.exists(bucketStateName)) this.#options.disk.removeFile(bucketStateName);
    this.#saved = { ...this.#saved, heldIn: undefined };
  }
}
