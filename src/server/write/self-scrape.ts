// Stores the node's own metrics, as if a Prometheus had scraped it: through the ordinary write path, with the labels
// job and instance, and with `up`. So a new node has data to query, and every node has its own history.
//
// A job of the cluster may scrape this node under the same labels. A series must have one writer, so the node leaves `up` to that job,
// and while the job's scrapes work, all other series too.
import type { ShownTarget } from '../../api/index.ts';
import { errorMessage, minuteMs, reportIfBug, secondMs } from '../../base/index.ts';
import { Labels, ownJob } from '../../model/index.ts';
import { type Clock, type Log, type Timer, waitAtMost } from '../../ports/index.ts';
import { encodeLabelFields, encodeWriteRequest, wrapSnappy, WriteRequestBuilder } from '../../wire/index.ts';
import type { BodyQueue } from './body-queue.ts';
import { selfScrapeIntervalMs } from '../common/bounds.ts';
import { scrapedLabels } from '../metrics/exposition.ts';
import type { MetricFamily } from '../common/metric-registry.ts';

type JobHealth = ShownTarget['health'] | undefined;

/** For a member that does not answer. The last answer then counts. */
const patienceMs = 2 * secondMs;
/** Metadata is sent once a minute, as Prometheus sends it. */
const writesPerMetadata = minuteMs / selfScrapeIntervalMs;

export class SelfScrape {
  readonly #queue: BodyQueue;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #target: Readonly<Record<string, string>>;
  readonly #collect: () => Promise<readonly MetricFamily[]>;
  readonly #askJobs: (labels: Labels) => Promise<JobHealth>;
  /** The encoded labels of the series of the last write. */
  #labelFields = new Map<string, Uint8Array>();
  #writesCount = 0;
  #health: JobHealth;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: {
    queue: BodyQueue;
    clock: Clock;
    log: Log;
    instance: string;
    collect: () => Promise<readonly MetricFamily[]>;
    /** Resolves to the health of the target with these labels, or to undefined if there is none. */
    askJobs: (labels: Labels) => Promise<JobHealth>;
  }) {
    this.#queue = options.queue;
    this.#clock = options.clock;
    this.#log = options.log;
    this.#target = { job: ownJob, instance: options.instance };
    this.#collect = options.collect;
    this.#askJobs = options.askJobs;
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
      const asked = this.#askJobs(Labels.of(this.#target)).then((health) => (this.#health = health), reportIfBug);
      await waitAtMost(this.#clock, patienceMs, asked);
      if (this.#health !== 'up') await this.#write(await this.#collect(), startedMs);
    } catch (error) {
      reportIfBug(error);
      if (!this.#isStopped) this.#log.warn('self-scrape-failed', { reason: errorMessage(error) });
    }
    if (this.#isStopped) return;
    // Scrapes at multiples of the interval, so that timestamps are evenly spaced however long a scrape takes.
    const elapsedMs = Math.max(0, this.#clock.nowMs() - startedMs);
    const delayMs = selfScrapeIntervalMs - (elapsedMs % selfScrapeIntervalMs);
    this.#timer = this.#clock.setTimer(delayMs, () => void this.#scrape());
  }

  async #write(families: readonly MetricFamily[], timestampMs: number): Promise<void> {
    const request = new WriteRequestBuilder();
    const known = this.#labelFields;
    this.#labelFields = new Map();
    const timestampsMs = [timestampMs];
    const values = new Float64Array(1);
    const add = (name: string, pairs: readonly string[], value: number): void => {
      const key = `${name}\0${pairs.join('\0')}`;
      const fields = known.get(key) ?? encodeLabelFields(scrapedLabels(name, pairs, this.#target).entries());
      this.#labelFields.set(key, fields);
      request.addSeries(fields, timestampsMs, values.fill(value));
    };
    for (const { name, samples } of families)
      for (const { suffix, labels, value } of samples) add(name + suffix, labels, value);
    if (!this.#health) add('up', [], 1);
    const isDescribed = this.#writesCount % writesPerMetadata === 0 || known.size !== this.#labelFields.size;
    const metadata = isDescribed
      ? families.map(({ name, type, help }) => ({ metric: name, type, help, unit: '' }))
      : [];
    await this.#queue.append(wrapSnappy([request.take(), encodeWriteRequest([], metadata)]));
    this.#writesCount++;
  }
}
