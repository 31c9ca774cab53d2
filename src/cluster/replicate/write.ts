// A client's write. The coordinator decodes it once and sends it to all owners. It acknowledges when a quorum of stores has
// synced every valid sample. These stores must be active in the cluster state after the replies were merged. If too few owners
// respond or have room, the coordinator sends hints to the fallback replicas. Overload must not spread: a node refuses hints
// while its own queues are more than half full, and after a few refusals the client is told to wait.
//
// Partitions with the same owners form a group, and acknowledgements are counted by group: a request over thousands of
// partitions has a handful. A retry after an error is harmless, so every doubt is an error.
//
// If a write hears of a delete while it is in progress, it begins again, as if it had come after the delete. The delete hides
// what stores took before.
import { discard, errorMessage, hasCode, reportIfBug, type Span, TimbalaError } from '../../base/index.ts';
import type { Timer } from '../../ports/index.ts';
import {
  type DecodedWrite,
  type NodeName,
  cellPartition,
  type StateHash,
  type StoreId,
  type WriteOrigin,
} from '../contracts.ts';
import { defineQuestion, type Exchange } from '../exchange.ts';
import type { ToldFormats } from '../formats.ts';
import { nothing, writeRequest } from '../messages.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';
import type { OwnerSet } from '../topology.ts';

const writeQuestions = {
  written: defineQuestion('write', 'write', writeRequest, nothing),
  scraped: defineQuestion('write', 'write-scraped', writeRequest, nothing),
};

/** After this many busy fallback replicas the write fails: to ask more would only add to the load. */
const busyFallbacksMax = 3;

interface ClientWrite {
  readonly decoded: DecodedWrite;
  readonly origin: WriteOrigin;
  readonly span: Span | undefined;
}

/** Samples on their way to one node. All their groups share it, so that an answer is noted once. */
interface Delivery {
  readonly to: NodeName;
  readonly isHint: boolean;
  readonly partitions: Set<number>;
  outcome: 'waiting' | 'stored' | 'busy' | 'failed';
  /** The store that has synced the samples. */
  store: StoreId | undefined;
}

/** Partitions with the same owners. */
interface Group {
  readonly owners: readonly NodeName[];
  readonly partitions: number[];
  /** At most one for each node. */
  readonly deliveries: Delivery[];
}

export interface WriteCounters {
  acknowledged: number;
  unavailable: number;
  hintsSent: number;
  hintsRefused: number;
}

export class Writer {
  readonly counters: WriteCounters = { acknowledged: 0, unavailable: 0, hintsSent: 0, hintsRefused: 0 };
  readonly #state: NodeState;
  readonly #exchange: Exchange;
  readonly #timing: ClusterTiming;
  readonly #toldFormats: ToldFormats;

  constructor(state: NodeState, exchange: Exchange, timing: ClusterTiming, toldFormats: ToldFormats) {
    this.#state = state;
    this.#exchange = exchange;
    this.#timing = timing;
    this.#toldFormats = toldFormats;
    this.#answer('written');
    this.#answer('scraped');
  }

