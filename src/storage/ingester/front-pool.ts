// The fronts of an ingester (front.ts): starts them when it is busy, keeps their caches like its own, and ends them when they have had
// little to do for a while. A front gets jobs only when it has a copy of the ingester's cache.
import { errorMessage, kib, minuteMs, reportIfBug, RpcPeer, secondMs } from '../../base/index.ts';
import type { Clock, Log, Timer, WorkerHandle } from '../../ports/index.ts';
import type { WireKernel } from '../../wasm/index.ts';
import type { BusyFraction } from './busy-fraction.ts';
import type { FrontHandlers, SentRequest } from './front.ts';

export interface FrontOptions {
  readonly count: number;
  /** Starts a thread that calls `serveFront`. */
  readonly spawn: () => WorkerHandle;
  /** Only tests change these two. */
  readonly startFractionMin?: number;
  readonly bodyBytesMin?: number;
}

/** What this needs of its ingester. */
interface FrontsHost {
  readonly wire: WireKernel;
  readonly load: Pick<BusyFraction, 'share'>;
  readonly clock: Clock;
  readonly log: Log;
}

export interface Front {
  readonly handle: WorkerHandle;
  readonly peer: RpcPeer<FrontHandlers>;
  isReady: boolean;
  /** Requests that it was given and that have not been stored yet. */
  jobsCount: number;
  /** Entries of the cache that go with its next job. */
  readonly news: Uint8Array[];
}

const defaultLimits = {
  startFractionMin: 0.5,
  /** A shorter body, of about a hundred samples, is decoded in no more time than two messages take. */
  bodyBytesMin: 4 * kib,
};
/** Fronts stay if together they reach this fraction of one thread's time, at least once in `idleMsMax`. */
const keepFractionMin = 0.1;
const idleMsMax = 10 * minuteMs;
/** A front that has died is not replaced earlier. */
const restartMs = 10 * secondMs;
/** Enough to keep a front busy. This also limits the memory of batches that wait for an earlier request. */
const jobsCountMax = 4;
/** So many pieces of news are sent without a job. */
const newsCountMax = 16;
/** A step of the copy has about 30,000 series, and delays the ingester by less than a millisecond. */
const pagesPerStep = 128;

export class FrontPool {
  readonly #options: Required<FrontOptions> & FrontsHost;
  readonly #fronts = new Set<Front>();
  #startAfterMs = -Infinity;
  #wereNeeded = false;
  #idleTimer: Timer | undefined;

  constructor(options: FrontOptions, host: FrontsHost) {
    this.#options = { ...defaultLimits, ...options, ...host };
  }

  isWorthFront(body: Uint8Array): boolean {
    return body.length >= this.#options.bodyBytesMin;
  }

  /** Call for each request that is worth a front. */
  startIfBusy(): void {
    const { count, startFractionMin, load, clock, log } = this.#options;
    if (load.share < startFractionMin) return;
    this.#wereNeeded = true;
    if (this.#fronts.size === count || clock.monotonicMs() < this.#startAfterMs) return;
    log.info('fronts-started', { count: count - this.#fronts.size });
    while (this.#fronts.size < count) this.#start();
    this.#watchIdleness();
  }

  /** The front with the fewest jobs, if it can take another. */
  free(): Front | undefined {
    let found: Front | undefined;
    for (const front of this.#fronts) {
      if (front.isReady && front.jobsCount < (found?.jobsCount ?? jobsCountMax)) found = front;
    }
    return found;
  }

  /** Resolves with a copy of the batch, or with undefined if the request is invalid or the front has ended. */
  async decode(front: Front, { body, minMs, maxMs, version, tenant }: SentRequest): Promise<Uint8Array | undefined> {
    // At the end of the set, so that fronts with equally few jobs take turns.
    this.#fronts.delete(front);
    this.#fronts.add(front);
    try {
      const news = front.news.splice(0);
      const [batch, share] = await front.peer.call('decode', [body, minMs, maxMs, version, tenant, news]);
      this.#wereNeeded ||= share * this.#fronts.size >= keepFractionMin;
      return batch;
    } catch (error) {
      reportIfBug(error);
      this.#lose(front, error);
      return undefined;
    }
  }

  /** Passes on the references that the ingester's kernel was given for its last batch. */
  announce(): void {
    const entries = this.#fronts.size === 0 ? undefined : this.#options.wire.takeNewEntries();
    if (!entries) return;
    for (const front of this.#fronts) {
      if (front.news.push(entries) < newsCountMax) continue;
      front.peer
        .call('learn', front.news.splice(0))
        .catch((error: unknown) => this.#lose(front, reportIfBug(error) ?? error));
    }
  }

  clearReferences(): void {
    for (const { peer, news } of this.#fronts) {
      news.length = 0;
      peer.notify('clearReferences', undefined);
    }
  }

  #start(): void {
    const handle = this.#options.spawn();
    const front: Front = { handle, peer: new RpcPeer(handle.channel), isReady: false, jobsCount: 0, news: [] };
    this.#fronts.add(front);
    void handle.ended.then((cause) => this.#lose(front, cause));
    this.#prepare(front).catch((error: unknown) => this.#lose(front, reportIfBug(error) ?? error));
  }

  /** The cache may change between steps: entries only move to later pages, and new ones are announced. */
  async #prepare(front: Front): Promise<void> {
    const { wire } = this.#options;
    await front.peer.call('open', { key: wire.key, limits: wire.limits });
    for (let page: number | undefined = 0; page !== undefined;) {
      const { entries, nextPage } = wire.entriesOfPages(page, pagesPerStep);
      await front.peer.call('learn', [entries]);
      page = nextPage;
    }
    front.isReady = true;
  }

  #lose(front: Front, cause: unknown): void {
    if (!this.#fronts.has(front)) return;
    const { clock, log } = this.#options;
    log.warn('front-ended', { reason: errorMessage(cause), consequence: 'nothing is lost; writes may be slower' });
    this.#startAfterMs = clock.monotonicMs() + restartMs;
    this.#end(front);
  }

  #end(front: Front): void {
    this.#fronts.delete(front);
    front.peer.close('a thread that decodes writes has ended');
    void front.handle.terminate();
  }

  #watchIdleness(): void {
    this.#idleTimer?.cancel();
    this.#wereNeeded = false;
    this.#idleTimer = this.#options.clock.setTimer(idleMsMax, () => {
      if (this.#wereNeeded) return this.#watchIdleness();
      for (const front of this.#fronts) this.#end(front);
    });
  }

  /** Ends all fronts, and starts no more. Their jobs resolve with undefined. */
  close(): void {
    this.#startAfterMs = Infinity;
    this.#idleTimer?.cancel();
    for (const front of this.#fronts) this.#end(front);
  }
}
