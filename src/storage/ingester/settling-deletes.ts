// Holds back new samples in the range of a cluster's delete until the delete is settled (tombstones.ts).
//
// From the moment when the protocols call `begin`, a delete must not hide new samples. But storage can only tell new samples from old ones
// when everything that was in the head is in parts, and the compactor has settled the delete. Samples that the delete selects wait until
// then, because in the head they would be hidden with the old ones.
//
// Each settling takes a flush. Deletes that arrive meanwhile are therefore settled together, shortly afterwards.
import { errorMessage, isInterruption, reportIfBug, secondMs } from '../../base/index.ts';
import type { Log } from '../../ports/index.ts';
import type { SampleBatch } from '../../wasm/index.ts';
import type { AppliedDeletes } from '../contracts.ts';
import type { LiveHead } from '../head/generations.ts';
import { TombstoneIndex } from '../tombstones.ts';
import { withoutDeleted } from './hidden-samples.ts';

export interface SettlingHost {
  readonly log: Log;
  /** Freezes the head before it returns. Resolves when the frozen samples are in parts and the deletes up to this one are settled. */
  settleDeletes(throughSeq: number): Promise<void>;
  delay(delayMs: number): Promise<void>;
}

const lingerMs = secondMs;
const retryMs = 10 * secondMs;
const nothing = new TombstoneIndex([]);

export class SettlingDeletes {
  /**
   * Number of calls of `begin`. Samples that were sent before the last call are older than its deletes. While it is 0, deletes hide all
   * samples, whenever they arrive.
   */
  count = 0;
  readonly #host: SettlingHost;
  #selected = nothing;
  #throughSeq = 0;
  #isSettling = false;
  #change = Promise.withResolvers<void>();

  constructor(host: SettlingHost) {
    this.#host = host;
  }

  /** From now on, these deletes hide only samples that were appended before this call. */
  begin({ throughSeq, unsettled }: AppliedDeletes): void {
    this.count++;
    this.#throughSeq = throughSeq;
    if (unsettled.length > 0) {
      this.#selected = new TombstoneIndex(unsettled);
      if (!this.#isSettling) void this.#settle();
    }
    this.#wake();
  }

  /** Whether some of the staged samples must wait. */
  holdsUp(staged: SampleBatch, live: LiveHead): boolean {
    return !this.#selected.isEmpty && withoutDeleted(staged, live, this.#selected).firstDropped !== undefined;
  }

  /** Resolves when deletes were settled, or when further deletes came. */
  get changed(): Promise<void> {
    return this.#change.promise;
  }

  #wake(): void {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }

  async #settle(): Promise<void> {
    this.#isSettling = true;
    for (;;) {
      const { count } = this;
      try {
        await this.#host.settleDeletes(this.#throughSeq);
        if (this.count === count) break;
        await this.#host.delay(lingerMs);
      } catch (error) {
        reportIfBug(error);
        // The node is stopping; its next start settles the deletes.
        if (isInterruption(error)) return this.#wake();
        this.#host.log.warn('delete-not-settled', { reason: errorMessage(error), retryMs });
        await this.#host.delay(retryMs);
      }
    }
    this.#isSettling = false;
    this.#selected = nothing;
    this.#wake();
  }
}
