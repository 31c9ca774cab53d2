// The two ends of every backup, restore, sync and comparison. An *origin* has samples: a running node or cluster, or a backup. A
// *destination* is running, and takes samples. So a restore is a sync whose origin is a backup.
//
// Time is divided into *spans*: aligned, half-open windows of 2 h, 1 d, 8 d or 32 d (storage/windows.ts). Samples travel as pieces
// (docs/formats/pieces.md). The *own metrics* are the series that nodes store about themselves. They and the state of rules are *local*:
// two sites never have the same.
import type { FormerNode, Digest, Matcher, PieceChunk, HalfOpenRange, StoredWindow } from '../model/index.ts';

/** A delete that a store remembers. */
export interface RememberedDelete {
  /** The same on all members, and in every backup of them. */
  readonly id: string;
  readonly selectors: readonly (readonly Matcher[])[];
  /** Inclusive. */
  readonly startMs: number;
  readonly endMs: number;
}

/** A delete of another cluster, which came with its samples. It has deleted nothing here. */
export interface HeardDelete extends RememberedDelete {
  /** The id of the origin that has handed it on. */
  readonly from: string;
}

/** What every member keeps on its disk for backups and restores. */
export interface BackupMemory {
  /** Hashes of the places that have had backups of this cluster. */
  readonly places: readonly string[];
  /** Those without `from` were made by this node while it was a single one. Its storage forgets them. */
  readonly deletes: readonly (RememberedDelete & Partial<HeardDelete>)[];
}

export interface Recalled extends BackupMemory {
  /** Only of a single node: how many runs it has begun, and the id of the directory of which its own is a copy. */
  readonly runsCount?: number;
  readonly copyOf?: string | undefined;
  /** Only of a cluster: the single nodes that have become its members. */
  readonly grownFrom?: readonly FormerNode[];
}

/** What a run asks its origin to remember. */
export interface RunNews {
  readonly place?: string | undefined;
  readonly runsCount?: number | undefined;
}

export interface OriginFacts {
  /** Of the cluster. A single node draws one and keeps it. */
  readonly id: string;
  /** Its time. For a backup: when the run began. */
  readonly nowMs: number;
  /** Earlier samples are past retention, or will be hidden at any moment. May be −∞. */
  readonly retainedFromMs: number;
  /** Retention by selector may hide earlier samples. A backup has no such time. */
  readonly selectorHorizonMs?: number;
  /** Spans that do not overlap, and together have all samples, also those in heads. Sizes are estimates for one copy. */
  readonly windows: readonly StoredWindow[];
  /**
   * Spans in which a running origin knows that no owner can read some of its samples. They do not overlap. In them `totalOf` is undefined,
   * `open` gives the rest with a warning, and `isOnAllOwners` is false. A backup has none.
   */
  readonly unreadable: readonly HalfOpenRange[];
  /** The origin has none of their samples, unless a restore was told to bring them back. */
  readonly deletes: readonly RememberedDelete[];
  readonly heardDeletes?: readonly HeardDelete[];
  /** Only of a backup: the deletes that newer lists in its place know, and it does not. */
  readonly laterDeletes?: readonly RememberedDelete[];
  /** Only of a backup: those of `deletes` that came after a day was saved which it has carried over, cut to such days. */
  readonly missedDeletes?: readonly RememberedDelete[];
  /** False while a delete is on its way to the members, or also hides what is written later. */
  readonly areDeletesSettled: boolean;
}

export interface ReadablePiece {
  /** Three files for each of its parts. */
  readonly fileSizes: readonly number[];
  /** At most `chunkBytesMax`. Reading the files in order is fastest. The caller owns the result. */
  read(chunk: PieceChunk): Promise<Uint8Array>;
}

export const chunkBytesMax = 4 * 2 ** 20;

/** The chunks in which a file of a piece is read. */
export function* chunksOfFile({ fileSizes }: Pick<ReadablePiece, 'fileSizes'>, file: number): Generator<PieceChunk> {
  const fileBytes = fileSizes[file] ?? 0;
  for (let offset = 0; offset < fileBytes; offset += chunkBytesMax) {
    yield { file, offset, sizeBytes: Math.min(chunkBytesMax, fileBytes - offset) };
  }
}

