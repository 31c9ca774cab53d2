// One pass over all windows, the newest first, for the partitions that a node lacks.
//
// All senders that a window needs work at once. Their pieces are committed together, so the compactor merges them at most once. If a
// sender fails, its partitions go to others that have them. What no sender could give is left for another round.
//
// If owners change, no further window begins. Those under way are finished, unless most of their partitions have gone to other nodes.
import { errorMessage, reportIfBug, TimbalaError } from '../../base/index.ts';
import type { CheckedPiece, PieceExtent, HalfOpenRange, StoredWindow } from '../../model/index.ts';
import type { IncomingPiece, NodeName } from '../contracts.ts';
import type { Topology } from '../topology.ts';
import { chooseSender, overlap, type PlannedWindow, planWindows, type Sender } from './plan.ts';
import { FillProgress } from './progress.ts';
import type { FillContext } from './questions.ts';
import { countSamples } from './totals.ts';
import { Transfer } from './transfer.ts';

/** While one piece is made, a second can travel and a third be checked. */
const windowsUnderWayMax = 3;

export interface RoundHost {
  readonly signal: AbortSignal;
  nextPieceId(): number;
  onStored(window: HalfOpenRange): void;
}

export class Round {
  readonly progress: FillProgress;
  /** Partitions of which a window has failed. */
  readonly unfinished = new Set<number>();
  /** Why the last piece has failed. */
  failure: string | undefined;
  readonly #context: FillContext;
  readonly #host: RoundHost;
  readonly #lacking: Uint32Array;
  readonly #windows: readonly PlannedWindow[];
  /** Senders that did not respond. They are not asked again in this round. */
  readonly #silent = new Set<NodeName>();
  /** Pieces under way count far more than finished ones, which only make senders take turns. */
  readonly #loads = new Map<NodeName, number>();
  #ownWindows: readonly StoredWindow[] = [];
  /** How many of the partitions this node owned at the beginning. */
  readonly #ownedCount: number;
  #verdict: { readonly topology: Topology; readonly isNeedless: boolean };

