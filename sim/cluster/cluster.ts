// A simulated cluster: machines with disks that survive crashes, processes that do not, and clients that write and query.
// `scenario.ts` decides what happens, and when.
import { dayMs, hourMs, minuteMs, SeededRandom, TimbalaError, windowMs } from '../../src/base/index.ts';
import {
  ClusterNode,
  ClusterState,
  type ClusterTiming,
  decisions,
  type Decisions,
  type DeleteRequest,
  type Formats,
  type NodeName,
  type PeerLinks,
  type Place,
  type PlacedMember,
  Placement,
  planAlone,
  type PlanInput,
  planEverything,
} from '../../src/cluster/index.ts';
import type { Clock, Log } from '../../src/ports/index.ts';
import { SimRandom } from '../random.ts';
import { SimWorld } from '../world.ts';
import { type Attempt, Checker, type DeleteSeen } from './checker.ts';
import {
  decodeSamples,
  digestOf,
  encodeSamples,
  partitionOf,
  partitionsCount,
  type Sample,
  seriesCount,
} from './data.ts';
import type { ClusterLinks } from './framed-links.ts';
import { ClusterNetwork, type Endpoint } from './links.ts';
import { matchersOf, ModelDisk, ModelStore, type StoreBugs } from './model-store.ts';

/** Replaces parts of a cluster, in most cases by a bug. */
export interface Plant {
  readonly decisions?: Partial<Decisions>;
  readonly store?: StoreBugs;
  readonly keepsDictionaries?: boolean;
  /** Creates another network than that of links.ts. */
  readonly network?: (world: SimWorld) => ClusterLinks;
  /** Wraps the connections of each node. */
  readonly links?: (links: PeerLinks) => PeerLinks;
  /** Members always tell only the formats of the last release. */
  readonly hasOldMember?: boolean;
  /** Changes the marks from which reads of single owners are planned. */
  readonly heardForSums?: (heard: PlanInput['heard']) => PlanInput['heard'];
}

export const simTiming: Partial<ClusterTiming> = {
  writeDeadlineMs: 3000,
  hintAfterMs: 400,
  askDeadlineMs: 500,
  readDeadlineMs: 1000,
  readProbeAfterMs: 200,
  copyDeadlineMs: 1000,
  exchangeIntervalMs: 700,
  repairIntervalMs: 150,
  hintPauseMs: 50,
  repairPatienceMs: 300,
  repairBackoffMs: 2000,
  leaseMs: 3000,
  dropIntervalMs: 900,
  dropDelayMsMax: 500,
  windowGraceMs: 5000,
  lateWritePauseMs: 200,
  lateWritePauseMsMax: 1500,
};

interface Machine {
  readonly name: NodeName;
  /** How far its wall clock is ahead. */
  skewMs: number;
  disk: ModelDisk;
  /** Its `--peers` at the last start. */
  peers: readonly NodeName[];
  process: Process | undefined;
}

interface Process {
  readonly endpoint: Endpoint;
  readonly store: ModelStore;
  /** Writes of clients that it coordinates. */
  readonly attempts: Set<Attempt>;
  /** Undefined while it looks for a cluster. */
  node: ClusterNode | undefined;
}

const silent: Log = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => silent };
/** Placements by members. They are pure, so all nodes of all simulated clusters share them. */
const placements = new Map<string, { owners: (p: number) => PlacedMember[]; order: (p: number) => PlacedMember[] }>();

const place: Place = (members) => {
  const key = members.map(({ name, zone, weight }) => `${name} ${zone} ${weight}`).join();
  let placed = placements.get(key);
  if (!placed) {
    const orders = new Map<number, PlacedMember[]>();
    const placement = new Placement(members);
    const order = (partition: number): PlacedMember[] => {
      let known = orders.get(partition);
      if (!known) {
        known = placement.order(partition);
        orders.set(partition, known);
      }
      return known;
    };
    placed = { owners: (partition) => order(partition).slice(0, 3), order };
    placements.set(key, placed);
  }
  return placed;
};

/**
 * Ordinary values are above this, and corrected ones below, each lower than the last. The larger value of a timestamp wins. So if
 * a deleted value came back, reads would return it.
 */
