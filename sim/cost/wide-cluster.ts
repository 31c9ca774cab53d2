// A simulated cluster with more members than copies, thousands of partitions, the timing of production and members of bounded
// capacity, and what it spends. The usual checker sees every write and every read.
import assert from 'node:assert/strict';
import { minuteMs, present, secondMs } from '../../src/base/index.ts';
import {
  type ClusterNode,
  ClusterState,
  defaultClusterTiming,
  type MessageKind,
  ownEntry,
} from '../../src/cluster/index.ts';
import { SimCluster } from '../cluster/cluster.ts';
import type { DataSize } from '../cluster/data.ts';
import { Processor } from './processor.ts';

const size: DataSize = { partitionsCount: 4096, seriesCount: 4096 };

/** Sums over all members. */
export type Spent = Record<
  | 'writes'
  | 'failedWrites'
  | 'writeRequests'
  | 'hints'
  | 'readRequests'
  | 'marksBytes'
  | 'otherRequests'
  | 'planned'
  | 'flushes',
  number
>;

export class WideCluster {
  readonly cluster: SimCluster;
  /** In the order of the members. */
  readonly processors: Processor[] = [];
  readonly membersCount: number;
  #nextSeries = 0;

  private constructor(membersCount: number) {
    this.membersCount = membersCount;
    this.cluster = new SimCluster(1, {
      size,
      timing: defaultClusterTiming,
      links: (links, process) => {
        const processor = new Processor(this.cluster.world, process);
        this.processors.push(processor);
        return processor.limit(links);
      },
    });
  }

  /** Starts a cluster at rest. Its members know each other already, because a hundred joins would take minutes to simulate. */
  static async form(membersCount: number): Promise<WideCluster> {
    const wide = new WideCluster(membersCount);
    const { cluster } = wide;
    const names = Array.from({ length: membersCount }, (_, index) => `n${String(index).padStart(3, '0')}`);
    for (const name of names) cluster.add(name, names, 1);
    const machines = [...cluster.machines.values()];
    const formed = machines.reduce(
      (some, { name, disk }) =>
        some.with({ ...ownEntry({ name, address: name, zone: '', weight: 1000 }, disk.storeId), state: 'active' }),
      ClusterState.empty('wide'),
    );
    for (const { disk } of machines) disk.states.set('record', formed.encode());
    await wide.pass(10 * secondMs);
    assert.equal(cluster.unhealed(), undefined);
    return wide;
  }

  node(index: number): ClusterNode {
    return present(this.processors[index % this.membersCount]?.process.node, 'a running member');
  }

  async pass(durationMs: number): Promise<void> {
    await this.cluster.world.runSettledUntil(() => false, durationMs);
  }

  /** Begins a write of one sample for each of the next series. It is not repeated if it fails. */
  write(at: number, seriesCount: number, ageMs = 0): void {
    const { cluster } = this;
    const samples = Array.from({ length: seriesCount }, () => ({
      ...cluster.newSample(this.#nextSeries++ % size.seriesCount),
      timestampMs: cluster.nowMs - ageMs,
    }));
    cluster.write(samples, 0, this.node(at));
  }

  /** Reads everything, and returns how long that took. An incomplete answer is a violation. */
  async read(at: number): Promise<number> {
    const { world } = this.cluster;
    const beganMs = world.nowMs;
    let isOver = false;
    void this.cluster.readAt(this.node(at), false, true).finally(() => (isOver = true));
    await world.runSettledUntil(() => isOver, 5 * minuteMs);
    return world.nowMs - beganMs;
  }

  async spentOn(work: () => Promise<unknown>): Promise<Spent> {
    const before = this.#totals();
    await work();
    const spent = this.#totals();
    for (const name of Object.keys(spent) as (keyof Spent)[]) spent[name] -= before[name];
    return spent;
  }

  #totals(): Spent {
    const sum = (of: (processor: Processor) => number): number =>
      this.processors.reduce((total, processor) => total + of(processor), 0);
    const requests = (kind: MessageKind): number => sum(({ traffic }) => traffic[kind].requestsCount);
    return {
      writes: this.cluster.writesCount,
      failedWrites: this.cluster.writesFailed,
      writeRequests: requests('write'),
      hints: sum(({ process }) => process.node?.writer.counters.hintsSent ?? 0),
      readRequests: requests('marks') + requests('read'),
      marksBytes: sum(({ traffic }) => traffic.marks.answerBytes),
      otherRequests: requests('hello') + requests('compare') + requests('copy'),
      planned: sum(({ plannedCount }) => plannedCount),
      flushes: sum(({ flushesCount }) => flushesCount),
    };
  }
}
