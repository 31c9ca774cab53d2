// Finds the targets of a client: fixed addresses, and those that DNS gives. A target is a set of labels with `__address__`.
import * as z from 'zod';
import { errorMessage, reportIfBug } from '../base/index.ts';
import { anyText, list, section, textMap } from '../documents/yaml/index.ts';
import { Labels } from '../model/index.ts';
import type { DnsAddress, HttpClient } from '../ports/index.ts';
import { discoveries } from './discovery-keys.ts';
import { dnsTarget } from './discovery/source.ts';

const address = anyText.refine(
  (given) => /^[^/@?#\s]+$/.test(given) && URL.canParse(`http://${given}`),
  'expected HOST:PORT, without http://',
);
/** To be spread into the section that has the targets. */
export const discoveryKeys = {
  static_configs: list(section({ targets: list(address), labels: textMap })),
  dns_sd_configs: discoveries.dns_sd_configs,
};

export type DiscoverySettings = z.output<z.ZodObject<typeof discoveryKeys>>;

export interface DiscoveryPorts {
  readonly client: Pick<HttpClient, 'lookUp'>;
  onFailure(fields: { readonly name: string; readonly type: string; readonly reason: string }): void;
}

export class TargetDiscovery {
  readonly #settings: DiscoverySettings;
  readonly #ports: DiscoveryPorts;
  /** By type and name. A failed look-up keeps the last addresses. */
  readonly #found = new Map<string, readonly DnsAddress[]>();

  constructor(settings: DiscoverySettings, ports: DiscoveryPorts) {
    this.#settings = settings;
    this.#ports = ports;
  }

  /** The time after which `find` should be called again. Undefined if all addresses are fixed. */
  get refreshMs(): number | undefined {
    const all = this.#settings.dns_sd_configs.map((each) => each.refresh_interval);
    return all.length > 0 ? Math.min(...all) : undefined;
  }

  /** Never rejects. */
  async find(): Promise<Labels[]> {
    const { static_configs: fixed, dns_sd_configs: named } = this.#settings;
    const lookUps = named.flatMap(({ names, type, port }) => names.map((name) => this.#lookUp(name, type, port)));
    return [
      ...fixed.flatMap(({ targets, labels }) => targets.map((each) => Labels.of([...labels, ['__address__', each]]))),
      ...(await Promise.all(lookUps)).flat(),
    ];
  }

  async #lookUp(name: string, type: 'SRV' | 'A' | 'AAAA', usualPort: number): Promise<Labels[]> {
    const key = `${type} ${name}`;
    try {
      this.#found.set(key, await this.#ports.client.lookUp(name, type));
    } catch (error) {
      reportIfBug(error);
      this.#ports.onFailure({ name, type, reason: errorMessage(error) });
    }
    return (this.#found.get(key) ?? []).map((found) => dnsTarget(name, found, usualPort));
  }
}
