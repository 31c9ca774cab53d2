// The translator's side of its turns with the kernel, which writes the points of known series (kernels/otlp/index.ts). The result must be
// the same as without the kernel: all that a point adds to a translation, apart from its series, is taken over here.
import { metricNameLabel } from '../../model/index.ts';
import { metadataTypes, type MetricTurn, OtlpKernel, type TurnReport } from '../../wasm/index.ts';
import { labelCharactersMax, spanLabel, traceLabel } from './exemplars.ts';
import { usualZeroThreshold } from './native-histograms.ts';
import type { RepeatedDeltas } from './repeated-deltas.ts';
import type { SeriesWriter } from './series-writer.ts';

/** `key`: secret bytes. `bytesMax`: the memory for the series that it knows. */
export const newOtlpKernel = (module: WebAssembly.Module, key: Uint8Array, bytesMax: number): OtlpKernel =>
  new OtlpKernel(module, key, bytesMax, {
    metricNameLabel,
    traceLabel,
    spanLabel,
    exemplarCharactersMax: labelCharactersMax,
    usualZeroThreshold,
  });

/** Without the kernel, the translator writes all points. */
export const wholeMetric: MetricTurn = { takenCount: 0, leftCount: Infinity, watchedIndex: -1, endsMetric: true };

export class KnownPoints {
  /** The outcome of the metric at which the last turn has stopped. */
  turn = wholeMetric;
  readonly #kernel: OtlpKernel;
  readonly #series: SeriesWriter;
  readonly #deltas: RepeatedDeltas;
  readonly #onTaken: (report: TurnReport) => void;
  #knowsResource = false;

  /** `onTaken` is told of each turn that has written points. */
  constructor(kernel: OtlpKernel, series: SeriesWriter, deltas: RepeatedDeltas, onTaken: (report: TurnReport) => void) {
    this.#kernel = kernel;
    this.#series = series;
    this.#deltas = deltas;
    this.#onTaken = onTaken;
  }

  setResource(key: string): void {
    this.#knowsResource = this.#kernel.setResource(key);
  }

  /** Returns the position of the first field of a ScopeMetrics that the translator has to read. `watches`: see `MetricTurn`. */
  takeMetrics(start: number, end: number, watches: boolean): number {
    this.turn = wholeMetric;
    if (!this.#knowsResource || start === end) return start;
    this.#kernel.beginTurn(this.#series.room, watches);
    const stop = this.#kernel.takeMetrics(start, end);
    this.#takeOver();
    return stop;
  }

  /** To be called when the translator has written the points that the last turn has left. */
  resume(watches: boolean): MetricTurn {
    this.#kernel.beginTurn(this.#series.room, watches);
    this.#kernel.resume();
    this.#takeOver();
    return this.turn;
  }

  #takeOver(): void {
    const report = this.#kernel.report();
    this.turn = report;
    if (report.pointsCount === 0) return;
    const { symbols, series, deltaNumbers } = this.#kernel.written(report);
    this.#series.addWritten(symbols, series, report);
    this.#deltas.note(deltaNumbers);
    this.#onTaken(report);
  }

  /**
   * Calls `add` for the left point with this index, and teaches the kernel the series that it has written. `deltaMetric` is given for a
   * delta, and is the `metric` of `RepeatedDeltas`.
   */
  teach(index: number, deltaMetric: string | undefined, add: () => void): void {
    if (this.turn === wholeMetric || !this.#kernel.wants(index)) return add();
    const { labels, metadata, names, nameBytes } = this.#series.watch(add);
    this.#kernel.learn(index, 'labels', () => ({
      texts: labels.pairs,
      labelBytes: labels.sizeBytes,
      detail: Number(labels.isReplaceable),
      deltaNumber: deltaMetric === undefined ? 0 : this.#deltas.numberOfLabels(labels),
    }));
    this.#kernel.learn(index, 'shape', () => ({
      texts: [metadata.help, metadata.unit, ...names],
      labelBytes: nameBytes,
      detail: Math.max(0, metadataTypes.indexOf(metadata.type)),
      deltaNumber: deltaMetric === undefined ? 0 : this.#deltas.numberOfMetric(deltaMetric),
    }));
  }
}
