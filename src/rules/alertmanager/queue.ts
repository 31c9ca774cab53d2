// The alerts that wait for one Alertmanager. One request is under way at a time, so messages about an alert arrive in order. A request that
// fails is not repeated here: the rule sends its alerts again, and has newer news then. A request has the alerts of one tenant only.
import { errorMessage, mib, minuteMs, reportIfBug } from '../../base/index.ts';
import type { Clock, HttpClient, Log } from '../../ports/index.ts';
import type { AlertNotice } from '../contracts.ts';
import type { AlertmanagerSettings } from '../settings/index.ts';
import { ruleOf, type WaitingAlert, WaitingAlerts } from './waiting.ts';

const requestAlertsMax = 256;
/** A request takes no further alert when it has this many characters. */
const requestLengthUsual = mib;
/** An older message could fire an alert that another node has resolved since. */
const ageMsMax = minuteMs;
/** Longer than it takes until a rule sends an alert again. */
const refusalKeptMs = 5 * minuteMs;

export interface QueuePorts {
  readonly clock: Clock;
  readonly log: Log;
  readonly client: HttpClient;
  readonly userAgent: string;
  /** Of each tenant in each queue. Default: 10,000, as in Prometheus. */
  readonly alertsMax?: number;
}

export interface SendFailure {
  /** 0 if there was no answer. */
  readonly status: number;
  /** An answer may quote the request, so it is for operators only. */
  readonly text: string;
}

const jsonOf = ({ labels, annotations, startsAtMs, endsAtMs, generatorUrl }: AlertNotice): string =>
  JSON.stringify({
    labels: labels.toObject(),
    annotations: Object.fromEntries(annotations),
    startsAt: new Date(startsAtMs),
    endsAt: new Date(endsAtMs),
    generatorURL: generatorUrl,
  });

const lengthOf = ({ labels, annotations, generatorUrl }: AlertNotice): number =>
  [...labels.pairs, ...annotations.flat(), generatorUrl].reduce((sum, { length }) => sum + length, 0);

export class AlertQueue {
  /** Empty: the alerts only wait, until `handOver`. */
  readonly url: string;
  /** Alerts since the start. */
  readonly counts = { sent: 0, failed: 0, dropped: 0 };
  /** Of the last request, if it has failed. */
  failure: SendFailure | undefined;
  /** When the last request ended; monotonic. */
  triedMs = Number.NEGATIVE_INFINITY;
  readonly #settings: AlertmanagerSettings;
  readonly #ports: QueuePorts;
  readonly #waiting = new WaitingAlerts();
  /** By tenant and rule: when the Alertmanager has last called one of its alerts invalid. */
  readonly #refusedMs = new Map<string, number>();
  #isSending = false;

  constructor(url: string, settings: AlertmanagerSettings, ports: QueuePorts) {
    this.url = url;
    this.#settings = settings;
    this.#ports = ports;
  }

  get length(): number {
    return this.#waiting.length;
  }

  /** Whether the Alertmanager has lately called an alert of this name invalid. */
  hasRefused(tenant: string, alertName: string): boolean {
    const refusedMs = this.#refusedMs.get(`${tenant} ${alertName}`) ?? Number.NEGATIVE_INFINITY;
    return this.#ports.clock.monotonicMs() - refusedMs < refusalKeptMs;
  }

