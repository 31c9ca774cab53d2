// The alerts that wait for one Alertmanager. One request is under way at a time, so messages about an alert arrive in order. A request that
// fails is not repeated here: the rule sends its alerts again, and has newer news then.
import { errorMessage, minuteMs } from '../../base/index.ts';
import type { Clock, HttpClient, Log } from '../../ports/index.ts';
import type { AlertmanagerSettings } from '../settings/index.ts';

const alertsMax = 10_000;
const requestAlertsMax = 256;
/** An older message could fire an alert that another node has resolved since. */
const ageMsMax = minuteMs;

export interface QueuePorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly client: HttpClient;
}

interface Waiting {
  readonly json: string;
  readonly sinceMs: number;
  readonly end: (isTaken: boolean) => void;
}

export class AlertQueue {
  readonly url: string;
  /** Alerts since the start. */
  readonly counts = { sent: 0, failed: 0, dropped: 0 };
  /** Why the last request has failed. Empty if it has not. */
  failure = '';
  readonly #settings: AlertmanagerSettings;
  readonly #ports: QueuePorts;
  /** By the alert's labels, the oldest first. */
  readonly #waiting = new Map<string, Waiting>();
  #isSending = false;

  constructor(url: string, settings: AlertmanagerSettings, ports: QueuePorts) {
    this.url = url;
    this.#settings = settings;
    this.#ports = ports;
  }

  get length(): number {
    return this.#waiting.size;
  }

  /** `alerts`: as JSON, by the key of their labels. Resolves to whether the Alertmanager has got all of them. */
  async add(alerts: ReadonlyMap<string, string>): Promise<boolean> {
    const sinceMs = this.#ports.clock.monotonicMs();
    const endings = [...alerts].map(([key, json]) => {
      const { promise, resolve: end } = Promise.withResolvers<boolean>();
      this.#take(key)?.end(false);
      this.#waiting.set(key, { json, sinceMs, end });
      return promise;
    });
    if (!this.#isSending) void this.#sendAll();
    this.#dropWhile(() => this.#waiting.size > alertsMax);
    return (await Promise.all(endings)).every(Boolean);
  }

  #take(key: string): Waiting | undefined {
    const waiting = this.#waiting.get(key);
    this.#waiting.delete(key);
    return waiting;
  }

  #dropWhile(isDropped: (oldest: Waiting) => boolean): void {
    for (const [key, waiting] of this.#waiting) {
      if (!isDropped(waiting)) return;
      this.#take(key)?.end(false);
      this.counts.dropped++;
    }
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    while (this.#waiting.size > 0) {
      const batch: Waiting[] = [];
      for (const key of this.#waiting.keys()) if (batch.push(this.#take(key) as Waiting) === requestAlertsMax) break;
      const isTaken = await this.#send(batch);
      for (const { end } of batch) end(isTaken);
      this.#dropWhile(({ sinceMs }) => this.#ports.clock.monotonicMs() - sinceMs > ageMsMax);
    }
    this.#isSending = false;
  }

  async #send(batch: readonly Waiting[]): Promise<boolean> {
    const { client, log } = this.#ports;
    const { timeoutMs, headers, tls } = this.#settings;
    const { status, body } = await client
      .post(this.url, 'application/json', `[${batch.map(({ json }) => json).join()}]`, timeoutMs, { headers, tls })
      .catch((error: unknown) => ({ status: 0, body: errorMessage(error) }));
    const isDone = status >= 200 && status < 300;
    const reason = isDone ? '' : `${status || ''} ${body.slice(0, 500)}`.trim();
    if (!isDone && this.failure === '')
      log.warn('alerts-not-sent', { alertmanager: this.url, alertsCount: batch.length, reason });
    this.failure = reason;
    this.counts[isDone ? 'sent' : 'failed'] += batch.length;
    // After 400 it has the valid alerts, and would refuse the others from every node.
    return isDone || status === 400;
  }
}
