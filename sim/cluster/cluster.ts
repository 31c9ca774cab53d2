// A simulated cluster: machines with disks that survive crashes, processes that do not, and clients that write and query.
// `scenario.ts` decides what happens, and when.
import { isDeepStrictEqual } from 'node:util';
import { dayMs, hourMs, minuteMs, type SeededRandom, windowMs } from '../../src/base/index.ts';
import {
  type ClusterNode,
  type ClusterRead,
  ClusterState,
  type NodeName,
  planEverything,
  replicasCount,
  windowStartOf,
} from '../../src/cluster/index.ts';
import { SimWorld } from '../world.ts';
import { SimAggregation } from './aggregations.ts';
import { Checker } from './checker.ts';
import {
  type DataSize,
  decodeSamples,
  digestOf,
  encodeSamples,
  partitionsCount,
  type Sample,
  seriesCount,
} from './data.ts';
import { FailureDetector } from './failure-detector.ts';
import type { ClusterLinks } from './framed-links.ts';
import { HorizonChecker } from './horizon-checker.ts';
import { isOpen, noteKnownDeletes } from './known-deletes.ts';
import { ClusterNetwork } from './links.ts';
import { ModelDisk } from './model-disk.ts';
import { matchersOf, type ModelStore } from './model-store.ts';
import type { ModelBucket } from './model-takeover.ts';
import { isOutside } from './outsiders.ts';
import { type Plant, Process } from './process.ts';

interface Machine {
  readonly name: NodeName;
  /** How far its wall clock is ahead. */
  skewMs: number;
  disk: ModelDisk;
  /** Its `--peers` at the last start. */
  peers: readonly NodeName[];
  /** Its `--retention`. */
  readonly retentionMs: number | undefined;
  process: Process | undefined;
}

interface SimRead {
  /** It asks for vouchers. */
  readonly isLarge?: boolean;
  /** It reads this much time up to now, instead of a random range. */
  readonly lastMs?: number;
}

/**
 * Ordinary values are above this, and corrected ones below, each lower than the last. The larger value of a timestamp wins. So if
 * a deleted value came back, reads would return it.
 */
const valuesMin = 1_000_000;

/** Five minutes before the end of a window, so that nodes soon compare the window that is open at the start. */
const startMs = Math.floor(1_764_000_000_000 / windowMs) * windowMs + windowMs - 5 * minuteMs;

export class SimCluster {
  readonly world: SimWorld;
  readonly network: ClusterLinks;
  readonly detector: FailureDetector;
  readonly checker = new Checker((ms) => startMs + ms);
  readonly horizons = new HorizonChecker((ms) => startMs + ms);
  readonly machines = new Map<NodeName, Machine>();
  readonly random: SeededRandom;
  /** Some nodes have no room for samples before this time, so these may be gone. */
  floorMs = Number.NEGATIVE_INFINITY;
  /** Whether nodes replay their WAL before they take part, as in the server. If undefined, each start decides at random. */
  replaysFirst: boolean | undefined;
  /** Applies to processes that start after a change. */
  auditPeriodMs = dayMs;
  /** Stores that are lost: the machine was wiped or removed, or its directory has a new store id. */
  readonly lostStores: string[] = [];
  writesCount = 0;
  #readsCount = 0;
  writesFailed = 0;
  /** All processes that were started, for their counters. */
  readonly processes: Process[] = [];
  readonly plant: Plant;
  readonly size: DataSize;
  readonly bucket: ModelBucket | undefined;
  #forcedLeavesCount = 0;
  readonly #seed: number;
  readonly #hasWrongClock: boolean;
  #storesCount = 0;
  /** The cluster states of all nodes, merged. */
  #clusterState: ClusterState | undefined;
  /** One cluster state for each time that the retention was set. */
  readonly #retained: ClusterState[] = [];
  #valuesCount = valuesMin;
  #correctionsCount = 0;

