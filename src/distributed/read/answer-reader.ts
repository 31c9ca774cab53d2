// Reads a node's share of a cluster query: the samples of the partitions and times that the plan assigns to it. The
// answer is a sequence of frames of limited size, from one fixed state of the storage. Each frame is made when it is
// requested.
import { mib, TimbalaError } from '../../base/index.ts';
import type { ReadSelection } from '../../cluster/index.ts';
import { encodeLabels, type ReadSegment } from '../../model/index.ts';
import type { StoredShare } from '../../promql/index.ts';
import type { ReadControl, Reader } from '../../storage/index.ts';
import { readCancelled } from '../store/replica-store.ts';
import { answerDigests } from './digest-answer.ts';
import { answerSamples } from './sample-answer.ts';
import { SegmentRanges } from './segment-ranges.ts';
import { SegmentSession } from './segment-session.ts';
import { writeTextFrames } from './text-frame.ts';
import { decodeWanted, type WantedLabels } from './wanted.ts';

/** Memory for the snapshots of one answer, and of all active answers. */
const answerBytesMax = 512 * mib;
const answersBytesMax = 1024 * mib;

/** Evaluates a fragment over a share (evaluateFragment of promql). Yields one frame. */
export type FragmentEvaluator = (
  encoded: Uint8Array,
  range: { readonly fromMs: number; readonly toMs: number },
  share: StoredShare,
  control: ReadControl,
) => Promise<Uint8Array<ArrayBuffer>>;

export class AnswerReader {
  readonly #reader: Reader;
  readonly #evaluate: FragmentEvaluator;
  #bytes = 0;

  constructor(reader: Reader, evaluate: FragmentEvaluator) {
    this.#reader = reader;
    this.#evaluate = evaluate;
  }

  /**
   * Yields nothing if nothing is found; a fragment and digests are always one frame. `return()` frees everything. It first waits
   * for the current frame, which fails with READ_CANCELLED after `signal`. Throws WANTED_INVALID, READ_TOO_LARGE,
   * READ_NOT_SHARED, STORE_BUSY, STORAGE_REPLAYING, PART_CORRUPT, BUCKET_UNAVAILABLE.
   */
  async *read(
    selection: ReadSelection,
    segments: readonly ReadSegment[],
    signal?: AbortSignal,
  ): AsyncGenerator<Uint8Array<ArrayBuffer>, void, undefined> {
    const wanted = decodeWanted(selection.wanted);
    const mayLack = wanted.kind === 'samples' && wanted.requests.some((request) => request.mayLack);
    const session = mayLack ? this.#reader.openQuerySession() : this.#reader.openSession();
    const control = new AnswerControl((count) => this.#take(count), signal);
    try {
      const shown = new SegmentSession(session, segments, this.#reader);
      if (wanted.kind === 'samples')
        yield* answerSamples(this.#reader, session, wanted, new SegmentRanges(segments), control);
      else if (wanted.kind === 'digests')
        yield await answerDigests(this.#reader, session, wanted.request, segments, control);
      else if (wanted.kind === 'labels') yield* writeTextFrames(await textsOf(shown, wanted.request, control));
      else yield await sharing(this.#evaluate(wanted.encoded, selection, shown, control));
    } finally {
      session.close();
      control.release();
    }
  }

  #take(count: number): void {
    if (count > 0 && this.#bytes + count > answersBytesMax) {
      throw new TimbalaError('STORE_BUSY', `running queries already need more than ${answersBytesMax / mib} MiB`);
    }
    this.#bytes += count;
  }
}

async function textsOf(shown: SegmentSession, request: WantedLabels, control: ReadControl): Promise<Uint8Array[]> {
  if (request.of === 'series') {
    return (await shown.series(request, control)).slice(0, request.limit).map((labels) => encodeLabels(labels));
  }
  const all =
    request.of === 'names'
      ? await shown.labelNames(request, control)
      : await shown.labelValues(request.name, request, control);
  const encoder = new TextEncoder();
  return all.slice(0, request.limit).map((text) => encoder.encode(text));
}

/** If the cause is not the storage, the query can't be evaluated in fragments. The other node then requests samples. */
async function sharing<T>(evaluated: Promise<T>): Promise<T> {
  try {
    return await evaluated;
  } catch (error) {
    if (!(error instanceof TimbalaError) || /^(?:PART|STORAGE|STORE|LOG|READ)_/.test(error.code)) throw error;
    throw new TimbalaError('READ_NOT_SHARED', error.message, { cause: error });
  }
}

class AnswerControl implements ReadControl {
  readonly #take: (count: number) => void;
  readonly #signal: AbortSignal | undefined;
  #bytes = 0;

  constructor(take: (count: number) => void, signal: AbortSignal | undefined) {
    this.#take = take;
    this.#signal = signal;
  }

  check(): void {
    if (this.#signal?.aborted) throw readCancelled();
  }

  addBytes(count: number): void {
    if (this.#bytes + count > answerBytesMax) {
      throw new TimbalaError(
        'READ_TOO_LARGE',
        `a node would need more than ${answerBytesMax / mib} MiB for its part of the query; select fewer series or a shorter range`,
      );
    }
    this.#take(count);
    this.#bytes += count;
  }

  release(): void {
    this.#take(-this.#bytes);
    this.#bytes = 0;
  }
}
