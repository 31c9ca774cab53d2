// A session that contains only some partitions and times of this node's storage. A share of a query is evaluated over
// it.
import {
  derivedList,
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
import { fingerprintsOf, partitionAt } from './fingerprints.ts';
import { keepRanges, SegmentRanges } from './segment-ranges.ts';

export class SegmentSession implements Queryable, StoredShare {
  readonly #session: ReadSession;
  readonly #ranges: SegmentRanges;
  readonly #reader: Pick<Reader, 'partitionOf' | 'fingerprint'>;

  constructor(
    session: ReadSession,
    segments: readonly ReadSegment[],
    reader: Pick<Reader, 'partitionOf' | 'fingerprint'>,
  ) {
    this.#session = session;
    this.#ranges = new SegmentRanges(segments);
    this.#reader = reader;
  }

  fingerprint(labels: Labels): Uint8Array {
    return this.#reader.fingerprint(labels);
  }

  async select(requests: readonly SelectRequest[], control: ReadControl): Promise<{ series: SelectedSeries[] }[]> {
    const { extent } = this.#ranges;
    const clipped = requests.map(({ matchers, startMs, endMs }) => ({
      matchers,
      startMs: Math.max(startMs, extent.startMs),
      endMs: Math.min(endMs, extent.endMs),
    }));
    const selections = await this.#session.select(clipped, control);
    return selections.map(({ series }) => ({ series: this.#shown(series) }));
  }

  /** Ignores the limit, which the storage would apply before the other partitions are left out. */
  async series(request: LabelRequest, control: ReadControl): Promise<Labels[]> {
    const asked = { ...this.#within(request), limit: undefined, partitions: this.#ranges.partitions };
    const all = await this.#session.series(asked, control);
    return all.filter((labels) => this.#ranges.of(this.#reader.partitionOf(labels)).length > 0);
  }

  /** Names and values come from all partitions. This does not change the union of all shares, and avoids a look at each series. */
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
    const shown: SelectedSeries[] = [];
    if (series.length === 0) return shown;
    const fingerprints = fingerprintsOf(this.#reader, series);
    series.forEach((one, index) => {
      const ranges = this.#ranges.of(partitionAt(fingerprints, index));
      if (ranges.length > 0) shown.push(new SeriesInRanges(one, ranges));
    });
    return shown.length === series.length ? derivedList(series, shown) : shown;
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
