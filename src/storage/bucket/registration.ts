// The registrations of stores in a bucket (docs/formats/bucket.md). A registration says which node owns the objects below a store's id,
// and which objects of other stores it needs.
//
// Only one directory may act under an id. A copy of the files sees that it is another directory, and takes a new id. A clone of the whole
// disk can't see that. But each run writes a new token into the registration, and removes nothing for `objectRestMs`. A run that finds a
// foreign token there takes a new id, and lists all its parts as needed.
import { hasCode, hourMs, utf8Text } from '../../base/index.ts';
import { type Clock, type Disk, getIfThere, type Log, type Random, randomHex } from '../../ports/index.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';
import { storedIdentity } from '../state/store-identity.ts';
import { type BucketPort, registrationKey, registrationsPrefix, storeOf, storePrefix, unavailable } from './layout.ts';

/** A store reads its registration this often... */
export const lookIntervalMs = 3 * hourMs;
/** ...and objects rest much longer than that before they are removed. */
export const objectRestMs = 12 * hourMs;

export interface StoreRegistration {
  readonly version: 1;
  readonly token: string;
  /** For people: the node that has written the registration, and when its run began. */
  readonly node: string;
  readonly startedMs: number;
  /** The id by which a cluster knows the store; empty for a single node. */
  readonly member: string;
  readonly needs: readonly string[];
  /** An operator has said that the store is lost. Any store may remove its objects. */
  readonly isGivenUp?: true;
}

/** Undefined if there is none. Throws BUCKET_UNAVAILABLE for a registration of a later release, and the bucket's errors. */
async function readRegistration(
  { objects }: BucketPort,
  store: string,
): Promise<StoreRegistration | 'torn' | undefined> {
  const bytes = await getIfThere(objects, registrationKey(store));
  let registration: StoreRegistration | undefined;
  try {
    if (bytes) registration = JSON.parse(utf8Text(bytes)) as StoreRegistration;
  } catch {
    return 'torn';
  }
  if (registration && registration.version !== 1)
    throw unavailable(`${registrationKey(store)} is no registration that this release reads`);
  return registration;
}

export async function readRegistrations(bucket: BucketPort): Promise<Map<string, StoreRegistration>> {
  const registrations = new Map<string, StoreRegistration>();
  for await (const { key } of bucket.objects.list(registrationsPrefix)) {
    const store = key.slice(registrationsPrefix.length);
    const registration = /^[\da-f]{32}$/.test(store) ? await readRegistration(bucket, store) : undefined;
    if (registration === 'torn')
      throw unavailable(`${key} is incomplete; if its node does not write it again, remove it`);
    if (registration) registrations.set(store, registration);
  }
  return registrations;
}

export async function writeRegistration(
  bucket: BucketPort,
  store: string,
  registration: StoreRegistration,
): Promise<void> {
  const text = JSON.stringify(registration);
  await bucket.objects.put(registrationKey(store), new TextEncoder().encode(`${text}\n`));
  if (JSON.stringify(await readRegistration(bucket, store)) !== text)
    throw unavailable(`${registrationKey(store)} was not kept`);
}

export interface OwnRegistrationOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly bucket: BucketPort;
  readonly onFatal: (error: unknown) => void;
}

/** The state file. `place` is Disk.identity(). `tokens`: those that this directory may have left in the registration. */
interface Saved {
  readonly store: string;
  readonly place: string;
  readonly tokens: readonly string[];
  /** The bucket that has had the registration, if that is a directory. */
  readonly heldIn?: string | undefined;
}

export class OwnRegistration {
  readonly #options: OwnRegistrationOptions;
  readonly #files: StateFiles;
  readonly #token: string;
  readonly #startedMs: number;
  #saved: Saved;
  /** Monotonic time since which the registration has this run's token. */
  #heldSinceMs = Infinity;

  constructor(options: OwnRegistrationOptions) {
    const { disk, clock, random, onFatal } = options;
    this.#options = options;
    this.#files = new StateFiles(disk, onFatal, '.');
    this.#token = randomHex(random, 16);
    this.#startedMs = clock.nowMs();
    const saved = this.#load();
    this.#saved = saved?.place === disk.identity() ? saved : this.#newStore();
  }

