// Sends every alert to every Alertmanager of this node's configuration file. Alertmanagers remove duplicates themselves.
import { fallBackTo } from '../../base/index.ts';
import { defaultTenant, Labels } from '../../model/index.ts';
import type { Hashes, Timer } from '../../ports/index.ts';
import { relabelingOf } from '../../relabel/index.ts';
import { TargetDiscovery } from '../../targets/discovery/index.ts';
import type { AlertNotice, Delivery } from '../contracts.ts';
import type { AlertingSettings, AlertmanagerSettings } from '../settings/index.ts';
import { MergedAlerts } from './merged-alerts.ts';
import { AlertQueue, type QueuePorts } from './queue.ts';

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
  readonly #discovery: TargetDiscovery;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(settings: AlertmanagerSettings, common: AlertingSettings['relabeling'], ports: NotifierPorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.alerts = new MergedAlerts(relabelingOf([...common, ...settings.alert_relabel_configs], ports.hashes));
    this.#discovery = new TargetDiscovery(settings, {
      client: ports.client,
      onFailure: (fields) => ports.log.warn('alertmanagers-not-found', fields),
    });
    this.ready = this.#discover();
  }

  async #discover(): Promise<void> {
    const { relabel_configs: steps, scheme, path } = this.#settings;
    const targets = (await this.#discovery.find()).map((labels) =>
      Labels.of([['__scheme__', scheme], ['__alerts_path__', path], ...labels.entries()]),
    );
    const urlOf = (labels: Labels): string =>
      `${labels.get('__scheme__')}://${labels.get('__address__')}${labels.get('__alerts_path__')}`;
    const relabeled = targets.map(relabelingOf(steps, this.#ports.hashes));
    const urls = new Set(relabeled.flatMap((labels) => (labels ? urlOf(labels) : [])));
    this.dropped = targets.filter((_, index) => !relabeled[index]).map(urlOf);
    this.queues = [...urls].map(
      (url) => this.queues.find((queue) => queue.url === url) ?? new AlertQueue(url, this.#settings, this.#ports),
    );
    const { refreshMs } = this.#discovery;
    if (refreshMs === undefined || this.#isStopped) return;
    this.#timer = this.#ports.clock.setTimer(refreshMs, () => void this.#discover());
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
    return Promise.any(attempts).then(() => 'taken' as const, fallBackTo('failed' as const));
  }

  stop(): void {
    for (const set of this.#sets) set.stop();
  }
}
