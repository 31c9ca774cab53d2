// Dirty marks for the pieces that an import, a restore or a sync brings from outside the cluster.
//
// A read trusts one copy only because whatever an owner may lack has a mark. Members commit such a piece one by one, and only the command
// repeats a commit that has failed. Without a mark, a member that died between the commits would answer without the piece, and without a
// warning. So each member marks the piece durably *before* its commit.
//
// Repair leaves these marks alone while the command is at work. Before the commit, it would find equal copies and clear them. After it,
// it would send what another member is about to commit. If the command reports that all members have committed, the marks go without any
// comparison, unless something else needs them too. In every other case they stay, and repair takes over.
import { partitionsCount } from '../base/index.ts';
import type { NodeState } from './node-state.ts';
import { PartitionSet } from './partition-set.ts';

export interface CommittedPiece {
  /** The command is still waiting for other members. */
  touch(): void;
  /** `isOnAllOwners`: every member has committed its share, under one topology. */
  end(isOnAllOwners: boolean): void;
}

interface OpenPiece {
  readonly partitions: PartitionSet;
  /** Repair waits until this monotonic time. */
  heldUntilMs: number;
}

export class OutsidePieces {
  readonly #state: NodeState;
  readonly #patienceMs: number;
  readonly #open = new Set<OpenPiece>();
  /** By partition: the version of its mark, if nothing but open pieces needs that. Any other cause gives the mark a new version. */
  #ownVersions: Float64Array | undefined;

  /** `patienceMs`: for how long repair waits for a command that is not heard. */
  constructor(state: NodeState, patienceMs: number) {
    this.#state = state;
    this.#patienceMs = patienceMs;
  }

  holds(partition: number): boolean {
    for (const { partitions, heldUntilMs } of this.#open)
      if (partitions.has(partition) && this.#state.clock.monotonicMs() < heldUntilMs) return true;
    return false;
  }

  /** Marks the partitions from `fromMs` on, and then calls `commit`. The caller must end the result. */
  async commit(partitions: Uint32Array, fromMs: number, commit: () => Promise<void>): Promise<CommittedPiece> {
    const state = this.#state;
    const piece = { partitions: new PartitionSet(partitions), heldUntilMs: Infinity };
    const touch = (): void => void (piece.heldUntilMs = state.clock.monotonicMs() + this.#patienceMs);
    this.#open.add(piece);
    try {
      if (state.decisions.marksOutsidePieces()) await state.markDurably(() => this.#mark(partitions, fromMs));
      // This takes cells. The number of a partition is that of its cell in the first window.
      await commit().finally(() => state.noteCopied(partitions));
    } catch (error) {
      this.#end(piece, false);
      throw error;
    }
    touch();
    return { touch, end: (isOnAllOwners) => this.#end(piece, isOnAllOwners) };
  }

  #mark(partitions: Uint32Array, fromMs: number): void {
    const { marks } = this.#state;
    const ownVersions = (this.#ownVersions ??= new Float64Array(partitionsCount));
    const own = partitions.filter((partition) => {
      const version = marks.versionOfWhole(partition);
      return version === undefined || version === ownVersions[partition];
    });
    const version = marks.markImported(partitions, fromMs);
    for (const partition of own) ownVersions[partition] = version;
  }

  #end(piece: OpenPiece, isOnAllOwners: boolean): void {
    const { marks } = this.#state;
    const ownVersions = this.#ownVersions;
    if (!this.#open.delete(piece) || !ownVersions) return;
    const others = [...this.#open];
    for (const partition of piece.partitions) {
      if (!isOnAllOwners) ownVersions[partition] = 0;
      const isOwn = marks.versionOfWhole(partition) === ownVersions[partition];
      if (isOwn && !others.some(({ partitions }) => partitions.has(partition)))
        marks.clear({ partition, windowStartMs: undefined });
    }
  }
}
