// Reads a series from its rollups wherever the windows of a query allow it. The engine then gets two samples for each such hour, and
// the number of those that were left out between them. The rest of the time is read as samples.
import {
  appendSamples,
  keepUsable,
  type Labels,
  type OmittedSamples,
  rollupAt,
  Rollups,
  rollupWidth,
  type RollupWindows,
  SampleBuffer,
} from '../../model/index.ts';
import { sampleBytes } from '../operators/loaded-series.ts';
import type { QueryControl, SelectedSeries, SelectRequest, TimeRange } from '../queryable.ts';

/** The series of a request as the engine reads them. */
export function withRollups(
  series: readonly SelectedSeries[],
  request: SelectRequest,
  control: QueryControl,
): readonly SelectedSeries[] {
  if (!request.rollups) return series;
  const reader = new RolledUpReader(request, request.rollups, control);
  return series.map((each) => (each.readRollups ? new RolledUpSeries(each, reader) : each));
}

class RolledUpSeries implements SelectedSeries {
  readonly labels: Labels;
  readonly mayHaveHistograms: boolean;
  readonly #series: SelectedSeries;
  readonly #reader: RolledUpReader;

  constructor(series: SelectedSeries, reader: RolledUpReader) {
    this.labels = series.labels;
    this.mayHaveHistograms = series.mayHaveHistograms === true;
    this.#series = series;
    this.#reader = reader;
  }

  read(into: SampleBuffer, range?: TimeRange): void {
    this.#reader.read(this.#series, into, range);
  }
}

/** What is collected beside the floats of one series. */
interface Collected {
  readonly omitted: { -readonly [Key in keyof OmittedSamples]: number[] };
  readonly timestampsMs: number[];
  readonly encoded: Uint8Array[];
}

/** Owns the buffers for all series of a request. */
class RolledUpReader {
  readonly #selected: TimeRange;
  readonly #windows: RollupWindows;
  readonly #rollups = new Rollups();
  readonly #hole: SampleBuffer;

  constructor(selected: TimeRange, windows: RollupWindows, control: QueryControl) {
    this.#selected = selected;
    this.#windows = windows;
    this.#hole = new SampleBuffer(256, (additional) => control.addBytes(sampleBytes * additional));
  }

  /** Samples of a rollup may lie outside `range`, but then also outside the windows in it. */
  read(series: SelectedSeries, into: SampleBuffer, range: TimeRange = this.#selected): void {
    const rollups = this.#rollups;
    series.readRollups?.(rollups, this.#windows.field);
    keepUsable(rollups, this.#windows);
    if (rollups.count === 0) return series.read(into, range);
    into.clear();
    const collected: Collected = { omitted: { afterMs: [], totals: [0] }, timestampsMs: [], encoded: [] };
    rollups.visit(
      range,
      (hole) => this.#addSamples(series, hole, into, collected),
      (first, end) => this.#addRollups(first, end, into, collected),
    );
    const { omitted, timestampsMs, encoded } = collected;
    into.omitted = omitted;
    if (encoded.length > 0) into.histograms = { timestampsMs, encoded };
  }

  #addSamples(series: SelectedSeries, range: TimeRange, into: SampleBuffer, collected: Collected): void {
    const hole = this.#hole;
    hole.countMax = into.countMax;
    series.read(hole, range);
    appendSamples(into, hole);
    for (const timeMs of hole.histograms?.timestampsMs ?? []) collected.timestampsMs.push(timeMs);
    for (const encoded of hole.histograms?.encoded ?? []) collected.encoded.push(encoded);
  }

  #addRollups(first: number, end: number, into: SampleBuffer, collected: Collected): void {
    const rollups = this.#rollups;
    const { afterMs, totals } = collected.omitted;
    into.reserve(2 * (end - first));
    const { timestampsMs, values } = into;
    const { numbers } = rollups;
    for (let at = first * rollupWidth; at < end * rollupWidth; at += rollupWidth) {
      const count = numbers[at + rollupAt.count] as number;
      const firstMs = numbers[at + rollupAt.firstMs] as number;
      const lastMs = numbers[at + rollupAt.lastMs] as number;
      const field = numbers[at + rollupAt.field] as number;
      if (count > 2) {
        afterMs.push(firstMs);
        totals.push((totals[totals.length - 1] as number) + count - 2);
      }
      if (Number.isNaN(field)) {
        for (const timeMs of count > 1 ? [firstMs, lastMs] : [lastMs]) {
          collected.timestampsMs.push(timeMs);
          collected.encoded.push(rollups.histograms.get(timeMs) as Uint8Array);
        }
        continue;
      }
      if (count > 1) {
        timestampsMs[into.count] = firstMs;
        values[into.count++] = field;
      }
      timestampsMs[into.count] = lastMs;
      values[into.count++] = numbers[at + rollupAt.last] as number;
    }
  }
}
