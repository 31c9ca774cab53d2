// Tells the ingester whether the disk has room for writes. Checks a few times a second, and logs each change.
import { secondMs } from '../../base/index.ts';
import type { Clock, Disk, Log } from '../../ports/index.ts';
import { diskFull, hasRoom } from './reserve.ts';

const lookMs = secondMs / 4;

export class DiskRoom {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #log: Log;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #isFull = false;

  constructor({ disk, clock, log }: { readonly disk: Disk; readonly clock: Clock; readonly log: Log }) {
    this.#disk = disk;
    this.#clock = clock;
    this.#log = log;
  }

  /** Throws DISK_FULL before anything of a write is stored. */
  assert(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#lookedMs >= lookMs) {
      this.#look();
      // Not before: a look that fails must be repeated for the next write.
      this.#lookedMs = nowMs;
    }
    if (this.#isFull) throw diskFull();
  }

  #look(): void {
    const isFull = !hasRoom(this.#disk);
    if (isFull === this.#isFull) return;
    this.#isFull = isFull;
    const freeBytes = this.#disk.freeBytes();
    if (isFull) this.#log.error('disk-full', { freeBytes, consequence: 'writes are refused until there is room' });
    else this.#log.info('disk-has-room', { freeBytes });
  }
}
