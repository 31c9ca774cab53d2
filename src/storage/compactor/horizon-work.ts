// The compactor's work on retention by selector: it holds the horizons that storage applies, and finds the parts to rewrite for them.
//
// In a cluster, the protocols set the horizons (`set`), at every start too. A single node moves them itself (`want`, `advance`), and keeps
// them in a state file. MANIFEST knows nothing of them.
//
// Merges leave out what is before `removedBeforeMs`. Beyond that, a part is rewritten once for an entry: when all of its time has passed.
import { errorMessage, mib, reportIfBug, type Steps } from '../../base/index.ts';
import {
  areInForce,
  decodeRetention,
  encodeRetention,
  horizonTiming,
  nextRetention,
  noSelectorRetention,
  type SelectorRetention,
  type WantedRetention,
} from '../../model/index.ts';
import type { Clock, Disk, Log } from '../../ports/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import type { ManifestState, PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, openPart, PartCaches } from '../part/index.ts';
import { Deletions } from '../reader/deletions.ts';
import { matchersOfEntry, tombstonesOfHorizons } from '../retention/horizons.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';
import { partPath } from './catalog.ts';
import type { PartChecks } from './part-checks.ts';

export interface HorizonWorkOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
  readonly kernel: PagesKernel;
  readonly onFatal: (error: unknown) => void;
  readonly isReplica?: boolean;
}

const cacheBytes = 8 * mib;

export class HorizonWork {
  readonly #options: HorizonWorkOptions;
  readonly #files: StateFiles;
  #current = noSelectorRetention;
  #sinceMs: number;
  /** Undefined until the node has read its document. Until then nothing moves. */
  #wanted: WantedRetention | undefined;
  /** For each part, whether it has series of a selector. A start asks the indexes again. */
  readonly #holds = new WeakMap<PartEntry, Map<string, boolean>>();

  constructor(options: HorizonWorkOptions) {
    this.#options = options;
    this.#files = new StateFiles(options.disk, options.onFatal, '.');
    this.#sinceMs = options.clock.monotonicMs();
    try {
      const bytes = options.isReplica ? undefined : this.#files.load(stateFiles.horizons.name);
      if (bytes) this.#current = decodeRetention(bytes);
    } catch (error) {
      reportIfBug(error);
      const consequence = 'samples that retention by selector hides wait another day for deletion';
      options.log.warn('retention-state-lost', { reason: errorMessage(error), consequence });
    }
  }

  get current(): SelectorRetention {
    return this.#current;
  }

  /** What a merge would leave out now: the store's deletes and drops, and what the horizons have given up. */
  deletionsWith({ tombstones, drops }: ManifestState): Deletions {
    const removed = tombstonesOfHorizons(this.#current.entries, 'removedBeforeMs');
    return new Deletions({ tombstones: [...tombstones.values(), ...removed], drops: [...drops.values()] });
  }

  /** The earliest time at which the samples that rest now are given up. */
  get restEndMs(): number {
    const { clock } = this.#options;
    const { horizonRestMs, horizonStepMs } = horizonTiming;
    const restedMs = this.#current.restedMs + Math.min(clock.monotonicMs() - this.#sinceMs, 2 * horizonStepMs);
    return Math.floor(clock.nowMs() + Math.max(0, horizonRestMs - restedMs));
  }

  set(retention: SelectorRetention): void {
    const { clock, log } = this.#options;
    if (!areInForce(retention.entries, this.#current))
      log.info('retention-entries', { count: retention.entries.length });
    this.#current = retention;
    this.#sinceMs = clock.monotonicMs();
  }

  want(wanted: WantedRetention): void {
    this.#wanted = wanted;
  }

  /** Takes a step if one is due, and returns whether it has. `presentMs`: age counts from this time. */
  advance(presentMs: number): boolean {
    const { clock, log } = this.#options;
    const time = { ...horizonTiming, presentMs, elapsedMs: clock.monotonicMs() - this.#sinceMs };
    const next = this.#wanted && nextRetention(this.#current, this.#wanted, time);
    if (!next) return false;
    try {
      this.#files.save(stateFiles.horizons.name, encodeRetention(next));
    } catch (error) {
      reportIfBug(error);
      log.warn('retention-state-not-saved', { reason: errorMessage(error) });
      return false;
    }
    this.set(next);
    return true;
  }

  /** Whether the part has series that are removed for all of its time, as of the last `survey`. */
  isOutlived(entry: PartEntry): boolean {
    return this.#passed(entry).some(({ selector }) => this.#holds.get(entry)?.get(selector));
  }

  #passed({ maxTimeMs }: PartEntry): SelectorRetention['entries'] {
    return this.#current.entries.filter(({ removedBeforeMs }) => maxTimeMs < removedBeforeMs);
  }

  /** Asks the index of each part about the entries that have passed it. No merge may run meanwhile. */
  *survey(checks: PartChecks): Steps<void> {
    for (const entry of checks.sound()) {
      const holds = this.#holds.get(entry) ?? new Map<string, boolean>();
      const unasked = this.#passed(entry).filter(({ selector }) => !holds.has(selector));
      // Retention may have removed the part during a pause.
      if (unasked.length === 0 || !checks.sound().includes(entry)) continue;
      try {
        const { disk, kernel } = this.#options;
        using part = openPart(disk, partPath(entry.id), kernel, new PartCaches({ bytesMax: cacheBytes }));
        for (const each of unasked) holds.set(each.selector, part.select(matchersOfEntry(each)).length > 0);
        this.#holds.set(entry, holds);
      } catch (error) {
        if (!isPartDamage(error)) throw error;
        checks.suspect(entry.id);
      }
      yield;
    }
  }
}
