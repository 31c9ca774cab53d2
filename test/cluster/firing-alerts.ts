// Alerts that fire through a whole course, and the Alertmanager that receives them. Each scraped target has one, which lasts only as long
// as its scrapes are stored and found. None may resolve, begin anew, or go without evaluations.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { secondMs } from '../../src/base/index.ts';
import { until } from '../fixtures/server/node.ts';
import { PrometheusApi } from '../support/prometheus-api.ts';
import type { FleetNode } from './fleet.ts';
import type { Journal } from './journal.ts';
import { setRules } from './rule-steps.ts';
import { targetsCount } from './scraped-targets.ts';

const intervalMs = 10 * secondMs;
/** Rules are evaluated for this long ago. */
const offsetMs = 30 * secondMs;
/** An alerting rule does not make up for an evaluation that is missed while its owner changes. */
const gapMsMax = 3 * intervalMs;

interface SentAlert {
  readonly labels: { readonly instance: string };
  readonly endsAt: string;
}

export class FiringAlerts {
  readonly #journal: Journal;
  /** By target: when an Alertmanager would resolve the alert if it heard no more. */
  readonly #endsMs = new Map<string, number>();

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  /** Resolves to the section of the configuration with which a node sends its alerts here. */
  async listen(host: string): Promise<object> {
    const server = createServer(async (request, response) => {
      // A member may be killed while it sends.
      for (const { labels, endsAt } of (await json(request).catch(() => [])) as SentAlert[]) {
        this.#demandFiring(labels.instance);
        this.#endsMs.set(labels.instance, Date.parse(endsAt));
      }
      response.end();
    });
    await once(server.listen(0, host).unref(), 'listening');
    const targets = [`${host}:${(server.address() as AddressInfo).port}`];
    return { alerting: { alertmanagers: [{ static_configs: [{ targets }] }] } };
  }

  #demandFiring(target: string): void {
    const endsMs = this.#endsMs.get(target) ?? Infinity;
    if (endsMs <= Date.now())
      this.#journal.violated(`the alert of ${target} resolved at ${new Date(endsMs).toISOString()}`);
  }

  /** Waits until all fire. */
  async begin(node: FleetNode): Promise<void> {
    const rulesOf = (group: number): string =>
      `{alert: Scraped${group}, expr: 'count_over_time(elapsed_seconds_total{instance=~"t${group || ''}."}[25s])'}`;
    assert.match(await setRules(node, 'scraped', rulesOf, `${intervalMs}ms`), /^200 /);
    await until(() => this.#endsMs.size === targetsCount, 'all alerts are sent');
  }

  async verify({ url }: FleetNode): Promise<void> {
    for (const target of this.#endsMs.keys()) this.#demandFiring(target);
    const nowMs = Date.now();
    const found = await new PrometheusApi(url).raw('ALERTS_FOR_STATE{alertname=~"Scraped."}[1d]', nowMs);
    assert.equal(found.length, targetsCount, 'alerts that have a stored state');
    let longestMs = 0;
    for (const { metric, values } of found) {
      if (new Set(values.map(([, since]) => since)).size > 1)
        this.#journal.violated(`the alert of ${metric['instance']} began anew`);
      const timesMs = values.map(([seconds]) => Math.round(seconds * secondMs));
      const gapsMs = timesMs.map((timeMs, index) => (timesMs[index + 1] ?? nowMs - offsetMs) - timeMs);
      longestMs = Math.max(longestMs, ...gapsMs);
    }
    this.#journal.note(`${targetsCount} alerts were evaluated at least every ${longestMs / secondMs} s`);
    if (longestMs > gapMsMax) this.#journal.violated('alerts went without evaluations for too long');
  }
}