const valuesMin = 1_000_000;
/** The formats that the last release reads. */
const oldFormats: Formats = new Map([['samples', 1]]);

/** Five minutes before the end of a window, so that nodes soon compare the window that is open at the start. */
const startMs = Math.floor(1_764_000_000_000 / windowMs) * windowMs + windowMs - 5 * minuteMs;

export class SimCluster {
  readonly world: SimWorld;
  readonly network: ClusterLinks;
  readonly checker = new Checker((ms) => startMs + ms);
  readonly machines = new Map<NodeName, Machine>();
  readonly random: SeededRandom;
  /** Some nodes have no room for samples before this time, so these may be gone. */
  floorMs = Number.NEGATIVE_INFINITY;
  /** Whether nodes replay their WAL before they take part, as in the server. If undefined, each start decides at random. */
  replaysFirst: boolean | undefined;
  /** Applies to processes that start after a change. */
  auditPeriodMs = dayMs;
  /** Until this time, members tell only the formats of the last release. So deletes also hide samples written later. */
  upgradedMs = 0;
  /** Stores that are lost: the machine was wiped or removed, or its directory has a new store id. */
  readonly lostStores: string[] = [];
  writesCount = 0;
  #readsCount = 0;
  writesFailed = 0;
  readonly #plant: Plant;
  readonly #seed: number;
  readonly #hasWrongClock: boolean;
  #storesCount = 0;
  /** The cluster states of all nodes, merged. */
  #clusterState: ClusterState | undefined;
  /** One cluster state for each time that the retention was set. */
  readonly #retained: ClusterState[] = [];
  /** Since when all running nodes have the current retention. */
  #retainedSinceMs = Number.POSITIVE_INFINITY;
  #valuesCount = valuesMin;
  #correctionsCount = 0;

  constructor(seed: number, plant: Plant = {}) {
    this.#seed = seed;
    this.#hasWrongClock = seed % 4 === 0;
    this.#plant = plant;
    if (plant.hasOldMember) this.upgradedMs = Number.POSITIVE_INFINITY;
    this.world = new SimWorld(seed, startMs);
    this.random = this.world.random;
    this.network = plant.network?.(this.world) ?? new ClusterNetwork(this.world, plant.keepsDictionaries);
  }

  get nowMs(): number {
    return startMs + Math.floor(this.world.nowMs);
  }

  /** Ids in random order, because the node with the smallest one founds the cluster. */
  #newStoreId(): string {
    const order = this.random
      .below(2 ** 32)
      .toString(16)
      .padStart(8, '0');
    return order + (++this.#storesCount).toString(16).padStart(24, '0');
  }

  #newDisk(): ModelDisk {
    return new ModelDisk(this.#newStoreId());
  }