  #answer(origin: WriteOrigin): void {
    const state = this.#state;
    this.#exchange.answer(writeQuestions[origin], async ({ body, samples }) => {
      if (!state.isMember)
        throw new TimbalaError('PEER_NOT_MEMBER', `${state.name} is not a member of the cluster, or not any more`);
      if (body.isHint && state.store.isBusy) {
        this.counters.hintsRefused++;
        throw new TimbalaError(
          'PEER_BUSY',
          `the queues of ${state.name} are more than half full, so it accepts no samples for other nodes`,
        );
      }
      // Both nodes have this cluster state now.
      const takenUnder = state.clusterState.deletesHash;
      if (samples) await this.#append(takenUnder, () => state.store.append(samples, origin));
      return { body: {} };
    });
  }

  /**
   * Marks what was written, before the write is acknowledged. A partition that was being dropped meanwhile may have lost it, so
   * everything is appended again after the drop. No other drop of it begins, because it has a mark now. A refusal would be one
   * of the whole request, and owners may each be dropping another part of it.
   */
  async #append(takenUnder: StateHash, append: () => Promise<Float64Array>): Promise<void> {
    const state = this.#state;
    for (;;) {
      state.refuseOlderThanDeletes(takenUnder);
      const { dropsCount } = state;
      const cells = await append();
      state.noteWritten(cells);
      const lost = state.unkept(partitionsOf(cells), dropsCount);
      discard(cells);
      if (lost.length === 0) return;
      await state.dropsEnded(lost);
    }
  }

  /**
   * Resolves when all valid samples are acknowledged. Otherwise throws WRITE_UNAVAILABLE (503: the client should send it
   * again). The decoded write is released in any case: what owners are still being sent was encoded before, and no more hints
   * are sent.
   */
  async write(decoded: DecodedWrite, span?: Span, origin: WriteOrigin = 'written'): Promise<void> {
    const state = this.#state.self?.state;
    try {
      if (state !== 'active' && state !== 'leaving') {
        throw new TimbalaError(
          'WRITE_UNAVAILABLE',
          `${this.#state.name} is ${state ?? 'not a member'}; send the samples to another node`,
        );
      }
      const { clock } = this.#state;
      const endMs = clock.monotonicMs() + this.#timing.writeDeadlineMs;
      const deliver: Deliver = (delivery, takenUnder) => this.#deliver({ decoded, origin, span }, delivery, takenUnder);
      let isStored = false;
      while (!isStored) {
        const attempt = new Attempt(this.#state, this.#timing, decoded.partitions, deliver);
        isStored = await attempt.run(endMs - clock.monotonicMs());
      }
      this.counters.acknowledged++;
    } catch (error) {
      this.counters.unavailable++;
      throw error;
    } finally {
      decoded.release();
    }
  }

  async #deliver(
    { decoded, origin, span }: ClientWrite,
    { to, partitions, isHint }: Delivery,
    takenUnder: StateHash,
  ): Promise<StoreId> {
    if (to === this.#state.name) {
      const appending = span?.begin('append');
      await this.#append(takenUnder, () => decoded.append(partitions, origin));
      appending?.end();
      return this.#state.store.id;
    }
    if (isHint) this.counters.hintsSent++;
    const samples = { payload: await decoded.payloadFor(partitions), takenUnder };
    const question = writeQuestions[this.#toldFormats(to)?.has('scraped') ? origin : 'written'];
    const answer = await this.#exchange.ask(to, question, { isHint }, this.#timing.writeDeadlineMs, { samples, span });
    return answer.store;
  }
}

function* partitionsOf(cells: Float64Array): Generator<number> {
  for (const cell of cells) yield cellPartition(cell);
}

/** Resolves to the store that has synced the samples. */
type Deliver = (delivery: Delivery, takenUnder: StateHash) => Promise<StoreId>;

class Attempt {
  readonly #state: NodeState;
  readonly #timing: ClusterTiming;
  readonly #deliver: Deliver;
  /** Hash of the deletes that were known when the write began: its samples are newer than those. */
  readonly #takenUnder: StateHash;
  readonly #groups: Group[];
  /** Set if this node could never store the request. If the others do not store it either, sending it again can't help. */
  #tooLarge: Error | undefined;
  readonly #failures: string[] = [];
  #openCount = 0;
  #late: Timer | undefined;
  #settled: { resolve: (isStored: boolean) => void; reject: (error: Error) => void } | undefined;

  constructor(state: NodeState, timing: ClusterTiming, partitions: Uint32Array, deliver: Deliver) {
    this.#state = state;
    this.#timing = timing;
    this.#deliver = deliver;
    this.#takenUnder = state.clusterState.deletesHash;
    this.#groups = groupByOwners(state, partitions);
  }

  /** Resolves with false if series were deleted meanwhile: the write must be sent again. */
  async run(deadlineMs: number): Promise<boolean> {
    if (this.#groups.length === 0) return true;
    const { clock } = this.#state;
    const deadline = clock.setTimer(deadlineMs, () => this.#fail('the deadline has passed'));
    try {
      return await new Promise<boolean>((resolve, reject) => {
        this.#settled = { resolve, reject };
        this.#sendHintsAfter(this.#timing.hintAfterMs);
        this.#sendToOwners();
      });
    } finally {
      this.#settled = undefined;
      deadline.cancel();
      this.#late?.cancel();
    }
  }

  /** Repeats with doubled delays, because a fallback replica may not respond either. */
  #sendHintsAfter(delayMs: number): void {
    this.#late = this.#state.clock.setTimer(delayMs, () => {
      this.#sendHints(true);
      if (this.#settled) this.#sendHintsAfter(2 * delayMs);
    });
  }

