// The running discoveries of all jobs. Equal settings share one, also across a reload, so a changed job keeps its targets.
import { isDeepStrictEqual } from 'node:util';
import type { ScrapeJob } from '../settings/index.ts';
import { consulSource } from './consul.ts';
import { KubernetesSource } from './kubernetes/source.ts';
import { ObjectWatches } from './kubernetes/watches.ts';
import { dnsSource, fileSource, httpSource } from './lists.ts';
import { listedGroups, type SourcePorts, type TargetSource } from './source.ts';

export class Discoveries {
  readonly #ports: SourcePorts;
  readonly #watches: ObjectWatches;
  /** Each with its settings, and the folder from which their paths count. */
  readonly #running = new Map<TargetSource, unknown>();

  constructor(ports: SourcePorts) {
    this.#ports = ports;
    this.#watches = new ObjectWatches(ports);
  }

  /** Starts those that do not run yet. */
  sourcesOf(job: ScrapeJob): TargetSource[] {
    const shared = <Given>(
      all: readonly Given[],
      start: (given: Given, path: string, ports: SourcePorts) => TargetSource,
    ) =>
      all.map((given) => {
        const key = [given, job.path.replace(/[^\\/]*$/, '')];
        const [source = start(given, job.path, this.#ports)] =
          this.#running.entries().find(([, other]) => isDeepStrictEqual(key, other)) ?? [];
        this.#running.set(source, key);
        return source;
      });
    return [
      { found: listedGroups(job.static_configs), failure: '' },
      ...shared(job.file_sd_configs, fileSource),
      ...shared(job.dns_sd_configs, dnsSource),
      ...shared(job.http_sd_configs, httpSource),
      ...shared(job.kubernetes_sd_configs, (...all) => new KubernetesSource(...all, this.#watches)),
      ...shared(job.consul_sd_configs, consulSource),
    ];
  }

  keepOnly(sources: readonly TargetSource[]): void {
    for (const source of new Set(this.#running.keys()).difference(new Set(sources))) {
      source.stop?.();
      this.#running.delete(source);
    }
  }
}
