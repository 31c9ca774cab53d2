// How far each entry has come, and the gaps. It changes every second, so it is written in place, and synced only now and then. Two files
// take turns, so that a power failure leaves the one that was synced last.
import { ByteWriter, reportIfBug } from '../../base/index.ts';
import type { Disk } from '../../ports/index.ts';
import type { ForwardGap, SampleTimes } from '../gaps.ts';
import type { HeardDebt } from '../member-debts.ts';
import type { PushedSpan } from '../pushed-times.ts';
import { bytesAt, withFile } from './files.ts';
import { readRecord, writeRecord } from './records.ts';

export interface EntryCursor {
  readonly name: string;
  tenant: string;
  pushed?: boolean;
  /** The receiver has answered for all batches before it. */
  position: number;
  /** The end of the round that is under way. A restart repeats just that round, because a receiver may reject it as a whole. */
  roundEnd: number;
  /** No batch from `position` on was queued before this time. */
  reachedMs: number;
  /** When the entry has left the configuration. */
  removedMs?: number | undefined;
}

export interface ForwardState {
  readonly cursors: readonly EntryCursor[];
  readonly gaps: readonly ForwardGap[];
  readonly pushedTimes?: readonly PushedSpan[];
  /** The unusual times of pushed samples that may be acknowledged before they are in the queue. */
  readonly expectedTimes?: SampleTimes | undefined;
  readonly memberDebts?: readonly HeardDebt[];
  /** The end of the queue. */
  readonly end: number;
  /** When the state was saved. Undefined after an orderly stop. */
  readonly runningMs: number | undefined;
}

export class SavedState {
  /** Undefined if neither file can be read. */
  readonly loaded: ForwardState | undefined;
  readonly #disk: Disk;
  #turn = 0;

  constructor(disk: Disk) {
    this.#disk = disk;
    for (const slot of [0, 1]) {
      const content = this.#read(slot);
      const turn = content?.uvarint() ?? -1;
      if (!content || turn < this.#turn) continue;
      this.#turn = turn + 1;
      this.loaded = JSON.parse(content.string()) as ForwardState;
    }
  }

  #read(slot: number) {
    try {
      return withFile(this.#disk, `state-${slot}`, 'read', (file) =>
        readRecord((offset, count) => bytesAt(file, offset, count)),
      )?.content;
    } catch (error) {
      return reportIfBug(error);
    }
  }

  /** Throws the errors of the disk. */
  save(state: ForwardState, isSynced: boolean): void {
    const record = new ByteWriter();
    writeRecord(record, () => {
      record.uvarint(this.#turn);
      record.string(JSON.stringify(state));
    });
    withFile(this.#disk, `state-${this.#turn % 2}`, 'write', (file) => {
      file.write(record.view(), 0);
      if (isSynced) file.sync();
    });
    if (isSynced) this.#turn++;
  }
}