  /** Without its file the directory is a new store, as a copy is. */
  #load(): Saved | undefined {
    try {
      const bytes = this.#files.load(stateFiles.bucket.name);
      return bytes && (JSON.parse(utf8Text(bytes)) as Saved);
    } catch (error) {
      if (hasCode(error, 'STATE_CORRUPT')) return undefined;
      throw error;
    }
  }

  #newStore(): Saved {
    this.#heldSinceMs = Infinity;
    return { store: randomHex(this.#options.random, 16), place: this.#options.disk.identity(), tokens: [] };
  }

  get store(): string {
    return this.#saved.store;
  }

  /** Whether a clone that runs would have taken another id by now. */
  get mayRemove(): boolean {
    return this.#options.clock.monotonicMs() - this.#heldSinceMs >= objectRestMs;
  }

  /**
   * Makes sure that the registration is this run's, and that it names what is `named` of other stores. `store` may change.
   * `expected`: objects without which this would be a wrong bucket.
   */
  async hold(node: string, named: ReadonlySet<string>, expected: readonly string[]): Promise<void> {
    const { bucket, disk, clock, log } = this.#options;
    let found = await readRegistration(bucket, this.store);
    // A copy of a directory has no registration yet, and may be given another bucket.
    if (!found && this.#saved.tokens.length > 0) await this.#demandAny(new Set(expected.map(storeOf)));
    const tokens = Number.isFinite(this.#heldSinceMs) ? [this.#token] : this.#saved.tokens;
    // A torn registration is written again, and is then held no longer than a new one.
    if (found === 'torn') found = undefined;
    if (found && !tokens.includes(found.token)) {
      const before = this.store;
      this.#saved = this.#newStore();
      found = undefined;
      log.warn('bucket-store-renewed', { before, store: this.store });
    }
    const needs = [...named].filter((objects) => storeOf(objects) !== this.store).sort();
    const member = storedIdentity(new StateFiles(disk, () => undefined)) ?? '';
    const registration: StoreRegistration = {
      version: 1,
      token: this.#token,
      node,
      startedMs: this.#startedMs,
      member,
      needs,
    };
    if (JSON.stringify(found) !== JSON.stringify(registration)) {
      this.#save({ tokens: [this.#token, ...(found ? [found.token] : [])] });
      if (!found) this.#heldSinceMs = Infinity;
      await writeRegistration(bucket, this.store, registration);
    }
    this.#heldSinceMs = Math.min(this.#heldSinceMs, clock.monotonicMs());
  }

  /** Throws BUCKET_UNAVAILABLE if there are such stores, and the bucket has no object of them. */
  async #demandAny(stores: ReadonlySet<string>): Promise<void> {
    if (stores.size === 0) return;
    for (const store of stores)
      if ((await Array.fromAsync(this.#options.bucket.objects.list(storePrefix(store)))).length > 0) return;
    const what = `neither ${registrationKey(this.store)} nor an object of its data files is there`;
    throw unavailable(`${what}: the bucket was emptied, or is not the bucket to which they have moved`);
  }

  /** A mount point would take the registration and then the parts, and the next mount would hide them. Throws BUCKET_UNAVAILABLE. */
  async demandMounted(directory: string | undefined): Promise<void> {
    if (directory === undefined || directory !== this.#saved.heldIn) return;
    const { bucket } = this.#options;
    if (await readRegistration(bucket, this.store)) return;
    if ((await Array.fromAsync(bucket.objects.list(''))).length > 0) return;
    const remedy = 'check that its file system is mounted. If it was emptied on purpose, put any file into it';
    throw unavailable(`${directory} has had objects of this node, and is empty; ${remedy}`);
  }

  /** To be called after `hold`. */
  noteHeldIn(directory: string | undefined): void {
    if (directory !== this.#saved.heldIn) this.#save({ heldIn: directory });
  }

  #save(change: Partial<Saved>): void {
    const saved = { ...this.#saved, ...change };
    this.#files.save(stateFiles.bucket.name, new TextEncoder().encode(JSON.stringify(saved)));
    this.#saved = saved;
  }

  /** For a store that has no objects any more. */
  async remove(): Promise<void> {
    await this.#options.bucket.objects.remove(registrationKey(this.store));
    if (this.#options.disk.exists(stateFiles.bucket.name)) this.#options.disk.removeFile(stateFiles.bucket.name);
    this.#saved = { ...this.#saved, heldIn: undefined };
  }
}
