// Sends every alert to every Alertmanager of this node's configuration file. Alertmanagers remove duplicates themselves.
import { isDeepStrictEqual } from 'node:util';
import { reportIfBug } from '../../base/index.ts';
import { defaultTenant } from '../../model/index.ts';
import type { Hashes, Random } from '../../ports/index.ts';
import type { ClientPorts } from '../../targets/client/index.ts';
import { Discoveries, DiscoveryMemory, type SourcePorts, WorkPacer } from '../../targets/discovery/index.ts';
import type { AlertNotice, Delivery } from '../contracts.ts';
import type { AlertingSettings } from '../settings/index.ts';
import { AlertmanagerSet } from './alertmanager-set.ts';
import type { AlertQueue, QueuePorts } from './queue.ts';

/** `memoryBytes`: for discovery. */
export interface NotifierPorts extends Omit<QueuePorts, 'client'>, ClientPorts, Pick<SourcePorts, 'aws'> {
  readonly hashes: Hashes;
  readonly random: Random;
}

export class Notifier {
  /** One for each entry of the file. */
  sets: readonly AlertmanagerSet[] = [];
  readonly #ports: NotifierPorts;
  readonly #pacer: WorkPacer;
  readonly #discoveries: Discoveries;
  #settings: AlertingSettings | undefined;
  /** The sets that are being updated, and whether their sources have changed again meanwhile. */
  readonly #updating = new Map<AlertmanagerSet, boolean>();

  constructor(ports: NotifierPorts) {
    this.#ports = ports;
    this.#pacer = new WorkPacer(ports.clock);
    this.#discoveries = new Discoveries({
      ...ports,
      pacer: this.#pacer,
      memory: new DiscoveryMemory(ports.memoryBytes),
      onChange: () => this.#update(),
      onFailure: (reason) => ports.log.warn('alertmanagers-not-found', { reason }),
    });
  }

  get queues(): AlertQueue[] {
    return this.sets.flatMap(({ queues }) => queues);
  }

  /** Alerts that wait still go to their old addresses. A changed entry keeps these until its discoveries have answered. */
  configure(next: AlertingSettings): void {
    if (isDeepStrictEqual(next, this.#settings)) return;
    const isSame = (set: AlertmanagerSet, settings: unknown): boolean => isDeepStrictEqual(set.settings, settings);
    const changed = this.sets.filter((set) => !next.alertmanagers.some((settings) => isSame(set, settings)));
    this.sets = next.alertmanagers.map((settings) => {
      const before = this.sets.find((set) => isSame(set, settings)) ?? changed.shift();
      const sources = this.#discoveries.sourcesOf(settings, next.path);
      return new AlertmanagerSet(settings, next.relabeling, { sources, before }, this.#ports);
    });
    this.#settings = next;
    this.#discoveries.keepOnly(this.sets.flatMap(({ sources }) => sources));
    this.#update();
  }

  /** The first steps of each run at once, so fixed addresses never wait for a large discovery. */
  #update(): void {
    const follow = async (set: AlertmanagerSet): Promise<void> => {
      do {
        this.#updating.set(set, false);
        await this.#pacer.run(set.update()).catch(reportIfBug);
      } while (this.#updating.get(set));
      this.#updating.delete(set);
    };
    for (const set of this.sets) {
      if (this.#updating.has(set)) this.#updating.set(set, true);
      else void follow(set);
    }
  }

  /** See RulePorts.notify. */
  notify(notices: readonly AlertNotice[], patienceMs: number, tenant = defaultTenant): Promise<Delivery> {
    if (this.sets.length === 0) return Promise.resolve('nowhere');
    const { promise, resolve } = Promise.withResolvers<Delivery>();
    const timer = this.#ports.clock.setTimer(patienceMs, () => resolve('failed'));
    const deliveries = this.sets.map(async (set) => {
      const delivery = await set.send(tenant, notices);
      if (delivery === 'taken') resolve(delivery);
      return delivery;
    });
    // If relabeling has dropped all alerts, nothing is left to do.
    void Promise.all(deliveries).then((all) => resolve(all.includes('failed') ? 'failed' : 'taken'));
    return promise.finally(() => timer.cancel());
  }

  stop(): void {
    this.#discoveries.keepOnly([]);
  }
}
