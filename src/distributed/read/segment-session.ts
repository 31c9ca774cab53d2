// A session that contains only some partitions and times of this node's storage. A split of a read is evaluated over
// it.
import {
  derivedList,
  fingerprintsOf,
  type Labels,
  type ReadSegment,
  type RollupField,
  type Rollups,
  type SampleBuffer,
} from '../../model/index.ts';
import type {
  LabelRequest,
  Queryable,
  SelectedSeries,
  SelectRequest,
  StoredShare,
  TimeRange,
} from '../../promql/index.ts';
import type { ReadControl, Reader, ReadSession } from '../../storage/index.ts';
import { partitionAt } from './fingerprints.ts';
import { keepRanges, SegmentRanges } from './segment-ranges.ts';

export class SegmentSession implements Queryable, StoredShare {
  readonly #session: ReadSession;
  readonly #ranges: SegmentRanges;
  readonly #reader: Pick<Reader, 'fingerprint'>;

  constructor(session: ReadSession, segments: readonly ReadSegment[], reader: Pick<Reader, 'fingerprint'>) {
    this.#session = session;
    this.#ranges = new SegmentRanges(segments);
    this.#reader = reader;
  }

  fingerprint(labels: Labels): Uint8Array {
    return this.#reader.fingerprint(labels);
  }

  async select(requests: readonly SelectRequest[], control: ReadControl): Promise<{ series: SelectedSeries[] }[]> {
    const selections = await this.#ranges.select(this.#session, requests, control);
    return selections.map(({ series }) => ({ series: this.#shown(series) }));
  }

  series(request: LabelRequest, control: ReadControl): Promise<Labels[]> {
    return this.#session.series({ ...this.#within(request), partitions: this.#ranges.partitions }, control);
  }

  /** Names and values come from all partitions. This does not change the union of all splits, and avoids a look at each series. */
  labelNames(request: LabelRequest, control: ReadControl): Promise<string[]> {
    return this.#session.labelNames(this.#within(request), control);
  }

  labelValues(name: string, request: LabelRequest, control: ReadControl): Promise<string[]> {
    return this.#session.labelValues(name, this.#within(request), control);
  }

  /** Older samples are past retention, or other nodes read them. */
  #within(request: LabelRequest): LabelRequest {
    return { ...request, startMs: Math.max(request.startMs, this.#ranges.extent.startMs) };
  }

  #shown(series: readonly SelectedSeries[]): SelectedSeries[] {
    if (series.length === 0) return [];
    const { common } = this.#ranges;
    let fingerprints: Int32Array | undefined;
    const rangesAt = (index: number): readonly TimeRange[] =>
      common ?? this.#ranges.of(partitionAt((fingerprints ??= fingerprintsOf(series)), index));
    // The selection is clipped to the extent already.
    const { startMs, endMs } = this.#ranges.extent;
    const shown = series.map((one, index) => {
      const ranges = rangesAt(index);
      const isWhole = ranges[0]?.startMs === startMs && ranges[0].endMs === endMs;
      return isWhole && !one.readRollups ? one : new SeriesInRanges(one, ranges);
    });
    return derivedList(series, shown);
  }
}

class SeriesInRanges implements SelectedSeries {
  readonly #series: SelectedSeries;
  readonly #ranges: readonly TimeRange[];

  constructor(series: SelectedSeries, ranges: readonly TimeRange[]) {
    this.#series = series;
    this.#ranges = ranges;
  }

  get labels(): Labels {
    return this.#series.labels;
  }

  read(into: SampleBuffer, range?: TimeRange): void {
    this.#series.read(into, range);
    keepRanges(into, this.#ranges);
  }

  readRollups(into: Rollups, field: RollupField): void {
    into.clear();
    this.#series.readRollups?.(into, field);
    into.keepWithin(this.#ranges);
  }
}
