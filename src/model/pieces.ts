// Types for pieces, shared by a node's storage and the protocols of a cluster. A piece has the samples of some partitions in
// one window, as the files of finished parts (docs/formats/pieces.md).
import type { Digest } from './copies.ts';

/** The times from `startMs` to before `endMs`. That of a piece is an aligned window of parts: 2 h, 1 d, 8 d or 32 d. */
export interface HalfOpenRange {
  readonly startMs: number;
  readonly endMs: number;
}

export const liesIn = (inner: HalfOpenRange, outer: HalfOpenRange): boolean =>
  inner.startMs >= outer.startMs && inner.endMs <= outer.endMs;

export interface StoredWindow extends HalfOpenRange {
  /** Of the parts in it. */
  readonly sizeBytes: number;
}

/** The samples that belong in a piece. */
export interface PieceExtent extends HalfOpenRange {
  /** Ascending. */
  readonly partitions: Uint32Array;
  /** Earlier samples of the window are left out. */
  readonly fromMs: number;
}

/** A stretch of bytes in one of a piece's files, which are numbered from 0. */
export interface PieceChunk {
  readonly file: number;
  readonly offset: number;
  readonly sizeBytes: number;
}

/** A piece that has arrived whole, and is ready to be committed. */
export interface CheckedPiece {
  /** Where storage keeps its parts until then. */
  readonly directories: readonly string[];
  /** The partitions of which it has samples. */
  readonly partitions: Uint32Array;
  readonly samplesCount: number;
}

/** A single node as its backups know it, at the moment at which it became a member of a cluster. */
export interface FormerNode {
  readonly id: string;
  /** How many backups it had begun. */
  readonly runsCount: number;
}

/** Of some series in a window. */
export interface AreaTotals {
  readonly all: Digest;
  /** Without companions. */
  readonly floats: Digest;
}