  #sendToOwners(): void {
    const deliveries = new Map<NodeName, Delivery>();
    for (const group of this.#groups) {
      for (const owner of group.owners) {
        let delivery = deliveries.get(owner);
        if (!delivery) deliveries.set(owner, (delivery = deliveryTo(owner, false)));
        carry(delivery, group);
      }
    }
    for (const delivery of deliveries.values()) void this.#send(delivery);
    if (deliveries.size === 0) this.#fail('no member owns anything yet');
  }

  async #send(delivery: Delivery): Promise<void> {
    this.#openCount++;
    try {
      delivery.store = await this.#deliver(delivery, this.#takenUnder);
      delivery.outcome = 'stored';
    } catch (error) {
      reportIfBug(error);
      this.#failures.push(errorMessage(error));
      if (hasCode(error, 'WIRE_TOO_LARGE')) this.#tooLarge = error as Error;
      delivery.outcome = hasCode(error, 'PEER_BUSY') || hasCode(error, 'STORE_BUSY') ? 'busy' : 'failed';
    }
    this.#openCount--;
    this.#check();
  }

  #countedAcks(group: Group): number {
    const { decisions, clusterState } = this.#state;
    let count = 0;
    for (const { to, store } of group.deliveries)
      if (store !== undefined && decisions.countsAck(clusterState, to, store)) count++;
    return count;
  }

  #check(): void {
    if (!this.#settled) return;
    const { decisions, clusterState, name } = this.#state;
    const isOlder = !decisions.areSentAfter(this.#takenUnder, clusterState.deletesHash);
    const quorum = decisions.quorum(clusterState, name);
    if (isOlder || this.#groups.every((group) => this.#countedAcks(group) >= quorum)) {
      this.#settled.resolve(!isOlder);
      return;
    }
    this.#sendHints(false);
  }

  /** Sends hints if too few stores have acknowledged, or (unless `isLate`) can still be expected to. */
  #sendHints(isLate: boolean): void {
    if (!this.#settled) return;
    const quorum = this.#state.decisions.quorum(this.#state.clusterState, this.#state.name);
    for (const group of this.#groups) {
      const { deliveries, partitions } = group;
      const waitingCount = deliveries.reduce((count, { outcome }) => count + Number(outcome === 'waiting'), 0);
      const expected = this.#countedAcks(group) + (isLate ? 0 : waitingCount);
      if (expected >= quorum) continue;
      if (deliveries.filter(({ isHint, outcome }) => isHint && outcome === 'busy').length >= busyFallbacksMax) continue;
      const next = this.#state.topology
        .order(partitions[0] ?? 0)
        .filter((name) => !deliveries.some(({ to }) => to === name));
      for (const name of next.slice(0, quorum - expected)) {
        const hint = deliveryTo(name, true);
        carry(hint, group);
        void this.#send(hint);
      }
      if (next.length === 0 && waitingCount === 0) this.#fail('all members were tried');
    }
    if (this.#openCount === 0) this.#fail('the others are busy, too');
  }

  #fail(why: string): void {
    const storedCount = Math.min(...this.#groups.map((group) => this.#countedAcks(group)));
    const quorum = this.#state.decisions.quorum(this.#state.clusterState, this.#state.name);
    const reasons = [`${storedCount} of ${quorum} have`, ...new Set(this.#failures)].slice(0, 4).join('; ');
    const message = `too few nodes have stored it: ${why} (${reasons}); send it again`;
    this.#settled?.reject(this.#tooLarge ?? new TimbalaError('WRITE_UNAVAILABLE', message));
    this.#settled = undefined;
  }
}

function groupByOwners(state: NodeState, partitions: Uint32Array): Group[] {
  const groups = new Map<OwnerSet, Group>();
  for (const partition of partitions) {
    const { set } = state.topology.ownersOf(partition);
    const group = groups.get(set);
    if (group) group.partitions.push(partition);
    else groups.set(set, { owners: set.names, partitions: [partition], deliveries: [] });
  }
  return [...groups.values()];
}

function deliveryTo(to: NodeName, isHint: boolean): Delivery {
  return { to, isHint, partitions: new Set(), outcome: 'waiting', store: undefined };
}

function carry(delivery: Delivery, group: Group): void {
  group.deliveries.push(delivery);
  for (const partition of group.partitions) delivery.partitions.add(partition);
}
