// A *column* holds one label of all series of a list: a number for each series, and the text of each number once. Queries group and join
// series by these numbers, so they build no key for a series, and make label sets only for their results.
//
// Nobody changes a column. Its values only grow, so a list shares them with the lists that are made of it, and with its mended successors.

/** Memory of a text in a table, besides its characters. */
const textBytes = 64;

/** The distinct values of one label. Number 0 is the empty value, which a series without the label has. */
export class LabelValues {
  readonly texts: string[] = [''];
  /** Includes the results of `mapped`. */
  bytes = 0;
  readonly #numbers = new Map<string, number>([['', 0]]);
  readonly #onGrowth: (() => void) | undefined;
  #mapped: Map<string, unknown[]> | undefined;

  /** `onGrowth` is called when `mapped` has kept further results. */
  constructor(onGrowth?: () => void) {
    this.#onGrowth = onGrowth;
  }

  find(text: string): number | undefined {
    return this.#numbers.get(text);
  }

  /** Adds the text if it is new. */
  numberOf(text: string): number {
    let number = this.#numbers.get(text);
    if (number === undefined) {
      this.#numbers.set(text, (number = this.texts.push(text) - 1));
      this.bytes += textBytes + text.length;
    }
    return number;
  }

  /** The results of `map` by number, at least for `numbers`. `key` names `map`, which is called only once for each text. */
  mapped<Result extends string | null>(
    key: string,
    numbers: Int32Array,
    map: (text: string) => Result,
  ): readonly (Result | undefined)[] {
    const all = (this.#mapped ??= new Map());
    const results = (all.get(key) ?? []) as (Result | undefined)[];
    const bytesBefore = this.bytes;
    this.bytes += 8 * (this.texts.length - results.length) + (all.has(key) ? 0 : textBytes + key.length);
    while (results.length < this.texts.length) results.push(undefined);
    all.set(key, results);
    try {
      for (const number of numbers) {
        if (results[number] !== undefined) continue;
        const result = (results[number] = map(this.texts[number] as string));
        this.bytes += result === null ? 0 : textBytes + result.length;
      }
    } finally {
      if (this.bytes > bytesBefore) this.#onGrowth?.();
    }
    return results;
  }
}

export interface LabelColumn {
  readonly values: LabelValues;
  /** By series. */
  readonly numbers: Int32Array;
}

/** Gives the value of one label by the index of a series, fastest for ascending indexes. Empty: the series lacks the label. */
export type ValueReader = (index: number) => string;

/** The labels of a list of series. Unlike the columns that it gives, it belongs to one query, and throws if that must stop. */
export interface ListColumns {
  /** Undefined only if no series has the label. */
  column(name: string): LabelColumn | undefined;
  /** Those of all series, and possibly others. */
  names(): readonly string[];
  /** Four words for each series. Left out if the labels are not those that are stored. */
  fingerprints?(): Int32Array;
}

/** Undefined if all values are empty. */
export function readColumn(length: number, valueAt: ValueReader, values = new LabelValues()): LabelColumn | undefined {
  const numbers = new Int32Array(length);
  // Neighbours in label order share most of their values.
  for (let index = 0, previous = '', number = 0; index < length; index++) {
    const value = valueAt(index);
    if (value !== previous) number = values.numberOf((previous = value));
    numbers[index] = number;
  }
  return values.texts.length > 1 ? { values, numbers } : undefined;
}

export function valueIn(column: LabelColumn | undefined, index: number): string {
  return column ? (column.values.texts[column.numbers[index] as number] as string) : '';
}

/** The value that all series have. Undefined if they differ. */
export function commonValue(column: LabelColumn | undefined): string | undefined {
  if (!column || column.numbers.length === 0) return '';
  const { numbers } = column;
  for (let index = 1; index < numbers.length; index++) if (numbers[index] !== numbers[0]) return undefined;
  return valueIn(column, 0);
}

/** The numbers at `indexes`, in their order. */
export function numbersAt(numbers: Int32Array, indexes: ArrayLike<number>): Int32Array {
  const picked = new Int32Array(indexes.length);
  for (let at = 0; at < picked.length; at++) picked[at] = numbers[indexes[at] as number] as number;
  return picked;
}

/** The same columns, each of which is made only once. */
export function remembered({ column, names }: ListColumns): ListColumns {
  const known = new Map<string, LabelColumn | undefined>();
  let knownNames: readonly string[] | undefined;
  return {
    column: (name) => (known.has(name) ? known : known.set(name, column(name))).get(name),
    names: () => (knownNames ??= names()),
  };
}

/** The columns of the series at `indexes`. */
export function columnsAt(from: ListColumns, indexes: ArrayLike<number>): ListColumns {
  return remembered({
    column(name) {
      const column = from.column(name);
      return column && { values: column.values, numbers: numbersAt(column.numbers, indexes) };
    },
    names: () => from.names(),
  });
}

/** The columns of several lists, one after the other. */
export function columnsInRow(
  lists: readonly { readonly length: number; readonly columns: ListColumns }[],
): ListColumns {
  return remembered({
    column(name) {
      const own = lists.map(({ columns }) => columns.column(name));
      if (own.every((column) => column === undefined)) return undefined;
      const values = new LabelValues();
      const numbers = new Int32Array(lists.reduce((sum, { length }) => sum + length, 0));
      let first = 0;
      for (const [at, { length }] of lists.entries()) {
        const { values: { texts = [''] } = {}, numbers: ofList = [] } = own[at] ?? {};
        const renumbered = new Int32Array(texts.length);
        for (let index = 0; index < ofList.length; index++) {
          const number = ofList[index] as number;
          numbers[first + index] = renumbered[number] ||= values.numberOf(texts[number] as string);
        }
        first += length;
      }
      return { values, numbers };
    },
    names: () => [...new Set(lists.flatMap(({ columns }) => columns.names()))],
  });
}

export function columnsWithout(from: ListColumns, dropped: readonly string[]): ListColumns {
  return {
    column: (name) => (dropped.includes(name) ? undefined : from.column(name)),
    names: () => from.names().filter((name) => !dropped.includes(name)),
  };
}

/** Adds the label names of some series to `names`. */
export function addNames(names: Set<string>, count: number, pairsAt: (index: number) => readonly string[]): void {
  let before: readonly string[] = [];
  for (let index = 0; index < count; index++) {
    const pairs = pairsAt(index);
    for (let i = 0; i < pairs.length; i += 2)
      if (i >= before.length || pairs[i] !== before[i]) names.add(pairs[i] as string);
    before = pairs;
  }
}
