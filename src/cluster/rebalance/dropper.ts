// The loop that removes data: partitions that this node does not own and has no marks for, and windows past retention. It also
// forgets deletes when all that they hide is gone, and writes the effect of a limit in bytes into the cluster state. When a
// leaving node has no samples left, it becomes `left`.
//
// A mark is the only sign that an owner may lack samples. So a node that dropped a marked partition could remove the second copy of an
// acknowledged hint. docs/cluster.md has the other rules under "Repair" and "Deletes and retention".
import type { DropReach, PastRetention } from '../../model/index.ts';
import { dayMs, errorMessage, isInterruption, reportIfBug, windowMs } from '../../base/index.ts';
import { onNextTick, type Timer } from '../../ports/index.ts';
import { windowStartOf } from '../contracts.ts';
import type { NodeState } from '../node-state.ts';
import type { ClusterTiming } from '../timing.ts';

const noDrops = { handedOverCount: 0, hintsCount: 0 };

export class Dropper {
  partitionsDropped = 0;
  /** Partitions whose drop is not on disk yet. */
  underWay = noDrops;
  readonly #state: NodeState;
  readonly #timing: ClusterTiming;
  readonly #onLeft: () => Promise<void>;
  /** The limits that storage got last. */
  #told: PastRetention | undefined;
  /** Since when partitions could be dropped, but wait for others that are still being handed over. */
  #collectingSinceMs: number | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  /** `onLeft`: the node has become `left`, and others should hear of it. */
  constructor(state: NodeState, timing: ClusterTiming, onLeft: () => Promise<void>) {
    this.#state = state;
    this.#timing = timing;
    this.#onLeft = onLeft;
  }

  start(): void {
    this.#timer = onNextTick(this.#state.clock, this.#timing.dropIntervalMs, () => {
      void this.#turn()
        .catch((error: unknown) => {
          reportIfBug(error);
          if (!isInterruption(error)) this.#state.log.warn('drop-failed', { reason: errorMessage(error) });
        })
        .finally(() => {
          if (!this.#isStopped) this.start();
        });
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #turn(): Promise<void> {
    const state = this.#state;
    if (!state.isReady) return;
    // First, because storage may remove too much until it knows that the retention has become longer.
    await this.#dropExpired();
    const handedOver = this.#dueToDrop();
    const reach = handedOver.length > 0 ? 'all' : 'parts';
    const hints = state.hints.deliveredUntil(reach === 'all' ? Number.POSITIVE_INFINITY : state.store.flushedPosition);
    const drops = [...handedOver, ...hints].map((partition) => this.#drop(partition, reach));
    this.underWay = { handedOverCount: handedOver.length, hintsCount: hints.length };
    await Promise.all(drops).finally(() => (this.underWay = noDrops));
    await this.#pruneDeletes();
    await this.#tellOwn();
    if (state.self?.state === 'leaving' && state.held.size + state.hints.deliveredCount + state.marks.count === 0) {
      await state.changeOwn((own) => (own.state === 'leaving' ? { state: 'left' } : undefined));
      await this.#onLeft();
    }
  }

  /** The partitions that are worth a flush now. Hints never are, unless the node leaves. */
  #dueToDrop(): number[] {
    const state = this.#state;
    const { marks, hints, decisions, clock, store } = state;
    const isFinished = (partition: number): boolean =>
      decisions.mayDrop(marks.isMarked(partition)) && !state.hasUnflushed(partition);
    if (state.self?.state === 'leaving') hints.adopt(() => true);
    hints.noteDelivered(isFinished, store.position);
    const foreign = state.foreignPartitions();
    const finished = foreign.filter(isFinished);
    if (finished.length > 0 && foreign.some((partition) => marks.get({ partition, windowStartMs: undefined }))) {
      this.#collectingSinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - this.#collectingSinceMs < this.#timing.dropDelayMsMax) return [];
    }
    this.#collectingSinceMs = undefined;
    return finished;
  }

  async #drop(partition: number, reach: DropReach): Promise<void> {
    const state = this.#state;
    state.beginDrop(partition);
    try {
      await state.store.dropPartition(partition, reach);
    } catch (error) {
      state.endDrop(partition, false);
      throw error;
    }
    state.endDrop(partition, true);
    this.partitionsDropped++;
  }

  /**
   * One window after the horizon, so that a clock that is a little ahead removes nothing that others still serve. In whole
   * windows, so that storage has something to write every two hours only. If the clock is in doubt, the limit may only move
   * back.
   */
  async #dropExpired(): Promise<void> {
    const { pastRetention, isClockTrusted, store } = this.#state;
    const last = this.#told;
    const wantedMs = windowStartOf(pastRetention.byTimeMs - windowMs);
    const byTimeMs = isClockTrusted ? wantedMs : Math.min(wantedMs, last?.byTimeMs ?? Number.NEGATIVE_INFINITY);
    const bySizeMs = windowStartOf(pastRetention.bySizeMs);
    if (byTimeMs === last?.byTimeMs && bySizeMs === last.bySizeMs) return;
    // Storage already has a delete that is just being saved, and it must be in the list. Storage keeps the order of calls, so
    // later changes need not wait for its response. That can take as long as a flush, and writes would wait with those changes.
    let response: Promise<void> | undefined;
    await this.#state.betweenChanges(async ({ deletes }) => {
      response = store.dropBefore({ byTimeMs, bySizeMs }, deletes);
    });
    await response;
    this.#told = { byTimeMs, bySizeMs };
  }

  /**
   * Deletes whose samples are gone from all nodes, and would not return with a longer retention. A day later, so that no node
   * that was away for a moment still has some.
   */
  async #pruneDeletes(): Promise<void> {
    const { clusterState, horizonMs, store } = this.#state;
    const goneMs = Math.min(horizonMs, store.removableMs ?? Number.NEGATIVE_INFINITY);
    const beforeMs = Math.floor(goneMs / dayMs) * dayMs - dayMs;
    if (!Number.isFinite(beforeMs) || !clusterState.deletes.some(({ toMs }) => toMs < beforeMs)) return;
    await this.#state.change((current) => current.withPruned(beforeMs));
  }

  /**
   * This node's entry says which samples its limit in bytes has no room for; the cluster state derives a common limit from all
   * entries. It also says until when senders have stored, if the cluster state does not know that yet.
   */
  async #tellOwn(): Promise<void> {
    const { self, store, clusterState } = this.#state;
    const floorMs = Math.max(0, windowStartOf(store.sizeFloorMs ?? 0));
    if (!self || !Number.isFinite(floorMs)) return;
    if (floorMs !== self.floorMs) await this.#state.changeOwn(() => ({ floorMs }));
    if (store.storedUntilMs === undefined) return;
    const storedUntilMs = windowStartOf(store.storedUntilMs) + windowMs;
    const knownMs = Number.isFinite(clusterState.storedUntilMs) ? clusterState.storedUntilMs : 0;
    if (storedUntilMs > knownMs) await this.#state.changeOwn(() => ({ storedUntilMs }));
  }
}
