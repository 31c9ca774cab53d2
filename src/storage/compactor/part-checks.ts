// Reads parts to find damage before their samples are needed. A part that a reader could not read is checked at once, every other part
// about once a month. A part is read in short steps, so that flushes need not wait. Parts are immutable, so a check needs no lock. If a
// part is merged away meanwhile, its check ends.
//
// The monthly check of a moved part lists its objects, and downloads only a few blocks.
import { dayMs, errorMessage, hasCode, kib, mib, minuteMs, secondMs } from '../../base/index.ts';
import type { Clock, Disk, Log, Random, Timer } from '../../ports/index.ts';
import { PagesKernel } from '../../wasm/index.ts';
import { type BucketPort, unavailable } from '../bucket/layout.ts';
import { remotePages } from '../bucket/page-cache.ts';
import { checkObjects } from '../bucket/part-transfer.ts';
import { diskBytesOf, type PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, openPart, type Part, PartCaches } from '../part/index.ts';
import { partPath } from './catalog.ts';

export interface PartChecksOptions {
  readonly disk: Disk;
  readonly bucket?: BucketPort | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly pages: WebAssembly.Module;
  /** The present parts. */
  readonly parts: () => ReadonlyMap<number, PartEntry>;
  /** Called once for each part that cannot be read completely. */
  readonly onDamaged: (part: PartEntry, reason: string) => void;
}

/** Each part is read once in this period... */
const periodMs = 30 * dayMs;
/** ...but never slower than this, in bytes a second, so that a small node finishes much earlier. */
const bytesPerSecondMin = 64 * kib;
const turnMs = 10 * secondMs;
/** Pause if no part is due. */
const idleMs = 10 * minuteMs;
/** Pause after the operating system refused to read a part. */
const retryMs = minuteMs;
/** The longest time for which a check may hold up other work of the thread. */
const sliceMs = 20;
const cacheBytes = 16 * mib;
/** Places in the pages of a moved part whose blocks are downloaded. */
const sampledCount = 4;

export class PartChecks {
  readonly #options: PartChecksOptions;
  readonly #kernel: PagesKernel;
  /** Monotonic time at which each part was checked. For a part that this process wrote, the time when it was first seen. */
  readonly #checkedMs = new Map<number, number>();
  readonly #suspects = new Set<number>();
  /** Parts that the operating system or the bucket did not let us read, with the time of the next attempt. */
  readonly #postponedMs = new Map<number, number>();
  readonly #damaged = new Map<number, string>();
  /** Parts with numbers up to this one were written by earlier runs. */
  readonly #lastIdAtStart: number;
  /** Gives the parts a different order after each start, so that frequent restarts do not always leave out the same parts. */
  readonly #salt: number;
  #timer: Timer | undefined;
  #isClosed = false;
  #partsTotal = 0;
  #bytesTotal = 0;

  constructor(options: PartChecksOptions) {
    this.#options = options;
    this.#kernel = new PagesKernel(options.pages);
    this.#lastIdAtStart = Math.max(0, ...options.parts().keys());
    const salt = new Uint32Array(1);
    options.random.fill(new Uint8Array(salt.buffer));
    this.#salt = salt[0] as number;
    this.#schedule(turnMs);
  }

  /** Completed checks, bytes read, and parts found damaged. */
  get totals(): { readonly parts: number; readonly bytes: number; readonly damaged: number } {
    return { parts: this.#partsTotal, bytes: this.#bytesTotal, damaged: this.#damaged.size };
  }

  /** Parts that cannot be read completely, with the reason. Includes parts that were removed since. */
  get damaged(): ReadonlyMap<number, string> {
    return this.#damaged;
  }

  /** The present parts, without damaged ones and those that wait for an urgent check. */
  sound(): PartEntry[] {
    return [...this.#options.parts().values()].filter(({ id }) => !this.#damaged.has(id) && !this.isSuspect(id));
  }

  isSuspect(id: number): boolean {
    return this.#suspects.has(id);
  }

  /** To be called if a part could not be read; it is then checked at once. */
  suspect(id: number): void {
    if (this.#isClosed || this.#damaged.has(id) || this.#suspects.has(id) || !this.#options.parts().has(id)) return;
    this.#suspects.add(id);
    this.#timer?.cancel();
    this.#schedule(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return;
    this.#timer = this.#options.clock.setTimer(delayMs, () => {
      void this.#turn().then((restMs) => this.#schedule(restMs));
    });
  }

  /** Checks at most one part. Returns how long to pause. */
  async #turn(): Promise<number> {
    const { clock } = this.#options;
    const part = this.#next();
    if (!part) return this.#postponedMs.size > 0 ? retryMs : idleMs;
    const isUrgent = this.#suspects.has(part.id);
    const startMs = clock.monotonicMs();
    try {
      await this.#check(part, isUrgent);
      this.#settle(part.id);
    } catch (error) {
      this.#judge(part, error);
    }
    this.#forgetGone();
    if (this.#nextSuspect()) return 0;
    const dueMs = (diskBytesOf(part) / this.#bytesPerSecond()) * secondMs;
    const restMs = Math.max(turnMs, dueMs - (clock.monotonicMs() - startMs));
    return this.#suspects.size > 0 ? Math.min(retryMs, restMs) : restMs;
  }

  #settle(id: number): void {
    this.#suspects.delete(id);
    this.#postponedMs.delete(id);
    this.#checkedMs.set(id, this.#options.clock.monotonicMs());
  }

  #nextSuspect(): PartEntry | undefined {
    const parts = this.#options.parts();
    for (const id of this.#suspects) {
      const part = parts.get(id);
      if (!part) this.#suspects.delete(id);
      else if (!this.#isPostponed(id)) return part;
    }
    return undefined;
  }

  #isPostponed(id: number): boolean {
    return this.#options.clock.monotonicMs() < (this.#postponedMs.get(id) ?? 0);
  }

