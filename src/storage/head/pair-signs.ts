// Finds signs that two servers scrape the same targets: series of a head that differ only in a label which is commonly used to tell such
// servers apart. Unless queries are told about the label, every sum counts these targets twice.
//
// It looks at a few series only, and again only when the head has changed much. A head without such labels needs a lookup for each name.
import { utf8Text } from '../../base/index.ts';
import { podLabel, podStemOf } from '../../model/index.ts';
import type { HeadReader } from '../../wasm/index.ts';
import { withSeriesOf } from './series-census.ts';

/** Those of the Prometheus operator, and those that are usual with Thanos, Mimir, Alloy and vmagent. */
const usualNames = [
  podLabel,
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
/** It looks again when a number of series has changed by this fraction. */
const changeFraction = 1 / 8;

const encoder = new TextEncoder();

interface Look {
  readonly counts: readonly number[];
  readonly hasPairs: boolean;
}

/** A label as texts, because the numbers of pairs differ between lanes. */
type Label = readonly [name: string, value: string];

export class PairSigns {
  readonly #lanes: readonly HeadReader[];
  readonly #looks = new Map<string, Look>();

  constructor(lanes: readonly HeadReader[]) {
    this.#lanes = lanes;
  }

  /** The labels in which alone some series of these generations differ. Throws HEAD_MEMORY_FULL. */
  labels(slots: readonly number[]): string[] {
    const liveCount = this.#sum((lane) => slots.reduce((sum, slot) => sum + lane.generationStats(slot).seriesCount, 0));
    return usualNames.filter((name) => {
      if (!this.#hasSeveralValues(name)) return false;
      const counts = [
        liveCount,
        this.#sum((lane) => pairsOfName(lane, name).reduce((sum, pair) => sum + lane.pairSeriesCount(pair), 0)),
      ];
      let look = this.#looks.get(name);
      if (
        !look ||
        look.counts.some((before, i) => Math.abs((counts[i] as number) - before) > changeFraction * before)
      ) {
        look = { counts, hasPairs: this.#hasPairs(name, slots) };
        this.#looks.set(name, look);
      }
      return look.hasPairs;
    });
  }

  #hasSeveralValues(name: string): boolean {
    const values = new Set<string>();
    return this.#lanes.some((lane) =>
      pairsOfName(lane, name).some((pair) => values.add(shownValueOf(labelOf(lane, pair))).size > 1),
    );
  }

  #sum(countOf: (lane: HeadReader) => number): number {
    return this.#lanes.reduce((sum, lane) => sum + countOf(lane), 0);
  }

  #hasPairs(name: string, slots: readonly number[]): boolean {
    for (const lane of this.#lanes) {
      const labelled = liveSeries(lane, [pairsOfName(lane, name)], slots);
      const step = Math.ceil(labelled.length / Math.ceil(triedCount / this.#lanes.length));
      for (let i = 0; i < labelled.length; i += step) {
        const others = labelsOf(lane, labelled[i] as number).filter(([each]) => each !== name);
        if (this.#hasPairsNear(others, name, slots) && !this.#isOfTarget(others, name, slots)) return true;
      }
    }
    return false;
  }

  /** Compares the series that share the two rarest of these labels. */
  #hasPairsNear(labels: readonly Label[], name: string, slots: readonly number[]): boolean {
    const countOf = (label: Label): number =>
      this.#sum((lane) => pairsOf(lane, label).reduce((sum, pair) => sum + lane.pairSeriesCount(pair), 0));
    const rarest = labels.toSorted((a, b) => countOf(a) - countOf(b)).slice(0, 2);
    const valueByKey = new Map<string, string>();
    return this.#lanes.some((lane) => {
      const found = liveSeries(lane, [pairsOfName(lane, name), ...rarest.map((label) => pairsOf(lane, label))], slots);
      return found.subarray(0, comparedMax / this.#lanes.length).some((ref) => {
        const all = labelsOf(lane, ref);
        const value = shownValueOf(all.find(([each]) => each === name) as Label);
        const key = JSON.stringify(all.filter(([each]) => each !== name));
        // Shards scrape different targets, but their rules record the same series.
        const isCompared = name !== podLabel || all.some(([each]) => each === 'instance');
        return isCompared && valueByKey.getOrInsert(key, value) !== value;
      });
    });
  }

  /** True if the target has series without the label. Then the label is the target's own: a server adds its label to all series. */
  #isOfTarget(labels: readonly Label[], name: string, slots: readonly number[]): boolean {
    const target = labels.filter(([each]) => each === 'instance' || each === 'job');
    if (target.length < 2) return false;
    return this.#lanes.some((lane) => {
      const ofTarget = target.map((label) => pairsOf(lane, label));
      return (
        liveSeries(lane, ofTarget, slots).length >
        liveSeries(lane, [pairsOfName(lane, name), ...ofTarget], slots).length
      );
    });
  }
}

function pairsOfName(lane: HeadReader, name: string): Uint32Array {
  return lane.pairsOfName(encoder.encode(name));
}

/** The pair of a label, or none. */
function pairsOf(lane: HeadReader, [name, value]: Label): number[] {
  const pair = lane.findPair(encoder.encode(name), encoder.encode(value));
  return pair === undefined ? [] : [pair];
}

function labelOf(lane: HeadReader, pair: number): Label {
  return [utf8Text(lane.pairName(pair)), utf8Text(lane.pairValue(pair))];
}

function labelsOf(lane: HeadReader, ref: number): Label[] {
  return Array.from(lane.pairsOfSeries(ref), (pair) => labelOf(lane, pair));
}

/** Queries unite pods whose names differ only in their last number, without being told. */
const shownValueOf = ([name, value]: Label): string => (name === podLabel ? podStemOf(value) : value);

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
