// Reads a node's share of a cluster query: the samples of the partitions and times that the plan assigns to it. The
// answer is a sequence of frames of limited size, from one fixed state of the storage. Each frame is made when it is
// requested.
import { mib, TimbalaError } from '../../base/index.ts';
import type { ReadSelection } from '../../cluster/index.ts';
import { encodeLabels, type ReadSegment } from '../../model/index.ts';
import type { StoredShare } from '../../promql/index.ts';
import type { ReadControl, Reader, ReadSession } from '../../storage/index.ts';
import { readCancelled } from '../store/replica-store.ts';
import { fingerprintsOf, partitionAt } from './fingerprints.ts';
import { entryOf, KnownSeries } from './known-series.ts';
import { SampleFrameWriter } from './sample-frame.ts';
import { SegmentRanges } from './segment-ranges.ts';
import { SegmentSession } from './segment-session.ts';
import { writeTextFrames } from './text-frame.ts';
import { SparingReader } from './spared-samples.ts';
import { decodeWanted, type Wanted, type WantedLabels } from './wanted.ts';

/** Memory for the snapshots of one answer, and of all active answers. */
const answerBytesMax = 512 * mib;
const answersBytesMax = 1024 * mib;
const seriesPerBreath = 64;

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
   * Yields nothing if nothing is found; a fragment always yields one frame. `return()` frees everything. It first waits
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
      if (wanted.kind === 'samples') yield* this.#samples(session, wanted, new SegmentRanges(segments), control);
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

  async *#samples(
    session: ReadSession,
    { requests, known }: Extract<Wanted, { kind: 'samples' }>,
    ranges: SegmentRanges,
    control: ReadControl,
  ): AsyncGenerator<Uint8Array<ArrayBuffer>, void, undefined> {
    const { extent } = ranges;
    const clipped = requests.map(({ matchers, startMs, endMs }) => ({
      matchers,
      startMs: Math.max(startMs, extent.startMs),
      endMs: Math.min(endMs, extent.endMs),
    }));
    const selections = await session.select(clipped, control);
    const writer = new SampleFrameWriter();
    const reader = new SparingReader();
    const { samples, rollups } = reader;
    let lookedAtCount = 0;
    for (const [request, { series }] of selections.entries()) {
      if (series.length === 0) continue;
      const fingerprints = fingerprintsOf(this.#reader, series);
      const knownHere = known?.[request] && new KnownSeries(known[request]);
      for (const [i, one] of series.entries()) {
        // Series that the other node knows produce no frames, so a long run of them must let other reads continue.
        if (++lookedAtCount % seriesPerBreath === 0) {
          await this.#reader.breathe();
          control.check();
        }
        const within = ranges.of(partitionAt(fingerprints, i));
        if (within.length === 0) continue;
        reader.read(one, within, requests[request]?.spare);
        if (samples.count === 0 || knownHere?.has(entryOf(this.#reader, fingerprints, i, samples))) continue;
        const labelBytes = encodeLabels(one.labels);
        for (let from = 0; from < rollups.count;) {
          from = writer.addRollups(request, labelBytes, rollups, from);
          if (writer.isFull) yield writer.take();
        }
        for (let from = 0; from < samples.count;) {
          from = writer.add(request, labelBytes, samples, from);
          if (writer.isFull) yield writer.take();
        }
      }
    }
    if (!writer.isEmpty) yield writer.take();
    writer.close();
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
