// Decides from one seed what happens to a simulated cluster. Phase one tests safety: clients write, query and delete, while
// machines crash, disks fill, links fail, gossip errs, nodes join, leave, are wiped and are removed, and an operator is at work
// (operator.ts). Phase two ends all faults, and the cluster must recover by itself.
import { hourMs, minuteMs, secondMs, windowMs } from '../../src/base/index.ts';
import { type ClusterCounters, type ClusterNode, windowStartOf } from '../../src/cluster/index.ts';
import type { Violation } from './checker.ts';
import { SimCluster } from './cluster.ts';
import { seriesCount } from './data.ts';
import { changeSomeEntry, demandInForce } from './horizon-cases.ts';
import type { ModelStore } from './model-store.ts';
import { deletesMax, Operator, type Site } from './operator.ts';
import type { Plant } from './process.ts';
import { Rollbacks } from './rollbacks.ts';

export interface ScenarioOptions {
  readonly durationMs?: number;
  readonly plant?: Plant;
  /** An operator also changes retention by selector, and stores give up its samples soon. */
  readonly changesEntries?: boolean | undefined;
  /** Faults come in bursts, between which the cluster recovers. Clients also scrape, and draw panels of the last seconds. */
  readonly hasCalmStretches?: boolean;
}

export interface Outcome {
  readonly seed: number;
  readonly violations: readonly Violation[];
  readonly traceHash: string;
  readonly samplesAcked: number;
  readonly samplesChecked: number;
  readonly readsChecked: number;
  readonly readsWarned: number;
  readonly readsAloneChecked: number;
  readonly readsAgreedChecked: number;
  /** These two are as in Checker. */
  readonly readsVouched: number;
  readonly readsOfOneOwner: number;
  /** Plans that rested on recalled marks. */
  readonly readsEarly: number;
  /** Reads that went on without a slow member. */
  readonly readsSkipping: number;
  readonly correctionsChecked: number;
  readonly writesCount: number;
  readonly writesFailed: number;
  readonly debtSamplesSent: number;
  readonly debtSamplesGivenUp: number;
  /** Pieces that nodes have committed, their samples, and pieces that have failed. */
  readonly piecesStored: number;
  readonly pieceSamples: number;
  readonly piecesFailed: number;
  readonly windowsTakenOver: number;
  readonly framesCount: number;
  readonly counts: Readonly<Record<string, number>>;
}

const machinesMax = 7;
const mistakenFraction = 0.1;

class Scenario implements Site {
  readonly #cluster: SimCluster;
  readonly #durationMs: number;
  readonly counts: Record<string, number> = {};
  /** Names of the machines that found the cluster. */
  readonly #first: readonly string[];
  #nextName: number;
  #isOver = false;
  #isCalm = false;
  /** Until then, clients write only recent samples. Otherwise all that has moved would be outdated within a second. */
  #lateWritesDueMs = 0;

  constructor(cluster: SimCluster, durationMs: number) {
    this.#cluster = cluster;
    this.#durationMs = durationMs;
    const { random } = cluster;
    const isAlone = random.below(4) === 0;
    this.#first = isAlone ? ['n0'] : ['n0', 'n1', 'n2', 'n3', 'n4'].slice(0, 3 + random.below(3));
    this.#nextName = this.#first.length;
    if (isAlone) cluster.add('n0', []);
    else this.#found();
  }

