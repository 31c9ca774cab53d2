// Keeps a MetadataStore in the file `metadata` (docs/formats/metadata.md). No write waits for the file: it follows a change within
// seconds. A node also runs if it can't read or save the file, because senders and other members bring most of it again.
import { errorMessage, hasCode, mib, minuteMs, reportIfBug, secondMs, TimbalaError } from '../../base/index.ts';
import type { Timer } from '../../ports/index.ts';
import type { StoragePorts } from '../contracts.ts';
import { isNewerFormat } from '../newer-format.ts';
import { hasRoom } from '../space/reserve.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';
import type { MetadataStore } from './metadata-store.ts';

const delayMsMin = secondMs;
/** A save holds up writes, so a large file is saved less often. */
const delayMsPerMib = secondMs / 4;
/** For renewed times, which only decide what is dropped first, and after a failure. */
const longDelayMs = minuteMs;

type Ports = Pick<StoragePorts, 'disk' | 'clock' | 'log'>;

export class MetadataFile {
  readonly #store: MetadataStore;
  readonly #ports: Ports;
  readonly #files: StateFiles;
  readonly #isReplaceable: boolean;
  /** Set while the file lacks a change. */
  #due: { readonly timer: Timer; readonly delayMs: number } | undefined;

  /** Adds the content of the file to `store`. */
  constructor(store: MetadataStore, ports: Ports, onFatal: (error: unknown) => void) {
    this.#store = store;
    this.#ports = ports;
    this.#files = new StateFiles(ports.disk, onFatal, '.');
    this.#isReplaceable = this.#load();
    if (!this.#isReplaceable) return;
    store.onChange = (isOfTexts) =>
      this.#saveWithin(isOfTexts ? delayMsMin + Math.floor(store.bytes / mib) * delayMsPerMib : longDelayMs);
  }

  /** Returns whether the file may be replaced. Only a damaged one is of no use to any later start. */
  #load(): boolean {
    try {
      const content = this.#files.load(stateFiles.metadata.name);
      if (content) this.#store.merge(content);
      return true;
    } catch (error) {
      reportIfBug(error);
      const isDamaged = hasCode(error, 'STATE_CORRUPT');
      const isNewer = isNewerFormat(error) || hasCode(error, 'METADATA_VERSION');
      const reason = isDamaged ? 'it is damaged' : isNewer ? 'a later release wrote it' : errorMessage(error);
      const consequence = isDamaged ? 'it will be replaced' : 'it stays as it is, and metadata is kept in memory only';
      this.#ports.log.warn('metadata-not-read', { file: stateFiles.metadata.name, reason, consequence });
      return isDamaged;
    }
  }

  #saveWithin(delayMs: number): void {
    if (this.#due && this.#due.delayMs <= delayMs) return;
    this.#due?.timer.cancel();
    this.#due = { timer: this.#ports.clock.setTimer(delayMs, () => this.save()), delayMs };
  }

  /** Saves the changes now, if there are any. If the disk does not take them, it tries again later. */
  save(): void {
    if (!this.#due) return;
    this.#cancel();
    const { disk, log } = this.#ports;
    try {
      // The reserve of a full disk is for more important files.
      if (hasRoom(disk) && disk.freeBytes() > this.#store.bytes) {
        return this.#files.save(stateFiles.metadata.name, this.#store.encode());
      }
    } catch (error) {
      reportIfBug(error);
      log.warn('metadata-not-saved', { file: stateFiles.metadata.name, reason: errorMessage(error) });
    }
    this.#saveWithin(longDelayMs);
  }

  /** Adds entries, and saves them at once. Throws METADATA_NOT_SAVED, and the errors of `merge`. */
  restore(entries: Uint8Array): void {
    if (!this.#isReplaceable) {
      const remedy = 'See metadata-not-read in the log. Repair or remove the file, and restart the node';
      throw new TimbalaError(
        'METADATA_NOT_SAVED',
        `the file metadata could not be read at the start, so it is not replaced. ${remedy}`,
      );
    }
    this.#store.merge(entries);
    this.save();
    if (this.#due)
      throw new TimbalaError('METADATA_NOT_SAVED', "the metadata file can't be written; free some disk space");
  }

  #cancel(): void {
    this.#due?.timer.cancel();
    this.#due = undefined;
  }

  close(): void {
    this.save();
    this.#cancel();
    this.#store.onChange = () => undefined;
  }
}