  constructor(seed: number, plant: Plant = {}) {
    this.#seed = seed;
    this.#hasWrongClock = seed % 4 === 0;
    this.plant = plant;
    this.size = plant.size ?? { partitionsCount, seriesCount };
    this.bucket = plant.hasBucket ? new Map() : undefined;
    this.world = new SimWorld(seed, startMs);
    this.random = this.world.random;
    this.detector = new FailureDetector(this.world, seed);
    this.network = plant.network?.(this.world) ?? new ClusterNetwork(this.world, plant.keepsDictionaries);
  }

  get nowMs(): number {
    return startMs + Math.floor(this.world.nowMs);
  }

  /** Ids in random order, because they decide which node founds the cluster. */
  newStoreId(): string {
    const order = this.random
      .below(2 ** 32)
      .toString(16)
      .padStart(8, '0');
    return order + (++this.#storesCount).toString(16).padStart(24, '0');
  }

  #newDisk(): ModelDisk {
    return new ModelDisk(this.newStoreId(), this.size.partitionsCount);
  }

  /** Adds a machine with an empty disk, which starts after `delayMs`. It looks for a cluster at `peers` until it finds one. */
  add(name: NodeName, peers: readonly NodeName[], delayMs = 0, retentionMs?: number): void {
    // Clocks are up to 2 s wrong. In every fourth cluster, one of them is 6 h ahead.
    const isWrong = this.machines.size === 1 && this.#hasWrongClock;
    const skewMs = this.random.below(4000) - 2000 + (isWrong ? 6 * hourMs : 0);
    this.machines.set(name, { name, skewMs, disk: this.#newDisk(), peers, retentionMs, process: undefined });
    if (delayMs === 0) this.start(name, peers);
    else this.world.schedule(delayMs, () => this.start(name, peers));
  }

  start(name: NodeName, peers: readonly NodeName[]): void {
    const machine = this.machines.get(name);
    if (!machine || machine.process) return;
    machine.peers = peers;
    const { disk, retentionMs: durationMs } = machine;
    machine.process = new Process(this, {
      name,
      address: name,
      peers,
      retention: durationMs === undefined ? undefined : { durationMs, isGiven: true },
      timing: { auditPeriodMs: this.auditPeriodMs },
      disk,
      seed: this.#seed * 7919 + ++this.#storesCount,
      nowMs: () => this.nowMs + machine.skewMs,
      replaysFirst: this.replaysFirst ?? this.random.below(2) === 0,
      onClusterState: (clusterState) => this.#onClusterState(clusterState),
    });
    this.processes.push(machine.process);
    const { store } = machine.process;
    store.onAbandoned = () => this.world.schedule(0, () => this.#startAsAnother(name, store, peers));
    store.onCopied = (sample) => this.#copied(sample, name);
    store.onRemovable = (beforeMs) => this.checker.removed(beforeMs);
    store.horizons.onSet = (retention) => {
      const broken = this.horizons.applied(retention, this.world.nowMs);
      if (broken) this.checker.fail('removed-early', this.world.nowMs, `${broken} at ${name}`);
    };
  }

  /** A decision of one node is a decision of the cluster, though the other nodes learn of it later. */
  #onClusterState(clusterState: ClusterState): void {
    const intruder = clusterState.entries.find(({ address }) => isOutside(address));
    if (intruder) this.checker.fail('intruded', this.world.nowMs, `${intruder.address} has joined`);
    if (clusterState.settlesDeletes) this.checker.areDeletesLasting = false;
    if (this.#clusterState && this.#clusterState.clusterId !== clusterState.clusterId) return;
    this.#noteOverruled(clusterState);
    if (this.#clusterState?.hasRetentionOf(clusterState)) return;
    this.#clusterState = this.#clusterState?.merge(clusterState) ?? clusterState;
    const { retentionMs } = this.#clusterState;
    if (retentionMs === this.retentionMs) return;
    this.checker.limits.push({ fromMs: this.world.nowMs, retentionMs });
  }

  /** Nodes that are cut off from each other may set different retentions, which apply until the cluster states are merged. */
  #noteOverruled(clusterState: ClusterState): void {
    const { overruledLimits } = this.checker;
    const winner = this.#clusterState?.merge(clusterState) ?? clusterState;
    if (this.nodes.every(({ state }) => state.clusterState.hasRetentionOf(winner))) {
      for (const limit of overruledLimits) limit.untilMs = Math.min(limit.untilMs, this.world.nowMs);
    }
    if (this.#retained.some((known) => known.hasRetentionOf(clusterState))) return;
    this.#retained.push(clusterState);
    if (winner.hasRetentionOf(clusterState)) return;
    overruledLimits.push({ untilMs: Number.POSITIVE_INFINITY, retentionMs: clusterState.retentionMs });
  }

  /** 0 if samples are kept for ever. */
  get retentionMs(): number {
    return this.checker.limits.at(-1)?.retentionMs ?? 0;
  }

  /** Restarts a node whose directory was restored or copied, as a new store with the same samples. */
  #startAsAnother(name: NodeName, store: ModelStore, peers: readonly NodeName[]): void {
    const machine = this.machines.get(name);
    if (machine?.process?.store !== store) return;
    this.crash(name);
    this.becomeAnother(name);
    this.start(name, peers);
  }

  /** Gives the directory of a stopped machine a new store id. Its content stays. */
  becomeAnother(name: NodeName): void {
    const machine = this.machines.get(name);
    if (!machine) return;
    this.lostStores.push(machine.disk.storeId);
    machine.disk.storeId = this.newStoreId();
  }

  /** Stops a machine. Each unsynced append survives or is lost at random. With `isUnsyncedLost`, all of them are lost. */
  crash(name: NodeName, isUnsyncedLost = false): void {
    const machine = this.machines.get(name);
    if (!machine?.process) return;
    this.world.trace(`crash ${name}`);
    machine.process.crash(isUnsyncedLost);
    machine.process = undefined;
  }

  /** Stops a machine in order, as the server does: its process first tries to pay its debts. */
  async stop(name: NodeName): Promise<void> {
    const process = this.machines.get(name)?.process;
    await process?.node?.writer.drain();
    if (this.machines.get(name)?.process === process) this.crash(name);
  }

  /** The bucket gets what a machine has on its disk, with the samples that deletes hide there. */
  move(name: NodeName): void {
    const disk = this.machines.get(name)?.disk;
    if (disk) this.bucket?.set(disk.storeId, [...disk.samples.values()]);
  }

  /** Crashes a machine, and starts it with an empty disk. */
  wipe(name: NodeName, peers: readonly NodeName[]): void {
    const machine = this.machines.get(name);
    if (!machine) return;
    this.crash(name);
    this.lostStores.push(machine.disk.storeId);
    machine.disk = this.#newDisk();
    this.start(name, peers);
  }

  /** Cuts all links of a machine. */
  isolate(name: NodeName): void {
    for (const other of this.machines.keys()) {
      if (other === name) continue;
      this.network.cut(name, other);
      this.network.cut(other, name);
    }
  }

  /** Without force, three nodes must stay active, unless other events take them away meanwhile. */
  async decommission(node: ClusterNode, isForced: boolean): Promise<void> {
    if (isForced) this.#forcedLeavesCount++;
    const lostCount = this.lostStores.length;
    try {
      await node.decommission(isForced);
    } catch {
      return;
    }
    if (this.#forcedLeavesCount > 0 || this.lostStores.length > lostCount) return;
    const staying = this.#members.filter(({ name, clusterState }) => clusterState.member(name)?.state === 'active');
    if (staying.length >= replicasCount) return;
    this.checker.fail('too-few', this.world.nowMs, `${staying.length} stay after ${node.state.name}`);
  }

  /** Running nodes that are in a cluster. */
  get nodes(): ClusterNode[] {
    return [...this.machines.values()].map(({ process }) => process?.node).filter((node) => node !== undefined);
  }

  get actives(): ClusterNode[] {
    return this.nodes.filter(({ state }) => state.self?.state === 'active');
  }

  /** The clusters of all running nodes. There should be only one. */
  get clusterIds(): ReadonlySet<string> {
    return new Set(this.nodes.map(({ state }) => state.clusterState.clusterId));
  }

  /** The cluster state of every machine that is or may still be a member, running or not. */
  get clusterStates(): ClusterState[] {
    return this.#members.map(({ clusterState }) => clusterState);
  }

  get #members(): (Pick<Machine, 'name' | 'process'> & { readonly clusterState: ClusterState })[] {
    return [...this.machines.values()].flatMap(({ name, disk, process }) => {
      const saved = disk.states.get('record');
      const clusterState = saved && ClusterState.decode(saved);
      return clusterState && !this.#isGone(clusterState, name, disk.storeId) ? [{ name, clusterState, process }] : [];
    });
  }

  #isGone(clusterState: ClusterState, name: NodeName, store: string): boolean {
    const member = clusterState.member(name);
    return member?.store !== store || member.state === 'removed' || member.state === 'left';
  }

  /**
   * Whether the store of this node may be lost. The cluster promises to survive the loss of one store at a time. So all nodes
   * must know that earlier lost stores are healed.
   */
  mayLoseStore(name: NodeName): boolean {
    const { clusterStates } = this;
    const isAnyoneBare = [...this.machines.values()].some(({ disk }) => !disk.states.has('record'));
    return (
      !isAnyoneBare &&
      clusterStates.every(
        (clusterState) =>
          clusterState.unhealedLostStores.length === 0 &&
          clusterState.members.every(({ state }) => state !== 'joining') &&
          (clusterState.member(name)?.alone ?? 0) === 0 &&
          this.lostStores.every((store) => clusterState.lostStores.includes(store)),
      )
    );
  }

  // Clients

  newSample(series = this.random.below(this.size.seriesCount)): Sample {
    const window = this.random.below(4);
    // There are few different timestamps, so that some samples get two values.
    const timestampMs =
      window === 3
        ? this.nowMs - this.random.below(20) * 1000 - 5000
        : startMs - (window + 1) * windowMs + this.random.below(500) * 15_000;
    return { series, timestampMs, value: ++this.#valuesCount };
  }

  /** A sample of this moment, which repair leaves alone unless a clock is hours ahead. */
  scraped(series = this.random.below(this.size.seriesCount)): Sample {
    return { series, timestampMs: this.nowMs, value: ++this.#valuesCount };
  }

  /** The same sample with another value. In most cases, the wrong value was deleted before. */
  corrected(sample: Sample): Sample {
    return { ...sample, value: valuesMin - ++this.#correctionsCount };
  }

  /** A client writes samples. If that fails, it sends them again, perhaps to another node. */
  write(samples: readonly Sample[], retriesCount: number, node = this.some(this.nodes)): void {
    if (!node) return;
    this.writesCount++;
    void this.#deliver(samples, retriesCount, node);
  }

  /** Runs before each write and read, because those are what a broken invariant would harm. */
  #checkInvariants(): void {
    for (const { state, writer } of this.nodes) {
      try {
        for (const part of [state.lives, writer.debts, writer.vouchers]) part.assertInvariants();
      } catch (error) {
        this.checker.fail('invariant', this.world.nowMs, `${state.name}: ${String(error)}`);
      }
    }
  }

  async #deliver(samples: readonly Sample[], retriesCount: number, node: ClusterNode): Promise<void> {
    const process = this.machines.get(node.state.name)?.process;
    if (!process) return;
    this.#noteKnownDeletes();
    this.#checkInvariants();
    const attempt = this.checker.sent(samples, this.world.nowMs);
    process.attempts.add(attempt);
    try {
      const { state } = node;
      const { version } = state.clusterState.selectorRetention;
      const decoded = await process.store.decode(encodeSamples(samples), { fromMs: state.takenFromMs });
      await node.write(decoded);
      // A process that has ended does not answer its clients.
      if (!process.endpoint.isAlive) return;
      this.world.trace(`acked ${decoded.samples.length}`);
      attempt.endMs = this.world.nowMs;
      this.horizons.acked(decoded.samples, version);
      this.checker.acked(decoded.samples, attempt.sentMs, attempt.endMs);
    } catch {
      attempt.endMs = Math.min(attempt.endMs, this.world.nowMs);
      this.writesFailed++;
      if (retriesCount > 0) this.world.schedule(this.random.below(9000), () => this.write(samples, retriesCount - 1));
    }
  }

  /** A random one of these. */
  some<T>(from: Iterable<T>): T | undefined {
    const all = [...from];
    return all[this.random.below(all.length || 1)];
  }

  /** Queries a random node. Every fourth query is planned like an aggregation, and half of all count as large. */
  read(isOracle = false): void {
    const node = this.some(this.nodes);
    if (!node) return;
    const turn = this.#readsCount++ % 8;
    const isLarge = this.random.below(2) === 0;
    if (turn === 3) void this.aggregationAt(node).byMarks();
    else if (turn === 7) void this.aggregationAt(node, isLarge).byAgreement();
    else void this.readAt(node, isOracle, false, { isLarge });
  }

  aggregationAt(node: ClusterNode, isLarge = false): SimAggregation {
    return new SimAggregation(this, node, startMs, isLarge);
  }

  /** Resolves with the answer, unless the read has failed. */
  async readAt(
    node: ClusterNode,
    isOracle: boolean,
    mustBeComplete = false,
    { isLarge = false, lastMs }: SimRead = {},
  ): Promise<ClusterRead | undefined> {
    this.#checkInvariants();
    const askedMs = this.world.nowMs;
    const { version } = node.state.clusterState.selectorRetention;
    const { fromMs, toMs } = lastMs
      ? { fromMs: this.nowMs - lastMs, toMs: this.nowMs }
      : this.#rangeToRead(mustBeComplete);
    const selection = { fromMs, toMs, wanted: new Uint8Array(0) };
    try {
      const read = await node.reader.read(selection, isOracle ? planEverything : this.plant.plan, isLarge);
      const { frames, warnings, vouched } = read;
      const answer = frames.flatMap(({ frame }) => decodeSamples(frame));
      this.world.trace(`read ${answer.length} ${warnings.length}`);
      if (warnings.length === 0) {
        const by = `${node.state.name} from ${frames.map(({ from }) => from).join(' ')}`;
        const terms = { isAtRest: mustBeComplete, expiry: this.horizons.expiryFrom(version) };
        this.checker.answered(answer, fromMs, toMs, askedMs, this.world.nowMs, by, terms);
        if (!isOracle) this.checker.countVouched(answer, vouched);
      } else this.checker.readsWarned++;
      if (mustBeComplete && warnings.length > 0) {
        this.checker.fail('warned', this.world.nowMs, `${node.state.name}: ${warnings.join('; ')}`);
      }
      return read;
    } catch (error) {
      if (mustBeComplete) this.checker.fail('warned', this.world.nowMs, `${node.state.name}: ${String(error)}`);
      return undefined;
    }
  }

  #rangeToRead(mustBeWhole: boolean): { readonly fromMs: number; readonly toMs: number } {
    if (mustBeWhole || this.random.below(3) > 0)
      return { fromMs: startMs - 4 * windowMs, toMs: Math.max(startMs + hourMs, this.nowMs) };
    const fromMs = startMs - this.random.below(300) * minuteMs;
    return { fromMs, toMs: fromMs + this.random.below(300) * minuteMs };
  }

  /** Resolves with whether the delete was acknowledged. Never resolves if the node crashes first. */
  async delete(series: readonly number[], node = this.some(this.nodes), range = this.someRange()): Promise<boolean> {
    if (!node) return false;
    const seen = this.checker.deleteSent(series, range, this.world.nowMs, this.lostStores.length);
    try {
      const missed = await node.delete({ id: seen.id, matchers: matchersOf(series), ...range });
      seen.ackedMs = this.world.nowMs;
      seen.missedCount = missed.length;
      this.world.trace(`deleted ${seen.id}`);
    } catch {
      // The delete may have taken effect or not. The checker allows both.
    }
    seen.endMs = this.world.nowMs;
    return Number.isFinite(seen.ackedMs);
  }

  someRange(): { readonly fromMs: number; readonly toMs: number } {
    const fromMs = startMs - this.random.below(480) * minuteMs;
    return { fromMs, toMs: Math.min(fromMs + this.random.below(90) * minuteMs, this.nowMs - minuteMs) };
  }

  #noteKnownDeletes(): void {
    const { deletes } = this.checker;
    if (!deletes.some(isOpen)) return;
    const members = this.#members.map(({ clusterState, process }) => [
      clusterState,
      process?.node?.state.clusterState ?? clusterState,
    ]);
    noteKnownDeletes(deletes, members, this.lostStores.length, this.world.nowMs);
  }

  #copied({ series, timestampMs }: Sample, to: NodeName): void {
    // A node that does not trust its clock keeps expired samples, and also sends them.
    if (this.#hasWrongClock) return;
    const endMs = Math.floor(timestampMs / windowMs) * windowMs + windowMs;
    // A comparison may still be in progress. A node that has just got a longer retention tells its store a moment later.
    const isGoneAt = ({ state }: ClusterNode): boolean =>
      endMs <= Math.min(state.horizonMs, this.machines.get(state.name)?.process?.store.removableAgoMs(5000) ?? 0);
    const senders = this.nodes.filter(({ state }) => state.name !== to);
    if (senders.length === this.machines.size - 1 && senders.every(isGoneAt)) {
      this.checker.fail('pulled-back', this.world.nowMs, `${series}@${timestampMs} to ${to}`);
    }
  }

  // Repair

  /** What is not repaired yet; undefined if nothing is left. */
  unhealed(): string | undefined {
    const { nodes } = this;
    for (const { name, process } of this.machines.values()) {
      if (process && !process.node) return `${name} looks for a cluster`;
    }
    const hash = nodes[0]?.state.clusterState.hash;
    for (const { state } of nodes) {
      const { name, clusterState, marks } = state;
      if (!state.isReady) return `${name} replays its log`;
      if (clusterState.hash !== hash) return `${name} has another cluster state`;
      if (clusterState.members.some((member) => member.state !== 'active')) return 'a member joins or leaves';
      if (clusterState.unhealedLostStores.length > 0) return `unhealed: ${clusterState.unhealedLostStores.join()}`;
      if (clusterState.actives.length >= 2 && marks.count > 0) {
        return `${name} marks ${JSON.stringify([...marks.all()][0])}`;
      }
      if (state.isMember && clusterState.actives.length >= 2) {
        for (const partition of state.held) if (!state.isOwner(partition)) return `${name} holds ${partition}`;
      }
    }
    return this.#differing();
  }

  /** The active members whose disks have samples of partitions that they do not own. */
  keepingForeign(): NodeName[] {
    const keeping = this.actives.filter(({ state }) =>
      this.#unexpiredAt(state.name)
        .keys()
        .some((partition) => !state.isOwner(partition)),
    );
    return keeping.map(({ state }) => state.name);
  }

  /** Names a partition whose owners have different samples; undefined if there is none. */
  #differing(): string | undefined {
    const copies = this.nodes.map(({ state }) => ({ state, samples: this.#unexpiredAt(state.name) }));
    for (let partition = 0; partition < this.size.partitionsCount; partition++) {
      const owners = copies.filter(({ state }) => state.isOwner(partition));
      const [first, ...others] = owners.map(({ samples }) => digestOf(samples.get(partition) ?? []));
      if (others.some((digest) => !isDeepStrictEqual(digest, first))) return `owners of ${partition} differ`;
    }
    return undefined;
  }

  /** By partition. */
  #unexpiredAt(name: NodeName): Map<number, Sample[]> {
    const store = this.machines.get(name)?.process?.store;
    if (!store) return new Map();
    const kept = store.visible.filter(({ timestampMs }) => windowStartOf(timestampMs) + windowMs >= this.expiredMs);
    return Map.groupBy(kept, ({ series }) => store.disk.partitionOf(series));
  }

  /** Windows that end before this time may be gone on one node, and still exist on another. */
  get expiredMs(): number {
    const byTimeMs = this.retentionMs > 0 ? this.nowMs - this.retentionMs + minuteMs : Number.NEGATIVE_INFINITY;
    return Math.max(byTimeMs, this.floorMs + 1);
  }
}
