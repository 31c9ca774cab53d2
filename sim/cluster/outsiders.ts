// Machines outside the simulated cluster, on which somebody starts copies of its directories: to test a backup, to look for
// deleted samples, or by cloning a disk. They can reach the members. Nothing that they do may reach the cluster.
import { hourMs, type SeededRandom, windowMs } from '../../src/base/index.ts';
import type { ClusterNode, NodeName } from '../../src/cluster/index.ts';
import type { Checker } from './checker.ts';
import { encodeSamples, type Sample, seriesCount } from './data.ts';
import { ModelDisk } from './model-disk.ts';
import { matchersOf } from './model-store.ts';
import { type Launch, Process, type Surroundings } from './process.ts';

/** The cluster whose directories are copied. */
interface Original extends Surroundings {
  readonly machines: ReadonlyMap<
    NodeName,
    { readonly disk: ModelDisk; readonly peers: readonly NodeName[]; readonly process: Process | undefined }
  >;
  readonly clusterIds: ReadonlySet<string>;
  readonly checker: Checker;
  readonly random: SeededRandom;
  readonly nowMs: number;
  newStoreId(): string;
  newSample(): Sample;
}

/** The beginning of their addresses. */
const prefix = 'outside';

export const isOutside = (address: string): boolean => address.startsWith(prefix);

export class Outsiders {
  readonly processes = new Set<Process>();
  readonly #cluster: Original;
  #count = 0;

  constructor(cluster: Original) {
    this.#cluster = cluster;
  }

  /**
   * Starts copies of these members' directories, and `emptyCount` nodes without one. Their `--peers` name each other. A single
   * copy may have none.
   */
  startCopies(names: readonly NodeName[], emptyCount = 0): Process[] {
    const cluster = this.#cluster;
    const copies = names.flatMap((name) => cluster.machines.get(name)?.disk.copy() ?? []);
    const disks = [...copies, ...Array.from({ length: emptyCount }, () => new ModelDisk(''))];
    const addresses = disks.map(() => `${prefix}${this.#count++}`);
    const peers = disks.length === 1 && cluster.random.below(2) === 0 ? [] : addresses;
    return disks.map((disk, index) => {
      const address = addresses[index] ?? '';
      disk.storeId = cluster.newStoreId();
      return this.#start({ name: address, address, peers, disk });
    });
  }

  /**
   * Starts a clone of a member's whole disk, with the member's `--peers`. It is switched off with its original: from then on it
   * would be the member at a new address.
   */
  startClone(name: NodeName): Process | undefined {
    const { process: original, disk, peers = [] } = this.#cluster.machines.get(name) ?? {};
    if (!original || !disk) return undefined;
    const clone = this.#start({ name, address: `${prefix}${this.#count++}`, peers, disk: disk.copy() });
    original.onCrash.push(() => this.#stop(clone));
    return clone;
  }

  #start(machine: Pick<Launch, 'name' | 'address' | 'peers' | 'disk'>): Process {
    const cluster = this.#cluster;
    const process = new Process(cluster, {
      ...machine,
      seed: cluster.random.below(2 ** 31),
      nowMs: () => cluster.nowMs,
      replaysFirst: true,
      onClusterState: ({ clusterId }) => {
        if (!cluster.clusterIds.has(clusterId)) return;
        cluster.checker.fail('intruded', cluster.world.nowMs, `${machine.address} passes for the original`);
      },
    });
    this.processes.add(process);
    return process;
  }

  /** Each copy that is in some cluster gets a write, a delete of everything, or a short retention. */
  misuse(): void {
    for (const { node, store } of this.processes) {
      if (node) void this.#misuse(node, store).catch(() => {});
    }
  }

  async #misuse(node: ClusterNode, store: Process['store']): Promise<unknown> {
    const { random, nowMs } = this.#cluster;
    const dice = random.below(3);
    if (dice === 0) return node.write(await store.decode(encodeSamples([this.#cluster.newSample()])));
    if (dice === 1) return node.setRetention(2 * hourMs);
    const matchers = matchersOf(Array.from({ length: seriesCount }, (_, series) => series));
    return node.delete({ id: `${prefix}${this.#count++}`, matchers, fromMs: nowMs - 5 * windowMs, toMs: nowMs });
  }

  #stop(process: Process): void {
    if (this.processes.delete(process)) process.crash();
  }

  stopAll(): void {
    for (const process of this.processes) this.#stop(process);
  }
}
