// Random series that resemble each other, and a plain model of what storage must hold of them. Parts share timestamps and values between
// series, so their faults need data that is equal, nearly equal, or a piece of other data, at the bounds of slots and windows.
import { dayMs, hourMs, minuteMs, present, type SeededRandom } from '../../src/base/index.ts';
import {
  checkHistogram,
  companionOf,
  compareValueBits,
  customBoundsSchema,
  encodeExemplars,
  encodeHistogram,
  Labels,
  type NativeHistogram,
  standInBitsOf,
  storedTenant,
  tenantLabel,
} from '../../src/model/index.ts';
import { bitsOf, staleMarker } from '../fixtures/storage/parts.ts';
import { encodeSymbolizedRequest, type SymbolizedSeries } from '../fixtures/wasm/wire-symbols.ts';
import { encodeHistogramMessage, wrapSnappy } from '../../src/wire/index.ts';

const seriesCount = 24;
const boundsMs = [hourMs / 4, hourMs, 2 * hourMs, 6 * hourMs, dayMs, 8 * dayMs, 32 * dayMs];
const stepsMs = [1, 1000, 15_000, minuteMs, 5 * minuteMs, hourMs];
const counts = [1, 2, 8, 9, 24, 64, 65, 129, 257];
const oddBits = [
  ...[0, -0, Infinity, -Infinity, Number.MIN_VALUE, Number.MAX_VALUE, 2 ** 53, -(2 ** 63), 0.1 + 0.2, 1e-7].map(bitsOf),
  0x7ff8000000000001n,
  0xfff8dead0000beefn,
  staleMarker,
];

export interface Stored {
  readonly labels: Labels;
  readonly timeMs: number;
  readonly bits: bigint;
  readonly body?: Uint8Array | undefined;
}

export interface Deletion {
  readonly series: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export const lineOf = ({ labels, timeMs, bits, body = new Uint8Array() }: Stored): string =>
  `${labels.toString()} ${timeMs} ${bits.toString(16)} ${Buffer.from(body).toString('base64')}`;

const halvesOf = (bits: bigint): [number, number] => [Number(bits >> 32n), Number(BigInt.asUintN(32, bits))];
const hides = ({ series, fromMs, toMs }: Deletion, labels: Labels, timeMs: number): boolean =>
  labels.get('series') === String(series) && fromMs <= timeMs && timeMs <= toMs;

export class CorrelatedData {
  readonly #random: SeededRandom;
  readonly #model = new Map<string, Stored>();
  readonly #deletions: Deletion[] = [];
  readonly #knownTimes: number[][] = [];
  readonly #knownBits: bigint[][] = [];

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Sorted. */
  lines(): string[] {
    return Array.from(this.#model.values(), lineOf).sort();
  }

  /** A request of remote write 2.0 with samples in [fromMs, toMs]. The model has them from now on. */
  request(tenant: string, fromMs: number, toMs: number): Uint8Array {
    const sent: SymbolizedSeries[] = [];
    for (let series = 0; series < seriesCount; series++) {
      if (this.#random.below(3) === 0) continue;
      const labels = Labels.of({ __name__: `m${series % 2}`, series: String(series) });
      const stored = storedTenant(tenant) ? labels.with(tenantLabel, tenant) : labels;
      const timesMs = this.#times(fromMs, toMs).filter(
        (timeMs) => fromMs <= timeMs && timeMs <= toMs && !this.#deletions.some((each) => hides(each, labels, timeMs)),
      );
      const isHistogram = series % 8 === 7 && this.#random.below(5) > 0;
      const samples = isHistogram ? this.#histograms(stored, timesMs) : this.#floats(stored, timesMs);
      if (timesMs.length > 0)
        sent.push({ labels: labels.pairs, ...samples, exemplars: this.#exemplars(stored, timesMs) });
    }
    return wrapSnappy(encodeSymbolizedRequest(sent));
  }

  /** From one stored sample to another, or beside them. The model lacks its samples from now on. */
  deletion(): Deletion {
    const all = [...this.#model.values()];
    const first = this.#pick(all);
    const second = this.#pick(all);
    const fromMs = Math.min(first.timeMs, second.timeMs) + this.#random.below(2);
    const toMs = Math.max(fromMs, Math.max(first.timeMs, second.timeMs) - this.#random.below(2));
    const deletion = { series: Number(first.labels.get('series')), fromMs, toMs };
    this.#deletions.push(deletion);
    for (const [key, { labels, timeMs }] of this.#model) if (hides(deletion, labels, timeMs)) this.#model.delete(key);
    return deletion;
  }

  #pick<Item>(items: readonly Item[]): Item {
    return present(items[this.#random.below(items.length)], 'item');
  }

  #note(sample: Stored): void {
    const key = `${sample.labels.key()} ${sample.timeMs}`;
    const known = this.#model.get(key);
    if (!known || compareValueBits(...halvesOf(sample.bits), ...halvesOf(known.bits)) > 0) this.#model.set(key, sample);
  }

  /** One of the latest lists as it is, a piece of it, or the same with one item changed. Sometimes a fresh one. */
  #resembling<Item>(known: Item[][], fresh: () => Item[], change: (item: Item) => Item): Item[] {
    const random = this.#random;
    const model = known.at(-1 - random.below(4)) ?? fresh();
    const at = random.below(model.length);
    const result = this.#pick([
      fresh,
      fresh,
      () => model,
      () => model,
      () => model.slice(0, at + 1),
      () => model.slice(at),
      () => model.slice(Math.floor(model.length / 3), Math.ceil((2 * model.length) / 3)),
      () => model.filter((_, index) => index === at || random.below(4) > 0),
      () => model.with(at, change(present(model[at], 'item'))),
      () => model.map(change),
    ])();
    known.push(result);
    return result;
  }

  #times(fromMs: number, toMs: number): number[] {
    const random = this.#random;
    const fresh = (): number[] => {
      const widthMs = this.#pick(boundsMs);
      const stepMs = this.#pick(stepsMs);
      const count = this.#pick(counts);
      const boundMs = Math.max(fromMs, Math.floor((fromMs + random.float() * (toMs - fromMs)) / widthMs) * widthMs);
      const firstMs = boundMs - stepMs * this.#pick([0, count >> 1, count - 1]) + this.#pick([-1, 0, 0, 1]);
      return Array.from({ length: count }, (_, index) => firstMs + index * stepMs);
    };
    const shiftMs = this.#pick([1, -1, hourMs, dayMs]);
    const timesMs = this.#resembling(this.#knownTimes, fresh, (timeMs) => timeMs + shiftMs);
    return [...new Set(timesMs)].sort((a, b) => a - b);
  }

  #floats(labels: Labels, timesMs: readonly number[]): Omit<SymbolizedSeries, 'labels'> {
    const random = this.#random;
    const fresh = (): bigint[] => {
      const start = random.below(2 ** 30);
      const shape = this.#pick<(index: number) => bigint>([
        () => bitsOf(start),
        (index) => bitsOf(start + index * 15),
        (index) => bitsOf((start + index * random.below(100)) / 1000),
        () => bitsOf(random.float()),
        (index) => (random.below(8) === 0 ? this.#pick(oddBits) : bitsOf(index)),
        () => this.#pick(oddBits),
      ]);
      return Array.from(timesMs.length > 0 ? timesMs : [0], (_, index) => shape(index));
    };
    const flipped = this.#pick([1n, 1n << 32n, 1n << 52n, 1n << 63n]);
    const known = this.#resembling(this.#knownBits, fresh, (bits) => bits ^ flipped);
    const all = BigUint64Array.from(timesMs, (_, index) => present(known[index % known.length], 'value'));
    const starts = new Map<number, number>();
    const hasStarts = random.below(5) === 0;
    for (const [index, timeMs] of timesMs.entries()) {
      const bits = present(all[index], 'value');
      this.#note({ labels, timeMs, bits });
      if (!hasStarts || bits === staleMarker) continue;
      const startMs = present(timesMs[index - (index % 10)], 'time') - 1;
      starts.set(timeMs, startMs);
      this.#note({ labels: companionOf(labels, 'start'), timeMs, bits: bitsOf(startMs) });
    }
    return { timestampsMs: timesMs, values: new Float64Array(all.buffer), starts };
  }

