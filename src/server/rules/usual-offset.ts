// The query offset of rules for which none is set. Pushed samples arrive late, so rules must wait for them. Scraped samples need only the
// time for a failover. Both facts are the cluster's, because all owners of a group must write the same timestamps.
import type { WriteBody } from '../../api/index.ts';
import { errorMessage, fallBackTo, mib, minuteMs, reportIfBug, secondMs } from '../../base/index.ts';
import { type DocumentSet, type Fact, factChange, hasFact } from '../../documents/index.ts';
import { since } from '../../model/index.ts';
import type { Clock, Log, Timer } from '../../ports/index.ts';
import { hasSampleAfter, unwrapSnappy } from '../../wire/index.ts';
import type { ClusterVersion } from '../cluster-version.ts';

/** Older samples are history, which no rule waits for. */
const currentMs = 5 * minuteMs;
/** Release 0.8.0 noted no pushes. So a store that is not new gives its senders this time to come back. */
const listeningMs = 2 * minuteMs;
/**
 * These bound the work of the main thread while much history arrives: searching a megabyte takes a tenth of a second. A sender of current
 * samples is noticed by a later request.
 */
const searchedBytesPerMs = 32;
const searchCreditMs = 8 * secondMs;
const searchPauseMsMax = 30 * secondMs;
const searchedBytesMax = 32 * mib;

export interface UsualOffsetOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly documents: DocumentSet;
  readonly version: ClusterVersion;
  readonly isNewStore: boolean;
}

export class UsualOffset {
  readonly #options: UsualOffsetOptions;
  #scrapingTimer: Timer | undefined;
  /** Monotonic. */
  #nextSearchMs = -Infinity;

  constructor(options: UsualOffsetOptions) {
    this.#options = options;
  }

  /** Whether rules read only what the cluster scrapes and records. */
  get isShort(): boolean {
    const { documents, version } = this.#options;
    return version.current >= since.defaultsFromFacts && hasFact(documents, 'scraped') && !hasFact(documents, 'pushed');
  }

  /** Whether it would be short without pushed samples. */
  get isLengthened(): boolean {
    const { documents } = this.#options;
    return hasFact(documents, 'scraped') && hasFact(documents, 'pushed');
  }

  /** To be called while this node has jobs. */
  noteScraping(): void {
    const { clock, isNewStore } = this.#options;
    this.#scrapingTimer ??= clock.setTimer(isNewStore ? 0 : listeningMs, () => void this.#note('scraped'));
  }

  /** To be called with each body of remote write or OTLP that is stored. Never rejects. */
  async notePush({ buffer, lengthBytes, version = 1 }: WriteBody): Promise<void> {
    const { clock, documents } = this.#options;
    const nowMs = clock.monotonicMs();
    if (hasFact(documents, 'pushed') || nowMs < this.#nextSearchMs) return;
    const pauseMs = Math.min(lengthBytes / searchedBytesPerMs, searchPauseMsMax);
    this.#nextSearchMs = Math.max(this.#nextSearchMs, nowMs - searchCreditMs) + pauseMs;
    const search = async (): Promise<boolean> =>
      hasSampleAfter(
        unwrapSnappy(new Uint8Array(buffer, 0, lengthBytes), searchedBytesMax),
        version,
        clock.nowMs() - currentMs,
      );
    // If the body is too large to tell, the longer offset is the safe mistake.
    if (await search().catch(fallBackTo(true))) await this.#note('pushed');
  }

  /** The other members fetch it by themselves. After a failure, the next push or start notes it. */
  async #note(fact: Fact): Promise<void> {
    const { documents, log } = this.#options;
    await documents
      .change(() => [factChange(fact)])
      .catch((error: unknown) => {
        reportIfBug(error);
        log.debug('fact-not-saved', { fact, reason: errorMessage(error) });
      });
  }

  stop(): void {
    this.#scrapingTimer?.cancel();
  }
}
