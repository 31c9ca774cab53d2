// Fetches one piece from one sender, chunk by chunk, and has the store check it.
import { hasCode, reportIfBug, settleAll, TimbalaError } from '../../base/index.ts';
import type { CheckedPiece, PieceChunk, PieceExtent } from '../../model/index.ts';
import { sleep } from '../../ports/index.ts';
import type { IncomingPiece, NodeName } from '../contracts.ts';
import type { Question } from '../exchange.ts';
import { PartitionSet } from '../partition-set.ts';
import { chunkQuestion, type FillContext, pieceEndQuestion, pieceQuestion } from './questions.ts';

const chunksUnderWayMax = 3;
/** A piece may have gigabytes, so it is not given up for one broken connection. */
const attemptsMax = 3;
const passingCodes = ['PEER_TIMEOUT', 'PEER_UNREACHABLE', 'PEER_BUSY'] as const;

export interface PieceOrder {
  readonly sender: NodeName;
  /** Never used before with this sender. */
  readonly pieceId: number;
  readonly extent: PieceExtent;
  /** See `pieceQuestion`. */
  readonly samplesCounts: readonly number[];
}

export class Transfer {
  readonly #context: FillContext;
  readonly #order: PieceOrder;
  readonly #refuseGoingOn: () => void;

  /** `refuseGoingOn` is called before each question and before the check, and may throw. */
  constructor(context: FillContext, order: PieceOrder, refuseGoingOn: () => void) {
    this.#context = context;
    this.#order = order;
    this.#refuseGoingOn = refuseGoingOn;
  }

  /** Resolves with undefined if the sender has nothing that this node lacks. Throws the errors of the sender and of `into`. */
  async run(into: IncomingPiece): Promise<CheckedPiece | undefined> {
    const { exchange, timing } = this.#context;
    const { sender, pieceId } = this.#order;
    try {
      const fileSizes = await this.#awaitPiece();
      if (fileSizes.length === 0) return undefined;
      await into.begin(fileSizes);
      await this.#copy(chunksOf(fileSizes, timing.pieceChunkBytes), into);
    } finally {
      // If this is lost, the sender gives up the piece a little later.
      exchange.ask(sender, pieceEndQuestion, { pieceId }, timing.copyDeadlineMs).catch(reportIfBug);
    }
    this.#refuseGoingOn();
    return into.check();
  }

  async #awaitPiece(): Promise<readonly number[]> {
    const { pieceId, extent, samplesCounts } = this.#order;
    const request = { ...extent, pieceId, samplesCounts, partitions: new PartitionSet(extent.partitions) };
    for (;;) {
      const { fileSizes } = await this.#ask(pieceQuestion, request);
      if (fileSizes) return fileSizes;
    }
  }

  /** The first failure closes `chunks`, which ends the other loops. Nothing is written after this has ended. */
  async #copy(chunks: Generator<PieceChunk>, into: IncomingPiece): Promise<void> {
    const { state, counters, pacer } = this.#context;
    const { pieceId, sender } = this.#order;
    const copy = async (): Promise<void> => {
      for (const chunk of chunks) {
        const isBusy = state.store.isBusy || pacer.areWritesSlowed;
        const { bytes } = await this.#ask(chunkQuestion, { pieceId, chunk, isBusy });
        pacer.noteReceived(sender, bytes.length);
        counters.pieceBytesReceived += bytes.length;
        if (bytes.length !== chunk.sizeBytes) throw new TimbalaError('PIECE_INVALID', `${sender} sent half a chunk`);
        await into.write(chunk, bytes);
      }
    };
    const outcomes = await settleAll(Array.from({ length: chunksUnderWayMax }, copy));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  async #ask<Request, Reply>(question: Question<Request, Reply>, request: Request): Promise<Reply> {
    const { exchange, timing, state } = this.#context;
    for (let attempt = 1; ; attempt++) {
      this.#refuseGoingOn();
      try {
        return (await exchange.ask(this.#order.sender, question, request, timing.copyDeadlineMs)).body;
      } catch (error) {
        if (attempt === attemptsMax || !hasCode(error, ...passingCodes)) throw error;
      }
      await sleep(state.clock, timing.askDeadlineMs / 2);
    }
  }
}

function* chunksOf(fileSizes: readonly number[], chunkBytes: number): Generator<PieceChunk> {
  for (const [file, fileBytes] of fileSizes.entries()) {
    for (let offset = 0; offset < fileBytes; offset += chunkBytes) {
      yield { file, offset, sizeBytes: Math.min(chunkBytes, fileBytes - offset) };
    }
  }
}
