// Targets that the members scrape through a whole course. They respond at once, so the manual allows no scrape to be missed while one
// member at a time stops or dies (docs/operating/scraping.md). A slot is excused only if the machine has stalled around it.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { secondMs } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import type { FleetNode } from './fleet.ts';
import type { Journal } from './journal.ts';

/** So many that some are due whenever a member stops. */
export const targetsCount = 60;
const intervalMs = 10 * secondMs;

export class ScrapedTargets {
  readonly #journal: Journal;
  readonly #stalledAtMs: number[] = [];
  #sinceMs = Number.NaN;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** Resolves to the section of the configuration with which a node scrapes them. */
  async listen(host: string): Promise<object> {
    const server = createServer((_, response) => {
      if (this.#journal.stalls.since(performance.now())) this.#stalledAtMs.push(Date.now());
      response.writeHead(200, { 'content-type': 'text/plain' }).end(`elapsed_seconds_total ${process.uptime()}\n`);
    });
    await once(server.listen(0, host).unref(), 'listening');
    const address = `${host}:${(server.address() as AddressInfo).port}`;
    const groups = Array.from({ length: targetsCount }, (_, index) => ({
      targets: [address],
      labels: { instance: `t${index}` },
    }));
    const job = { job_name: 'scraped', scrape_interval: `${intervalMs}ms`, static_configs: groups };
    return { scrape_configs: [job] };
  }

  /** Waits until all are up. No scrape may be missed from then on. */
  async begin({ url }: FleetNode): Promise<void> {
    await until(async () => {
      const { data } = await new PrometheusApi(url).query({
        query: 'scalar(sum(up{job="scraped"}))',
        timeMs: Date.now(),
      });
      return data?.result[1] === String(targetsCount);
    }, 'all targets are up');
    this.#sinceMs = Date.now();
  }

  async verify({ name, url }: FleetNode): Promise<void> {
    const endMs = Date.now() - intervalMs;
    const found = await new PrometheusApi(url).raw('elapsed_seconds_total{job="scraped"}[1d]', endMs);
    if (found.length !== targetsCount) this.#journal.violated(`${name} has ${found.length} scraped series`);
    let slotsCount = 0;
    let excusedCount = 0;
    for (const { metric, values } of found) {
      const timesMs = new Set(values.map(([seconds]) => Math.round(seconds * secondMs)));
      const [firstMs = 0] = timesMs;
      const violated = (what: string): void => this.#journal.violated(`${name}: target ${metric['instance']} ${what}`);
      for (let slotMs = firstMs; slotMs <= endMs; slotMs += intervalMs) {
        if (slotMs > this.#sinceMs) slotsCount++;
        if (timesMs.delete(slotMs) || slotMs <= this.#sinceMs) continue;
        if (this.#stalledAtMs.some((atMs) => Math.abs(atMs - slotMs) < intervalMs)) excusedCount++;
        else violated(`has no sample at ${new Date(slotMs).toISOString()}`);
      }
      if (timesMs.size > 0) violated(`has ${timesMs.size} samples between its slots`);
      if (values.some(([, value], index) => Number(value) < Number(values[index - 1]?.[1])))
        violated('has a counter that fell');
    }
    this.#journal.note(
      `${name}: ${slotsCount} scrapes were due; ${excusedCount} were missed while the machine stalled`,
    );
  }
}
