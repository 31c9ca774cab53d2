// Reads the exemplars of any range in bounded memory and time. A large range is read in slices, each with a selection of its own, because
// in a cluster a selection brings all its samples from the other nodes at once.
//
// The result is complete unless there are more than `countMax`. In that case the reader divides the range into equal cells and reads only
// the beginning of each, and the sieve thins out what it reads.
import { dayMs, hasCode, kib, mib, minuteMs, TimbalaError } from '../../base/index.ts';
import { decodeExemplars, LabelsDecoder, type Matcher, SampleBuffer } from '../../model/index.ts';
import { CountedControl } from '../query-control.ts';
import type { Queryable, QueryControl, SelectedSeries, TimeRange } from '../queryable.ts';
import type { OnLack } from './united-kinds.ts';
import { ExemplarSieve, type StoredExemplars, type TimedExemplar } from './exemplar-sieve.ts';

export interface ExemplarLimits {
  readonly countMax: number;
  /** Of a cell with more exemplars, about this many are read. */
  readonly cellCount: number;
  /** A slice that needs more memory is given up for a shorter one. */
  readonly sliceBytesMax: number;
}

/** With enough memory, an answer has as many exemplars as a Prometheus keeps by default. */
const ampleLimits: ExemplarLimits = { countMax: 100_000, cellCount: 8_000, sliceBytesMax: 16 * mib };
/** These limits leave more than a quarter of this for the labels of series, and for other queries. */
const ampleBytes = 64 * mib;

/** `bytesMax`: the memory that the query may use. */
export function exemplarLimits(bytesMax = ampleBytes): ExemplarLimits {
  const scaled = (limit: number): number => Math.floor(limit * Math.min(1, bytesMax / ampleBytes));
  const { countMax, cellCount, sliceBytesMax } = ampleLimits;
  return { countMax: scaled(countMax), cellCount: scaled(cellCount), sliceBytesMax: scaled(sliceBytesMax) };
}

/** Other nodes read a series of a slice in one piece, before its size is known here. */
const sliceMsMax = 32 * dayMs;
/** However short a slice is, each series decodes a whole block of exemplars for it. So many series get fewer cells. */
const seriesReadsCount = 8192;
const cellsCountMin = 24;
const cellsCountMax = 64;
/** From one slice to the next, the length changes by at most this factor. */
const sliceGrowthMax = 8;
/** A selection needs this memory for a series, however short its range is. */
const bytesPerSeries = kib;
/** Decoded exemplars take about this many times their encoded size. */
const decodedFactor = 4;
/** No exemplar takes less memory. */
const exemplarBytesMin = 32;

interface Slicing {
  readonly cellsCount: number;
  /** The rest of a cell is skipped when it has given this many exemplars. */
  readonly enoughCount: number;
  /** The length of a slice is chosen for about this many exemplars. */
  readonly sliceCount: number;
  readonly bytesMax: number;
}

export interface ReadExemplars {
  readonly series: readonly StoredExemplars[];
  readonly isThinned: boolean;
}

export interface ExemplarSource extends Pick<Queryable, 'select' | 'series'> {
  readonly onLack?: OnLack;
}

export class ExemplarReader {
  readonly #stored: ExemplarSource;
  readonly #selectors: readonly (readonly Matcher[])[];
  readonly #control: QueryControl;
  readonly #limits: ExemplarLimits;
  readonly #buffer = new SampleBuffer();

  /** `selectors` match the companions that hold exemplars. */
  constructor(
    stored: ExemplarSource,
    selectors: readonly (readonly Matcher[])[],
    control: QueryControl,
    limits: ExemplarLimits,
  ) {
    this.#stored = stored;
    this.#selectors = selectors;
    this.#control = control;
    this.#limits = limits;
  }

