// Applies retention: finds the parts and deletes that are past it, and decides when to remove them. The decision itself is in
// retention/retention.ts; the compactor commits the result.
//
// A single node computes the limit from its own clock, and hides older samples. In a cluster, all members share one limit, which the
// protocols set (`tell`). The protocols leave out older samples themselves, in writes, comparisons and reads. So the storage of a member
// hides nothing, and may learn of the limit a little later.
//
// The limit by size waits during its day of rest (retention/size-rest.ts), and while parts are due for the bucket. If the disk is short of
// space, it waits only for moves that succeed.
import { type HandOverStep, type PastRetention, spareBytesFor } from '../../model/index.ts';
import { errorMessage, hourMs, minuteMs, reportIfBug } from '../../base/index.ts';
import type { Clock, Disk, Log } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { RequestedDelete, Retention, SizeExcess, StoreReach } from '../contracts.ts';
import {
  diskBytesOf,
  type ManifestEdit,
  type ManifestState,
  type PartEntry,
  type Tombstone,
} from '../manifest/manifest-edit.ts';
import { RestingHorizon } from '../retention/resting.ts';
import {
  type AgeLimit,
  decideRetention,
  headLagMs,
  horizonOf,
  type RetentionInput,
  sizeFloorMs,
} from '../retention/retention.ts';
import { SendersTime } from '../retention/senders.ts';
import { SizeRest } from '../retention/size-rest.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';
import { isPending, isSettled, deleteIdOf } from '../tombstones.ts';
import { partPath } from './catalog.ts';
import { tombstonesOfDeletes } from './deletes.ts';

export interface ExpiryOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly onFatal: (error: unknown) => void;
  readonly retention: Retention;
  /** True in a cluster, which decides about retention. The size limit is then only a request. */
  readonly isReplica?: boolean;
  readonly ruleNames?: () => readonly string[];
  readonly isScraping?: boolean;
  /** Monotonic time at which this process wrote a part; undefined for parts of earlier runs. */
  readonly installedMs: (partId: number) => number | undefined;
  /** Of the samples that a flush could not write. They count towards the limit by size. */
  readonly unflushedBytes: () => number;
  /** The directory was empty at this start. */
  readonly isNew: boolean;
  /** With a bucket, the size waits for `setMovesAfter`. */
  readonly bucket?: unknown;
  readonly moves: () => { leaving(): readonly PartEntry[]; readonly isFailing: boolean };
}

const saveIntervalMs = hourMs;
/** After a shorter run than this, nothing is saved. Expired parts then only rest longer by the same time. */
const runWorthSavingMs = 10 * minuteMs;
/**
 * After the cluster has extended retention, a member may not know it for a while. Samples written in that time are in parts younger than
 * this, which are therefore not removed.
 */
const freshMs = hourMs;

const nothingPast: PastRetention = { byTimeMs: Number.NEGATIVE_INFINITY, bySizeMs: Number.NEGATIVE_INFINITY };

export class Expiry {
  readonly #options: ExpiryOptions;
  readonly #state: ManifestState;
  readonly #senders: SendersTime;
  readonly #files: StateFiles;
  readonly #resting: RestingHorizon;
  readonly #sizeRest: SizeRest;
  #isExcessLogged = false;
  #notedMs: number;
  #savedMs: number;
  /** The limit of the cluster; undefined until this process has received one. */
  #told: PastRetention | undefined;
  /** Ids of the cluster's deletes. They are kept, however old their range is. */
  #inForce: ReadonlySet<string> = new Set();
  /** Undefined while a node that scrapes has not heard the time from its targets. */
  #presentMsMax: number | undefined;
  #wishMs = Number.NEGATIVE_INFINITY;

  constructor(options: ExpiryOptions, state: ManifestState, kernel: PagesKernel) {
    const { disk, clock, log, onFatal } = options;
    this.#options = options;
    this.#state = state;
    this.#presentMsMax = options.isScraping ? undefined : Infinity;
    this.#senders = new SendersTime(disk, kernel, log, options.ruleNames);
    this.#files = new StateFiles(disk, onFatal, '.');
    this.#resting = this.#load();
    this.#notedMs = clock.monotonicMs();
    this.#savedMs = this.#notedMs;
    this.#sizeRest = new SizeRest(options);
    if (!options.bucket) this.setMovesAfter(Infinity);
    this.lookAt(state.parts.values());
  }

