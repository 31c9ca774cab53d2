// The objects of one store in the bucket: keeps the store's registration, and removes the objects that nothing can need any more.
//
// An object is needed while a part in this directory or in one of its snapshots names it or a takeover claims it, for a rest after that,
// and while another store's registration names it. The bucket is listed only after a start and after such a change: an idle store just
// reads its registration.
//
// Without the rest, a directory that was copied just before a merge would find its objects gone before it could register its need.
import { reportIfBug, TimbalaError } from '../../base/index.ts';
import { type Disk, randomHex } from '../../ports/index.ts';
import type { BucketSettings } from '../contracts.ts';
import { isPartDamage, readMeta } from '../part/index.ts';
import { registrationKey, objectsOfKey, storeOf, storePrefix } from './layout.ts';
import {
  lookIntervalMs,
  type StoreRegistration,
  OwnRegistration,
  type OwnRegistrationOptions,
  readRegistrations,
  objectRestMs,
  writeRegistration,
} from './registration.ts';

export interface OwnObjectsOptions extends OwnRegistrationOptions {
  /** The numbers of the parts that MANIFEST names. */
  readonly partIds: () => Iterable<number>;
}

/** A store in the bucket, as an operator sees it. */
export interface StoreInBucket extends Pick<StoreRegistration, 'node' | 'member' | 'startedMs'> {
  readonly store: string;
  readonly isOwn: boolean;
  readonly isGivenUp: boolean;
  readonly sizeBytes: number;
  /** Of these, what other stores need. */
  readonly neededBytes: number;
}

export interface RemovedStore {
  readonly removedBytes: number;
  /** What other stores need. It goes when they no longer do. */
  readonly keptBytes: number;
}

export class OwnObjects {
  /** Objects of other stores that parts may come to name. The next look registers them as needed. */
  claimed: readonly string[] = [];
  readonly #options: OwnObjectsOptions;
  readonly #registration: OwnRegistration;
  /** Monotonic time at which objects were last seen named, or being written. */
  readonly #neededMs = new Map<string, number>();
  #looking: Promise<unknown> = Promise.resolve();
  #lookedMs = -Infinity;
  /** An earlier run may have left objects. */
  #isSweepDue = true;
  /** Of the last look; false if something may be named that could not be read. */
  #isCertain = false;

  constructor(options: OwnObjectsOptions) {
    this.#options = options;
    this.#registration = new OwnRegistration(options);
  }

  get store(): string {
    return this.#registration.store;
  }

  get isLookDue(): boolean {
    return this.#options.clock.monotonicMs() - this.#lookedMs >= lookIntervalMs;
  }

  /** Whether the bucket has no object of this store, and this store needs none of another. */
  get isEmpty(): boolean {
    return !this.#isSweepDue && this.#neededMs.size === 0;
  }

  /**
   * Finds what is named, and checks the registration. `isLossAccepted`: the store goes on in this bucket even if that has nothing of it.
   * Throws BUCKET_UNAVAILABLE and the bucket's errors.
   */
  look(settings: BucketSettings, isLossAccepted = false): Promise<void> {
    // One at a time, so that an older registration never replaces a newer one.
    const looked = this.#looking.then(() => this.#look(settings, isLossAccepted));
    this.#looking = looked.catch(reportIfBug);
    return looked;
  }

