// Finds the deltas of a request that have the same series and millisecond, wherever they stand in it, and holds them until its end.
//
// Few requests have any, and holding all points would take many times the memory of a request. So a first translation only notes a
// number for each delta. If some numbers are equal, a second one holds these points, and tells them apart by their labels.
import { hashText, mib, TimbalaError } from '../../base/index.ts';
import type { NativePoint } from './delta-sums.ts';
import type { HistogramPoint, ObservedPoint } from './points.ts';
import type { PointLabels } from './series-labels.ts';

/** About the memory of a held point or exemplar, and of a bucket or a label's text. */
const objectBytes = 300;
const itemBytes = 24;

interface Held {
  readonly points: ObservedPoint[];
  readonly write: (points: readonly ObservedPoint[]) => void;
}

/** A delta, with what the translation knows about it. */
export interface Delta<Point extends ObservedPoint> {
  /** The metric's name and the type of its points. */
  readonly metric: string;
  readonly labels: PointLabels;
  readonly point: Point;
  /** Writes the sum of the points of its series and millisecond. */
  readonly write: (points: readonly Point[]) => void;
}

/** 48 bits, so that a sum of a few is exact. */
const numberOf = (text: string): number => Number.parseInt(hashText(text).slice(0, 12), 16);

/** Senders may list attributes in any order, and a label may come from the resource or from the point. */
const textOf = ({ pairs }: PointLabels): string =>
  pairs
    .flatMap((name, i) => (i % 2 === 0 ? JSON.stringify([name, pairs[i + 1]]) : []))
    .sort()
    .join();

function bucketsCountOf({ bounds = [], bucketCounts = [], histogram }: Partial<HistogramPoint & NativePoint>): number {
  const { positive, negative } = histogram ?? {};
  return bounds.length + bucketCounts.length + (positive?.counts.length ?? 0) + (negative?.counts.length ?? 0);
}

export class RepeatedDeltas {
  readonly #bytesMax: number;
  readonly #numbers: number[] = [];
  readonly #labelNumbers = new WeakMap<PointLabels, number>();
  #metric = { text: '', number: 0 };
  /** Undefined during the first translation. */
  #repeated: Set<number> | undefined;
  readonly #held = new Map<string, Held>();
  #heldBytes = 0;

  /** `bytesMax`: limit for the memory of the held points. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Ends the first translation. True: a second one is needed. */
  findRepeated(): boolean {
    const sorted = Float64Array.from(this.#numbers.splice(0)).sort();
    this.#repeated = new Set(sorted.filter((number, i) => number === sorted[i + 1]));
    return this.#repeated.size > 0;
  }

  /** The number of a delta is the sum of this one, that of its labels, and its time. */
  numberOfMetric(metric: string): number {
    if (metric !== this.#metric.text) this.#metric = { text: metric, number: numberOf(metric) };
    return this.#metric.number;
  }

  numberOfLabels(labels: PointLabels): number {
    return this.#labelNumbers.getOrInsertComputed(labels, () => numberOf(textOf(labels)));
  }

  /** For the deltas that the kernel has written in the first translation. */
  note(numbers: Float64Array): void {
    for (const number of numbers) this.#numbers.push(number);
  }

  /** False: the caller writes the point. Throws WIRE_TOO_LARGE. */
  holds<Point extends ObservedPoint>({ metric, labels, point, write }: Delta<Point>): boolean {
    const number = this.numberOfMetric(metric) + this.numberOfLabels(labels) + point.timeMs;
    if (!this.#repeated) this.#numbers.push(number);
    if (!this.#repeated?.has(number)) return false;
    const key = JSON.stringify([metric, point.timeMs]) + textOf(labels);
    const held = this.#held.get(key);
    // The reader reuses its points.
    if (held) held.points.push({ ...point });
    else {
      this.#held.set(key, { points: [{ ...point }], write: write as Held['write'] });
      this.#heldBytes += objectBytes + 2 * key.length + itemBytes * labels.pairs.length;
    }
    this.#heldBytes += objectBytes * (1 + point.exemplars.length) + itemBytes * bucketsCountOf(point);
    if (this.#heldBytes <= this.#bytesMax) return true;
    const what = `adding up the deltas that share a millisecond takes more than ${Math.floor(this.#bytesMax / mib)} MiB`;
    throw new TimbalaError('WIRE_TOO_LARGE', `${what}; send fewer data points at once`);
  }

  writeHeld(): void {
    for (const { points, write } of this.#held.values()) {
      // A stale marker counts only if nothing else has happened in its millisecond.
      const counted = points.filter(({ hasValue }) => hasValue);
      write(counted.length > 0 ? counted : points.slice(0, 1));
    }
  }
}
