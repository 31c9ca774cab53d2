// The model: what a site or a backup holds, as a plain map of samples. It knows nothing of parts, windows or digests.
//
// A sample has a set of values that it may have, because the outcome of some steps is open: a command was interrupted, or the operator has
// knowingly given the sample up. `absent` is one such value. It is the smallest, so "the larger value wins" is a maximum.
// A `Holding` never changes.

export const absent = -Infinity;

export interface Sample {
  readonly series: string;
  readonly timeMs: number;
  readonly value: number;
}

export interface Cell extends Omit<Sample, 'value'> {
  readonly values: ReadonlySet<number>;
}

export interface Deletion {
  readonly series: string;
  /** Inclusive. */
  readonly startMs: number;
  readonly endMs: number;
  /** What it has removed. */
  before: Holding;
}

export type Choice = (cell: Omit<Cell, 'values'>) => boolean;

export const keyOf = ({ series, timeMs }: Omit<Sample, 'value'>): string =>
  `${series} at ${new Date(timeMs).toISOString()}`;

export const matching =
  ({ series, startMs, endMs }: Omit<Deletion, 'before'>): Choice =>
  (cell) =>
    cell.series === series && startMs <= cell.timeMs && cell.timeMs <= endMs;

const nothing: ReadonlySet<number> = new Set([absent]);

export class Holding {
  readonly #cells: ReadonlyMap<string, Cell>;

  constructor(cells: Iterable<Cell> = []) {
    this.#cells = new Map(Array.from(cells, (cell) => [`${cell.series} ${cell.timeMs}`, cell]));
  }

  static of(samples: readonly Sample[]): Holding {
    return new Holding(samples.map(({ value, ...place }) => ({ ...place, values: new Set([value]) })));
  }

  get cells(): Cell[] {
    return [...this.#cells.values()];
  }

  valuesAt({ series, timeMs }: Omit<Sample, 'value'>): ReadonlySet<number> {
    return this.#cells.get(`${series} ${timeMs}`)?.values ?? nothing;
  }

  /** Replaces each value by those that `change` gives. */
  map(change: (value: number, cell: Cell) => readonly number[]): Holding {
    return new Holding(
      this.cells.map((cell) => ({
        ...cell,
        values: new Set([...cell.values].flatMap((value) => change(value, cell))),
      })),
    );
  }

  only(choice: Choice): Holding {
    return new Holding(this.cells.filter(choice));
  }

  without(choice: Choice): Holding {
    return this.only((cell) => !choice(cell));
  }

  /** The chosen samples may be gone. */
  givingUp(choice: Choice): Holding {
    return this.map((value, cell) => (choice(cell) ? [value, absent] : [value]));
  }

  /** After the samples of `other` have been stored. */
  plus(other: Holding): Holding {
    return this.#combined(other, (own, others) => own.flatMap((a) => others.map((b) => Math.max(a, b))));
  }

  /** Each sample is as here or as there. */
  or(other: Holding): Holding {
    return this.#combined(other, (own, others) => [...own, ...others]);
  }

  #combined(other: Holding, combine: (own: number[], others: number[]) => number[]): Holding {
    return new Holding(
      new Holding([...this.cells, ...other.cells]).cells.map((cell) => ({
        ...cell,
        values: new Set(combine([...this.valuesAt(cell)], [...other.valuesAt(cell)])),
      })),
    );
  }
}

/** The samples of a site or a backup, and what it knows of deletes. */
export interface Contents {
  readonly samples: Holding;
  /** The deletes that have certainly been applied to these samples. */
  readonly applied: ReadonlySet<Deletion>;
  /** The deletes whose samples it certainly keeps from coming back. */
  readonly known: ReadonlySet<Deletion>;
}

export const either = (a: Contents, b: Contents): Contents => ({
  samples: a.samples.or(b.samples),
  applied: a.applied.intersection(b.applied),
  known: a.known.intersection(b.known),
});

export interface Transfer {
  readonly from: Contents;
  readonly choice: Choice;
  readonly deleted: 'skip' | 'restore' | undefined;
  /** The deletes that the command must know. */
  readonly known: ReadonlySet<Deletion>;
  /** All deletes of the life. */
  readonly all: readonly Deletion[];
}

/** What a restore or a sync with status 0 has stored. */
export function transferred({ from, choice, deleted, known, all }: Transfer): Holding {
  const missed = deleted === 'restore' ? [] : all.filter((each) => !from.applied.has(each));
  return from.samples.only(choice).map((value, cell) => {
    const hits = missed.filter((each) => matching(each)(cell));
    if (hits.some((each) => known.has(each) && each.before.valuesAt(cell).has(value))) return [absent];
    return hits.length > 0 && deleted === 'skip' ? [value, absent] : [value];
  });
}
