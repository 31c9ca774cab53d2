// /api/v1/export in a query worker: writes one slice of an export (export-cursor.ts) as JSON lines. The main thread asks for one slice
// after the other (src/server/query/exports.ts).
//
// Each chunk has a note with the cursor after it. A note is made only if all samples before its cursor have been read in full, so an
// export that goes on from any note neither lacks nor repeats a sample.
//
// The last two bytes of a chunk are held back for the next one. So a text that breaks off ends in a line that is no JSON, and does not look
// complete even if a pipe has lost the error of its client.
import { hasCode, mib, sortChecked, TimbalaError } from '../base/index.ts';
import { type ExportNote, JsonLines, searchTime, TextWriter } from '../export/index.ts';
import { compareUtf8, Labels, Matcher, metricNameLabel, SampleBuffer } from '../model/index.ts';
import type { QueryControl, SelectedSeries, TimeRange } from '../promql/index.ts';
import { type ApiCall, completeness, incompleteness, type QueryContext } from './call.ts';
import { labelsJsonInRow } from './chunk-writer.ts';
import {
  cutSlice,
  type ExportCursor,
  isEasilyCut,
  nextMetric,
  nextSlice,
  rangeOfSlice,
  fractionOf,
  withMetrics,
} from './export-cursor.ts';
import { type ExportOrder, exportOrderOf } from './export-parameters.ts';
import { heldSamples, readPieces } from './sample-pieces.ts';

/** The memory that a slice should take: its series, and in a cluster the samples that other nodes have sent. */
const sliceBytesUsual = 32 * mib;
/** Other queries of the worker run between two chunks, so series without text end a chunk too. */
const seriesPerChunkMax = 2048;
const heldBack = '}\n';

export const linesHeaders = { 'content-type': 'application/stream+json; charset=utf-8' };

export type ExportChunk = Uint8Array<ArrayBuffer> & { readonly note: ExportNote };

/** Counts the memory of a slice, and refuses more than `bytesMax`. */
class SliceControl implements QueryControl {
  heldBytes = 0;
  limitBytes = Infinity;
  readonly #query: QueryControl;

  constructor(query: QueryControl) {
    this.#query = query;
  }

  readonly check = (): void => this.#query.check();
  readonly addSamples = (count: number): void => this.#query.addSamples(count);
  readonly remainingMs = (): number => this.#query.remainingMs?.() ?? Infinity;
  readonly countRead = (samplesCount: number): void => this.#query.countRead?.(samplesCount);

  addBytes(count: number): void {
    if (count > 0 && this.heldBytes + count > this.limitBytes)
      throw new TimbalaError('QUERY_TOO_MUCH_MEMORY', 'the slice of an export is too large');
    this.#query.addBytes(count);
    this.heldBytes += count;
  }
}

/** Throws ApiError. The chunks throw EXPORT_INCOMPLETE, READ_INCOMPLETE, and the errors of a query that reads samples. */
export async function answerExport(context: QueryContext, call: ApiCall): Promise<Iterable<ExportChunk>> {
  const slice = new ExportSlice(context, call);
  const chunks = await slice.open();
  completeness(context, call);
  return chunks;
}

class ExportSlice {
  readonly #context: QueryContext;
  readonly #call: ApiCall;
  readonly #order: ExportOrder;
  readonly #control: SliceControl;
  readonly #usualBytes: number;
  readonly #writer = new TextWriter();
  #cursor: ExportCursor;
  /** Since the last chunk. */
  #counts = { samplesCount: 0, histogramsCount: 0 };