  async #look({ node, directory }: BucketSettings, isLossAccepted: boolean): Promise<void> {
    const { clock, disk, partIds } = this.#options;
    const { named, ofManifest, isCertain } = namedObjects(disk, partIds());
    for (const objects of this.claimed) named.add(objects);
    this.#isCertain = isCertain;
    // One time for both: however long the request takes, what is named now has not rested.
    const nowMs = clock.monotonicMs();
    for (const objects of named) this.#neededMs.set(objects, nowMs);
    if (!isLossAccepted) await this.#registration.demandMounted(directory);
    await this.#registration.hold(node, named, isLossAccepted ? [] : ofManifest);
    this.#registration.noteHeldIn(directory);
    this.#lookedMs = nowMs;
  }

  /** A name for the objects of a part. If no part comes to name them, they are removed. */
  newObjects(): string {
    const objects = `${this.store}/${randomHex(this.#options.random, 16)}`;
    this.#neededMs.set(objects, this.#options.clock.monotonicMs());
    return objects;
  }

  /** To be called right after `look`, and not while objects are written. */
  async sweep(): Promise<void> {
    const { bucket, log } = this.#options;
    if (!this.#registration.mayRemove || !this.#isCertain) return;
    for (const [objects, neededMs] of this.#neededMs) {
      if (this.#lookedMs - neededMs < objectRestMs) continue;
      this.#neededMs.delete(objects);
      this.#isSweepDue = true;
    }
    if (!this.#isSweepDue) return;
    const registrations = await readRegistrations(bucket);
    const own = await this.#sweepStore(this.store, registrations);
    let { removedBytes } = own;
    for (const [store, { isGivenUp }] of registrations)
      if (isGivenUp) removedBytes += (await this.#sweepStore(store, registrations)).removedBytes;
    // Other stores do not report when they stop needing these objects, so the next look checks again.
    this.#isSweepDue = own.keptBytes > 0;
    if (removedBytes > 0) log.info('objects-removed', { sizeBytes: removedBytes });
  }

  async #sweepStore(store: string, registrations: ReadonlyMap<string, StoreRegistration>): Promise<RemovedStore> {
    const { objects } = this.#options.bucket;
    const ofOthers = needsOf(registrations);
    let removedBytes = 0;
    let keptBytes = 0;
    for await (const { key, sizeBytes } of objects.list(storePrefix(store))) {
      const isNeededHere = this.#neededMs.has(objectsOfKey(key));
      if (isNeededHere && store === this.store) continue;
      if (isNeededHere || ofOthers.has(objectsOfKey(key))) keptBytes += sizeBytes;
      else {
        await objects.remove(key);
        removedBytes += sizeBytes;
      }
    }
    if (store !== this.store && keptBytes === 0) await objects.remove(registrationKey(store));
    return { removedBytes, keptBytes };
  }

  /** Removes the registration of a store that `isEmpty`. */
  leave(): Promise<void> {
    return this.#registration.remove();
  }

  async stores(): Promise<StoreInBucket[]> {
    const { bucket } = this.#options;
    const registrations = await readRegistrations(bucket);
    const needs = needsOf(registrations);
    const stores: StoreInBucket[] = [];
    for (const [store, { node, member, startedMs, isGivenUp = false }] of registrations) {
      let sizeBytes = 0;
      let neededBytes = 0;
      for await (const object of bucket.objects.list(storePrefix(store))) {
        sizeBytes += object.sizeBytes;
        if (needs.has(objectsOfKey(object.key))) neededBytes += object.sizeBytes;
      }
      stores.push({ store, node, member, startedMs, isOwn: store === this.store, isGivenUp, sizeBytes, neededBytes });
    }
    return stores.sort((a, b) => a.startedMs - b.startedMs);
  }

  /** Removes the objects of a lost store. `members`: the stores of the cluster. Throws BUCKET_STORE_UNKNOWN, BUCKET_STORE_IN_USE. */
  async giveUp(store: string, members: readonly string[]): Promise<RemovedStore> {
    const { bucket, log, disk, partIds } = this.#options;
    const registrations = await readRegistrations(bucket);
    const registration = registrations.get(store);
    if (!registration)
      throw new TimbalaError(
        'BUCKET_STORE_UNKNOWN',
        'the bucket has no data directory with this id; see timbala bucket list',
      );
    // A member that has taken a new id knows that the old one is no longer its own.
    const isOfOther =
      members.includes(registration.member) && registration.member !== registrations.get(this.store)?.member;
    if (store === this.store || isOfOther) {
      const remedy = 'If that node is lost, first replace it, or remove it from the cluster';
      throw new TimbalaError(
        'BUCKET_STORE_IN_USE',
        `${store} is the data directory of ${registration.node}; nothing was removed. ${remedy}`,
      );
    }
    const { named, isCertain } = namedObjects(disk, partIds());
    if (!isCertain)
      throw new TimbalaError('BUCKET_STORE_IN_USE', 'a damaged data file of this node may need it; try another node');
    for (const objects of named)
      if (storeOf(objects) === store) this.#neededMs.set(objects, this.#options.clock.monotonicMs());
    // With another token, a store that runs after all takes a new id.
    const givenUp: StoreRegistration = { ...registration, token: '', needs: [], isGivenUp: true };
    await writeRegistration(bucket, store, givenUp);
    // A takeover may have claimed objects since the first reading. One that does so from now on sees that the store is given up.
    const removed = await this.#sweepStore(store, (await readRegistrations(bucket)).set(store, givenUp));
    log.info('bucket-store-removed', { store, ...removed });
    return removed;
  }
}

function needsOf(registrations: ReadonlyMap<string, StoreRegistration>): Set<string> {
  return new Set(registrations.values().flatMap(({ needs }) => needs));
}

/** All directories of parts count, also those that wait for a reader, or were set aside as damaged. */
function namedObjects(
  disk: Disk,
  partIds: Iterable<number>,
): { named: Set<string>; ofManifest: string[]; isCertain: boolean } {
  const within = (folder: string): string[] =>
    (disk.exists(folder) ? disk.list(folder) : []).flatMap(({ name, isDirectory }) =>
      isDirectory ? `${folder}/${name}` : [],
    );
  const inManifest = Array.from(partIds, (id) => `parts/${id}`);
  const inSnapshots = within('snapshots').flatMap((snapshot) => within(`${snapshot}/parts`));
  const named = new Set<string>();
  const ofManifest: string[] = [];
  let isCertain = true;
  for (const directory of new Set([...inManifest, ...within('parts'), ...inSnapshots])) {
    try {
      const { moved } = readMeta(disk, directory).meta;
      if (moved) named.add(moved.objects);
      if (moved && inManifest.includes(directory)) ofManifest.push(moved.objects);
    } catch (error) {
      if (!isPartDamage(error)) throw error;
      if (inManifest.includes(directory)) isCertain = false;
    }
  }
  return { named, ofManifest, isCertain };
}
