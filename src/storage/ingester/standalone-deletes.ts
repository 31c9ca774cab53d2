// The deletes of a single node. The ingester settles each (tombstones.ts) as soon as it hears of it, or at the next start.
//
// Until then the ingester refuses writes into its range, and their senders repeat them. So the head and the WAL only hold samples of this
// range that are older than the delete, whenever the process ends.
import { errorMessage, isInterruption, reportIfBug, secondMs } from '../../base/index.ts';
import { type Clock, type Log, sleep, waitAtMost } from '../../ports/index.ts';
import type { Tombstone } from '../manifest/manifest-edit.ts';
import { isSettled } from '../tombstones.ts';

export interface StandaloneDeletesHost {
  readonly clock: Clock;
  readonly log: Log;
  /** Freezes the head before it returns. Resolves when the frozen samples are in parts and the deletes up to this one are settled. */
  settleDeletes(throughSeq: number): Promise<void>;
}

/** How long the answer to a delete waits until the store accepts corrected values. On a full disk, that may take very long. */
const settleWaitMs = 10 * secondMs;
const retryMs = 10 * secondMs;

export class StandaloneDeletes {
  readonly #host: StandaloneDeletesHost;
  #newestSeq = 0;
  #newestSettled: Promise<void> = Promise.resolve();

  constructor(host: StandaloneDeletesHost) {
    this.#host = host;
  }

  /** Takes all tombstones of the store, and begins to settle the new ones. */
  notice(tombstones: readonly Tombstone[]): void {
    const newestSeq = tombstones.reduce((newest, each) => (isSettled(each) ? newest : Math.max(newest, each.seq)), 0);
    if (newestSeq <= this.#newestSeq) return;
    this.#newestSeq = newestSeq;
    this.#newestSettled = this.#settle(newestSeq);
  }

  /** Resolves when all deletes so far are settled, or after some seconds. */
  waitBriefly(): Promise<void> {
    return waitAtMost(this.#host.clock, settleWaitMs, this.#newestSettled);
  }

  async #settle(throughSeq: number): Promise<void> {
    const { clock, log } = this.#host;
    // A newer delete settles this one, too.
    while (throughSeq === this.#newestSeq) {
      try {
        return await this.#host.settleDeletes(throughSeq);
      } catch (error) {
        reportIfBug(error);
        // The node is stopping; its next start settles the deletes.
        if (isInterruption(error)) return;
        log.warn('delete-not-settled', { reason: errorMessage(error), retryMs });
        await sleep(clock, retryMs);
      }
    }
  }
}
