// What all discoveries share. A source that fails keeps its last targets.
import { errorText, reportIfBug, secondMs } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { type AwsDefaults, type DnsAddress, type Random, sleep, untilTickMs } from '../../ports/index.ts';
import type { ClientPorts } from '../client/job-client.ts';
import type { WorkPacer } from './pacer.ts';
import type { DiscoveriesSettings } from '../discovery-keys.ts';
import { type DiscoveryMemory, textBytes } from './memory.ts';

/** The discovered labels of a target, in any order. Relabeling reads few of them, so they need not exist as a list. */
export interface FoundTarget {
  get(name: string): string;
  /** Without `needsMeta`, it may leave out those that begin with __meta_. Of equal names, the last counts. */
  entries(needsMeta: boolean): [string, string][];
}

/** Targets that are found together. Their labels are many times larger than what they are made of, so they are made only on demand. */
export interface FoundGroup {
  /** Each call gives the same ones, in the same order. */
  members(): Iterable<FoundTarget>;
}

export interface TargetSource {
  /** Undefined until its first answer. The list and each item stay the same objects while they do not change. */
  readonly found: readonly FoundGroup[] | undefined;
  /** Empty if its last attempt has worked. Has no secret. */
  readonly failure: string;
  stop?(): void;
}

export interface SourcePorts extends ClientPorts {
  readonly random: Random;
  readonly memory: DiscoveryMemory;
  readonly pacer: WorkPacer;
  /** Without it, the settings of EC2 must have a region and keys. */
  readonly aws?: AwsDefaults;
  /** True if the members of a cluster share the targets, so that each must find the same. */
  readonly isShared?: boolean;
  onChange(): void;
  /** Is called when a discovery begins to fail, or fails for another reason. */
  onFailure(reason: string): void;
}

/** Addresses with common labels. */
export class ListedGroup implements FoundGroup {
  readonly json: string;

  constructor(addresses: readonly string[], labels: Labels) {
    this.json = JSON.stringify([addresses, labels.pairs]);
  }

  static of(target: Labels): ListedGroup {
    return new ListedGroup([target.get('__address__')], target);
  }

  *members(): Generator<Labels> {
    const [addresses, pairs] = JSON.parse(this.json) as [string[], string[]];
    const common = new Labels(pairs);
    for (const address of addresses) yield common.with('__address__', address);
  }
}

export const listedGroups = (
  groups: DiscoveriesSettings['static_configs'],
  origin: Readonly<Record<string, string>> = {},
): ListedGroup[] =>
  groups.map(({ targets, labels }) => new ListedGroup(targets, Labels.of([...labels, ...Object.entries(origin)])));

/** For a part of the name of a label. */
export const sanitized = (text: string): string => text.replaceAll(/\W/gu, '_');

/** Labels of the form `__meta_PREFIX_NAME`. One without a value is left out. */
export const metaLabels = (prefix: string, values: object): [string, string][] =>
  Object.entries(values).map(([name, value = '']) => [`__meta_${prefix}_${sanitized(name)}`, String(value)]);

/** Resolves to undefined if nothing has changed. It may report a failure of a part, and still return targets. */
export type Poll = (stop: AbortSignal, fail: (reason: string) => void) => Promise<readonly ListedGroup[] | undefined>;

/** Sooner than usual after a failure. */
const repeatMsMax = 15_000;
/** Such frequent polls wake the thread together with other work. Rarer ones stay apart, so that members do not ask a server at once. */
const tickedMsMax = 2000;
/** What jobs note about a group. Its text counts twice, because that of a file is kept too. */
const groupBytes = 200;

export class PolledSource implements TargetSource {
  found: readonly ListedGroup[] | undefined;
  failure = '';
  readonly #memory: DiscoveryMemory;
  /** The latest answer, while there is no memory for it. */
  #refused: readonly ListedGroup[] | undefined;
  readonly #stop = new AbortController();

  /** `name`: for failures. */
  constructor(name: string, everyMs: number, poll: Poll, ports: SourcePorts) {
    this.#memory = ports.memory;
    void this.#run(name, ports.confinement ? Math.max(secondMs, everyMs) : everyMs, poll, ports);
  }

  stop(): void {
    this.#stop.abort();
    this.#memory.set(this, 0);
  }

  async #run(name: string, everyMs: number, poll: Poll, { clock, onChange, onFailure }: SourcePorts): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      let failure = '';
      const fail = (reason: unknown): undefined => void (failure ||= `${name}: ${errorText(reason)}`);
      const found =
        (await poll(signal, fail).catch((error: unknown) => reportIfBug(error) ?? fail(error))) ?? this.#refused;
      if (signal.aborted) return;
      const isNew = found !== undefined && this.#take(found);
      if (this.#refused) fail(this.#memory.shortage);
      const hasChanged = isNew || failure !== this.failure;
      if (failure && failure !== this.failure) onFailure(failure);
      this.failure = failure;
      if (hasChanged) onChange();
      const pauseMs = failure ? Math.min(everyMs, repeatMsMax) : everyMs;
      await sleep(clock, pauseMs <= tickedMsMax ? untilTickMs(clock, pauseMs) : pauseMs);
    }
  }

  /** Returns whether they differ from the last ones. */
  #take(found: readonly ListedGroup[]): boolean {
    const bytes = found.reduce((sum, { json }) => sum + groupBytes + 2 * textBytes(json), 0);
    this.#refused = this.#memory.fits(bytes - this.#memory.heldBy(this)) ? undefined : found;
    if (this.#refused) return false;
    this.#memory.set(this, bytes);
    const known = new Map(this.found?.map((group) => [group.json, group]));
    const next = found.map((group) => known.get(group.json) ?? group);
    if (next.length === this.found?.length && next.every((group, index) => group === this.found?.[index])) return false;
    this.found = next;
    return true;
  }
}

export const hostAndPort = (host: string, port: number): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;

export const dnsTarget = (name: string, { host, port }: DnsAddress, usualPort: number): Labels =>
  Labels.of({
    __address__: hostAndPort(host, port ?? usualPort),
    __meta_dns_name: name,
    ...(port !== undefined && { __meta_dns_srv_record_target: `${host}.`, __meta_dns_srv_record_port: String(port) }),
  });

/** Equal for equal settings. */
export const keyOfSettings = (settings: unknown): string =>
  JSON.stringify(settings, (_, value: unknown) => (value instanceof Map ? [...value] : value));