  /** Adds a machine with an empty disk, which starts after `delayMs`. It looks for a cluster at `peers` until it finds one. */
  add(name: NodeName, peers: readonly NodeName[], delayMs = 0): void {
    // Clocks are up to 2 s wrong. In every fourth cluster, one of them is 6 h ahead.
    const isWrong = this.machines.size === 1 && this.#hasWrongClock;
    const skewMs = this.random.below(4000) - 2000 + (isWrong ? 6 * hourMs : 0);
    this.machines.set(name, { name, skewMs, disk: this.#newDisk(), peers, process: undefined });
    if (delayMs === 0) this.start(name, peers);
    else this.world.schedule(delayMs, () => this.start(name, peers));
  }

  start(name: NodeName, peers: readonly NodeName[]): void {
    const machine = this.machines.get(name);
    if (!machine || machine.process) return;
    machine.peers = peers;
    const store: ModelStore = new ModelStore(machine.disk, this.world, () => endpoint.isAlive, this.#plant.store);
    const endpoint: Endpoint = { name, store, handler: undefined, isAlive: true };
    store.onAbandoned = () => this.world.schedule(0, () => this.#startAsAnother(name, store, peers));
    store.onCopied = (sample) => this.#copied(sample, name);
    const process: Process = { endpoint, store, attempts: new Set(), node: undefined };
    machine.process = process;
    const connected = this.network.connect(endpoint);
    const links = this.#plant.links?.(connected) ?? connected;
    const clock: Clock = {
      nowMs: () => this.nowMs + machine.skewMs,
      monotonicMs: () => this.world.nowMs,
      setTimer: (delayMs, callback) =>
        this.world.schedule(delayMs, () => {
          if (endpoint.isAlive) callback();
        }),
    };
    const random = new SimRandom(this.#seed * 7919 + ++this.#storesCount);
    const options = { name, address: name, zone: '', weight: 1000, peers, partitionsCount, place };
    const replaysFirst = this.replaysFirst ?? this.random.below(2) === 0;
    links.onRequest = async () => {
      throw new TimbalaError('PEER_STARTING', `${name} reads its log`);
    };
    const look = async (): Promise<void> => {
      if (replaysFirst) await store.ready();
      try {
        process.node = await ClusterNode.start(
          {
            ...options,
            decisions: { ...decisions, ...this.#plant.decisions },
            timing: { ...simTiming, auditPeriodMs: this.auditPeriodMs },
          },
          {
            store,
            links,
            clock,
            random,
            log: silent,
            onClusterState: (clusterState) => this.#onClusterState(clusterState),
            toldFormats: () => (this.world.nowMs < this.upgradedMs ? oldFormats : undefined),
          },
        );
      } catch {
        clock.setTimer(500, () => void look());
      }
    };
    void look();
  }

  /** A decision of one node is a decision of the cluster, though the other nodes learn of it later. */
  #onClusterState(clusterState: ClusterState): void {
    if (clusterState.settlesDeletes) this.checker.areDeletesLasting = false;
    if (this.#clusterState && this.#clusterState.clusterId !== clusterState.clusterId) return;
    this.#noteOverruled(clusterState);
    if (this.#clusterState?.hasRetentionOf(clusterState)) return;
    this.#clusterState = this.#clusterState?.merge(clusterState) ?? clusterState;
    const { retentionMs } = this.#clusterState;
    if (retentionMs === this.retentionMs) return;
    this.checker.limits.push({ fromMs: this.world.nowMs, retentionMs });
    this.#retainedSinceMs = Number.POSITIVE_INFINITY;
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
    machine.disk.storeId = this.#newStoreId();
  }

  /** Stops a machine. Each unsynced append survives or is lost at random. With `isUnsyncedLost`, all of them are lost. */
  crash(name: NodeName, isUnsyncedLost = false): void {
    const machine = this.machines.get(name);
    if (!machine?.process) return;
    this.world.trace(`crash ${name}`);
    const { endpoint, store, node, attempts } = machine.process;
    endpoint.isAlive = false;
    for (const attempt of attempts) attempt.endMs = this.world.nowMs;
    node?.stop();
    store.crash(isUnsyncedLost);
    machine.process = undefined;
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

  get #members(): { readonly clusterState: ClusterState; readonly process: Process | undefined }[] {
    return [...this.machines.values()].flatMap(({ name, disk, process }) => {
      const saved = disk.states.get('record');
      const clusterState = saved && ClusterState.decode(saved);
      return clusterState && !this.#isGone(clusterState, name, disk.storeId) ? [{ clusterState, process }] : [];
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

  newSample(series = this.random.below(seriesCount)): Sample {
    const window = this.random.below(4);
    // There are few different timestamps, so that some samples get two values.
    const timestampMs =
      window === 3
        ? this.nowMs - this.random.below(20) * 1000 - 5000
        : startMs - (window + 1) * windowMs + this.random.below(500) * 15_000;
    return { series, timestampMs, value: ++this.#valuesCount };
  }

  /** The same sample with another value. In most cases, the wrong value was deleted before. */
  corrected(sample: Sample): Sample {
    return { ...sample, value: valuesMin - ++this.#correctionsCount };
  }

  /** A client writes samples. If that fails, it sends them again, perhaps to another node. */
  write(samples: readonly Sample[], retriesCount: number, node = this.#someNode()): void {
    if (!node) return;
    this.writesCount++;
    void this.#deliver(samples, retriesCount, node);
  }

  async #deliver(samples: readonly Sample[], retriesCount: number, node: ClusterNode): Promise<void> {
    const process = this.machines.get(node.state.name)?.process;
    if (!process) return;
    this.#noteKnownDeletes();
    const attempt = this.checker.sent(samples, this.world.nowMs);
    process.attempts.add(attempt);
    try {
      const decoded = await process.store.decode(encodeSamples(samples), { fromMs: node.state.takenFromMs });
      await node.write(decoded);
      // A process that has ended does not answer its clients.
      if (!process.endpoint.isAlive) return;
      this.world.trace(`acked ${decoded.samples.length}`);
      attempt.endMs = this.world.nowMs;
      this.checker.acked(decoded.samples, attempt.sentMs, attempt.endMs);
    } catch {
      attempt.endMs = Math.min(attempt.endMs, this.world.nowMs);
      this.writesFailed++;
      if (retriesCount > 0) this.world.schedule(this.random.below(9000), () => this.write(samples, retriesCount - 1));
    }
  }

  #someNode(): ClusterNode | undefined {
    const { nodes } = this;
    return nodes[this.random.below(nodes.length || 1)];
  }

  /** Queries a random node. Every fourth query is planned like an aggregation, which reads a partition from one owner. */
  read(isOracle = false): void {
    const node = this.#someNode();
    if (node && this.#readsCount++ % 4 === 3) void this.#readAlone(node);
    else if (node) void this.readAt(node, isOracle);
  }

  async #readAlone(node: ClusterNode): Promise<void> {
    const askedMs = this.world.nowMs;
    let { fromMs, toMs } = { fromMs: startMs - 4 * windowMs, toMs: startMs + hourMs };
    const selection = { fromMs, toMs, wanted: new Uint8Array(0) };
    const reach = {
      startMs: fromMs,
      stepMs: minuteMs,
      stepsCount: (toMs - fromMs) / minuteMs,
      beforeMs: 0,
      afterMs: 0,
    };
    try {
      const { frames, warnings } = await node.read(selection, (input) => {
        const heard = this.#plant.heardForSums?.(input.heard) ?? input.heard;
        const plan = planAlone({ ...input, heard }, selection, reach);
        ({ fromMs, toMs } = plan.selection ?? selection);
        return plan;
      });
      if (warnings.length > 0) return;
      this.world.trace(`read alone ${frames.length}`);
      const by = `${node.state.name} from single owners ${frames.map(({ from }) => from).join(' ')}`;
      const answers = frames.map(({ from, frame }) => ({ from, samples: decodeSamples(frame) }));
      this.checker.onceAnswered(answers, this.world.nowMs, by);
      this.checker.answered(
        answers.flatMap(({ samples }) => samples),
        fromMs,
        toMs,
        askedMs,
        this.world.nowMs,
        by,
      );
    } catch {
      // Single owners can't serve this query, or the cluster is changing.
    }
  }

  async readAt(node: ClusterNode, isOracle: boolean, mustBeComplete = false): Promise<void> {
    const askedMs = this.world.nowMs;
    const isWhole = mustBeComplete || this.random.below(3) > 0;
    const fromMs = isWhole ? startMs - 4 * windowMs : startMs - this.random.below(300) * minuteMs;
    const toMs = isWhole ? startMs + hourMs : fromMs + this.random.below(300) * minuteMs;
    const selection = { fromMs, toMs, wanted: new Uint8Array(0) };
    try {
      const { frames, warnings } = await node.read(selection, isOracle ? planEverything : undefined);
      const answer = frames.flatMap(({ frame }) => decodeSamples(frame));
      this.world.trace(`read ${answer.length} ${warnings.length}`);
      if (warnings.length === 0) {
        const by = `${node.state.name} from ${frames.map(({ from }) => from).join(' ')}`;
        this.checker.answered(answer, fromMs, toMs, askedMs, this.world.nowMs, by);
      } else this.checker.readsWarned++;
      if (mustBeComplete && warnings.length > 0) {
        this.checker.fail('warned', this.world.nowMs, `${node.state.name}: ${warnings.join('; ')}`);
      }
    } catch (error) {
      if (mustBeComplete) this.checker.fail('warned', this.world.nowMs, `${node.state.name}: ${String(error)}`);
    }
  }

  delete(series: readonly number[], node = this.#someNode(), range = this.#someRange()): void {
    if (!node) return;
    const { fromMs, toMs } = range;
    const id = `${this.checker.deletes.length + 1}`;
    const never = Number.POSITIVE_INFINITY;
    const seen = { id, series, fromMs, toMs, sentMs: this.world.nowMs, ackedMs: never, knownMs: never };
    this.checker.deletes.push(seen);
    void this.#deleteAt(node, { id, matchers: matchersOf(series), fromMs, toMs }, seen);
  }

  #someRange(): { readonly fromMs: number; readonly toMs: number } {
    const fromMs = startMs - this.random.below(480) * minuteMs;
    // A node ends a delete at the time of its own clock. This one ends before that on all nodes.
    return { fromMs, toMs: Math.min(fromMs + this.random.below(90) * minuteMs, this.nowMs - minuteMs) };
  }

  /**
   * Notes which deletes are older than all later writes. A write needs two stores, if there are two. So if all machines but one
   * know of a delete, one of those stores does.
   */
  #noteKnownDeletes(): void {
    const open = this.checker.deletes.filter(({ knownMs }) => knownMs === Number.POSITIVE_INFINITY);
    if (open.length === 0) return;
    const members = this.#members;
    for (const seen of open) {
      const knows = (clusterState: ClusterState): boolean =>
        clusterState.settlesDeletes && clusterState.deletes.some(({ id }) => id === seen.id);
      // A node uses a new cluster state only some time after it is on disk.
      const unaware = members.filter(
        ({ clusterState, process }) =>
          !knows(clusterState) || !knows(process?.node?.state.clusterState ?? clusterState),
      );
      if (unaware.length < Math.min(2, members.length)) seen.knownMs = this.world.nowMs;
    }
  }

  async #deleteAt(node: ClusterNode, request: DeleteRequest, seen: DeleteSeen): Promise<void> {
    try {
      await node.delete(request);
      seen.ackedMs = this.world.nowMs;
      this.world.trace(`deleted ${request.id}`);
    } catch {
      // The delete may have taken effect or not. The checker allows both.
    }
  }

  #copied({ series, timestampMs }: Sample, to: NodeName): void {
    // A node that does not trust its clock keeps expired samples, and also sends them.
    if (this.retentionMs === 0 || this.#hasWrongClock) return;
    if (!this.nodes.every(({ state }) => state.clusterState.retentionMs === this.retentionMs)) {
      this.#retainedSinceMs = Number.POSITIVE_INFINITY;
      return;
    }
    this.#retainedSinceMs = Math.min(this.#retainedSinceMs, this.world.nowMs);
    // Clocks differ by seconds, and a comparison may still be in progress.
    const endMs = Math.floor(timestampMs / windowMs) * windowMs + windowMs;
    if (endMs < this.nowMs - this.retentionMs - minuteMs && this.world.nowMs > this.#retainedSinceMs + 5000) {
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

  /** Names a partition whose owners have different samples; undefined if there is none. */
  #differing(): string | undefined {
    for (let partition = 0; partition < partitionsCount; partition++) {
      const owners = this.nodes.filter(({ state }) => state.isOwner(partition));
      const [first, ...others] = owners.map(({ state }) => this.#digestAt(state.name, partition));
      if (others.some((digest) => digest !== first)) return `owners of ${partition} differ`;
    }
    return undefined;
  }

  #digestAt(name: NodeName, partition: number): string {
    const { process } = this.machines.get(name) ?? {};
    if (!process) return '';
    const isExpired = ({ timestampMs }: Sample): boolean =>
      Math.floor(timestampMs / windowMs) * windowMs + windowMs < this.expiredMs;
    const { samplesCount, sum } = digestOf(
      process.store.visible.filter((sample) => partitionOf(sample.series) === partition && !isExpired(sample)),
    );
    return `${samplesCount} ${sum}`;
  }

  /** Windows that end before this time may be gone on one node, and still exist on another. */
  get expiredMs(): number {
    const byTimeMs = this.retentionMs > 0 ? this.nowMs - this.retentionMs + minuteMs : Number.NEGATIVE_INFINITY;
    return Math.max(byTimeMs, this.floorMs + 1);
  }
}