  async read(asked: TimeRange): Promise<ReadExemplars> {
    const range = lengthMsOf(asked) > sliceMsMax ? await this.#extent(asked) : asked;
    const isShort = lengthMsOf(range) <= sliceMsMax;
    const whole = isShort ? await this.#slice(range, this.#limits.sliceBytesMax) : undefined;
    if (!whole) return this.#readInSlices(range === asked ? await this.#extent(asked) : range);
    const sieve = new ExemplarSieve(range, this.#limits.countMax, this.#control);
    sieve.add(whole);
    return { series: sieve.series, isThinned: sieve.isThinning };
  }

  /** Cuts off the empty ends of a range by bisection, to within a cell. A request without times asks for half a million years. */
  async #extent(range: TimeRange): Promise<TimeRange> {
    let { startMs, endMs } = range;
    if ((await this.#seriesCount(range, 1)) === 0) return { startMs: endMs, endMs };
    // The first exemplar is at or before `firstMs`, and the last at or after `lastMs`.
    let firstMs = endMs;
    let lastMs = startMs;
    for (;;) {
      const beforeMs = firstMs - startMs;
      const afterMs = endMs - lastMs;
      if (Math.max(beforeMs, afterMs) <= Math.max(minuteMs, (endMs - startMs) / cellsCountMax))
        return { startMs, endMs };
      if (beforeMs > afterMs) {
        const middleMs = startMs + Math.floor(beforeMs / 2);
        if ((await this.#seriesCount({ startMs, endMs: middleMs }, 1)) > 0) firstMs = middleMs;
        else startMs = middleMs + 1;
      } else {
        const middleMs = endMs - Math.floor(afterMs / 2);
        if ((await this.#seriesCount({ startMs: middleMs, endMs }, 1)) > 0) lastMs = middleMs;
        else endMs = middleMs - 1;
      }
      firstMs = Math.min(firstMs, endMs);
      lastMs = Math.max(lastMs, startMs);
    }
  }

  async #seriesCount({ startMs, endMs }: TimeRange, limit?: number): Promise<number> {
    const control = new CountedControl(this.#control);
    const { length } = await this.#stored.series({ selectors: this.#selectors, startMs, endMs, limit }, control);
    control.giveBack();
    return length;
  }

  async #readInSlices(range: TimeRange): Promise<ReadExemplars> {
    const { countMax, cellCount, sliceBytesMax } = this.#limits;
    const seriesCount = await this.#seriesCount(range);
    const bytesMax = sliceBytesMax + bytesPerSeries * seriesCount * this.#selectors.length;
    const control = new CountedControl(this.#control);
    let sieve = new ExemplarSieve(range, countMax, control);
    const complete = { cellsCount: 1, enoughCount: Infinity, sliceCount: 2 * cellCount, bytesMax };
    for await (const found of this.#slices(range, complete)) {
      sieve.add(found);
      if (sieve.isThinning) break;
    }
    if (!sieve.isThinning) return { series: sieve.series, isThinned: false };
    // From the beginning again: what has been read completely would otherwise get more than its share.
    control.giveBack();
    sieve = new ExemplarSieve(range, countMax, control);
    const cellsCount = Math.min(cellsCountMax, Math.max(cellsCountMin, Math.floor(seriesReadsCount / seriesCount)));
    const sampled = { cellsCount, enoughCount: cellCount / 2, sliceCount: cellCount, bytesMax };
    for await (const found of this.#slices(range, sampled)) sieve.add(found);
    return { series: sieve.series, isThinned: true };
  }

  /** Slices in the order of time. */
  async *#slices(
    range: TimeRange,
    { cellsCount, enoughCount, sliceCount, bytesMax }: Slicing,
  ): AsyncGenerator<StoredExemplars[]> {
    const cellMs = Math.ceil(lengthMsOf(range) / cellsCount);
    let sliceMs = Math.ceil(lengthMsOf(range) / Math.max(cellsCount, sliceGrowthMax));
    for (let cellStartMs = range.startMs; cellStartMs <= range.endMs; cellStartMs += cellMs) {
      const cellEndMs = Math.min(cellStartMs + cellMs - 1, range.endMs);
      for (let startMs = cellStartMs, readCount = 0; startMs <= cellEndMs && readCount < enoughCount;) {
        const lengthMs = Math.min(sliceMs, sliceMsMax, cellEndMs + 1 - startMs);
        const found = await this.#slice({ startMs, endMs: startMs + lengthMs - 1 }, lengthMs > 1 ? bytesMax : Infinity);
        if (!found) {
          sliceMs = Math.ceil(lengthMs / sliceGrowthMax);
          continue;
        }
        yield found;
        const count = found.reduce((sum, { exemplars }) => sum + exemplars.length, 0);
        sliceMs = Math.ceil(Math.min(cellMs, sliceGrowthMax * sliceMs, (lengthMs * sliceCount) / count));
        startMs += lengthMs;
        readCount += count;
      }
    }
  }

  /** All exemplars of a range, whose memory the caller must count. Undefined if reading them takes more than `bytesMax`. */
  async #slice({ startMs, endMs }: TimeRange, bytesMax: number): Promise<StoredExemplars[] | undefined> {
    const control = new SliceControl(this.#control, bytesMax);
    this.#buffer.countMax = bytesMax / exemplarBytesMin;
    /** By labels, because several selectors may match the same series. */
    const found = new Map<string, StoredExemplars & { readonly selectors: number[] }>();
    try {
      const requests = this.#selectors.map((matchers) => ({ matchers, startMs, endMs }));
      for (const [selector, { series }] of (await this.#stored.select(requests, control)).entries()) {
        for (const each of series) {
          const { labels } = each;
          const known = found.get(labels.key());
          if (known) known.selectors.push(selector);
          else found.set(labels.key(), { labels, selectors: [selector], exemplars: this.#decode(each, control) });
        }
      }
      return [...found.values()].filter(({ exemplars }) => exemplars.length > 0);
    } catch (error) {
      if (hasCode(error, 'SAMPLES_NO_ROOM')) return undefined;
      throw error;
    } finally {
      control.giveBack();
    }
  }

  #decode(series: SelectedSeries, control: QueryControl): TimedExemplar[] {
    const buffer = this.#buffer;
    control.check();
    series.read(buffer);
    const found: TimedExemplar[] = [];
    const decoder = new LabelsDecoder();
    for (let i = 0; i < buffer.count; i++) {
      const encoded = buffer.bodies?.of(buffer, i);
      if (!encoded) {
        this.#stored.onLack?.(series.labels);
        continue;
      }
      control.addBytes(decodedFactor * encoded.length);
      const timestampMs = buffer.timestampsMs[i] as number;
      for (const { labels, value } of decodeExemplars(encoded, decoder)) found.push({ labels, value, timestampMs });
    }
    control.countRead?.(found.length);
    return found;
  }
}

const lengthMsOf = ({ startMs, endMs }: TimeRange): number => endMs - startMs + 1;

/** Ends the reading of a slice with SAMPLES_NO_ROOM when it has taken too much memory. */
class SliceControl extends CountedControl {
  #bytesLeft: number;

  constructor(control: QueryControl, bytesMax: number) {
    super(control);
    this.#bytesLeft = bytesMax;
  }

  override addBytes(count: number): void {
    if (count > this.#bytesLeft) throw new TimbalaError('SAMPLES_NO_ROOM', 'too many exemplars; read a shorter range');
    super.addBytes(count);
    this.#bytesLeft -= count;
  }
}
