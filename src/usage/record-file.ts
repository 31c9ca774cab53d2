// Keeps the record of reads in its state file. The record is only advice, so no failure here stops a start, a query or a write.
import { errorMessage, reportIfBug, secondMs, utf8Text } from '../base/index.ts';
import type { Clock, Disk, Log, Timer } from '../ports/index.ts';
import { stateFiles, StateFiles } from '../storage/index.ts';
import { anyTenant, type PlainRecord } from './plain-record.ts';
import type { UsageRecord } from './record.ts';

const saveGapMs = 30 * secondMs;

export interface RecordFileOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly disk: Disk;
  readonly isMember: boolean;
}

/** `directory`: Disk.identity(). The files of release 0.7.0 lack it, and all arrivals. */
type SavedRecord = PlainRecord & { readonly directory?: string };

export class RecordFile {
  readonly #options: RecordFileOptions;
  readonly #record: UsageRecord;
  readonly #files: StateFiles;
  #timer: Timer | undefined;
  #saving: Promise<void> = Promise.resolve();
  /** Monotonic. */
  #dueMs = 0;

  constructor(options: RecordFileOptions, record: UsageRecord) {
    this.#options = options;
    this.#record = record;
    this.#files = new StateFiles(options.disk, () => undefined, '.');
  }

  load(today: number): void {
    const { disk, log, isMember } = this.#options;
    const record = this.#record;
    try {
      const bytes = this.#files.load(stateFiles.usage.name);
      if (!bytes) return;
      const saved = JSON.parse(utf8Text(bytes)) as SavedRecord;
      if (saved.version !== 1) throw new Error('a later release has written it');
      // The original may have served reads since the copy was made. A member gets those from the others, and the arrivals with them.
      // If all members are copies, nobody knows an arrival, so the ages begin again.
      const isCopy = saved.directory !== undefined && saved.directory !== disk.identity();
      record.merge(isCopy && isMember ? { ...saved, arrivals: [] } : saved, today);
      record.isChanged = isCopy;
      if (isCopy && !isMember) record.lose(anyTenant, today, 'copy');
    } catch (error) {
      reportIfBug(error);
      const consequence = 'the other members send theirs; without any, reads are observed from today';
      log.warn('usage-not-read', { reason: errorMessage(error), consequence });
    }
  }

  /** Does nothing unless the record has changed. */
  saveSoon(): void {
    const { clock } = this.#options;
    if (this.#record.isChanged)
      this.#timer ??= clock.setTimer(Math.max(secondMs, this.#dueMs - clock.monotonicMs()), () => void this.save());
  }

  /** Never rejects. */
  save(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#dueMs = this.#options.clock.monotonicMs() + saveGapMs;
    return (this.#saving = this.#saving.then(() => this.#write()));
  }

  async #write(): Promise<void> {
    const { disk, log } = this.#options;
    if (!this.#record.isChanged) return;
    this.#record.isChanged = false;
    try {
      const saved: SavedRecord = { ...this.#record.plain(), directory: disk.identity() };
      await this.#files.saveAsync(stateFiles.usage.name, new TextEncoder().encode(JSON.stringify(saved)));
    } catch (error) {
      reportIfBug(error);
      // The service asks again within a minute. Storage reports a disk that is full or fails.
      this.#record.isChanged = true;
      log.debug('usage-not-saved', { reason: errorMessage(error) });
    }
  }
}
