// The Alertmanagers of one entry of the file: what its discoveries have found, after relabeling. While it has none, its alerts wait.
import { fallBackTo, maskedUrl, type Steps } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import type { Hashes } from '../../ports/index.ts';
import { type Relabeling, relabelingOf } from '../../relabel/index.ts';
import { type FoundGroup, LabelDraft, type TargetSource } from '../../targets/discovery/index.ts';
import type { AlertNotice, Delivery } from '../contracts.ts';
import type { AlertingSettings, AlertmanagerSettings } from '../settings/index.ts';
import { MergedAlerts } from './merged-alerts.ts';
import { AlertQueue, type QueuePorts } from './queue.ts';

/** With `role: pod`, relabeling drops every other pod of the cluster. */
const droppedShownMax = 1000;

const urlOf = (labels: LabelDraft): string =>
  `${labels.get('__scheme__')}://${labels.get('__address__')}${labels.get('__alerts_path__')}`;
const isValid = (labels: LabelDraft): boolean =>
  /^[^/?#\s]+$/.test(labels.get('__address__')) && URL.canParse(urlOf(labels));

export class AlertmanagerSet {
  readonly settings: AlertmanagerSettings;
  readonly sources: readonly TargetSource[];
  queues: readonly AlertQueue[];
  /** URLs that relabeling has dropped, or that are invalid. */
  dropped: readonly string[] = [];
  readonly #ports: QueuePorts;
  readonly #relabel: Relabeling;
  readonly #alerts: MergedAlerts;
  /** It has no address. */
  readonly #held: AlertQueue;
  readonly #outcomes = new WeakMap<FoundGroup, Record<'urls' | 'dropped', readonly string[]>>();
  /** Those of the entry before a reload. They keep their settings, so that no new password goes to an old address. */
  #inherited: readonly AlertQueue[];

  constructor(
    settings: AlertmanagerSettings,
    common: AlertingSettings['relabeling'],
    { sources, before }: { readonly sources: readonly TargetSource[]; readonly before: AlertmanagerSet | undefined },
    ports: QueuePorts & { readonly hashes: Hashes },
  ) {
    this.settings = settings;
    this.sources = sources;
    this.#ports = ports;
    this.#relabel = relabelingOf(settings.relabel_configs, ports.hashes);
    this.#alerts = new MergedAlerts(relabelingOf([...common, ...settings.alert_relabel_configs], ports.hashes));
    this.#held = before ? before.#held : new AlertQueue('', settings, ports);
    this.queues = this.#inherited = before?.queues ?? [];
  }

  /** Empty if the last attempt of each discovery has worked. */
  get failure(): string {
    return this.sources.find(({ failure }) => failure)?.failure ?? '';
  }

  /** Follows the sources. */
  *update(): Steps<void> {
    const defaults = Labels.of({ __scheme__: this.settings.scheme, __alerts_path__: this.settings.path });
    const lacksList = this.sources.some(({ found, failure }) => !found || (failure !== '' && found.length === 0));
    const urls = new Set<string>();
    const dropped = new Set<string>();
    for (const group of this.sources.flatMap(({ found }) => found ?? [])) {
      let outcome = this.#outcomes.get(group);
      if (!outcome) {
        const own: Record<'urls' | 'dropped', string[]> = { urls: [], dropped: [] };
        for (const found of group.members()) {
          const draft = new LabelDraft(found, defaults);
          const given = urlOf(draft);
          const kept = this.#relabel(draft);
          if (kept && isValid(kept)) own.urls.push(urlOf(kept));
          else if (dropped.size + own.dropped.length < droppedShownMax) own.dropped.push(maskedUrl(given));
          yield;
        }
        this.#outcomes.set(group, (outcome = own));
      }
      for (const url of outcome.urls) urls.add(url);
      for (const url of outcome.dropped) dropped.add(url);
    }
    const known = this.queues.filter((queue) => !this.#inherited.includes(queue));
    this.#inherited = lacksList ? this.#inherited.filter(({ url }) => !urls.has(url)) : [];
    const queueOf = (url: string): AlertQueue =>
      known.find((queue) => queue.url === url) ?? new AlertQueue(url, this.settings, this.#ports);
    this.queues = [...Array.from(urls, queueOf), ...this.#inherited];
    this.dropped = [...dropped];
    if (this.queues.length > 0) this.#held.handOver((tenant, alerts, sinceMs) => this.#add(tenant, alerts, sinceMs));
  }

  async send(tenant: string, notices: readonly AlertNotice[]): Promise<Delivery> {
    const alerts = this.#alerts.merge(tenant, notices, this.#ports.clock.nowMs());
    if (alerts.size === 0) return 'nowhere';
    if (this.queues.length > 0) return (await this.#add(tenant, alerts)) ? 'taken' : 'failed';
    const isTaken = this.#held.add(tenant, alerts);
    // If no first answer is to come, another member should try at once.
    return this.sources.some(({ found, failure }) => !found && !failure) && (await isTaken) ? 'taken' : 'failed';
  }

  /** One Alertmanager that takes them is enough. */
  #add(tenant: string, alerts: ReadonlyMap<string, AlertNotice>, sinceMs?: number): Promise<boolean> {
    const attempts = this.queues.map(
      async (queue) => (await queue.add(tenant, alerts, sinceMs)) || Promise.reject(new Error('not taken')),
    );
    return Promise.any(attempts).catch(fallBackTo(false));
  }
}
