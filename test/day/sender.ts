// A sender by remote write and OTLP, which gives each system the same samples. As Prometheus does, it keeps them in order, and
// repeats a write until it is taken.
import { setTimeout as sleep } from 'node:timers/promises';
import { writeBody, writeHeaders } from '../fixtures/server/node.ts';
import { atMs, otlpJson } from '../fixtures/wire/otlp-requests.ts';
import type { Ending } from '../scrape/support.ts';
import type { Server } from './servers.ts';

const tills = ['1', '2', '3'];

export class Sender {
  /** It still takes samples then, and sends them when it is back. */
  isAway = false;
  readonly #timesMs: number[] = [];
  /** How many of them may be sent. It is the same for all systems, so they also agree while it is away. */
  #dueCount = 0;
  readonly #intervalMs: number;
  #isEnded = false;

  /** Each of `systems` is a single server, or the members of a cluster. */
  constructor(t: Ending, systems: readonly (readonly Server[])[], intervalMs: number) {
    this.#intervalMs = intervalMs;
    const timer = setInterval(() => {
      this.#timesMs.push(Date.now());
      if (!this.isAway) this.#dueCount = this.#timesMs.length;
    }, intervalMs);
    for (const servers of systems) void this.#feed(servers);
    t.after(() => {
      clearInterval(timer);
      this.#isEnded = true;
    });
  }

  async #feed(servers: readonly Server[]): Promise<void> {
    for (let sentCount = 0, turn = 0; !this.#isEnded; await sleep(this.#intervalMs / 4)) {
      const timesMs = this.#timesMs.slice(sentCount, this.#dueCount);
      if (timesMs.length === 0) continue;
      const server = servers[turn++ % servers.length];
      if (server?.isExpectedUp && (await this.#write(server, timesMs))) sentCount += timesMs.length;
    }
  }

  async #write({ url, shiftMs }: Server, timesMs: readonly number[]): Promise<boolean> {
    const series = tills.map((till) => ({
      labels: ['__name__', 'till_open', 'job', 'tills', 'till', till],
      timestampsMs: timesMs.map((timeMs) => timeMs + shiftMs),
      values: Float64Array.from(timesMs, () => 1),
    }));
    const dataPoints = timesMs.map((timeMs) => ({ ...atMs(timeMs + shiftMs), asInt: 7 }));
    const ofPod = (pod: string) =>
      otlpJson({ 'service.name': 'scales', 'k8s.pod.name': pod }, [
        { name: 'scale.load', unit: 'g', gauge: { dataPoints } },
      ]);
    const requests = [
      ['write', writeHeaders, writeBody(series)] as const,
      ...['a', 'b'].map((pod) => ['otlp/v1/metrics', { 'content-type': 'application/json' }, ofPod(pod)] as const),
    ];
    try {
      for (const [path, headers, body] of requests) {
        const signal = AbortSignal.timeout(2 * this.#intervalMs);
        const response = await fetch(`${url}/api/v1/${path}`, { method: 'POST', headers, body, signal });
        await response.text();
        if (response.status >= 500 || response.status === 429) return false;
      }
      return true;
    } catch {
      return false;
    }
  }
}