  /**
   * Starts the first machines, up to 8 s apart. Either all have the same `--peers`, or each has its own. In the second case, each
   * machine lists one that comes earlier in a random order, so that all lead to the first. The first one may have no peers, and
   * so found a cluster alone. Some disks are slow, and some machines restart before they are members.
   */
  #found(): void {
    const cluster = this.#cluster;
    const { random, world, network } = cluster;
    const areAlike = random.below(3) === 0;
    const shared = this.#first.slice(random.below(this.#first.length));
    const rest = [...this.#first];
    const names = this.#first.flatMap(() => rest.splice(random.below(rest.length), 1));
    if (random.below(3) === 0) network.conditions.lossFraction = random.float() * 0.2;
    const delayMsMax = random.below(2) === 0 ? 0 : 8 * secondMs;
    for (const [index, name] of names.entries()) {
      const before = names.slice(0, index);
      const next = before[random.below(before.length)];
      const others = names.filter((other) => random.below(4) === 0 && other !== name);
      const isFounder = index === 0 && random.below(3) === 0;
      const own = isFounder ? [] : [...new Set([...others, ...(next === undefined ? names.slice(1, 2) : [next])])];
      const seeds = areAlike ? shared : own;
      cluster.add(name, seeds, random.below(delayMsMax));
      const machine = cluster.machines.get(name);
      if (machine && random.below(6) === 0) machine.disk.syncMsMax = 20 * secondMs;
      if (random.below(6) > 0) continue;
      world.schedule(random.below(10 * secondMs), () => {
        cluster.crash(name);
        // If the machine was wiped in the meantime, it has other peers now. With its first ones, it might found another cluster.
        world.schedule(random.below(3 * secondMs), () =>
          cluster.start(name, cluster.machines.get(name)?.peers ?? seeds),
        );
      });
    }
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
    this.#cluster.world.trace(what);
  }

