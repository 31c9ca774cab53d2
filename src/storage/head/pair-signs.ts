// Finds signs that two servers scrape the same targets: series of a head that differ only in a label which is commonly used to tell such
// servers apart. Unless queries are told about the label, every sum counts these targets twice.
//
// It looks at a few series only, and again only when the head has changed much. A head without such labels needs a lookup for each name.
import type { HeadReader } from '../../wasm/index.ts';
import { withSeriesOf } from './series-census.ts';

/** Those of the Prometheus operator, and those that are usual with Thanos, Mimir, Alloy and vmagent. */
const usualNames = [
  'prometheus_replica',
  'replica',
  'ha_replica',
  'receive_replica',
  'rule_replica',
  'thanos_ruler_replica',
  'vmagent_replica',
];
const triedCount = 8;
/** So many series that share the two rarest labels of a tried one are compared with each other. */
const comparedMax = 500;
/** It looks again when a number of series has changed by this share. */
const changeShare = 1 / 8;

const encoder = new TextEncoder();

interface Look {
  readonly counts: readonly number[];
  readonly hasPairs: boolean;
}

export class PairSigns {
  readonly #reader: HeadReader;
  readonly #looks = new Map<string, Look>();

  constructor(reader: HeadReader) {
    this.#reader = reader;
  }

  /** The labels in which alone some series of these generations differ. Throws HEAD_MEMORY_FULL. */
  labels(slots: readonly number[]): string[] {
    const reader = this.#reader;
    const liveCount = slots.reduce((sum, slot) => sum + reader.generationStats(slot).seriesCount, 0);
    return usualNames.filter((name) => {
      const values = reader.pairsOfName(encoder.encode(name));
      if (values.length < 2) return false;
      const counts = [liveCount, values.reduce((sum, pair) => sum + reader.pairSeriesCount(pair), 0)];
      let look = this.#looks.get(name);
      if (!look || look.counts.some((before, i) => Math.abs((counts[i] as number) - before) > changeShare * before)) {
        look = { counts, hasPairs: this.#hasPairs(values, slots) };
        this.#looks.set(name, look);
      }
      return look.hasPairs;
    });
  }

  /** `values`: the pairs of the label. */
  #hasPairs(values: Uint32Array, slots: readonly number[]): boolean {
    const reader = this.#reader;
    const isOwn = new Set(values);
    const othersOf = (ref: number): Uint32Array => reader.pairsOfSeries(ref).filter((pair) => !isOwn.has(pair));
    const labelled = liveSeries(reader, [values], slots);
    for (let i = 0; i < labelled.length; i += Math.ceil(labelled.length / triedCount)) {
      const others = othersOf(labelled[i] as number);
      const rarest = others.toSorted((a, b) => reader.pairSeriesCount(a) - reader.pairSeriesCount(b)).subarray(0, 2);
      const compared = liveSeries(reader, [values, ...Array.from(rarest, (pair) => [pair])], slots).subarray(
        0,
        comparedMax,
      );
      const keys = new Set(Array.from(compared, (ref) => othersOf(ref).join()));
      if (keys.size < compared.length && !this.#isOfTarget(others, values, slots)) return true;
    }
    return false;
  }

  /** True if the target has series without the label. Then the label is the target's own: a server adds its label to all series. */
  #isOfTarget(pairs: Uint32Array, values: Uint32Array, slots: readonly number[]): boolean {
    const reader = this.#reader;
    const decoder = new TextDecoder();
    const target = pairs.filter((pair) => ['instance', 'job'].includes(decoder.decode(reader.pairName(pair))));
    if (target.length < 2) return false;
    const ofTarget = Array.from(target, (pair) => [pair]);
    return liveSeries(reader, ofTarget, slots).length > liveSeries(reader, [values, ...ofTarget], slots).length;
  }
}

/** The series of some generations that have a pair of each list. */
function liveSeries(
  reader: HeadReader,
  [first = [], ...others]: readonly Iterable<number>[],
  slots: readonly number[],
): Uint32Array {
  return withSeriesOf(reader, first, (set) => {
    for (const pairs of others) withSeriesOf(reader, pairs, (other) => set.intersect(other));
    set.keepSlots(slots);
    return set.refs();
  });
}