export interface SpanTotals {
  readonly all: Digest;
  /** The share of the own metrics in `all`. */
  readonly own: Digest;
  /** The share of the state of rules, without own metrics. The lists of release 0.3.0 lack it. */
  readonly rules?: Digest;
}

/** The samples of one span, fixed until `release`. */
export interface OpenSpan {
  /** The windows of their parts lie in the span. They have no deleted samples. None if the span is empty. */
  readonly pieces: readonly ReadablePiece[];
  /** Of the samples in the pieces. Undefined if a sample may be in several of them. */
  readonly totals: SpanTotals | undefined;
  /** Which samples may be missing, and why. */
  readonly warnings: readonly string[];
  /** Never rejects. */
  release(): Promise<void>;
}

/**
 * A running origin keeps the promise of a query: what it gives has every sample that was acknowledged before the call, and none that was
 * deleted before it. Where a query would have a warning, `open` has one, and a total is undefined. It repeats by itself what a change of
 * the cluster has spoiled. SPAN_LOST: the pieces of an open span are gone, and it may be opened again.
 */
export interface SpanOrigin {
  /** For messages. Has no secret. */
  readonly place: string;
  /** A running origin lists its bucket for this, so a run asks once. */
  facts(): Promise<OriginFacts>;
  /**
   * Each sample counts once. Undefined if only the pieces can tell: copies may differ, or a list lacks `rules`. For `all`,
   * a span of the present catalog usually needs no samples. A backup takes days and longer spans.
   */
  totalOf(span: HalfOpenRange, of: keyof SpanTotals): Promise<Digest | undefined>;
  /** `span`: a day, or for a running origin also 2 h. */
  open(span: HalfOpenRange): Promise<OpenSpan>;
  /** Type, help and unit of metrics (docs/formats/metadata.md). */
  metadata(): Promise<Uint8Array>;
  /** The cluster documents (docs/formats/documents.md). Empty if there are none. */
  documents(): Promise<Uint8Array>;
}

export interface RunningOrigin extends SpanOrigin {
  /** Adds the news durably, and returns all that the members remember. */
  remember(news: RunNews): Promise<Recalled>;
}

/** Which samples of pieces are stored. */
export interface SampleChoice {
  /** A series must match one of them; its companions go with it. Empty: all series. */
  readonly selectors: readonly (readonly Matcher[])[];
  /** Inclusive; may be infinite. */
  readonly startMs: number;
  readonly endMs: number;
  readonly withOwnMetrics: boolean;
  /** The ids of all deletes that the caller has seen at the destination. */
  readonly seenDeletes: readonly string[];
  /** Their samples stay out. */
  readonly skippedDeletes: readonly RememberedDelete[];
}

export interface Destination extends RunningOrigin {
  /**
   * The facts, as soon as no delete is on its way that would hide new samples. Throws RESTORE_UNSETTLED if that takes a minute, and
   * RESTORE_MEMBER_AWAY unless every member responds.
   */
  settledFacts(): Promise<OriginFacts>;
  /** Whether all owners have this total in the span. A `store` that failed may have reached only some of them. */
  isOnAllOwners(span: HalfOpenRange, total: Digest): Promise<boolean>;
  /**
   * Resolves when every owner has the chosen samples durably, with their number. Storing a sample again does no harm. Throws
   * RESTORE_DELETES_CHANGED, and stores nothing, if the destination has a delete that the caller has not seen.
   */
  store(day: HalfOpenRange, pieces: readonly ReadablePiece[], choice: SampleChoice): Promise<number>;
  /** Remembers them durably, and deletes nothing. */
  storeDeletes(deletes: readonly HeardDelete[]): Promise<void>;
  /**
   * To be called after the last `store`. Has the unreadable parts replaced whose samples have come, and waits for the moves to a bucket
   * that a limit by size needs. `restoredFromMs`: no earlier sample was stored; infinite if none was. Resolves with the spans in which a
   * member still can't read all. Throws RESTORE_NO_ROOM, as `store` does.
   */
  settle(restoredFromMs: number): Promise<readonly HalfOpenRange[]>;
  /** Adds what `metadata` of an origin gave, durably. */
  storeMetadata(metadata: Uint8Array): Promise<void>;
  /** Adds those of an origin's documents that the destination has never had. Resolves to their number. */
  storeDocuments(documents: Uint8Array): Promise<number>;
}
