// Counts the series of a head as users see them: companions (model/companions.ts) are no series of their own. Histograms count as the
// series that they belong to, which may or may not be registered, too.
//
// A registry only grows, so each series is examined once. A head without histograms needs three lookups.
import { metricNameLabel, type ValueKind, valueKindLabel } from '../../model/index.ts';
import type { HeadReader, RefSet } from '../../wasm/index.ts';

const encoder = new TextEncoder();
const kindName = encoder.encode(valueKindLabel);
const metricName = encoder.encode(metricNameLabel);

/** Calls `use` with the set of the series that have one of these pairs, and frees the set. Throws HEAD_MEMORY_FULL. */
export function withSeriesOf<Result>(
  reader: HeadReader,
  pairs: Iterable<number>,
  use: (set: RefSet) => Result,
): Result {
  const set = reader.refSet('empty');
  try {
    set.addPairs(Uint32Array.from(pairs));
    return use(set);
  } finally {
    set.release();
  }
}

export class SeriesCensus {
  readonly #reader: HeadReader;
  /** The size of the registry at the last look. */
  #registeredCount = 0;
  /** For each pair of a metric name with histograms, how many of its series have been examined: those with the lowest references. */
  readonly #examinedCounts = new Map<number, number>();
  /** The keys of the examined series of which only the floats or only the histograms are registered. */
  readonly #single = new Set<number>();
  /** Of each series with floats and histograms, one of the two. */
  readonly #twins: number[] = [];

  constructor(reader: HeadReader) {
    this.#reader = reader;
  }

  /** Throws HEAD_MEMORY_FULL. */
  seriesCount(): number {
    const reader = this.#reader;
    const besideCount = this.#pairsOf('start', 'exemplar').reduce((sum, pair) => sum + reader.pairSeriesCount(pair), 0);
    this.#findTwins();
    return this.#registeredCount - besideCount - this.#twins.length;
  }

  /** The references that do not count. Throws HEAD_MEMORY_FULL. */
  hiddenRefs(): number[] {
    this.#findTwins();
    return [...withSeriesOf(this.#reader, this.#pairsOf('start', 'exemplar'), (set) => set.refs()), ...this.#twins];
  }

  #pairsOf(...kinds: readonly ValueKind[]): number[] {
    return kinds.flatMap((kind) => this.#reader.findPair(kindName, encoder.encode(kind)) ?? []);
  }

  #findTwins(): void {
    const reader = this.#reader;
    const { seriesCount } = reader.stats();
    if (seriesCount === this.#registeredCount) return;
    const [histogram] = this.#pairsOf('histogram');
    if (histogram !== undefined) {
      const metrics = withSeriesOf(reader, [histogram], (set) => set.pairs(metricName));
      for (const metric of metrics) this.#examine(metric, histogram);
    }
    this.#registeredCount = seriesCount;
  }

  #examine(metric: number, histogram: number): void {
    const reader = this.#reader;
    const examinedCount = this.#examinedCounts.get(metric) ?? 0;
    if (examinedCount === reader.pairSeriesCount(metric)) return;
    const refs = withSeriesOf(reader, [metric], (set) => set.refs());
    const beside = this.#pairsOf('start', 'exemplar');
    for (const ref of refs.subarray(examinedCount)) {
      const pairs = reader.pairsOfSeries(ref);
      if (beside.some((pair) => pairs.includes(pair))) continue;
      const key = keyOf(pairs.filter((pair) => pair !== histogram));
      if (this.#single.delete(key)) this.#twins.push(ref);
      else this.#single.add(key);
    }
    this.#examinedCounts.set(metric, refs.length);
  }
}

/** A hash of 53 bits, which takes less memory than a text. A collision would only make a count too low by one. */
function keyOf(pairs: Uint32Array): number {
  let [high, low] = [1, 2];
  for (const pair of pairs) {
    high = Math.imul(high ^ (high >>> 15) ^ pair, 0x9e3779b1);
    low = Math.imul(low ^ (low >>> 13) ^ pair, 0x85ebca6b);
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}
