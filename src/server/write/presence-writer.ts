// Stores the node's presence (model/presence.ts) while it scrapes or records. It is not in /metrics, or a job would forward it.
import { errorMessage, minuteMs, reportIfBug, secondMs } from '../../base/index.ts';
import { presenceSeries, type SiteWork } from '../../model/index.ts';
import { type Clock, type Log, onNextTick, type Timer } from '../../ports/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../wire/index.ts';
import { selfScrapeIntervalMs } from '../common/bounds.ts';
import type { BodyQueue } from './body-queue.ts';

export interface PresenceOptions {
  readonly queue: Pick<BodyQueue, 'append'>;
  readonly clock: Clock;
  readonly log: Log;
  readonly instance: string;
  /** The id of the cluster, or of the single node's data directory. */
  siteId(): string;
  work(): Promise<readonly SiteWork[]>;
  /** How far this node's clock is ahead of the one by which it scrapes. */
  aheadMs(): number;
}

/** A node that has just started finds its targets within this time, and looks often, so that its presence begins with its scrapes. */
const startingMs = minuteMs / 2;

export class PresenceWriter {
  readonly #options: PresenceOptions;
  #siteId: string | undefined;
  #eagerUntilMs = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: PresenceOptions) {
    this.#options = options;
  }

  start(): void {
    this.#eagerUntilMs = this.#options.clock.monotonicMs() + startingMs;
    void this.#turn();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #turn(): Promise<void> {
    const { clock, log } = this.#options;
    try {
      await this.#write();
    } catch (error) {
      reportIfBug(error);
      if (!this.#isStopped) log.warn('self-scrape-failed', { reason: errorMessage(error) });
    }
    const periodMs = clock.monotonicMs() < this.#eagerUntilMs ? secondMs : selfScrapeIntervalMs;
    if (!this.#isStopped) this.#timer = onNextTick(clock, periodMs, () => void this.#turn());
  }

  async #write(): Promise<void> {
    const { queue, clock, instance } = this.#options;
    const work = await this.#options.work();
    if (work.length === 0 || this.#isStopped) return;
    const timestampsMs = [Math.round(clock.nowMs() - this.#options.aheadMs())];
    const series = presenceSeries((this.#siteId ??= this.#options.siteId()), instance, work);
    if (series.length === 0) return;
    this.#eagerUntilMs = 0;
    const request = encodeWriteRequest(
      series.map(({ pairs }) => ({ labels: pairs, timestampsMs, values: Float64Array.of(1) })),
    );
    await queue.append(wrapSnappy(request));
  }
}