  async run({ changesEntries = false, hasCalmStretches = false }: ScenarioOptions): Promise<void> {
    const { world, random, network, checker } = this.#cluster;
    const isFounded = await world.runSettledUntil(() => this.#cluster.actives.length > 0, minuteMs);
    if (!isFounded) checker.fail('not-healed', world.nowMs, 'no cluster was founded');
    for (const { disk } of this.#cluster.machines.values()) disk.syncMsMax = 10;
    network.conditions.lossFraction = random.below(3) === 0 ? 0 : random.float() * 0.1;
    network.conditions.duplicateFraction = random.float() * 0.05;
    network.conditions.delayMsMax = 1 + random.float() * 60;
    this.#cluster.detector.mistakenFraction = mistakenFraction;
    this.#repeat(60 + random.below(200), () => this.#write());
    this.#repeat(100 + random.below(200), () => this.#cluster.read(random.below(8) === 0));
    this.#repeat(300 + random.below(900), () => this.#isCalm || this.#fault());
    this.#repeat(200 + random.below(400), () => this.#correct());
    this.#repeat(500 + random.below(1500), () => this.#isCalm || this.#disturbFill());
    if (random.below(2) === 0) this.#repeat(1000 + random.below(9000), () => this.#retain());
    if (changesEntries) {
      this.#repeat(1500 + random.below(5000), () => this.count(changeSomeEntry(this.#cluster) ?? 'entry not changed'));
      this.#repeat(500, () => this.#cluster.some(this.#cluster.machines.values())?.process?.store.flush());
    }
    if (this.#cluster.bucket) this.#repeat(1500, () => this.#loseMoved());
    const operator = new Operator(this.#cluster, this);
    if (random.below(3) > 0) this.#repeat(1000 + random.below(3000), () => this.#isCalm || operator.act());
    const rollbacks = new Rollbacks(this.#cluster, this);
    if (random.below(2) === 0) this.#repeat(300, () => this.#isCalm || rollbacks.act());
    if (hasCalmStretches) this.#playCalmStretches();
    const isSplit = await world.runSettledUntil(
      () => checker.violations.length > 0 || this.#cluster.clusterIds.size > 1,
      this.#durationMs,
    );
    if (isSplit && checker.violations.length === 0)
      checker.fail('not-healed', world.nowMs, 'two clusters were founded');
    this.#isOver = true;
    operator.leave();
    await this.#heal(changesEntries);
  }

  #repeat(meanMs: number, act: () => void): void {
    const { world, random } = this.#cluster;
    const next = (): void => {
      if (this.#isOver) return;
      act();
      world.schedule(random.float() * 2 * meanMs, next);
    };
    world.schedule(meanMs, next);
  }

  /** Vouchers only count while all members answer, and only for samples after the last fault. */
  #playCalmStretches(): void {
    const cluster = this.#cluster;
    const { world, random, network } = cluster;
    const { lossFraction, delayMsMax } = network.conditions;
    const change = (): void => {
      if (this.#isOver) return;
      this.#isCalm = !this.#isCalm;
      Object.assign(
        network.conditions,
        this.#isCalm ? { lossFraction: 0, delayMsMax: 5 } : { lossFraction, delayMsMax },
      );
      if (this.#isCalm) this.#endFaults();
      world.schedule(this.#isCalm ? 4000 + random.below(8000) : 500 + random.below(4000), change);
    };
    change();
    this.#repeat(100, () => cluster.write([cluster.scraped(), cluster.scraped()], random.below(2)));
    this.#repeat(150, () => {
      const node = cluster.some(cluster.nodes);
      if (node) void cluster.readAt(node, false, false, { isLarge: true, lastMs: 1 + random.below(15 * secondMs) });
    });
  }

  #endFaults(): void {
    const cluster = this.#cluster;
    cluster.network.heal();
    for (const { name, disk } of cluster.machines.values()) {
      disk.isFull = false;
      disk.syncMsMax = 10;
      cluster.start(name, this.#names());
    }
  }

  #write(): void {
    const { random, world, nowMs } = this.#cluster;
    const drawn = Array.from({ length: 1 + random.below(4) }, () => this.#cluster.newSample());
    const fromMs = world.nowMs < this.#lateWritesDueMs ? nowMs - minuteMs : 0;
    const samples = drawn.filter(({ timestampMs }) => timestampMs >= fromMs);
    if (samples.length === 0) return;
    this.#cluster.write(samples, random.below(4));
    // A client times out, and sends the samples again while the first request is still in progress.
    if (random.below(6) === 0) {
      this.#cluster.world.schedule(random.below(1000), () => this.#cluster.write(samples, 1));
    }
  }

  #names(): string[] {
    return [...this.#cluster.machines.keys()];
  }

  #fault(): void {
    const cluster = this.#cluster;
    const { random, network, machines } = cluster;
    const machine = this.#cluster.some(machines.values());
    const other = this.#cluster.some(machines.keys());
    if (!machine || other === undefined) return;
    const dice = random.below(100);
    if (dice < 14) {
      const downCount = [...machines.values()].filter(({ process }) => !process).length;
      if (machine.process && (downCount < 2 || random.below(8) === 0)) {
        this.count(dice < 9 ? 'crash' : 'stop');
        if (dice < 9) cluster.crash(machine.name);
        else void cluster.stop(machine.name);
      }
    } else if (dice < 16) this.#losePower();
    else if (dice < 38) this.#restartSome();
    else if (dice < 46) {
      if (network.cutsCount < 3) {
        this.count('cut');
        network.cut(machine.name, other);
        if (random.below(2) === 0) network.cut(other, machine.name);
      }
    } else if (dice < 49) this.#isolate(machine.name);
    else if (dice < 57) network.heal();
    else if (dice < 66) this.#flush(machine.process?.store, dice - 60);
    else if (dice < 69) machine.disk.isFull = !machine.disk.isFull && random.below(2) === 0;
    else if (dice < 72) machine.disk.syncMsMax = random.below(2) === 0 ? 10 : 600;
    else if (dice < 74 && machine.process) machine.process.store.isBusy = random.below(2) === 0;
    else if (dice < 80) this.#delete();
    else if (dice < 82) {
      if (random.below(8) === 0) this.#limitSize();
      else if (random.below(3) === 0) this.#retain();
    } else this.#changeMembers(machine.name, dice);
  }

  /** During some flushes, the store refuses a few appends of its own coordinator. */
  #flush(store: ModelStore | undefined, refusalsCount: number): void {
    store?.flush();
    if (!store || refusalsCount <= 0) return;
    this.count('own store refuses');
    store.ownRefusalsCount = refusalsCount;
  }

  /** Pieces are under way for a moment only, which other faults would seldom hit. */
  #disturbFill(): void {
    const cluster = this.#cluster;
    const { random, machines } = cluster;
    const filling = cluster.some(cluster.nodes.filter(({ filler }) => filler.status()));
    const machine = cluster.some(machines.values());
    if (!filling || !machine) return;
    const dice = random.below(8);
    if (dice < 3) this.#delete('delete during a fill');
    else if (dice < 5) {
      const name = dice === 3 ? filling.state.name : machine.name;
      this.count('crash during a fill');
      cluster.crash(name);
      cluster.world.schedule(random.below(2000), () => cluster.start(name, this.#names()));
    } else if (dice < 6) {
      this.count('owners changed during a fill');
      this.#changeMembers(machine.name, 82 + random.below(18));
    } else if (dice < 7) machine.disk.damagesPieces = !machine.disk.damagesPieces;
    else machine.disk.pieceMsMax = 2000;
  }

  /** A machine moves its samples, and is wiped a moment later. */
  #loseMoved(): void {
    const cluster = this.#cluster;
    const name = cluster.some(cluster.machines.keys());
    if (name === undefined) return;
    cluster.move(name);
    this.#lateWritesDueMs = cluster.world.nowMs + cluster.random.below(4000);
    cluster.world.schedule(cluster.random.below(500), () => this.#isOver || this.#wipe(name));
  }

  /** All machines lose power at once. They restart within 4 s, sometimes with copies of their directories. */
  #losePower(): void {
    this.count('power loss');
    const areCopied = this.#cluster.random.below(4) === 0;
    if (areCopied) this.count('all copied');
    for (const name of this.#names()) {
      this.#cluster.crash(name);
      if (areCopied) this.#cluster.becomeAnother(name);
      this.#cluster.world.schedule(this.#cluster.random.below(4000), () => this.#cluster.start(name, this.#names()));
    }
  }

  /** Cuts a machine off from all others. In half of the cases, another node removes it, although it is running. */
  #isolate(name: string): void {
    const { network, world, random } = this.#cluster;
    if (network.cutsCount > 0) return;
    this.count('isolate');
    this.#cluster.isolate(name);
    if (random.below(2) === 0) world.schedule(random.below(3000), () => this.#remove(name));
  }

  #restartSome(): void {
    const down = [...this.#cluster.machines.values()].filter(({ process }) => !process);
    const machine = this.#cluster.some(down);
    if (!machine) return;
    this.count('restart');
    this.#cluster.start(machine.name, this.#names());
  }

  #delete(what = 'delete'): void {
    if (this.#cluster.checker.deletes.length >= deletesMax) return;
    this.count(what);
    const series = [this.#cluster.random.below(seriesCount), this.#cluster.random.below(seriesCount)];
    void this.#cluster.delete(series);
  }

  /** A client writes a deleted sample again, with another value. */
  #correct(): void {
    const wrong = this.#cluster.some(this.#cluster.checker.deletedSamples);
    if (!wrong) return;
    this.count('correction');
    this.#cluster.write([this.#cluster.corrected(wrong)], this.#cluster.random.below(4));
  }

  /** Sets a retention, which may be shorter than the age of the samples that clients write. */
  #retain(): void {
    const node = this.#cluster.some(this.#cluster.actives);
    const durationMs = this.#cluster.some([3, 5, 12].map((hours) => hours * hourMs));
    if (!node || durationMs === undefined || durationMs === node.state.clusterState.retentionMs) return;
    const { retentionMs } = this.#cluster;
    this.count(retentionMs > 0 && durationMs > retentionMs ? 'retention raised' : 'retention');
    void node.setRetention(durationMs).catch(() => {});
  }

  /** Most disks get a limit, and have room only for the last one or two windows and the current one. */
  #limitSize(): void {
    const cluster = this.#cluster;
    if (Number.isFinite(cluster.floorMs)) return;
    this.count('size limit');
    cluster.floorMs = windowStartOf(cluster.nowMs) - (1 + cluster.random.below(2)) * windowMs;
    cluster.checker.expire(cluster.floorMs);
    for (const { disk } of cluster.machines.values()) {
      if (cluster.random.below(4) > 0) disk.sizeFloorMs = cluster.floorMs;
    }
  }

  addMachine(retentionMs?: number): void {
    if (this.#cluster.machines.size >= machinesMax) return;
    this.count('join');
    this.#cluster.add(`n${this.#nextName++}`, this.#names(), 0, retentionMs);
  }

  #changeMembers(name: string, dice: number): void {
    const cluster = this.#cluster;
    const { random } = cluster;
    const node = cluster.machines.get(name)?.process?.node;
    if (dice < 88) this.addMachine();
    else if (dice < 91) {
      this.count('decommission');
      if (node) void cluster.decommission(node, random.below(3) === 0);
    } else if (dice < 96) this.#wipe(name);
    else this.#remove(name);
  }

  #wipe(name: string): void {
    const cluster = this.#cluster;
    const isActive = cluster.clusterStates.some((clusterState) => clusterState.member(name)?.state === 'active');
    if (!isActive || !cluster.mayLoseStore(name) || cluster.machines.size < 2) return;
    this.count('wipe');
    cluster.wipe(name, this.#names());
  }

  #remove(name: string): void {
    const cluster = this.#cluster;
    const store = cluster.machines.get(name)?.disk.storeId;
    const by = this.#cluster.some(cluster.actives.filter(({ state }) => state.name !== name));
    if (!by || store === undefined || by.state.clusterState.actives.length < 3 || !cluster.mayLoseStore(name)) return;
    if (!by.state.clusterState.isStore(name, store, 'active')) return;
    // The store counts as lost from now on, because the result is known only later.
    cluster.lostStores.push(store);
    by.remove(name).then(
      () => this.count('remove'),
      () => {
        const at = cluster.lostStores.lastIndexOf(store);
        if (at >= 0 && !by.state.clusterState.lostStores.includes(store)) cluster.lostStores.splice(at, 1);
      },
    );
  }

