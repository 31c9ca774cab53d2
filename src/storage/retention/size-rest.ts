// The day in which a limit by size deletes nothing, so that an operator can take a mistake back. It begins when the size is set or lowered,
// when parts stay longer on the disk before they move to a bucket, and when a restore adds samples. On a member that gains partitions,
// the rest begins at once, but its day runs only from the end of the hand-over.
//
// As in resting.ts, only the time in which the node runs counts. The state file (docs/formats/state.md) exists only while there is a
// size. If it is lost, the size counts as new.
import { errorMessage, hourMs, reportIfBug, utf8Text } from '../../base/index.ts';
import type { HandOverStep } from '../../model/index.ts';
import type { Clock, Disk, Log } from '../../ports/index.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';
import { restMs } from './retention.ts';

/** What decides how much a size deletes. Each is infinite if it is not set. */
export interface SizeTerms {
  readonly sizeBytes: number;
  /** When parts move to the bucket. */
  readonly afterMs: number;
}

interface Saved {
  /** The terms that have had their day. */
  readonly rested: SizeTerms;
  readonly given: SizeTerms;
  readonly leftMs: number;
  /** The day does not run yet. */
  readonly isHandingOver?: boolean;
}

export interface SizeRestOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly retention: { readonly sizeBytes?: number | undefined };
  /** True in a cluster. Elsewhere nothing would end a hand-over. */
  readonly isReplica?: boolean;
  /** The directory was empty at this start, so its first terms can't delete anything by mistake. */
  readonly isNew: boolean;
}

const noLimit: SizeTerms = { sizeBytes: Infinity, afterMs: Infinity };

const isStricter = (terms: SizeTerms, other: SizeTerms): boolean =>
  terms.sizeBytes < other.sizeBytes || (terms.sizeBytes < Infinity && terms.afterMs > other.afterMs);

export class SizeRest {
  readonly #options: SizeRestOptions;
  readonly #files: StateFiles;
  #saved: Saved | undefined;
  /** Monotonic time at which `#saved` was true. Undefined until the terms of this run are known. */
  #savedMs: number | undefined;

  constructor(options: SizeRestOptions) {
    this.#options = options;
    this.#files = new StateFiles(options.disk, () => undefined, '.');
    try {
      const bytes = this.#files.load(stateFiles.retentionSize.name);
      this.#saved = bytes && (JSON.parse(utf8Text(bytes), (_key, value: unknown) => value ?? Infinity) as Saved);
    } catch (error) {
      reportIfBug(error);
      options.log.warn('retention-state-lost', {
        reason: errorMessage(error),
        consequence: 'the size limit deletes nothing during a grace period of one day',
      });
    }
  }

  /** 0 if the size may delete. Undefined until the terms of this run are known. */
  get leftMs(): number | undefined {
    if (this.#savedMs === undefined) return undefined;
    if (this.isHandingOver) return restMs;
    return Math.max(0, (this.#saved?.leftMs ?? 0) - (this.#options.clock.monotonicMs() - this.#savedMs));
  }

  get isHandingOver(): boolean {
    return this.#saved?.isHandingOver === true && this.#options.isReplica === true;
  }

  /** To be called at a start, and after each change. */
  take(given: SizeTerms): void {
    const first = this.#options.isNew ? given : noLimit;
    const before = this.#saved ?? { rested: first, given: first, leftMs: 0 };
    const leftMs = this.leftMs ?? before.leftMs;
    const rested = leftMs > 0 ? before.rested : before.given;
    if (!isStricter(given, rested)) this.#save({ rested: given, given, leftMs: 0 });
    else if (this.isHandingOver) this.#renew(given, true);
    else this.#save({ rested, given, leftMs: isStricter(given, before.given) ? restMs : leftMs });
  }

  /** Begins a whole day. */
  renew(): void {
    if (this.#saved) this.#renew(this.#saved.given, this.isHandingOver);
  }

  /**
   * Only a gain begins a rest. A member that gives partitions away keeps one that it has, because the operator may have added a node to
   * make room, and that takes longer than a day.
   */
  follow(step: HandOverStep): void {
    const given = this.#saved?.given ?? { ...noLimit, sizeBytes: this.#options.retention.sizeBytes ?? Infinity };
    const isResting = (this.leftMs ?? this.#saved?.leftMs ?? 0) > 0;
    if (step === 'gains' || (step === 'gives' && isResting)) this.#renew(given, true);
    else if (step === 'ended' && this.isHandingOver) this.#renew(given, false);
  }

  #renew(given: SizeTerms, isHandingOver: boolean): void {
    if (given.sizeBytes < Infinity)
      this.#save({ rested: noLimit, given, leftMs: restMs, ...(isHandingOver && { isHandingOver }) });
  }

  /** Saves how much of the day is left: every hour, at its end, and if the node stops. */
  count(isStopping = false): void {
    const saved = this.#saved;
    const { leftMs } = this;
    if (!saved || leftMs === undefined || saved.leftMs === 0) return;
    if (isStopping || leftMs === 0 || saved.leftMs - leftMs >= hourMs) this.#save({ ...saved, leftMs });
  }

  #save(next: Saved): void {
    const { disk, clock, log } = this.#options;
    const text = JSON.stringify(next);
    const isSame = text === JSON.stringify(this.#saved);
    this.#saved = next;
    this.#savedMs = clock.monotonicMs();
    if (isSame) return;
    try {
      if (next.given.sizeBytes < Infinity)
        this.#files.save(stateFiles.retentionSize.name, new TextEncoder().encode(text));
      else if (disk.exists(stateFiles.retentionSize.name)) {
        disk.removeFile(stateFiles.retentionSize.name);
        // If the file came back after a loss of power, the next size would get only what was left of this day.
        disk.syncDirectory('.');
      }
    } catch (error) {
      reportIfBug(error);
      log.warn('retention-state-not-saved', { reason: errorMessage(error) });
    }
  }
}
