// Sorts the floats of a WAL by series. The WAL has them scrape by scrape. Sent in that order, each sample would carry
// its labels, which take twenty times its own size.
import type { SeriesSender } from '../series-sender.ts';
import type { HeadSeries } from './series-table.ts';

/** A sample takes 52 bytes here, so a full batch takes about 100 MiB. */
const samplesMax = 2 ** 21;

class Columns {
  readonly timestampsMs: Float64Array<ArrayBuffer>;
  readonly startsMs: Float64Array;
  readonly values: Float64Array<ArrayBuffer>;
  readonly valueHalves: Uint32Array<ArrayBuffer>;

  constructor(capacity: number) {
    this.timestampsMs = new Float64Array(capacity);
    this.startsMs = new Float64Array(capacity);
    this.values = new Float64Array(capacity);
    this.valueHalves = new Uint32Array(this.values.buffer);
  }
}

export class FloatBatch {
  #places = new Uint32Array(2 ** 12);
  #arrived = new Columns(this.#places.length);
  #sorted = new Columns(this.#places.length);
  #series: HeadSeries[] = [];
  #counts: number[] = [];
  #count = 0;

  /** If true, call `send` before the next `add`. */
  get isFull(): boolean {
    return this.#count === samplesMax;
  }

  /** `high` and `low`: the bits of the value. */
  add(series: HeadSeries, timeMs: number, startMs: number, high: number, low: number): void {
    if (series.place < 0) {
      series.place = this.#series.push(series) - 1;
      this.#counts.push(0);
    }
    (this.#counts[series.place] as number)++;
    const at = this.#count++;
    if (at === this.#places.length) this.#grow();
    const { timestampsMs, startsMs, valueHalves } = this.#arrived;
    this.#places[at] = series.place;
    timestampsMs[at] = timeMs;
    startsMs[at] = startMs;
    valueHalves[2 * at] = low;
    valueHalves[2 * at + 1] = high;
  }

  #grow(): void {
    const places = this.#places;
    const arrived = this.#arrived;
    const capacity = Math.min(samplesMax, 8 * places.length);
    this.#places = new Uint32Array(capacity);
    this.#places.set(places);
    this.#arrived = new Columns(capacity);
    this.#sorted = new Columns(capacity);
    for (const column of ['timestampsMs', 'startsMs', 'valueHalves'] as const)
      this.#arrived[column].set(arrived[column]);
  }

  async send(sender: SeriesSender): Promise<void> {
    const ends = this.#sort();
    for (const [place, series] of this.#series.entries()) {
      await sender.addFloats(series.labelFields, this.#sorted, ends[place - 1] ?? 0, ends[place] as number);
      series.place = -1;
    }
    this.#series = [];
    this.#counts = [];
    this.#count = 0;
  }

  /** Returns where the samples of each series end. */
  #sort(): readonly number[] {
    const arrived = this.#arrived;
    const sorted = this.#sorted;
    let total = 0;
    const next = this.#counts.map((count) => (total += count) - count);
    for (let from = 0; from < this.#count; from++) {
      const to = (next[this.#places[from] as number] as number)++;
      sorted.timestampsMs[to] = arrived.timestampsMs[from] as number;
      sorted.startsMs[to] = arrived.startsMs[from] as number;
      sorted.valueHalves[2 * to] = arrived.valueHalves[2 * from] as number;
      sorted.valueHalves[2 * to + 1] = arrived.valueHalves[2 * from + 1] as number;
    }
    return next;
  }
}
