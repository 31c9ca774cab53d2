// Sends every alert to every Alertmanager of this node's configuration file. Alertmanagers remove duplicates themselves.
import { errorMessage, secondMs } from '../../base/index.ts';
import { defaultTenant, Labels } from '../../model/index.ts';
import type { DnsAddress, Hashes, Timer } from '../../ports/index.ts';
import type { AlertNotice, Delivery } from '../contracts.ts';
import type { AlertingSettings, AlertmanagerSettings } from '../settings/index.ts';
import { MergedAlerts } from './merged-alerts.ts';
import { AlertQueue, type QueuePorts } from './queue.ts';
import { relabelingOf } from './relabel.ts';

const refreshMsUsual = 30 * secondMs;

export interface NotifierPorts extends QueuePorts {
  readonly hashes: Hashes;
}

/** The Alertmanagers of one entry of the file. */
class AlertmanagerSet {
  queues: readonly AlertQueue[] = [];
  /** The URLs that relabeling has dropped. */
  dropped: readonly string[] = [];
  readonly alerts: MergedAlerts;
  /** Resolves when names were looked up for the first time. */
  readonly ready: Promise<void>;
  readonly #settings: AlertmanagerSettings;
  readonly #ports: NotifierPorts;
  /** By type and name. A failed look-up keeps the last addresses. */
  readonly #found = new Map<string, readonly DnsAddress[]>();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(settings: AlertmanagerSettings, common: AlertingSettings['relabeling'], ports: NotifierPorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.alerts = new MergedAlerts(relabelingOf([...common, ...settings.alert_relabel_configs], ports.hashes));
    this.ready = this.#discover();
  }

  async #discover(): Promise<void> {
    const { static_configs: fixed, dns_sd_configs: named, relabel_configs: steps, scheme, path } = this.#settings;
    const targets = [
      ...fixed.flatMap(({ targets: all, labels }) =>
        all.map((address) => Labels.of([...labels, ['__address__', address]])),
      ),
      ...(
        await Promise.all(named.flatMap(({ names, type, port }) => names.map((name) => this.#lookUp(name, type, port))))
      ).flat(),
    ].map((labels) => Labels.of([['__scheme__', scheme], ['__alerts_path__', path], ...labels.entries()]));
    const urlOf = (labels: Labels): string =>
      `${labels.get('__scheme__')}://${labels.get('__address__')}${labels.get('__alerts_path__')}`;
    const relabeled = targets.map(relabelingOf(steps, this.#ports.hashes));
    const urls = new Set(relabeled.flatMap((labels) => (labels ? urlOf(labels) : [])));
    this.dropped = targets.filter((_, index) => !relabeled[index]).map(urlOf);
    this.queues = [...urls].map(
      (url) => this.queues.find((queue) => queue.url === url) ?? new AlertQueue(url, this.#settings, this.#ports),
    );
    if (named.length === 0 || this.#isStopped) return;
    const delayMs = Math.min(...named.map(({ refresh_interval: refreshMs }) => refreshMs || refreshMsUsual));
    this.#timer = this.#ports.clock.setTimer(delayMs, () => void this.#discover());
  }

  async #lookUp(name: string, type: 'SRV' | 'A' | 'AAAA', usualPort: number): Promise<Labels[]> {
    const key = `${type} ${name}`;
    try {
      this.#found.set(key, await this.#ports.client.lookUp(name, type));
    } catch (error) {
      this.#ports.log.warn('alertmanagers-not-found', { name, type, reason: errorMessage(error) });
    }
    return (this.#found.get(key) ?? []).map(({ host, port = usualPort }) =>
      Labels.of({ __address__: `${type === 'AAAA' ? `[${host}]` : host}:${port}`, __meta_dns_name: name }),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}

export class Notifier {
  readonly #ports: NotifierPorts;
  #sets: readonly AlertmanagerSet[] = [];
  #settingsText = '';

  constructor(ports: NotifierPorts) {
    this.#ports = ports;
  }

  get queues(): AlertQueue[] {
    return this.#sets.flatMap(({ queues }) => queues);
  }

  get droppedUrls(): string[] {
    return this.#sets.flatMap(({ dropped }) => dropped);
  }

  /** Alerts that wait still go to their old addresses. */
  configure(settings: AlertingSettings): void {
    if (JSON.stringify(settings) === this.#settingsText) return;
    this.#settingsText = JSON.stringify(settings);
    this.stop();
    this.#sets = settings.alertmanagers.map((each) => new AlertmanagerSet(each, settings.relabeling, this.#ports));
  }

  /** See RulePorts.notify. */
  notify(notices: readonly AlertNotice[], patienceMs: number, tenant = defaultTenant): Promise<Delivery> {
    if (this.#sets.length === 0) return Promise.resolve('nowhere');
    const { promise, resolve } = Promise.withResolvers<Delivery>();
    const timer = this.#ports.clock.setTimer(patienceMs, () => resolve('failed'));
    const deliveries = this.#sets.map(async (set) => {
      const delivery = await this.#send(set, notices, tenant);
      if (delivery === 'taken') resolve(delivery);
      return delivery;
    });
    // If relabeling has dropped all alerts, nothing is left to do.
    void Promise.all(deliveries).then((all) => resolve(all.includes('failed') ? 'failed' : 'taken'));
    return promise.finally(() => timer.cancel());
  }

  async #send(set: AlertmanagerSet, notices: readonly AlertNotice[], tenant: string): Promise<Delivery> {
    await set.ready;
    const alerts = set.alerts.merge(tenant, notices, this.#ports.clock.nowMs());
    if (alerts.size === 0) return 'nowhere';
    const attempts = set.queues.map(
      async (queue) => (await queue.add(tenant, alerts)) || Promise.reject(new Error('not taken')),
    );
    return Promise.any(attempts).then(
      () => 'taken' as const,
      () => 'failed' as const,
    );
  }

  stop(): void {
    for (const set of this.#sets) set.stop();
  }
}