  constructor(context: FillContext, host: RoundHost, senders: readonly Sender[], lacking: readonly number[]) {
    const { comparedFromMs = Number.NEGATIVE_INFINITY, clock } = context.state;
    this.#context = context;
    this.#host = host;
    this.#lacking = Uint32Array.from(lacking);
    this.#ownedCount = this.#countOwned();
    this.#verdict = { topology: context.state.topology, isNeedless: false };
    this.#windows = planWindows(senders, lacking).filter(({ endMs }) => endMs > comparedFromMs);
    this.progress = new FillProgress(clock, this.#windows);
  }

  /**
   * `which`: `all` also fetches the partitions that this node has already, by their counts. Resolves with false if it has ended early,
   * because owners have changed. Throws the errors of this node's store.
   */
  async run(which: 'lacking' | 'all' = 'lacking'): Promise<boolean> {
    const { state } = this.#context;
    const { topology } = state;
    if (this.#windows.length === 0) return true;
    if (which === 'lacking') this.#ownWindows = await state.store.pieces.windows();
    const left = this.#windows.toReversed();
    const work = async (): Promise<void> => {
      while (state.topology.hasOwnersOf(topology) && !this.#isOver) {
        const window = left.pop();
        if (!window) return;
        await this.#fill(window);
      }
    };
    await Promise.all(Array.from({ length: windowsUnderWayMax }, work));
    return left.length === 0 && !this.#verdict.isNeedless;
  }

  #countOwned(): number {
    const { state } = this.#context;
    return this.#lacking.filter((partition) => state.isOwner(partition)).length;
  }

  /** Once true, it stays so. */
  get #isOver(): boolean {
    const { topology } = this.#context.state;
    if (!this.#verdict.isNeedless && this.#verdict.topology !== topology)
      this.#verdict = { topology, isNeedless: 2 * this.#countOwned() < this.#ownedCount };
    return this.#verdict.isNeedless || this.#host.signal.aborted;
  }

  #refuseGoingOn(): void {
    if (this.#isOver) throw new TimbalaError('PIECE_RELEASED', 'this node no longer needs these data files');
  }

  /** Never rejects. */
  async #fill(window: PlannedWindow): Promise<void> {
    const { state } = this.#context;
    const incoming: IncomingPiece[] = [];
    try {
      const { pieces, failed } = await this.#gather(window, incoming);
      this.#refuseGoingOn();
      if (pieces.length > 0) await this.#commit(window, pieces);
      for (const partition of failed) this.unfinished.add(partition);
      if (failed.length === 0) this.progress.done(window, pieces.length > 0);
    } catch (error) {
      reportIfBug(error);
      this.#failed(window, state.name, error);
      for (const partition of this.#lacking) this.unfinished.add(partition);
    }
    for (const piece of incoming) await this.#release(piece);
  }

  /** Adds the pieces that the caller must release to `incoming`. Never rejects. */
  async #gather(
    window: PlannedWindow,
    incoming: IncomingPiece[],
  ): Promise<{ pieces: CheckedPiece[]; failed: number[] }> {
    const { state } = this.#context;
    const { startMs, endMs, senders } = window;
    const pieces: CheckedPiece[] = [];
    const failed: number[] = [];
    const failing = new Set<NodeName>();
    const ask = async (name: NodeName, partitions: Uint32Array): Promise<void> => {
      const fromMs = Math.max(startMs, state.comparedFromMs ?? startMs);
      try {
        const piece = await this.#fetch(name, { startMs, endMs, fromMs, partitions }, incoming);
        if (piece) pieces.push(piece);
      } catch (error) {
        reportIfBug(error);
        this.#failed(window, name, error);
        failing.add(name);
        if (error instanceof TimbalaError && error.code.startsWith('PEER_')) this.#silent.add(name);
        await shareOut(partitions);
      }
    };
    const shareOut = async (wanted: Uint32Array): Promise<void> => {
      const able = senders.filter(({ name }) => !this.#isOver && !this.#silent.has(name) && !failing.has(name));
      const share = chooseSender(able, wanted, (name) => this.#loads.get(name) ?? 0);
      if (!share) return wanted.forEach((partition) => failed.push(partition));
      const { name, partitions } = share.sender;
      await Promise.all([
        ask(name, share.partitions),
        shareOut(wanted.filter((partition) => !partitions.has(partition))),
      ]);
    };
    await shareOut(this.#lacking.filter((partition) => senders.some(({ partitions }) => partitions.has(partition))));
    return { pieces, failed };
  }

  async #fetch(sender: NodeName, extent: PieceExtent, incoming: IncomingPiece[]): Promise<CheckedPiece | undefined> {
    const { state } = this.#context;
    const weight = this.#windows.length;
    this.#addLoad(sender, weight + 1);
    let into: IncomingPiece | undefined;
    try {
      const hasParts = this.#ownWindows.some((own) => overlap(own, extent));
      const samplesCounts = hasParts ? await countSamples(state.store, extent) : [];
      into = await state.store.pieces.expect(extent, state.clusterState.deletes);
      const order = { sender, extent, samplesCounts, pieceId: this.#host.nextPieceId() };
      const piece = await new Transfer(this.#context, order, () => this.#refuseGoingOn()).run(into);
      incoming.push(into);
      return piece;
    } catch (error) {
      // The next sender's piece may need the room.
      if (into) await this.#release(into);
      throw error;
    } finally {
      this.#addLoad(sender, -weight);
    }
  }

  #addLoad(sender: NodeName, load: number): void {
    this.#loads.set(sender, (this.#loads.get(sender) ?? 0) + load);
  }

  async #commit(window: HalfOpenRange, pieces: readonly CheckedPiece[]): Promise<void> {
    const { state, counters } = this.#context;
    await state.store.pieces.commit(pieces);
    let samplesCount = 0;
    for (const piece of pieces) {
      // This takes cells. The number of a partition is that of its cell in the first window.
      state.noteCopied(piece.partitions);
      samplesCount += piece.samplesCount;
    }
    counters.piecesStored += pieces.length;
    counters.pieceSamplesStored += samplesCount;
    state.log.info('window-filled', {
      fromMs: window.startMs,
      toMs: window.endMs,
      pieces: pieces.length,
      samplesCount,
    });
    this.#host.onStored(window);
  }

  #failed({ startMs, endMs }: HalfOpenRange, node: NodeName, error: unknown): void {
    const { state, counters } = this.#context;
    if (this.#isOver) return;
    this.failure = errorMessage(error);
    counters.piecesFailed++;
    state.log.warn('piece-failed', { node, fromMs: startMs, toMs: endMs, reason: this.failure });
  }

  async #release(piece: IncomingPiece): Promise<void> {
    await piece.release().catch((error: unknown) => {
      reportIfBug(error);
      if (!this.#host.signal.aborted)
        this.#context.state.log.warn('piece-not-removed', { reason: errorMessage(error) });
    });
  }
}
