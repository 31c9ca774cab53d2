// Explains an evaluation: the tree of operators, with the series and points that each returned, the samples that it read, and the time that
// it took. Samples and time include the operators below. The explanation wraps the operators, so nothing is evaluated a second time.
// The stretches of a long range add up to one tree.
import type { Labels } from '../model/index.ts';
import { matchGroups } from './operators/matching-signature.ts';
import type { Position, VectorMatching } from './parse/ast.ts';
import type { Selection } from './queryable.ts';
import type { ExplainedPart, ExplainedQuery, QueryStats, Unmatched } from './result.ts';
import type { OutputSeries, Row, VectorOperator } from './operators/operator.ts';
import type { QueryControl } from './queryable.ts';

/** Enough examples to see what the series have in common. */
const unmatchedShownMax = 5;

/** Counts the series of all stretches, with the memory of one. A series that is missing for a whole stretch counts again after it. */
class SeriesTally {
  seriesCount = 0;
  readonly examples: Labels[] = [];
  #last: readonly Labels[] = [];

  add(stretch: readonly Labels[]): void {
    const known = new Set(this.#last.map((labels) => labels.key()));
    const added = known.size === 0 ? stretch : stretch.filter((labels) => !known.has(labels.key()));
    this.seriesCount += added.length;
    this.examples.push(...added.slice(0, unmatchedShownMax - this.examples.length));
    this.#last = stretch;
  }

  told(): Unmatched {
    return { seriesCount: this.seriesCount, examples: this.examples };
  }
}

class GrowingPart {
  readonly series = new SeriesTally();
  pointsCount = 0;
  samplesCount = 0;
  rolledUpCount = 0;
  durationMs = 0;
  unmatched: { readonly left: SeriesTally; readonly right: SeriesTally } | undefined;
  readonly #position: Position;
  readonly #parts: GrowingPart[] = [];
  /** The parts that the current stretch has built. */
  readonly #built = new Set<GrowingPart>();

  constructor(position: Position) {
    this.#position = position;
  }

  restart(): void {
    this.#built.clear();
  }

  /** The part that an earlier stretch has built for this position, or a new one. */
  partAt({ start, end }: Position): GrowingPart {
    let part = this.#parts.find(
      (each) => each.#position.start === start && each.#position.end === end && !this.#built.has(each),
    );
    if (!part) this.#parts.push((part = new GrowingPart({ start, end })));
    this.#built.add(part);
    part.restart();
    return part;
  }

  explained(query: string): ExplainedPart {
    const { pointsCount, samplesCount, rolledUpCount, durationMs, unmatched } = this;
    return {
      text: query.slice(this.#position.start, this.#position.end),
      seriesCount: this.series.seriesCount,
      pointsCount,
      samplesCount,
      rolledUpCount,
      durationMs,
      ...(unmatched && { unmatched: { left: unmatched.left.told(), right: unmatched.right.told() } }),
      parts: this.#parts.map((part) => part.explained(query)),
    };
  }
}

export class Explanation {
  readonly #text: string;
  readonly #nowMs: () => number;
  readonly #stats: QueryStats;
  readonly #whole: GrowingPart;
  /** The operator that is being built. */
  #open: GrowingPart;
  #selectMs = 0;

  /** `nowMs`: monotonic. `stats`: of the evaluation, counted up while it goes on. */
  constructor(text: string, stats: QueryStats, nowMs: () => number) {
    this.#text = text;
    this.#stats = stats;
    this.#nowMs = nowMs;
    this.#whole = new GrowingPart({ start: 0, end: text.length });
    this.#open = this.#whole;
  }

  /** A scalar has no parts. */
  explained(): ExplainedQuery {
    return { selectMs: this.#selectMs, parts: this.#whole.explained(this.#text).parts };
  }

  /** Measures a selection, until the returned function is called. */
  beginSelection(): () => void {
    const startMs = this.#nowMs();
    return () => void (this.#selectMs += this.#nowMs() - startMs);
  }

  /** To be called before the same plan is built again, so that it adds to the same parts. */
  restart(): void {
    this.#whole.restart();
  }

  /** Builds an operator and measures it from then on. Operators that are built during the call become its parts. */
  watch(position: Position, make: () => VectorOperator): VectorOperator {
    const outer = this.#open;
    const part = outer.partAt(position);
    this.#open = part;
    try {
      const operator = this.#measure(part, make);
      part.series.add(operator.series.map(({ labels }) => labels));
      return new WatchedOperator(operator, (index, row) => {
        this.#measure(part, () => operator.read(index, row));
        part.pointsCount += row.pointsCount;
      });
    } finally {
      this.#open = outer;
    }
  }

  /** Series that only the operator that is being built reads. */
  note(position: Position, { series }: Selection): void {
    this.#open.partAt(position).series.add(series.map(({ labels }) => labels));
  }

  /** Notes the series without a partner, for the operator that is being built. */
  noteMatching(
    left: readonly OutputSeries[],
    right: readonly OutputSeries[],
    matching: VectorMatching,
    control: QueryControl,
  ): void {
    const groups = matchGroups(left, right, matching, control);
    const alone = (side: 'left' | 'right', other: 'left' | 'right', series: readonly OutputSeries[]): Labels[] =>
      groups
        .filter((group) => group[other].length === 0)
        .flatMap((group) => group[side].map((index) => (series[index] as OutputSeries).labels));
    const unmatched = (this.#open.unmatched ??= { left: new SeriesTally(), right: new SeriesTally() });
    unmatched.left.add(alone('left', 'right', left));
    unmatched.right.add(alone('right', 'left', right));
  }

  #measure<Result>(part: GrowingPart, work: () => Result): Result {
    const startMs = this.#nowMs();
    const { samplesLoadedCount, samplesRolledUpCount } = this.#stats;
    try {
      return work();
    } finally {
      part.durationMs += this.#nowMs() - startMs;
      part.samplesCount += this.#stats.samplesLoadedCount - samplesLoadedCount;
      part.rolledUpCount += this.#stats.samplesRolledUpCount - samplesRolledUpCount;
    }
  }
}

class WatchedOperator implements VectorOperator {
  readonly series: readonly OutputSeries[];
  readonly hasEffects: boolean;
  readonly read: (index: number, row: Row) => void;

  constructor({ series, hasEffects }: VectorOperator, read: (index: number, row: Row) => void) {
    this.series = series;
    this.hasEffects = hasEffects;
    this.read = read;
  }
}
