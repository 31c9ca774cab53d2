// Lists the bucket to find the moved parts whose objects are missing, and again until they are back. Objects are usually lost together,
// so one listing covers all parts. Findings that come from reading a part are left to part-checks.ts.
import { reportIfBug, secondMs, textUnder } from '../../base/index.ts';
import type { Clock, Disk, Timer } from '../../ports/index.ts';
import { type BucketPort, unavailable } from '../bucket/layout.ts';
import { findLostObjects, type MovedObjects } from '../bucket/lost-objects.ts';
import { isMoved, type PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, readMeta } from '../part/index.ts';
import { partPath } from './catalog.ts';
import type { PartFinding, UnreadableParts } from './unreadable-parts.ts';

export interface ObjectChecksOptions {
  readonly disk: Disk;
  readonly bucket?: BucketPort | undefined;
  readonly clock: Clock;
  readonly parts: () => ReadonlyMap<number, PartEntry>;
  readonly unreadable: UnreadableParts;
  /** Called after a listing has changed `unreadable`. */
  readonly onChange: () => void;
  /** Called for a part whose meta.json can't be read. */
  readonly suspect: (id: number) => void;
}

/** A listing takes more requests the more parts there are, so the pause before the next one grows with them. */
const pauseMsMin = 10 * secondMs;
const pauseMsOfPart = secondMs;

export class ObjectChecks {
  readonly #options: ObjectChecksOptions;
  #listing: Promise<unknown> = Promise.resolve();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: ObjectChecksOptions) {
    this.#options = options;
    this.#watch();
  }

  /** For callers that are about to rely on the parts. If the bucket does not answer, its parts count as unreadable until it does. */
  listNow(): Promise<void> {
    return this.#queue(true);
  }

  /** To be called if an object may be missing. */
  listSoon(delayMs = 0): void {
    this.#timer?.cancel();
    if (this.#isClosed) return;
    this.#timer = this.#options.clock.setTimer(delayMs, () => void this.#queue(false).catch(reportIfBug));
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  /** One listing at a time, so that an older result never replaces a newer one. */
  #queue(isReliedOn: boolean): Promise<void> {
    const listed = this.#listing.then(() => this.#list(isReliedOn)).finally(() => this.#watch());
    this.#listing = listed.catch(reportIfBug);
    return listed;
  }

  #watch(): void {
    const { parts, unreadable } = this.#options;
    if (!unreadable.list().some(({ cause }) => cause === 'missing' || cause === 'away')) return;
    this.listSoon(Math.max(pauseMsMin, pauseMsOfPart * [...parts().values()].filter(isMoved).length));
  }

  async #list(isReliedOn: boolean): Promise<void> {
    const { bucket, parts, unreadable, onChange } = this.#options;
    const moved = [...parts().values()].filter(isMoved).flatMap((entry) => this.#objectsOf(entry));
    const findings = new Map<PartEntry, PartFinding | undefined>();
    try {
      if (!bucket) throw unavailable('the node has no bucket');
      const lost = await findLostObjects(bucket, moved);
      for (const part of moved) {
        const reason = lost.get(part);
        findings.set(part.entry, reason === undefined ? undefined : { cause: 'missing', reason });
      }
    } catch (error) {
      reportIfBug(error);
      const reason = textUnder(error, 'BUCKET_UNAVAILABLE');
      for (const { entry } of isReliedOn ? moved : []) {
        if (unreadable.causeOf(entry.id) !== 'missing') findings.set(entry, { cause: 'away', reason });
      }
    }
    if (this.#isClosed) return;
    const changed = [...findings].filter(([entry, finding]) => {
      const cause = unreadable.causeOf(entry.id);
      return parts().has(entry.id) && cause !== 'damaged' && cause !== 'wrong' && unreadable.note(entry, finding);
    });
    if (changed.length > 0) onChange();
  }

  #objectsOf(entry: PartEntry): (MovedObjects & { readonly entry: PartEntry })[] {
    try {
      const { moved, pagesBytes } = readMeta(this.#options.disk, partPath(entry.id)).meta;
      return moved ? [{ entry, objects: moved.objects, pagesBytes }] : [];
    } catch (error) {
      if (!isPartDamage(error)) throw error;
      this.#options.suspect(entry.id);
      return [];
    }
  }
}