  /** `notices`: by the key of their labels; at least one. Resolves to whether the Alertmanager has got all of them. */
  add(
    tenant: string,
    notices: ReadonlyMap<string, AlertNotice>,
    sinceMs = this.#ports.clock.monotonicMs(),
  ): Promise<boolean> {
    const { alertsMax = 10_000 } = this.#ports;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    let openCount = notices.size;
    let areTaken = true;
    const end = (isTaken: boolean): void => {
      areTaken &&= isTaken;
      if (--openCount === 0) resolve(areTaken);
    };
    for (const [key, notice] of notices) this.#waiting.add(tenant, key, { notice, sinceMs, end })?.end(false);
    if (this.url === '') this.#dropOld();
    else if (!this.#isSending) void this.#sendAll();
    this.#drop(this.#waiting.takeSurplus(tenant, alertsMax));
    return promise;
  }

  /** Gives all its alerts to what `add` stands for. */
  handOver(add: AlertQueue['add']): void {
    this.#dropOld();
    for (let batch = this.#takeBatch(); batch; batch = this.#takeBatch()) {
      const { tenant, alerts } = batch;
      const notices = new Map(alerts.map(({ notice }) => [notice.labels.key(), notice]));
      const sinceMs = Math.max(...alerts.map((alert) => alert.sinceMs));
      void add(tenant, notices, sinceMs).then((isTaken) => alerts.forEach(({ end }) => end(isTaken)));
    }
  }

  #dropOld(): void {
    this.#drop(this.#waiting.takeOlderThan(this.#ports.clock.monotonicMs() - ageMsMax));
  }

  #drop(alerts: readonly WaitingAlert[]): void {
    for (const { end } of alerts) end(false);
    this.counts.dropped += alerts.length;
  }

  #takeBatch(): ReturnType<WaitingAlerts['takeTurn']> {
    let count = 0;
    let length = 0;
    return this.#waiting.takeTurn(({ notice }) => {
      if (count === requestAlertsMax || length >= requestLengthUsual) return false;
      count = count + 1;
      length = length + lengthOf(notice);
      return true;
    });
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    for (let batch = this.#takeBatch(); batch; batch = this.#takeBatch()) {
      const { tenant, alerts } = batch;
      const failure = await this.#post(alerts);
      this.#note(tenant, alerts.length, failure);
      // After 400 it has the valid alerts, and would refuse the others from every node.
      for (const { end } of alerts) end(!failure || failure.status === 400);
      if (failure?.status === 400) await this.#findRefused(tenant, alerts);
      this.#dropOld();
    }
    this.#isSending = false;
  }

  async #post(alerts: readonly WaitingAlert[]): Promise<SendFailure | undefined> {
    const { timeoutMs, tls, proxy } = this.#settings;
    const headers = { 'user-agent': this.#ports.userAgent, ...this.#settings.headers };
    const json = `[${alerts.map(({ notice }) => jsonOf(notice)).join()}]`;
    const { status, body } = await this.#ports.client
      .post(this.url, 'application/json', json, timeoutMs, { headers, tls, proxy })
      .catch((error: unknown) => {
        reportIfBug(error);
        return { status: 0, body: errorMessage(error) };
      });
    return status >= 200 && status < 300 ? undefined : { status, text: `${status || ''} ${body.slice(0, 500)}`.trim() };
  }

  #note(tenant: string, alertsCount: number, failure: SendFailure | undefined): void {
    if (failure && !this.failure)
      this.#ports.log.warn('alerts-not-sent', { alertmanager: this.url, tenant, alertsCount, reason: failure.text });
    this.failure = failure;
    this.triedMs = this.#ports.clock.monotonicMs();
    this.counts[failure ? 'failed' : 'sent'] += alertsCount;
  }

  /** The answer does not say which alerts were invalid. So each rule sends its own once more, unless that would hold up other alerts. */
  async #findRefused(tenant: string, alerts: readonly WaitingAlert[]): Promise<void> {
    const nowMs = this.#ports.clock.monotonicMs();
    for (const [key, refusedMs] of this.#refusedMs) if (nowMs - refusedMs >= refusalKeptMs) this.#refusedMs.delete(key);
    const byRule = Map.groupBy(alerts, ruleOf);
    for (const [rule, own] of byRule) {
      const isRefused = byRule.size === 1 || (this.length === 0 && (await this.#post(own))?.status === 400);
      if (isRefused) this.#refusedMs.set(`${tenant} ${rule}`, nowMs);
    }
  }
}