  /** Takes the age at which parts move to the bucket; infinite if they never do. */
  setMovesAfter(afterMs: number): void {
    this.#sizeRest.take({ sizeBytes: this.#options.retention.sizeBytes ?? Infinity, afterMs });
  }

  /** Gives the size a day of rest, in which the operator can make room for what a restore has brought. */
  noteRestored(): void {
    this.#sizeRest.renew();
  }

  noteHandOver(step: HandOverStep): void {
    this.#sizeRest.follow(step);
  }

  /** The parts exceed the size, whose day of rest is running. */
  get isAboutToShorten(): boolean {
    return Boolean(this.#sizeRest.leftMs) && this.sizeLeftBytes < 0;
  }

  /** What the limit by size leaves for further parts. Negative above it; infinite without one. */
  get sizeLeftBytes(): number {
    return (this.#sizeBytes ?? Infinity) - this.#partsBytes;
  }

  /** The limit for the parts. */
  get #sizeBytes(): number | undefined {
    const { retention, unflushedBytes } = this.#options;
    return retention.sizeBytes === undefined ? undefined : retention.sizeBytes - unflushedBytes();
  }

  get #partsBytes(): number {
    return this.#state.parts.values().reduce((sum, part) => sum + diskBytesOf(part), 0);
  }

  /** The size has deleted the samples before this time, or will, even if all parts that are due move to the bucket. */
  get sizeCutMs(): number {
    const leaving = new Set(this.#options.moves().leaving());
    const staying = [...this.#state.parts.values()].filter((part) => !leaving.has(part));
    return Math.max(this.#state.sizeHorizonMs, this.#cutOf(staying) ?? -Infinity);
  }

  /** Undefined if the size deletes none of these parts that is not past retention. */
  #cutOf(parts: Iterable<PartEntry>): number | undefined {
    return decideRetention({ ...this.#input(), parts, sizeBytes: this.#sizeBytes, mayShorten: true }).sizeHorizonMs;
  }

  /** Undefined also while parts move as they should, which soon ends the excess. */
  sizeExcess(): SizeExcess | undefined {
    const { clock, moves } = this.#options;
    const { sizeLeftBytes } = this;
    if (sizeLeftBytes >= 0) return undefined;
    const { leftMs = 0, isHandingOver } = this.#sizeRest;
    const isMoving = moves().leaving().length > 0;
    if (isMoving ? !moves().isFailing && this.sizeCutMs <= this.horizonMs : leftMs === 0) return undefined;
    const beforeMs = this.#cutOf(this.#state.parts.values());
    if (beforeMs === undefined) return undefined;
    const restEndMs = leftMs > 0 ? clock.nowMs() + leftMs : undefined;
    return { sizeBytes: -sizeLeftBytes, beforeMs, restEndMs, isHandingOver };
  }

  #isSizeWaiting(isShort: boolean): boolean {
    const moves = this.#options.moves();
    const { leftMs } = this.#sizeRest;
    if (leftMs === undefined || (leftMs > 0 && !isShort)) return true;
    return moves.leaving().length > 0 && !(isShort && moves.isFailing);
  }

  #load(): RestingHorizon {
    try {
      const bytes = this.#files.load(stateFiles.retention.name);
      return bytes ? RestingHorizon.decode(bytes) : new RestingHorizon();
    } catch (error) {
      reportIfBug(error);
      const consequence = 'samples that are past retention wait another day for deletion';
      this.#options.log.warn('retention-state-lost', { reason: errorMessage(error), consequence });
      return new RestingHorizon();
    }
  }

  /** Looks in new parts for a later time at which senders stored samples. */
  lookAt(parts: Iterable<PartEntry>): void {
    this.#senders.look(parts, partPath);
  }

  /** Scraped samples have the node's own time. So they count only up to the time of their targets. Returns whether `limit` has changed. */
  limitPresent(timeMs: number): boolean {
    const beforeMs = this.#storedUntilMs;
    this.#presentMsMax = timeMs;
    return beforeMs !== this.#storedUntilMs;
  }

  /** The limit that the ingester and the readers apply. */
  get limit(): AgeLimit {
    const { retention, isReplica } = this.#options;
    const storedUntilMs = this.#storedUntilMs ?? Number.POSITIVE_INFINITY;
    const limit = { retentionMs: retention.timeMs, sizeHorizonMs: this.#state.sizeHorizonMs, storedUntilMs };
    return isReplica === true ? { ...limit, sizeHorizonMs: Number.MIN_SAFE_INTEGER } : limit;
  }

  get #storedUntilMs(): number | undefined {
    const { newestMs } = this.#senders;
    return newestMs === undefined ? undefined : Math.min(newestMs, this.#presentMsMax ?? Infinity) + headLagMs;
  }

  /** Samples before this are past retention. */
  get horizonMs(): number {
    const { isReplica, clock } = this.#options;
    if (isReplica !== true) return horizonOf(this.limit, clock.nowMs());
    const { byTimeMs, bySizeMs } = this.#told ?? nothingPast;
    return Math.max(byTimeMs, bySizeMs, Number.MIN_SAFE_INTEGER);
  }

  /** Samples before this have been removed, or will be by the next `decide`. */
  get removableMs(): number {
    const { restedMs } = this.#resting;
    if (this.#options.isReplica !== true) return Math.max(restedMs, this.#state.sizeHorizonMs);
    const { byTimeMs, bySizeMs } = this.#told ?? nothingPast;
    return Math.max(Math.min(restedMs, byTimeMs), bySizeMs);
  }

  /**
   * Takes the limit and the deletes of the cluster. Returns the edit that has to be committed: its missing deletes, and the new limit by
   * size.
   */
  tell(past: PastRetention, deletes: readonly RequestedDelete[]): ManifestEdit {
    const addTombstones = this.missingDeletes(deletes);
    this.#told = past;
    this.#inForce = new Set(deletes.map(({ id }) => id));
    const sizeHorizonMs = Math.max(past.bySizeMs, Number.MIN_SAFE_INTEGER);
    return {
      ...(addTombstones.length > 0 ? { addTombstones } : {}),
      ...(sizeHorizonMs === this.#state.sizeHorizonMs ? {} : { sizeHorizonMs }),
    };
  }

  /** Tombstones for those deletes that the store does not have yet. Throws SELECTORS_INVALID. */
  missingDeletes(deletes: readonly RequestedDelete[]): Tombstone[] {
    const isReplica = this.#options.isReplica === true;
    const added = tombstonesOfDeletes(deletes, this.#state, isReplica ? Number.NEGATIVE_INFINITY : this.removableMs);
    if (isReplica) this.#inForce = new Set([...this.#inForce, ...deletes.map(({ id }) => id)]);
    return added;
  }

  /** Expired parts. They stay on disk for some time, in case the limit moves back. */
  resting(): PartEntry[] {
    const { horizonMs } = this;
    return [...this.#state.parts.values()].filter(({ maxTimeMs }) => maxTimeMs < horizonMs);
  }

  /** Notes the present limit. Returns the edit that removes parts and deletes whose time is over, except parts that are `inUse`. */
  decide(inUse: readonly PartEntry[]): ManifestEdit | undefined {
    this.#note();
    this.#noteSize();
    const { parts, tombstones } = this.#state;
    const { obsolete, sizeHorizonMs } = decideRetention(this.#input());
    const remove = obsolete
      .map(({ id }) => id)
      .filter((id) => !this.#isFresh(id) && !inUse.some((part) => part.id === id));
    const kept = [...parts.values()].filter(({ id }) => !remove.includes(id));
    const goneMs = Math.max(this.removableMs, sizeHorizonMs ?? Number.NEGATIVE_INFINITY);
    // A delete is kept as long as a part holds samples that it hides. If it is not settled, it is also kept as long as samples may arrive
    // in its range.
    const expired = [...tombstones.values()].filter(
      (tombstone) =>
        (tombstone.endMs < goneMs || (isSettled(tombstone) && this.#knowsDeletes)) &&
        !this.#inForce.has(deleteIdOf(tombstone) ?? '') &&
        !kept.some((part) => isPending(tombstone, part)),
    );
    if (remove.length === 0 && expired.length === 0) return undefined;
    return {
      remove,
      ...(expired.length > 0 ? { removeTombstones: expired.map(({ seq }) => seq) } : {}),
      ...(sizeHorizonMs === undefined ? {} : { sizeHorizonMs }),
    };
  }

  /**
   * In a cluster, deletes may only be forgotten after the cluster has listed its own. Otherwise it could repeat a forgotten delete, which
   * would also hide samples that arrived since.
   */
  get #knowsDeletes(): boolean {
    return this.#options.isReplica !== true || this.#told !== undefined;
  }

  #isFresh(partId: number): boolean {
    const { isReplica, installedMs, clock } = this.#options;
    const sinceMs = isReplica === true ? installedMs(partId) : undefined;
    return sinceMs !== undefined && clock.monotonicMs() - sinceMs < freshMs;
  }

  /** The report for the protocols of a cluster. The requested size floor moves back only as long as the cluster has not followed it. */
  reach(): Omit<StoreReach, 'flushedPosition' | 'unreadable' | 'unflushed'> {
    // Expired parts are removed first to make room, and only the cluster knows which parts are expired.
    if (this.#told && this.#options.retention.sizeBytes !== undefined) {
      const followedMs = Math.min(this.#wishMs, this.#told.bySizeMs);
      this.#wishMs = Math.max(followedMs, sizeFloorMs(this.#input(), this.#state.sizeHorizonMs));
    }
    // The cluster never takes this time back.
    const storedUntilMs = this.#presentMsMax === undefined ? undefined : this.#storedUntilMs;
    return { sizeFloorMs: this.#wishMs, storedUntilMs, removableMs: this.removableMs };
  }

  #input(): RetentionInput {
    const { disk, isReplica } = this.#options;
    const lackedBytes = spareBytesFor(this.#partsBytes) - disk.freeBytes();
    return {
      parts: [...this.#state.parts.values()],
      horizonMs: this.horizonMs,
      removableMs: this.removableMs,
      sizeBytes: this.#isSizeWaiting(lackedBytes > 0) ? undefined : this.#sizeBytes,
      mayShorten: isReplica !== true,
      presentMs: Math.min(this.#options.clock.nowMs(), this.#storedUntilMs ?? Number.POSITIVE_INFINITY),
      lackedBytes,
    };
  }

  #noteSize(): void {
    const excess = this.sizeExcess();
    if (excess && !this.#isExcessLogged) this.#options.log.warn('retention-size-exceeded', { ...excess });
    this.#isExcessLogged = excess !== undefined;
    this.#sizeRest.count();
  }

  #note(): void {
    const { clock, log } = this.#options;
    const monotonicMs = clock.monotonicMs();
    const elapsedMs = monotonicMs - this.#notedMs;
    const beforeMs = this.#resting.latestMs;
    const { horizonMs } = this;
    if (horizonMs > Number.MIN_SAFE_INTEGER) this.#resting.note(horizonMs, elapsedMs);
    this.#notedMs = monotonicMs;
    // Normally the limit moves as fast as the clock.
    if (beforeMs !== undefined && horizonMs > beforeMs + elapsedMs + 2 * hourMs) {
      const hidden = this.resting().filter(({ maxTimeMs }) => maxTimeMs >= beforeMs);
      const remedy =
        'if the clock or --retention is wrong, correct it within a day of running, and the samples come back';
      if (hidden.length > 0)
        log.warn('retention-jumped', { parts: hidden.map(({ id }) => id), beforeMs, horizonMs, remedy });
    }
    if (monotonicMs - this.#savedMs >= saveIntervalMs) this.#save();
  }

  /** Saves how long expired parts have rested, so that the next run continues the count. */
  close(): void {
    this.#sizeRest.count(true);
    if (this.#options.clock.monotonicMs() - this.#savedMs >= runWorthSavingMs) this.#save();
  }

  #save(): void {
    if (this.#resting.latestMs === undefined) return;
    this.#savedMs = this.#options.clock.monotonicMs();
    try {
      this.#files.save(stateFiles.retention.name, this.#resting.encode());
    } catch (error) {
      reportIfBug(error);
      this.#options.log.warn('retention-state-not-saved', { reason: errorMessage(error) });
    }
  }
}