  #histograms(labels: Labels, timesMs: readonly number[]): Omit<SymbolizedSeries, 'labels'> {
    const random = this.#random;
    const lasting = this.#pick([1, 3, 1000]);
    let layout = this.#layout();
    const histograms = timesMs.map((timeMs) => {
      if (random.below(lasting) === 0) layout = { ...layout, ...this.#change(layout) };
      const { customBounds, hasFloatCounts, schema } = layout;
      const first = schema === customBoundsSchema ? random.below(customBounds.length) : random.below(lasting) - 2;
      const unit = hasFloatCounts ? 0.1 : this.#pick([1, 1, 2 ** 40]);
      const indexes = [first, first + 1];
      const buckets = { indexes, counts: indexes.map(() => unit * (1 + random.below(9))) };
      const isNegative = schema !== customBoundsSchema && random.below(4) === 0;
      const histogram: NativeHistogram = {
        ...layout,
        [isNegative ? 'negative' : 'positive']: buckets,
        count: buckets.counts.reduce((sum, count) => sum + count),
        sum: this.#pick([0, -0, Infinity, random.float(), random.float()]),
      };
      const body = encodeHistogram(checkHistogram(histogram));
      this.#note({ labels: companionOf(labels), timeMs, bits: standInBitsOf(body), body });
      return encodeHistogramMessage(histogram, timeMs);
    });
    return { histograms };
  }

  #layout(): NativeHistogram {
    const none = { indexes: [], counts: [] };
    const flags = { hasFloatCounts: this.#random.below(3) === 0, isGauge: this.#random.below(3) === 0, isReset: false };
    const bounds = this.#pick([
      { schema: this.#pick([-4, 0, 3, 8]), customBounds: [], zeroThreshold: this.#pick([0, 2 ** -128]) },
      { schema: customBoundsSchema, customBounds: [-1, 0, 0.5], zeroThreshold: 0 },
    ]);
    return { ...flags, ...bounds, count: 0, sum: 0, zeroCount: 0, positive: none, negative: none };
  }

  #change({ customBounds, hasFloatCounts, isGauge, isReset }: NativeHistogram): Partial<NativeHistogram> {
    return this.#pick([
      this.#layout(),
      { customBounds: customBounds.map((bound) => (bound === 0 ? -bound : bound)) },
      { hasFloatCounts: !hasFloatCounts },
      { isReset: !isGauge && !isReset },
    ]);
  }

  #exemplars(labels: Labels, timesMs: readonly number[]): NonNullable<SymbolizedSeries['exemplars']> {
    const chosen = this.#random.below(4) === 0 ? timesMs.filter(() => this.#random.below(8) === 0) : [];
    return chosen.map((timeMs) => {
      const exemplar = {
        labels: Labels.of({ trace_id: `t${this.#random.below(9)}` }),
        value: this.#pick([0, -0, 0.25]),
      };
      const body = encodeExemplars([exemplar]);
      this.#note({ labels: companionOf(labels, 'exemplar'), timeMs, bits: standInBitsOf(body), body });
      return { labels: exemplar.labels.pairs, value: exemplar.value, timestampMs: timeMs };
    });
  }
}
