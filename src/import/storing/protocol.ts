// What the command and a *pass* say to each other. A pass reads the blocks of one job once, in a thread or in the command itself. It has no
// credentials and no connection, so the command reads the source for it, and stores and sends what it has made.
import type { Limits } from '../../limits/index.ts';
import type { AreaTotals, HalfOpenRange } from '../../model/index.ts';
import type { WriteVersion } from '../../wire/index.ts';
import type { ImportedBlock } from '../block-reading.ts';
import type { OtherValues } from '../other-values.ts';
import type { PlannedBlock } from '../plan.ts';
import type { RawLabel } from '../stored-labels.ts';
import type { SourceRange } from '../time-ranges.ts';

/** The same for all jobs of an import. */
export interface PieceTerms {
  readonly tenant: string;
  readonly limits: Limits | undefined;
  /** The node's time. */
  readonly nowMs: number;
  /** Earlier samples are past retention. */
  readonly horizonMs: number;
  /** The parts that a pass writes at one time have about this size together. */
  readonly partBytesMax: number;
}

/** What the node has in an area and a window, added up over all owners. */
export interface HeldTotals extends AreaTotals {
  readonly copiesCount: number;
}

/** How the samples of some time reach the node. */
export type Stretch = HalfOpenRange &
  (
    | {
        readonly route: 'pieces';
        /** Defined if an earlier run has been here: the labels of the last series whose floats it has stored, if any. */
        readonly earlier?: { readonly through: Uint8Array | undefined };
      }
    | { readonly route: 'remote write'; readonly isEmpty: boolean; readonly reason: string }
    /** Nothing is stored. The pass finds out what `held` means for this time. */
    | { readonly route: 'survey'; readonly held: HeldTotals }
    | { readonly route: 'stored already' }
  );

export interface RelayedFile {
  readonly sizeBytes: number;
  /** Only of tombstones. */
  readonly contents?: Uint8Array;
}

export interface JobBlock {
  readonly planned: PlannedBlock;
  readonly range: SourceRange;
}

export interface PassOrder {
  readonly terms: PieceTerms;
  /** All are raw, or all are downsampled. */
  readonly blocks: readonly JobBlock[];
  /** The files of the blocks, by path. */
  readonly files: ReadonlyMap<string, RelayedFile>;
  /** The oldest first. If one is a survey, nothing is stored at all. */
  readonly stretches: readonly Stretch[];
}

export interface PassOutcome {
  /** As in the order. */
  readonly blocks: readonly ImportedBlock[];
  /** As in the order, each survey with the route that follows from it. `made`: the digests of a stretch of pieces within the area. */
  readonly stretches: readonly (Stretch & { readonly made: AreaTotals })[];
  readonly lost: OtherValues | undefined;
  readonly dropped: { readonly samplesCount: number; readonly example: string } | undefined;
  readonly expiredCount: number;
  /** The samples that took remote write, by the reason. */
  readonly written: ReadonlyMap<string, number>;
}

export interface WrittenPart {
  readonly window: HalfOpenRange;
  /** On the scratch disk. The command removes it. */
  readonly directory: string;
  readonly samplesCount: number;
  readonly oldestMs: number;
}

export interface PassProgress {
  /** In the unit in which `meta.json` counts. */
  readonly readCount: number;
  readonly samplesCount: number;
}

export type PieceThreadCalls = {
  readonly pass: (order: PassOrder) => Promise<PassOutcome>;
};

export type PassNeeds = {
  readonly read: (range: { path: string; offset: number; sizeBytes: number }) => Promise<Uint8Array>;
  readonly isCounter: (labels: readonly RawLabel[]) => Promise<boolean>;
  readonly store: (part: WrittenPart) => Promise<void>;
  /** `isChecked`: the samples may meet others at the node. */
  readonly send: (request: {
    body: Uint8Array<ArrayBuffer>;
    version: WriteVersion;
    isChecked: boolean;
  }) => Promise<void>;
  readonly progress: (soFar: PassProgress) => void;
};