  #next(): PartEntry | undefined {
    const suspect = this.#nextSuspect();
    if (suspect) return suspect;
    const nowMs = this.#options.clock.monotonicMs();
    let next: PartEntry | undefined;
    for (const part of this.#options.parts().values()) {
      if (this.#damaged.has(part.id) || this.#isPostponed(part.id)) continue;
      if (nowMs - this.#lastCheckedMs(part.id, nowMs) < periodMs) continue;
      if (!next || this.#rank(part.id) < this.#rank(next.id)) next = part;
    }
    return next;
  }

  /** A part that this process has just written needs no check. */
  #lastCheckedMs(id: number, nowMs: number): number {
    let checkedMs = this.#checkedMs.get(id);
    if (checkedMs === undefined) {
      checkedMs = id > this.#lastIdAtStart ? nowMs : Number.NEGATIVE_INFINITY;
      this.#checkedMs.set(id, checkedMs);
    }
    return checkedMs;
  }

  /** Parts that could not be checked come last. */
  #rank(id: number): number {
    return (this.#postponedMs.has(id) ? 2 ** 32 : 0) + (Math.imul(id ^ this.#salt, 0x9e3779b1) >>> 0);
  }

  #bytesPerSecond(): number {
    let bytes = 0;
    for (const part of this.#options.parts().values()) bytes += diskBytesOf(part);
    return Math.max(bytesPerSecondMin, (bytes / periodMs) * secondMs);
  }

  /** Throws PART_CORRUPT, and the disk's errors. */
  async #check(entry: PartEntry, isUrgent: boolean): Promise<void> {
    const { disk, clock } = this.#options;
    const caches = new PartCaches({ bytesMax: cacheBytes, remote: remotePages(this.#options) });
    const part = openPart(disk, partPath(entry.id), this.#kernel, caches);
    const bytesPerSecond = this.#bytesPerSecond();
    const startMs = clock.monotonicMs();
    let sliceStartMs = startMs;
    let read = 0;
    try {
      for (const bytes of part.meta.moved ? await this.#stepsOfMoved(part, isUrgent) : part.verifying()) {
        read += bytes;
        const nowMs = clock.monotonicMs();
        const aheadMs = isUrgent ? 0 : (read / bytesPerSecond) * secondMs - (nowMs - startMs);
        if (aheadMs < turnMs && nowMs - sliceStartMs < sliceMs) continue;
        await new Promise<void>((resolve) => clock.setTimer(Math.max(0, aheadMs), resolve));
        if (this.#isClosed || !this.#options.parts().has(entry.id)) return;
        sliceStartMs = clock.monotonicMs();
      }
      this.#partsTotal++;
    } finally {
      this.#bytesTotal += read;
      part.close();
    }
    if (isUrgent) this.#options.log.warn('part-damage-not-found', { part: entry.id, remedy: 'look at the disk' });
  }

  async #stepsOfMoved(part: Part, isUrgent: boolean): Promise<Iterable<number>> {
    const { bucket, random } = this.#options;
    const { moved, pagesBytes } = part.meta;
    if (!bucket || !moved) throw unavailable('the node has no bucket');
    await checkObjects(bucket, moved, pagesBytes);
    if (isUrgent) return part.verifying();
    const draws = new Uint32Array(sampledCount);
    random.fill(new Uint8Array(draws.buffer));
    const places = Array.from(draws, (draw) => (draw / 2 ** 32) * pagesBytes);
    return part.sampling(({ offset, bytesCount }) => places.some((at) => offset <= at && at < offset + bytesCount));
  }

  #judge(part: PartEntry, error: unknown): void {
    // If the part was merged away during the check, its files are gone.
    if (this.#isClosed || !this.#options.parts().has(part.id)) return;
    const reason = errorMessage(error);
    if (hasCode(error, 'DISK_UNAVAILABLE', 'BUCKET_UNAVAILABLE')) {
      this.#postponedMs.set(part.id, this.#options.clock.monotonicMs() + retryMs);
      // A bucket that is away is reported once, and not for each of its parts.
      this.#options.log[hasCode(error, 'DISK_UNAVAILABLE') ? 'error' : 'debug']('part-check-failed', {
        part: part.id,
        reason,
        retryMs,
      });
      return;
    }
    this.#settle(part.id);
    if (!isPartDamage(error)) {
      this.#options.log.error('part-check-failed', { part: part.id, reason });
      return;
    }
    this.#damaged.set(part.id, reason);
    this.#options.onDamaged(part, reason);
  }

  #forgetGone(): void {
    const parts = this.#options.parts();
    for (const map of [this.#checkedMs, this.#postponedMs]) {
      for (const id of map.keys()) if (!parts.has(id)) map.delete(id);
    }
  }
}
