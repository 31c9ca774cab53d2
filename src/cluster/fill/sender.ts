// The sender's side of filling: offers what this node has, makes the pieces that others ask for, and gives out their chunks at
// the limited rate of copies. A piece is given up when its receiver has not asked about it for a while.
import { errorMessage, isInterruption, mib, reportIfBug, TimbalaError } from '../../base/index.ts';
import { type Timer, waitAtMost } from '../../ports/index.ts';
import type { NodeName, OutgoingPiece } from '../contracts.ts';
import type { FilledPartitions } from './filled.ts';
import {
  chunkQuestion,
  type ChunkRequest,
  type FillContext,
  offerQuestion,
  pieceEndQuestion,
  pieceQuestion,
  type PieceRequest,
} from './questions.ts';
import { lackedPartitions } from './totals.ts';

/** In deadlines of a question: how long an answer waits for the piece, and how long a piece waits for the next question. */
const waitFraction = 1 / 3;
const idleFactor = 4;
/** A receiver may ask for other sizes than this node would, but an answer must fit a frame. */
const chunkBytesMax = 4 * mib;

interface Job {
  /** Undefined if the receiver lacks nothing. */
  readonly piece: Promise<OutgoingPiece | undefined>;
  readonly fileSizes: Promise<readonly number[]>;
  expiry?: Timer;
}

const keyOf = (from: NodeName, pieceId: number): string => `${pieceId} ${from}`;

export class PieceSender {
  readonly #context: FillContext;
  readonly #jobs = new Map<string, Job>();

  constructor(context: FillContext, filled: FilledPartitions) {
    const { exchange, state } = context;
    this.#context = context;
    exchange.answer(offerQuestion, async () => {
      this.#demandReady();
      return { body: { windows: await state.store.pieces.windows(), partitions: filled.offered() } };
    });
    exchange.answer(pieceQuestion, async ({ from, body }) => ({ body: { fileSizes: await this.#piece(from, body) } }));
    exchange.answer(chunkQuestion, async ({ from, body }) => ({ body: { bytes: await this.#chunk(from, body) } }));
    exchange.answer(pieceEndQuestion, async ({ from, body }) => {
      void this.#end(keyOf(from, body.pieceId));
      return { body: {} };
    });
  }

  stop(): void {
    for (const { expiry } of this.#jobs.values()) expiry?.cancel();
  }

  /** Without a trusted clock it would send what is past retention. */
  #demandReady(): void {
    const { isReady, name, clocks } = this.#context.state;
    if (!isReady || !clocks.hasHeard) throw new TimbalaError('PEER_REPLAYING', `${name} is replaying its WAL`);
  }

  async #piece(from: NodeName, request: PieceRequest): Promise<readonly number[] | undefined> {
    const { state, timing } = this.#context;
    const key = keyOf(from, request.pieceId);
    if (!this.#jobs.has(key)) {
      this.#demandReady();
      const piece = this.#open(request);
      this.#jobs.set(key, { piece, fileSizes: piece.then((opened) => opened?.fileSizes ?? []) });
    }
    return waitAtMost(state.clock, waitFraction * timing.copyDeadlineMs, this.#job(key).fileSizes);
  }

  /** The exchange has given this node all deletes that the receiver had when it asked. */
  async #open({ startMs, endMs, samplesCounts, ...request }: PieceRequest): Promise<OutgoingPiece | undefined> {
    const { store, comparedFromMs = Number.NEGATIVE_INFINITY } = this.#context.state;
    const fromMs = Math.max(startMs, request.fromMs, comparedFromMs);
    if (fromMs >= endMs) return undefined;
    const asked = { startMs, endMs, fromMs, partitions: Uint32Array.from(request.partitions) };
    const partitions = await lackedPartitions(store, asked, samplesCounts);
    return partitions.length > 0 ? store.pieces.open({ ...asked, partitions }) : undefined;
  }

  async #chunk(from: NodeName, { pieceId, chunk, isBusy }: ChunkRequest): Promise<Uint8Array> {
    const { state, pacer, counters } = this.#context;
    const piece = await this.#job(keyOf(from, pieceId)).piece;
    if (!piece || chunk.sizeBytes > chunkBytesMax) throw new TimbalaError('PIECE_INVALID', 'there is no such chunk');
    if (isBusy || state.store.isBusy) pacer.slowDown();
    await pacer.take(chunk.sizeBytes);
    const bytes = await piece.read(chunk);
    counters.pieceBytesSent += bytes.length;
    return bytes;
  }

  /** Also delays the end of the job. */
  #job(key: string): Job {
    const { state, timing } = this.#context;
    const job = this.#jobs.get(key);
    if (!job) throw new TimbalaError('PIECE_RELEASED', `${state.name} no longer has these data files; ask for another`);
    job.expiry?.cancel();
    job.expiry = state.clock.setTimer(idleFactor * timing.copyDeadlineMs, () => void this.#end(key));
    return job;
  }

  /** Never rejects. */
  async #end(key: string): Promise<void> {
    const job = this.#jobs.get(key);
    this.#jobs.delete(key);
    job?.expiry?.cancel();
    // The receiver has got this error.
    const piece = await job?.piece.catch(reportIfBug);
    await piece?.release().catch((error: unknown) => {
      reportIfBug(error);
      if (!isInterruption(error)) this.#context.state.log.warn('piece-not-removed', { reason: errorMessage(error) });
    });
  }
}
