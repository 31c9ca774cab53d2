// The questions with which a node is filled (docs/formats/pieces.md), and their counters.
import { discardIfLarge, partitionsBytes, TimbalaError } from '../../base/index.ts';
import { boolean, bytes, type Codec, type Encoded, integer, list, optional, struct, uvarint } from '../codec.ts';
import { defineQuestion, type Exchange } from '../exchange.ts';
import { nothing } from '../messages.ts';
import type { NodeState } from '../node-state.ts';
import { PartitionSet } from '../partition-set.ts';
import type { Pacer } from '../repair/index.ts';
import type { ClusterTiming } from '../timing.ts';

export const partitionSet: Codec<PartitionSet> = {
  write: (writer, set) => bytes.write(writer, set.toBitmap()),
  read: (reader) => {
    const bitmap = bytes.read(reader);
    if (bitmap.length > partitionsBytes) throw new TimbalaError('DECODE_RANGE', `${bitmap.length} bytes of partitions`);
    return PartitionSet.ofBitmap(bitmap);
  },
};

/** Tells which partitions the asking node is filling. Repair leaves them alone, until this has not been repeated for a while. */
export const fillingQuestion = defineQuestion('hello', 'filling', struct({ partitions: partitionSet }), nothing);

const offer = struct({
  /** Partitions of which the node has the whole past. */
  partitions: partitionSet,
  windows: list(struct({ startMs: integer, endMs: integer, sizeBytes: uvarint })),
});

export type Offer = Encoded<typeof offer>;

export const offerQuestion = defineQuestion('compare', 'offer', nothing, offer);

const pieceRequest = struct({
  /** Chosen by the asking node. The first question with a number begins the work, and repeated ones wait for it. */
  pieceId: uvarint,
  startMs: integer,
  endMs: integer,
  fromMs: integer,
  partitions: partitionSet,
  /** How many samples the asking node has of each of these partitions, from `fromMs` on. Empty if it has none at all. */
  samplesCounts: list(uvarint),
});

export type PieceRequest = Encoded<typeof pieceRequest>;

/** The reply has no sizes while the piece is being made. */
export const pieceQuestion = defineQuestion(
  'compare',
  'piece',
  pieceRequest,
  struct({ fileSizes: optional(list(uvarint)) }),
);

const chunkRequest = struct({
  pieceId: uvarint,
  chunk: struct({ file: uvarint, offset: uvarint, sizeBytes: uvarint }),
  /** The asking node is busy with clients, or its writes have become slow. So the sender slows down. */
  isBusy: boolean,
});

export type ChunkRequest = Encoded<typeof chunkRequest>;

/** The reply is the last user of a chunk. */
const chunkBytes: Codec<Uint8Array> = {
  write: (writer, chunk) => {
    bytes.write(writer, chunk);
    discardIfLarge(chunk);
  },
  read: bytes.read,
};

export const chunkQuestion = defineQuestion('copy', 'piece-chunk', chunkRequest, struct({ bytes: chunkBytes }));

export const pieceEndQuestion = defineQuestion('compare', 'piece-end', struct({ pieceId: uvarint }), nothing);

export const createFillCounters = () => ({
  pieceBytesSent: 0,
  pieceBytesReceived: 0,
  /** Pieces that were committed, and their samples. */
  piecesStored: 0,
  pieceSamplesStored: 0,
  /** Pieces that did not arrive, were damaged, or had no room. */
  piecesFailed: 0,
  /** Windows whose parts were taken over from a lost store. */
  windowsTakenOver: 0,
});

export type FillCounters = ReturnType<typeof createFillCounters>;

export interface FillContext {
  readonly state: NodeState;
  readonly exchange: Exchange;
  readonly timing: ClusterTiming;
  readonly counters: FillCounters;
  /** The same as for repair: both share one limit. */
  readonly pacer: Pacer;
}
