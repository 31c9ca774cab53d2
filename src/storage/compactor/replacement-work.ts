// The three ways in which a part that cannot be read leaves the store. Until then it stays, and queries read what they can of it.
//
// - It is replaced: a restore or a peer has brought its samples, and replacement-proof.ts has shown that none is missing.
// - An operator gives it up.
// - It is damaged too badly for a proof, and a member has got its window from its peers. The directory then becomes a new store.
//   This never happens to a part whose objects are at fault.
import { errorMessage, hasCode, mib, TimbalaError } from '../../base/index.ts';
import type { PagesKernel } from '../../wasm/index.ts';
import { remotePages } from '../bucket/page-cache.ts';
import type { ReplacementTerms, StoragePorts } from '../contracts.ts';
import type { ManifestEdit, ManifestState, PartEntry } from '../manifest/manifest-edit.ts';
import { isPartDamage, openPart, PartCaches, unreadablePartId } from '../part/index.ts';
import { StateFiles } from '../state/state-files.ts';
import { renewStore } from '../state/store-identity.ts';
import { partPath } from './catalog.ts';
import type { Expiry } from './expiry.ts';
import type { HorizonWork } from './horizon-work.ts';
import { runWithPauses } from './merge-pauses.ts';
import type { PartChecks } from './part-checks.ts';
import type { PartFiles } from './part-files.ts';
import { isReplaced, type OpenEntry } from './replacement-proof.ts';

export interface ReplacementWorkOptions extends StoragePorts {
  readonly kernel: PagesKernel;
  readonly state: ManifestState;
  readonly files: PartFiles;
  readonly checks: PartChecks;
  readonly expiry: Expiry;
  readonly horizons: HorizonWork;
  readonly commit: (edit: ManifestEdit) => void;
  /** Called when a part has left whose objects were missing. */
  readonly onLossAccepted: () => void;
  readonly onFatal: (error: unknown) => void;
}

const cacheBytes = 32 * mib;

/** No merge may run during any of its calls. */
export class ReplacementWork {
  readonly #options: ReplacementWorkOptions;
  /** By part: the other parts and the deletes with which its last proof has failed. */
  #tried = new Map<number, string>();

  constructor(options: ReplacementWorkOptions) {
    this.#options = options;
  }

  /** Removes the unreadable parts whose samples other parts hold. Without `terms`, a proof is only repeated if something has changed. */
  async replace(terms?: ReplacementTerms): Promise<void> {
    const { state, checks, log } = this.#options;
    const before = this.#tried;
    this.#tried = new Map();
    for (const { id, minTimeMs, maxTimeMs } of checks.unreadable.list()) {
      const others = checks.sound().filter((other) => other.minTimeMs <= maxTimeMs && other.maxTimeMs >= minTimeMs);
      const basis = `${state.tombstoneSeq} ${others.map((other) => other.id).join()}`;
      this.#tried.set(id, basis);
      const entry = state.parts.get(id);
      if (!entry || (!terms && before.get(id) === basis) || !(await this.#prove(entry, others, terms))) continue;
      // Retention may have removed a part during a pause.
      if (![entry, ...others].every((part) => state.parts.has(part.id))) continue;
      this.#remove(id);
      log.info('part-replaced', { part: id, fromMs: minTimeMs, toMs: maxTimeMs });
    }
  }

  async #prove(entry: PartEntry, others: readonly PartEntry[], terms: ReplacementTerms | undefined): Promise<boolean> {
    const { disk, clock, log, kernel, state, checks, expiry, horizons } = this.#options;
    const fromMs = Math.max(expiry.horizonMs, terms?.fromMs ?? -Infinity);
    // An expired part rests like any other.
    if (entry.maxTimeMs < fromMs) return false;
    const caches = new PartCaches({ bytesMax: cacheBytes, remote: remotePages(this.#options) });
    using opened = new DisposableStack();
    const open = (each: PartEntry): OpenEntry => ({
      entry: each,
      part: opened.use(openPart(disk, partPath(each.id), kernel, caches)),
    });
    const deletions = horizons.deletionsWith(state);
    const areValuesConfirmed = terms?.confirmedIds?.includes(entry.id) ?? false;
    try {
      const request = { kernel, unreadable: open(entry), others: others.map(open), deletions, fromMs };
      return await runWithPauses(clock, isReplaced({ ...request, areValuesConfirmed }));
    } catch (error) {
      const failedId = unreadablePartId(error);
      if (failedId !== undefined) checks.suspect(failedId);
      else if (hasCode(error, 'BUCKET_UNAVAILABLE', 'DISK_UNAVAILABLE')) this.#tried.delete(entry.id);
      else if (!isPartDamage(error)) throw error;
      log.debug('part-not-replaced', { part: entry.id, reason: errorMessage(error) });
      return false;
    }
  }

  /** Removes those of these parts that still can't be read, and returns their number. A damaged one is kept as parts/<id>.damaged. */
  giveUp(ids: readonly number[]): number {
    const { checks, files, log } = this.#options;
    const chosen = checks.unreadable.list().filter(({ id }) => ids.includes(id));
    for (const { id, cause, minTimeMs, maxTimeMs, samplesCount } of chosen) {
      if (cause === 'damaged') files.setAside(id);
      this.#remove(id);
      log.warn('part-given-up', { part: id, fromMs: minTimeMs, toMs: maxTimeMs, samplesCount });
    }
    return chosen.length;
  }

  #remove(id: number): void {
    const { checks, commit, onLossAccepted } = this.#options;
    const cause = checks.unreadable.causeOf(id);
    commit({ remove: [id] });
    checks.noteChange();
    if (cause === 'missing') onLossAccepted();
  }

  /**
   * Without the part, the directory may lack acknowledged samples. So it first becomes a new store, which peers compare instead of relying
   * on it. Ends the process.
   */
  quarantine(id: number, reason: string): void {
    const { disk, random, state, files, commit, onFatal } = this.#options;
    if (!state.parts.has(id)) return;
    renewStore(new StateFiles(disk, onFatal), random, disk.identity());
    files.setAside(id);
    commit({ remove: [id] });
    const consequence = `it is kept as ${partPath(id)}.damaged; start the node again, and the other members send it what is missing`;
    onFatal(new TimbalaError('STORE_DAMAGED', `${reason}; ${consequence}`));
  }
}
