// Reads a node's split of a cluster query: the samples of the partitions and times that the plan assigns to it. The
// answer is a sequence of frames of limited size, from one fixed state of the storage. Each frame is made when it is
// requested.
import { TimbalaError } from '../../base/index.ts';
import type { ReadSelection } from '../../cluster/index.ts';
import { encodeLabels, type ReadSegment } from '../../model/index.ts';
import type { StoredShare } from '../../promql/index.ts';
import type { ReadControl, Reader } from '../../storage/index.ts';
import { readCancelled } from '../store/replica-store.ts';
import { compressFrame, wrappedIn } from './compressed-frames.ts';
import { answerDigests } from './digest-answer.ts';
import { answerSamples } from './sample-answer.ts';
import { SegmentRanges } from './segment-ranges.ts';
import { SegmentSession } from './segment-session.ts';
import { writeTextFrames } from './text-frame.ts';
import { decodeWanted, type WantedLabels } from './wanted.ts';

/** Counts the memory of one answer. */
export interface AnswerMemory {
  /** A negative `count` releases memory. Throws READ_TOO_LARGE, and MEMORY_REFUSED if others hold too much. */
  readonly addBytes: (count: number) => void;
  readonly release: () => void;
}

const unlimited = (): AnswerMemory => ({ addBytes: () => {}, release: () => {} });

/** Evaluates a fragment over a split (evaluateFragment of promql). Yields one frame. */
export type FragmentEvaluator = (
  encoded: Uint8Array,
  range: { readonly fromMs: number; readonly toMs: number },
  split: StoredShare,
  control: ReadControl,
  timeMsMax: number,
) => Promise<Uint8Array<ArrayBuffer>>;

export class AnswerReader {
  readonly #reader: Reader;
  readonly #evaluate: FragmentEvaluator;
  readonly #openMemory: () => AnswerMemory;

  constructor(reader: Reader, evaluate: FragmentEvaluator, openMemory = unlimited) {
    this.#reader = reader;
    this.#evaluate = evaluate;
    this.#openMemory = openMemory;
  }

  /**
   * Yields nothing if nothing is found; a fragment and digests are always one frame. `return()` frees everything. It first waits
   * for the current frame, which fails with READ_CANCELLED after `signal`. Throws WANTED_INVALID, READ_TOO_LARGE,
   * READ_NOT_SHARED, MEMORY_REFUSED, STORAGE_REPLAYING, PART_CORRUPT, BUCKET_UNAVAILABLE.
   */
  async *read(
    selection: ReadSelection,
    segments: readonly ReadSegment[],
    signal?: AbortSignal,
    fragmentMsMax = Infinity,
    isCancelled?: () => boolean,
  ): AsyncGenerator<Uint8Array<ArrayBuffer>, void, undefined> {
    const inner = wrappedIn(selection.wanted);
    if (inner) {
      for await (const frame of this.read(
        { ...selection, wanted: inner },
        segments,
        signal,
        fragmentMsMax,
        isCancelled,
      ))
        yield compressFrame(frame);
      return;
    }
    const wanted = decodeWanted(selection.wanted);
    const mayLack = wanted.kind === 'samples' && wanted.requests.some((request) => request.mayLack);
    const session = mayLack ? this.#reader.openQuerySession() : this.#reader.openSession();
    const { addBytes, release } = this.#openMemory();
    const check = (): void => {
      if (signal?.aborted || isCancelled?.()) throw readCancelled();
    };
    const control = { check, addBytes };
    try {
      const shown = new SegmentSession(session, segments, this.#reader);
      if (wanted.kind === 'samples')
        yield* answerSamples(this.#reader, session, wanted, new SegmentRanges(segments), control);
      else if (wanted.kind === 'digests')
        yield await answerDigests(this.#reader, session, wanted.request, segments, control);
      else if (wanted.kind === 'labels') yield* writeTextFrames(await textsOf(shown, wanted.request, control));
      else yield await declinable(this.#evaluate(wanted.encoded, selection, shown, control, fragmentMsMax));
    } finally {
      session.close();
      release();
    }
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
async function declinable<T>(evaluated: Promise<T>): Promise<T> {
  try {
    return await evaluated;
  } catch (error) {
    if (!(error instanceof TimbalaError) || /^(?:PART|STORAGE|STORE|LOG|READ|MEMORY)_/.test(error.code)) throw error;
    throw new TimbalaError('READ_NOT_SHARED', { what: error.message, causeCode: error.code }, { cause: error });
  }
}