  /** Ends all faults. The remaining nodes must then repair the cluster. */
  async #heal(changesEntries: boolean): Promise<void> {
    const cluster = this.#cluster;
    const { world, network, checker } = cluster;
    if (checker.violations.length > 0) return;
    network.heal();
    network.conditions.lossFraction = 0;
    cluster.detector.mistakenFraction = 0;
    // All nodes restart. From now on they often compare the totals of all partitions. In phase one that would hide errors.
    cluster.auditPeriodMs = 20 * secondMs;
    for (const { name, disk } of cluster.machines.values()) {
      disk.isFull = false;
      disk.syncMsMax = 10;
      cluster.crash(name);
      cluster.start(name, this.#names());
    }
    // Which members remain is known only when all cluster states are merged: one may have a leave, and another a removal.
    await world.runSettledUntil(() => false, 10 * secondMs);
    // If nodes must leave and too few others remain, they wait until an operator adds some.
    if (
      cluster.clusterStates.some(
        (clusterState) => clusterState.actives.length < 2 && clusterState.members.length > clusterState.actives.length,
      )
    ) {
      for (let added = 0; added < 2; added++) cluster.add(`n${this.#nextName++}`, this.#names());
    }
    const isWhole = await world.runSettledUntil(
      () => Math.floor(world.nowMs) % 50 === 0 && cluster.unhealed() === undefined,
      15 * minuteMs,
    );
    if (!isWhole) {
      const why = cluster.unhealed();
      if (why !== undefined) checker.fail(why.startsWith('owners') ? 'unequal' : 'not-healed', world.nowMs, why);
    }
    if (changesEntries) await demandInForce(cluster);
    await this.#demandHintsGone();
    for (const node of cluster.actives) await this.#readWhole(node);
  }

  /** Delivered hints stay until the next flush, and no longer. */
  async #demandHintsGone(): Promise<void> {
    const cluster = this.#cluster;
    const { world, checker } = cluster;
    for (const { process } of cluster.machines.values()) process?.store.flush();
    // Hints whose samples were deleted are dropped too. The oracle reads every partition of every node, so each drop would restart it.
    const isDropping = ({ state }: ClusterNode): boolean => state.hints.deliveredCount + state.dropping.size > 0;
    const isBusy = (): boolean => cluster.keepingForeign().length > 0 || cluster.actives.some(isDropping);
    for (let second = 0; second < 20 && isBusy(); second++) await world.runSettledUntil(() => false, secondMs);
    for (const name of cluster.keepingForeign())
      checker.fail('not-healed', world.nowMs, `${name} keeps samples of others`);
  }

