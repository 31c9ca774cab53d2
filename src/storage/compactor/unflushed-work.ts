// The compactor's work on the records that a flush could not write (unflushed/): it tries to make parts of them when they come, and
// at each start. Until then it applies deletes, drops and retention to them.
import { errorMessage, hasCode, isInterruption, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { SelectorRetention } from '../../model/index.ts';
import type { UnreadablePart } from '../contracts.ts';
import type { ManifestEdit, ManifestState } from '../manifest/manifest-edit.ts';
import { Deletions } from '../reader/deletions.ts';
import { type UnflushedFile, UnflushedFiles, type UnflushedFilesOptions } from '../unflushed/unflushed-files.ts';
import type { HorizonWork } from './horizon-work.ts';
import type { Writers } from './writers.ts';

export interface UnflushedWorkOptions extends UnflushedFilesOptions {
  readonly state: ManifestState;
  readonly horizons: HorizonWork;
  readonly writers: Writers;
  readonly commit: (edit: ManifestEdit) => void;
  /** Called when `files` has changed. */
  readonly onChange: () => void;
}

export class UnflushedWork {
  readonly #options: UnflushedWorkOptions;
  readonly #files: UnflushedFiles;
  #appliedHorizons: SelectorRetention | undefined;

  constructor(options: UnflushedWorkOptions) {
    this.#options = options;
    this.#files = new UnflushedFiles(options);
  }

  get files(): readonly UnflushedFile[] {
    return this.#files.all;
  }

  get sizeBytes(): number {
    return this.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  get samplesCount(): number {
    return this.files.reduce((sum, { samplesCount }) => sum + samplesCount, 0);
  }

  /** Operators and backups see the files like parts that can't be read. */
  asUnreadable(): UnreadablePart[] {
    return this.files.map(
      ({ tombstoneSeq: _seq, sizeBytes: _size, partitions: _all, labelBytes: _labels, ...shown }) => shown,
    );
  }

  /** The records are durable when this resolves. As for a flush, no delete is settled and no drop comes before it. */
  async keep(records: Uint8Array): Promise<void> {
    const { state, onChange } = this.#options;
    const { ofHead } = new Deletions({ tombstones: [...state.tombstones.values()], drops: [] });
    const ids = this.#files.add(records, ofHead, state.tombstoneSeq);
    onChange();
    await this.write(ids);
  }

  /** Applies all deletes and drops, and retention. Samples before `removableMs` are past their rest. Throws the disk's errors. */
  apply(removableMs = -Infinity): void {
    const { state, horizons } = this.#options;
    if (this.files.length === 0) return;
    this.#changing(() => {
      for (const { id, maxTimeMs } of this.files) if (maxTimeMs < removableMs) this.#files.keepOnly(id, []);
      this.#files.apply(horizons.deletionsWith(state), state.tombstoneSeq, this.#appliedHorizons !== horizons.current);
      this.#appliedHorizons = horizons.current;
    });
  }

  /** Removes those of these files that exist, and returns their number. */
  giveUp(ids: readonly number[]): number {
    const chosen = this.files.filter(({ id }) => ids.includes(id));
    for (const { id, minTimeMs: fromMs, maxTimeMs: toMs, samplesCount } of chosen) {
      this.#changing(() => this.#files.keepOnly(id, []));
      this.#options.log.warn('part-given-up', { part: id, fromMs, toMs, samplesCount });
    }
    return chosen.length;
  }

  /** Makes parts of as many series of these files as it can. Never rejects. */
  async write(ids = this.files.map(({ id }) => id)): Promise<void> {
    const { log } = this.#options;
    for (const id of ids) {
      let failure: string | undefined;
      try {
        while (!(await this.#write(id))) continue;
      } catch (error) {
        reportIfBug(error);
        if (isInterruption(error)) return;
        failure = errorMessage(error);
      }
      const { minTimeMs: fromMs, maxTimeMs: toMs, samplesCount, reason } = this.#fileOf(id) ?? {};
      if (reason === undefined) log.info('unflushed-written', { file: id });
      else log.error('samples-unflushed', { file: id, fromMs, toMs, samplesCount, reason, failure });
    }
  }

  #fileOf(id: number): UnflushedFile | undefined {
    return this.files.find((file) => file.id === id);
  }

  /** Returns false if a delete or drop has come meanwhile. It may be forgotten already, so the parts are not committed. */
  async #write(id: number): Promise<boolean> {
    const { state, writers, commit } = this.#options;
    this.apply();
    const file = this.#fileOf(id);
    if (!file) return true;
    const { tombstoneSeq, samplesCount } = file;
    try {
      await writers.write({
        jobs: [{ kind: 'flush', records: this.#files.bytesOf(id) }],
        samplesCount,
        mayLeaveOut: true,
        commit: (add, leftOut) => {
          if (state.tombstoneSeq > tombstoneSeq) throw new TimbalaError('MERGE_OUTDATED', 'series have been deleted');
          if (add.length > 0) commit({ add });
          this.#changing(() => this.#files.keepOnly(id, leftOut));
        },
      });
      return true;
    } catch (error) {
      if (!hasCode(error, 'MERGE_OUTDATED')) throw error;
      return false;
    }
  }

  #changing(change: () => void): void {
    const before = this.files;
    try {
      change();
    } finally {
      const after = this.files;
      if (after.length !== before.length || after.some((file, index) => file !== before[index]))
        this.#options.onChange();
    }
  }
}
