// A receiver that is as strict as Prometheus about order, and that stores all of a request, some of it or nothing. It may have shards, and
// a limit on the age of samples.
import assert from 'node:assert/strict';
import type { WrittenSample } from '../../sim/scrape/written.ts';
import { secondMs } from '../../src/base/index.ts';
import { ForwardSite, type SiteResponse } from './site.ts';

export const outOfOrder = { status: 400, body: 'out of order sample' };

interface MadeSample {
  /** Such as `up t1`. */
  readonly series: string;
  readonly instance: string;
  readonly timeMs: number;
  readonly isBad: boolean;
}

export class PlayedReceiver {
  readonly site: ForwardSite;
  /** The response to each request, whatever it has. Nothing is stored then. */
  turnsAway: (samples: readonly WrittenSample[]) => SiteResponse | undefined = () => undefined;
  /** The response to a request with a sample of the metric `bad`. */
  refusal: SiteResponse = outOfOrder;
  storesSome = false;
  /** The response to a request with a series whose shard is down. The other shards store their series. */
  shardOf: (series: string) => SiteResponse | undefined = () => undefined;
  ageLimit = { ageMsMax: Infinity, response: 400 as SiteResponse };
  /** So many series may get a sample ahead of their backlog. */
  overtakenMax = 0;
  readonly overtaken = new Set<string>();
  repeatedCount = 0;
  readonly #made = new Map<string, MadeSample>();
  readonly #stored = new Set<string>();
  readonly #newestMs = new Map<string, number>();
  readonly #scrapesMs: number[] = [];

  constructor(entry: object = {}) {
    this.site = new ForwardSite({ central: entry });
    this.site.respond = (samples) => this.#respond(samples);
  }

  #respond(samples: readonly WrittenSample[]): SiteResponse {
    const all = samples.map(({ labels, timeMs }) => {
      const series = `${labels.metricName} ${labels.get('instance')}`;
      const key = `${series} ${timeMs}`;
      const isLate = timeMs < (this.#newestMs.get(series) ?? 0);
      const { isBad } = this.#made.get(key) ?? assert.fail(`${key} was never scraped`);
      const isOld = timeMs < this.site.clock.nowMs() - this.ageLimit.ageMsMax;
      return { series, timeMs, key, isLate, isBad, isOld, shardFailure: this.shardOf(series) };
    });
    const away = this.turnsAway(samples);
    if (away) return away;
    for (const { series, key, isLate, isOld } of all)
      if (isLate && !isOld && !this.#stored.has(key)) this.overtaken.add(series);
    assert.ok(this.overtaken.size <= this.overtakenMax, `samples were overtaken: ${[...this.overtaken]}`);
    const refusal =
      (all.some(({ isBad }) => isBad) && this.refusal) ||
      (all.some(({ isOld }) => isOld) && this.ageLimit.response) ||
      (all.some(({ isLate }) => isLate) && outOfOrder);
    for (const { series, timeMs, key, isLate, isBad, isOld, shardFailure } of refusal && !this.storesSome ? [] : all) {
      if (this.#stored.has(key)) this.repeatedCount++;
      if (isBad || isLate || isOld || shardFailure) continue;
      this.#stored.add(key);
      this.#newestMs.set(series, timeMs);
    }
    // The site keeps what gets 204, which long plays have no use for.
    return all.find(({ shardFailure }) => shardFailure)?.shardFailure ?? (refusal || 200);
  }

  /** Whether this request has only one sample, which is not older than the last but one of the scrapes. */
  isNewestProbe(samples: readonly WrittenSample[]): boolean {
    return samples.length === 1 && samples.every(({ timeMs }) => timeMs >= (this.#scrapesMs.at(-2) ?? Infinity));
  }

  /** Scrapes the targets `t0`, `t1` and so on. `isBad`: whether a scrape has the metric `bad` too. */
  async scrape(
    targetsCount: number,
    durationMs: number,
    isBad = (_target: number) => false,
    intervalMs = 5 * secondMs,
  ) {
    const { site } = this;
    const instances = Array.from({ length: targetsCount }, (_, target) => `t${target}`);
    for (let passedMs = 0; passedMs < durationMs; passedMs += intervalMs) {
      const timeMs = site.clock.nowMs();
      this.#scrapesMs.push(timeMs);
      const lists = instances.map((instance, target) => {
        const names = isBad(target) ? ['m', 'bad', 'up'] : ['m', 'up'];
        for (const name of names)
          this.#made.set(`${name} ${instance} ${timeMs}`, {
            series: `${name} ${instance}`,
            instance,
            timeMs,
            isBad: name === 'bad',
          });
        return names;
      });
      site.add(lists, { instances });
      await site.advance(intervalMs);
    }
  }

  /** The samples that are missing, apart from those of the metric `bad`. Asserts that gaps name each missing sample. */
  lackingSamples(): MadeSample[] {
    const { gaps } = this.site.forwarder.report();
    const missing = [...this.#made].flatMap(([key, sample]) => (this.#stored.has(key) ? [] : sample));
    const isListed = ({ instance, timeMs }: MadeSample): boolean =>
      gaps.some(
        ({ fromMs, toMs, selectors }) =>
          timeMs >= fromMs && timeMs <= toMs && (selectors?.includes(`{job="j",instance="${instance}"}`) ?? true),
      );
    assert.deepEqual(missing.filter((sample) => !isListed(sample)).slice(0, 3), [], 'samples are lost without a gap');
    return missing.filter(({ isBad }) => !isBad);
  }

  lackingTargets(): string[] {
    return [...new Set(this.lackingSamples().map(({ instance }) => instance))];
  }

  /** The most requests within any minute. */
  get busiestMinuteCount(): number {
    const timesMs = this.site.requests.map(({ atMs }) => atMs);
    let most = 0;
    let first = 0;
    for (const [last, timeMs] of timesMs.entries()) {
      while ((timesMs[first] ?? timeMs) <= timeMs - 60 * secondMs) first++;
      most = Math.max(most, last - first + 1);
    }
    return most;
  }
}