  async #readWhole(node: ClusterNode): Promise<void> {
    const { world } = this.#cluster;
    for (const isOracle of [true, false]) {
      let isRead = false;
      void this.#cluster.readAt(node, isOracle, true).finally(() => {
        isRead = true;
      });
      await world.runSettledUntil(() => isRead, 10 * secondMs);
    }
  }
}

/** Runs one seed. The same seed and options give the same outcome, including the trace hash. */
export async function runScenario(seed: number, options: ScenarioOptions = {}): Promise<Outcome> {
  // A member that was slow in a burst would otherwise be left out for most of the calm after it.
  const timing = options.hasCalmStretches ? { doubtMs: secondMs } : {};
  const cluster = new SimCluster(seed, { timing, ...options.plant });
  const scenario = new Scenario(cluster, options.durationMs ?? 40 * secondMs);
  await scenario.run(options);
  for (const node of cluster.nodes) node.stop();
  const { checker, world, network } = cluster;
  const filled = (counter: keyof ClusterCounters['fill']): number =>
    cluster.processes.reduce((sum, { node }) => sum + (node?.counters().fill[counter] ?? 0), 0);
  const owed = (counter: keyof ClusterCounters['write']): number =>
    cluster.processes.reduce((sum, { node }) => sum + (node?.counters().write[counter] ?? 0), 0);
  return {
    seed,
    violations: checker.violations,
    traceHash: world.traceHash,
    samplesAcked: checker.samplesAcked,
    samplesChecked: checker.samplesChecked,
    readsChecked: checker.readsChecked,
    readsWarned: checker.readsWarned,
    readsAloneChecked: checker.readsAloneChecked,
    readsAgreedChecked: checker.readsAgreedChecked,
    readsVouched: checker.readsVouched,
    readsOfOneOwner: checker.readsOfOneOwner,
    readsEarly: cluster.processes.reduce((sum, { node }) => sum + (node?.counters().read.early ?? 0), 0),
    readsSkipping: cluster.processes.reduce((sum, { node }) => sum + (node?.counters().read.slowSources ?? 0), 0),
    correctionsChecked: checker.correctionsChecked,
    writesCount: cluster.writesCount,
    writesFailed: cluster.writesFailed,
    debtSamplesSent: owed('debtSamplesSent'),
    debtSamplesGivenUp: owed('debtSamplesGivenUp'),
    piecesStored: filled('piecesStored'),
    pieceSamples: filled('pieceSamplesStored'),
    piecesFailed: filled('piecesFailed'),
    windowsTakenOver: filled('windowsTakenOver'),
    framesCount: network.framesCount,
    counts: options.changesEntries ? { ...scenario.counts, ...cluster.horizons.counts } : scenario.counts,
  };
}