  constructor(context: QueryContext, call: ApiCall) {
    const control = call.control(undefined);
    this.#context = context;
    this.#call = call;
    this.#order = exportOrderOf(context, call);
    this.#control = new SliceControl(control);
    this.#usualBytes = Math.min(sliceBytesUsual, (control.bytesMax ?? Infinity) / 4);
    this.#cursor = this.#order.cursor;
    if (this.#cursor.hasLines) this.#writer.ascii(heldBack);
  }

  /** A slice that only finds the next one has a single chunk without text. */
  async open(): Promise<Iterable<ExportChunk>> {
    const { startMs, endMs, metrics } = this.#cursor;
    if (endMs < startMs) return this.#onlyNote(undefined);
    if (metrics?.next.length === 0) return this.#onlyNote(await this.#withNextMetrics(metrics.lastDone));
    if (!(await this.#skipEmptyTime())) return this.#onlyNote(nextMetric(this.#cursor));
    let series: readonly SelectedSeries[];
    try {
      series = await this.#select();
    } catch (error) {
      const isTooLarge = hasCode(error, 'QUERY_TOO_MUCH_MEMORY', 'READ_TOO_LARGE', 'QUERY_TIMEOUT');
      const part = isTooLarge && cutSlice(this.#cursor);
      if (!part) throw error;
      return this.#onlyNote(part);
    }
    if (!this.#order.skipsHistograms) this.#demandFloats(series);
    return this.#chunksOf(series, 3 * this.#control.heldBytes < this.#usualBytes);
  }

  get #selectors(): ExportOrder['selectors'] {
    const name = this.#cursor.metrics?.next[0];
    const { selectors } = this.#order;
    if (name === undefined) return selectors;
    return selectors.map((matchers) => [...matchers, new Matcher(metricNameLabel, '=', name)]);
  }

  async #withNextMetrics(lastDone: string): Promise<ExportCursor | undefined> {
    const request = { ...rangeOfSlice(this.#cursor), selectors: this.#selectors };
    const names = await this.#context.view.labelValues(metricNameLabel, request, this.#control);
    return withMetrics(
      this.#cursor,
      names.filter((name) => compareUtf8(name, lastDone) > 0),
    );
  }

  /** Moves a window on to the next samples of its metric. False if there are none. */
  async #skipEmptyTime(): Promise<boolean> {
    const { window, sent, endMs } = this.#cursor;
    if (!window || sent) return true;
    const hasSamplesUntil = async (timeMs: number): Promise<boolean> => {
      const request = { selectors: this.#selectors, startMs: window.startMs, endMs: timeMs, limit: 1 };
      return (await this.#context.view.series(request, this.#control)).length > 0;
    };
    if (await hasSamplesUntil(rangeOfSlice(this.#cursor).endMs)) return true;
    if (!(await hasSamplesUntil(endMs))) return false;
    // The search ends at a time up to which there is nothing, unless that is the start.
    const startMs = await searchTime(window.startMs, endMs, window.startMs, hasSamplesUntil);
    this.#cursor = { ...this.#cursor, window: { ...window, startMs } };
    return true;
  }

  /** In the order of their labels, each once. */
  async #select(): Promise<readonly SelectedSeries[]> {
    const control = this.#control;
    const requests = this.#selectors.map((matchers) => ({ matchers, ...rangeOfSlice(this.#cursor) }));
    if (isEasilyCut(this.#cursor)) control.limitBytes = this.#usualBytes;
    const selections = await this.#context.view.select(requests, control);
    const all = selections.flatMap(({ series }) => series);
    // Labels take memory when they are first read.
    for (const each of all) void each.labels;
    control.limitBytes = Infinity;
    if (selections.length === 1) return all;
    const sorted = sortChecked(all, (a, b) => Labels.compare(a.labels, b.labels), control.check);
    return sorted.filter(({ labels }, at) => !sorted[at - 1]?.labels.equals(labels));
  }

  /** Looks before the first line of the slice, so that most clients get the refusal as the status of their response. */
  #demandFloats(series: readonly SelectedSeries[]): void {
    const samples = new SampleBuffer();
    for (const each of series) {
      if (each.mayHaveHistograms) this.#piecesOf(each, samples).forEach(this.#control.check);
    }
  }

  /** The floats that have not been sent, piece by piece. Each is valid until the next one. */
  *#piecesOf(series: SelectedSeries, samples: SampleBuffer): Generator<SampleBuffer> {
    const range = unsentRange(series.labels, this.#cursor);
    if (!range) return;
    samples.countMax = heldSamples(series);
    for (const count of readPieces(series, range, samples)) {
      this.#control.countRead(count);
      if (count > samples.count && !this.#order.skipsHistograms) throw histogramsError(series.labels);
      const floats = withoutHistograms(samples);
      this.#counts.histogramsCount += count - floats.count;
      yield floats;
    }
  }

  *#chunksOf(series: readonly SelectedSeries[], isSmall: boolean): Generator<ExportChunk> {
    const { rowsPerLine } = this.#order;
    const lines = new JsonLines(this.#writer, this.#context.sampleText);
    const labelsJson = labelsJsonInRow();
    const samples = new SampleBuffer(256, (additional) => this.#control.addBytes(16 * additional));
    samples.wantsKey = false;
    for (const [index, each] of series.entries()) {
      const { pairs } = each.labels;
      const chunkUntil = (timeMs: number): ExportChunk =>
        this.#take({ ...this.#cursor, sent: { pairs, timeMs } }, index / series.length);
      this.#control.check();
      for (const floats of this.#piecesOf(each, samples)) {
        lines.setSeries(labelsJson(pairs));
        for (let first = 0; first < floats.count; first += rowsPerLine) {
          this.#control.check();
          const end = Math.min(floats.count, first + rowsPerLine);
          lines.write(floats, first, end);
          this.#counts.samplesCount += end - first;
          if (this.#writer.isFull) yield chunkUntil(floats.timestampsMs[end - 1] as number);
        }
      }
      // A series that was sent before must not move the cursor back.
      if (index % seriesPerChunkMax === seriesPerChunkMax - 1 && unsentRange(each.labels, this.#cursor))
        yield chunkUntil(this.#cursor.endMs);
    }
    yield this.#take(nextSlice(this.#cursor, isSmall), 1);
  }

  *#onlyNote(next: ExportCursor | undefined): Generator<ExportChunk> {
    yield this.#take(next, 0);
  }

  #take(next: ExportCursor | undefined, ofSlice: number): ExportChunk {
    // Damage is found only while reading.
    const reason = incompleteness(this.#context, this.#call);
    if (reason) throw new TimbalaError('READ_INCOMPLETE', reason);
    const text = this.#writer.take();
    const hasLines = text.length > 0;
    if (hasLines) this.#writer.ascii(heldBack);
    const note: ExportNote = {
      ...this.#counts,
      cursor: next && JSON.stringify({ ...next, hasLines }),
      fraction: next ? fractionOf(this.#cursor, ofSlice) : 1,
      warnings: this.#context.view.warnings(),
    };
    this.#counts = { samplesCount: 0, histogramsCount: 0 };
    return Object.assign(next ? text.subarray(0, -heldBack.length) : text, { note });
  }
}

/** As in remote read, a stale marker that ends histograms is one of them. */
function withoutHistograms(samples: SampleBuffer): SampleBuffer {
  const histogramsMs = samples.histograms?.timestampsMs;
  if (!histogramsMs) return samples;
  const floats = new SampleBuffer(samples.count);
  let isAfterHistogram = false;
  for (let at = 0, next = 0; at < samples.count; at++) {
    const timeMs = samples.timestampsMs[at] as number;
    for (; (histogramsMs[next] ?? Infinity) < timeMs; next++) isAfterHistogram = true;
    isAfterHistogram &&= samples.isStale(at);
    if (isAfterHistogram) continue;
    floats.timestampsMs[floats.count] = timeMs;
    floats.values.set(samples.values.subarray(at, at + 1), floats.count++);
  }
  return floats;
}

/** Undefined if nothing of the series remains in the slice. */
function unsentRange(labels: Labels, cursor: ExportCursor): TimeRange | undefined {
  const range = rangeOfSlice(cursor);
  const { sent } = cursor;
  const order = sent ? Labels.compare(labels, new Labels(sent.pairs)) : 1;
  if (!sent || order > 0) return range;
  return order === 0 && sent.timeMs < range.endMs ? { ...range, startMs: sent.timeMs + 1 } : undefined;
}

const histogramsError = (labels: Labels): TimbalaError =>
  new TimbalaError(
    'EXPORT_INCOMPLETE',
    `JSON lines cannot hold the native histograms of ${labels.toString()}. ` +
      'Use timbala export --format=tsdb, or add skip_histograms=true to export the other samples',
  );
