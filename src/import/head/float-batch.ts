// Sorts the floats of a WAL by series. The WAL has them scrape by scrape. Sent in that order, each sample would carry
// its labels, which take twenty times its own size.
import type { SeriesSender } from '../series-sender.ts';
import type { HeadSeries } from './series-table.ts';

/** A sample takes 52 bytes here, so a batch takes about 100 MiB. Untouched pages cost nothing. */
const samplesMax = 2_000_000;

class Columns {
  readonly timestampsMs = new Float64Array(samplesMax);
  readonly startsMs = new Float64Array(samplesMax);
  readonly values = new Float64Array(samplesMax);
  readonly halves = new Uint32Array(this.values.buffer);
}

export class FloatBatch {
  readonly #places = new Uint32Array(samplesMax);
  readonly #arrived = new Columns();
  readonly #sorted = new Columns();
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
    const { timestampsMs, startsMs, halves } = this.#arrived;
    this.#places[at] = series.place;
    timestampsMs[at] = timeMs;
    startsMs[at] = startMs;
    halves[2 * at] = low;
    halves[2 * at + 1] = high;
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
    const [arrived, sorted] = [this.#arrived, this.#sorted];
    let total = 0;
    const next = this.#counts.map((count) => (total += count) - count);
    for (let from = 0; from < this.#count; from++) {
      const to = (next[this.#places[from] as number] as number)++;
      sorted.timestampsMs[to] = arrived.timestampsMs[from] as number;
      sorted.startsMs[to] = arrived.startsMs[from] as number;
      sorted.halves[2 * to] = arrived.halves[2 * from] as number;
      sorted.halves[2 * to + 1] = arrived.halves[2 * from + 1] as number;
    }
    return next;
  }
}
