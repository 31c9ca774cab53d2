// A simulated cluster at rest, with the steps from which cases are written (cases.ts, operator-cases.ts).
import { minuteMs, secondMs, windowMs } from '../../src/base/index.ts';
import { type ClusterNode, type NodeName, windowStartOf } from '../../src/cluster/index.ts';
import type { Violation } from './checker.ts';
import { SimCluster } from './cluster.ts';
import { partitionOf, type Sample } from './data.ts';
import type { Plant } from './process.ts';

/** The series that cases write. */
export const series = 0;

/** For cases in which an owner must go on lacking a write, as after an outage that is longer than debts last. */
export const withoutDebts = (plant: Plant | undefined): Plant => ({
  ...plant,
  timing: { ...plant?.timing, debtBytesMax: 0 },
});

export class Stage {
  readonly cluster: SimCluster;
  /** The owners of the series' partition, and the other nodes. */
  owners: readonly NodeName[] = [];
  others: readonly NodeName[] = [];

  private constructor(seed: number, plant: Plant | undefined) {
    this.cluster = new SimCluster(seed, plant);
  }

  /** Forms a cluster of `nodesCount` nodes, and waits until there is nothing to repair. */
  static async set(seed: number, plant: Plant | undefined, nodesCount: number): Promise<Stage> {
    const stage = new Stage(seed, plant);
    const names = Array.from({ length: nodesCount }, (_, index) => `n${index}`);
    for (const name of names) stage.cluster.add(name, names);
    await stage.cluster.world.runSettledUntil(
      () => stage.cluster.actives.length === nodesCount && stage.cluster.unhealed() === undefined,
      minuteMs,
    );
    stage.owners = stage.node('n0').state.topology.owners(partitionOf(series));
    stage.others = names.filter((name) => !stage.owners.includes(name));
    return stage;
  }

  node(name: NodeName): ClusterNode {
    const node = this.cluster.machines.get(name)?.process?.node;
    if (!node) throw new Error(`${name} is not up`);
    return node;
  }

  owner(rank: number): NodeName {
    return this.owners[rank] ?? '';
  }

  other(): NodeName {
    return this.others[0] ?? '';
  }

  async pass(durationMs: number): Promise<void> {
    await this.cluster.world.runSettledUntil(() => false, durationMs);
  }

  /** Cuts all links between these nodes and the others, in both directions. */
  split(...some: readonly NodeName[]): void {
    for (const a of some) {
      for (const b of this.cluster.machines.keys()) if (!some.includes(b)) this.cut(a, b);
    }
  }

  cut(a: NodeName, b: NodeName): void {
    this.cluster.network.cut(a, b);
    this.cluster.network.cut(b, a);
  }

  write(at: NodeName, sample: Sample): void {
    this.cluster.write([sample], 0, this.node(at));
  }

  flush(at: NodeName): void {
    this.cluster.machines.get(at)?.process?.store.flush();
  }

  async read(at: NodeName): Promise<void> {
    await this.finish(this.cluster.readAt(this.node(at), false));
  }

  /** Waits until nothing is left to repair. Then every node must give a complete answer. */
  async readAtRest(): Promise<void> {
    const { cluster } = this;
    await cluster.world.runSettledUntil(() => cluster.unhealed() === undefined, 5 * minuteMs);
    for (const node of cluster.actives) await this.finish(cluster.readAt(node, false, true));
  }

  /** Lets time pass until the work is done, and returns its result. */
  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isOver = false;
    void work.catch(() => {}).finally(() => (isOver = true));
    if (await this.cluster.world.runSettledUntil(() => isOver, minuteMs)) return work;
    throw new Error('not done within a minute');
  }

  end(): readonly Violation[] {
    for (const node of this.cluster.nodes) node.stop();
    return this.cluster.checker.violations;
  }
}

export type Case = (seed: number, plant?: Plant) => Promise<readonly Violation[]>;

/** The window before the current one, and samples from all of it. */
export function lastWindow({ cluster }: Stage): {
  range: { fromMs: number; toMs: number };
  samples: readonly Sample[];
} {
  const fromMs = windowStartOf(cluster.nowMs) - windowMs;
  const samples = Array.from({ length: 240 }, (_, index) => ({
    ...cluster.newSample(series),
    timestampMs: fromMs + index * 30 * secondMs,
  }));
  return { range: { fromMs, toMs: fromMs + windowMs - 1 }, samples };
}
