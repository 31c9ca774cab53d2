// What operators do to a simulated cluster in good faith, while scenario.ts lets its machines and links fail.
import { hourMs, secondMs } from '../../src/base/index.ts';
import { type ClusterNode, replicasCount } from '../../src/cluster/index.ts';
import type { SimCluster } from './cluster.ts';
import { seriesCount } from './data.ts';
import { Outsiders } from './outsiders.ts';

/** More would leave too few samples to check. */
export const deletesMax = 12;

/** What an operator needs of the scenario. */
export interface Site {
  count(what: string): void;
  /** Adds a machine, if there is room for one. `retentionMs`: its `--retention`. */
  addMachine(retentionMs?: number): void;
}

export class Operator {
  readonly #cluster: SimCluster;
  readonly #site: Site;
  readonly #outsiders: Outsiders;
  #isGone = false;

  constructor(cluster: SimCluster, site: Site) {
    this.#cluster = cluster;
    this.#site = site;
    this.#outsiders = new Outsiders(cluster);
  }

  act(): void {
    const node = this.#cluster.some(this.#cluster.actives);
    if (!node) return;
    this.#outsiders.misuse();
    const actions = [
      () => this.#startCopies(),
      () => this.#startClone(node),
      () => this.#deleteAndRepeat(node),
      () => this.#deleteAndRepeat(node),
      () => this.#leaveTogether(),
      () => this.#takeLeavesBack(),
      () => this.#shortenAndGrow(node),
    ];
    this.#cluster.some(actions)?.();
  }

  /** Switches the copies off. */
  leave(): void {
    this.#isGone = true;
    this.#outsiders.stopAll();
  }

  #later(delayMsMax: number, act: () => void): void {
    const { world, random } = this.#cluster;
    world.schedule(random.below(delayMsMax), () => this.#isGone || act());
  }

  #startCopies(): void {
    const { machines, random } = this.#cluster;
    const names = [...machines.values()].filter(({ disk }) => disk.states.has('record') && random.below(2) === 0);
    if (names.length === 0) return;
    this.#outsiders.stopAll();
    this.#site.count('copies started');
    this.#outsiders.startCopies(
      names.map(({ name }) => name),
      random.below(2),
    );
  }

  /** A clone whose questions are lost can't tell its original from one that has stopped. */
  #startClone({ state }: ClusterNode): void {
    if (this.#cluster.network.conditions.lossFraction > 0) return;
    this.#site.count('clone started');
    this.#outsiders.startClone(state.name);
  }

  /** A delete meets a failure. The operator sends it again to another node, and then writes the right values. */
  #deleteAndRepeat(first: ClusterNode): void {
    const cluster = this.#cluster;
    const { random, checker } = cluster;
    if (checker.deletes.length + 2 > deletesMax) return;
    const series = Array.from({ length: 4 }, () => random.below(seriesCount));
    const range = cluster.someRange();
    const { name } = first.state;
    const dice = random.below(3);
    if (dice === 0) cluster.isolate(name);
    void cluster.delete(series, first, range).then((isAcked) => isAcked || this.#site.count('delete refused'));
    const victim = dice === 1 ? name : cluster.some(cluster.machines.keys());
    if (dice > 0 && victim !== undefined) this.#later(60, () => cluster.crash(victim));
    this.#later(2 * secondMs, () => void this.#repeat(series, range, name));
  }

  async #repeat(series: readonly number[], range: { fromMs: number; toMs: number }, avoided: string): Promise<void> {
    const cluster = this.#cluster;
    const node = cluster.some(cluster.actives.filter(({ state }) => state.name !== avoided));
    if (!node || !(await cluster.delete(series, node, range)) || this.#isGone) return;
    this.#site.count('delete repeated');
    const timestampMs = range.fromMs + cluster.random.below(Math.max(1, range.toMs - range.fromMs));
    const samples = series.map((each) => cluster.corrected({ series: each, timestampMs, value: 0 }));
    cluster.write(samples, 3, node);
  }

  /** A tool asks several nodes to leave, in the same moment. */
  #leaveTogether(): void {
    const cluster = this.#cluster;
    const asked = cluster.actives.filter(() => cluster.random.below(2) === 0);
    if (asked.length < 2 || cluster.actives.length <= replicasCount) return;
    this.#site.count('leaves in parallel');
    for (const node of asked) void cluster.decommission(node, false);
  }

  #takeLeavesBack(): void {
    for (const node of this.#cluster.nodes) {
      if (node.state.self?.state !== 'leaving') continue;
      this.#site.count('leave taken back');
      void node.recommission().catch(() => {});
    }
  }

  /** The retention is too short by mistake while machines from a template are added. Somebody notices it in time. */
  #shortenAndGrow(node: ClusterNode): void {
    const cluster = this.#cluster;
    this.#site.count('retention changed during growth');
    void node.setRetention(3 * hourMs).catch(() => {});
    for (let added = 0; added < 3; added++) this.#site.addMachine(cluster.some([undefined, 2 * hourMs]));
    this.#later(9 * secondMs, () => {
      for (const each of cluster.actives) void each.setRetention(12 * hourMs).catch(() => {});
    });
  }
}
