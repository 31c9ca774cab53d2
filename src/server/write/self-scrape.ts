// Stores the node's own metrics, as if a Prometheus had scraped it: through the ordinary write path, with the labels
// job and instance, and with `up`. So a new node has data to query, and every node has its own history.
import { errorMessage, reportIfBug } from '../../base/index.ts';
import { Labels, metricNameLabel, ownJob } from '../../model/index.ts';
import type { Clock, Log, Timer } from '../../ports/index.ts';
import { encodeWriteRequest, wrapSnappy } from '../../wire/index.ts';
import type { BodyQueue } from './body-queue.ts';
import { selfScrapeIntervalMs } from '../bounds.ts';
import { familySeries } from '../metrics/exposition.ts';
import type { MetricFamily } from '../metrics/registry.ts';

export class SelfScrape {
  readonly #queue: BodyQueue;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #target: Readonly<Record<string, string>>;
  readonly #collect: () => Promise<readonly MetricFamily[]>;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: {
    queue: BodyQueue;
    clock: Clock;
    log: Log;
    instance: string;
    collect: () => Promise<readonly MetricFamily[]>;
  }) {
    this.#queue = options.queue;
    this.#clock = options.clock;
    this.#log = options.log;
    this.#target = { job: ownJob, instance: options.instance };
    this.#collect = options.collect;
  }

  /** The first scrape is immediate. */
  start(): void {
    void this.#scrape();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #scrape(): Promise<void> {
    const startedMs = this.#clock.nowMs();
    try {
      await this.#write(await this.#collect(), startedMs);
    } catch (error) {
      reportIfBug(error);
      this.#log.warn('self-scrape-failed', { reason: errorMessage(error) });
    }
    if (this.#isStopped) return;
    // Scrapes at multiples of the interval, so that timestamps are evenly spaced however long a scrape takes.
    const elapsedMs = Math.max(0, this.#clock.nowMs() - startedMs);
    const delayMs = selfScrapeIntervalMs - (elapsedMs % selfScrapeIntervalMs);
    this.#timer = this.#clock.setTimer(delayMs, () => void this.#scrape());
  }

  async #write(families: readonly MetricFamily[], timestampMs: number): Promise<void> {
    const up = { labels: Labels.of({ [metricNameLabel]: 'up', ...this.#target }), value: 1 };
    const series = [...familySeries(families, this.#target), up].map(({ labels, value }) => ({
      labels: labels.pairs,
      timestampsMs: [timestampMs],
      values: Float64Array.of(value),
    }));
    const metadata = families.map(({ name, type, help }) => ({ metric: name, type, help, unit: '' }));
    await this.#queue.append(wrapSnappy(encodeWriteRequest(series, metadata)));
  }
}
