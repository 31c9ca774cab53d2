// What the command and its threads say to each other. A thread makes the pieces of one window at a time. It has no credentials and no
// connection, so the command reads the source for it, and stores what it has written.
import type { Limits } from '../../limits/index.ts';
import type { AreaTotals, PieceWindow } from '../../model/index.ts';
import type { ImportedBlock } from '../block-reading.ts';
import type { BlockRest } from '../import-blocks.ts';
import type { OtherValues } from '../other-values.ts';
import type { PlannedBlock } from '../plan.ts';
import type { RawLabel } from '../source-labels.ts';

/** The same for all windows of an import. */
export interface PieceTerms {
  readonly tenant: string;
  readonly limits: Limits | undefined;
  /** The node's time. */
  readonly nowMs: number;
  /** A window is cut into parts of about this size, by ranges of labels. */
  readonly partBytesMax: number;
}

/** What the node has in a window, added up over all owners. If it has not told the floats apart, they count as all. */
export interface HeldTotals extends AreaTotals {
  readonly copiesCount: number;
}

export interface RelayedFile {
  readonly sizeBytes: number;
  /** Only of tombstones. */
  readonly contents?: Uint8Array;
}

export interface WindowJob {
  readonly window: PieceWindow;
  readonly terms: PieceTerms;
  /** In the order of the plan, which decides which of two values counts as lost. */
  readonly blocks: readonly PlannedBlock[];
  /** Those of the blocks, by path. */
  readonly files: ReadonlyMap<string, RelayedFile>;
  /** Undefined if the node has nothing there. */
  readonly held: HeldTotals | undefined;
}

export interface WindowOutcome {
  /** As in the job. The counts include the rest. */
  readonly blocks: readonly (ImportedBlock & { readonly rest: BlockRest })[];
  readonly lost: OtherValues | undefined;
  readonly dropped: { readonly samplesCount: number; readonly example: string } | undefined;
  /** The node had the whole window already. */
  readonly wasStored: boolean;
}

export interface WrittenPart {
  /** On the scratch disk. The command removes it. */
  readonly directory: string;
  readonly samplesCount: number;
  readonly oldestMs: number;
}

export type PieceThreadCalls = {
  /** Undefined, and nothing is stored, if `held` is not what an earlier run over the same blocks would have left. */
  readonly write: (job: WindowJob) => Promise<WindowOutcome | undefined>;
};

export type PieceThreadNeeds = {
  readonly read: (range: { path: string; offset: number; sizeBytes: number }) => Promise<Uint8Array>;
  readonly isCounter: (labels: readonly RawLabel[]) => boolean;
  readonly store: (part: WrittenPart) => Promise<void>;
  /** The samples that were read for this job so far, without those that still need remote write. */
  readonly progress: (samplesCount: number) => void;
};
