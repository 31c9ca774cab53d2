// Numbers series by a subset of their labels, for grouping and matching: two series get the same number exactly if they agree in it. It
// combines the numbers of one column after the other (model/label-columns.ts), which takes nanoseconds for a series.
import { columnOf, columnsOf, commonValue, compareUtf8, type LabelColumn, readColumn } from '../../model/index.ts';
import type { QueryControl } from '../queryable.ts';
import type { LabelSubset } from './label-subset.ts';
import type { OutputSeries } from './operator.ts';

type List = readonly OutputSeries[];

/** From 0 on, in the order of first appearance. */
export interface Numbering {
  /** By series. */
  readonly numbers: Int32Array;
  readonly count: number;
}

/** Series of many metrics have hundreds of names together. One key for each series then takes less time and memory than their columns. */
const columnsMax = 24;

/** The names that `subset` may keep of these series, in canonical order. Undefined if they are too many for a column each. */
export function namesKept(subset: LabelSubset, lists: readonly List[]): string[] | undefined {
  const names = subset.among(() => lists.flatMap((list) => columnsOf(list).names()));
  return names.length <= columnsMax ? names.sort(compareUtf8) : undefined;
}

/** Numbers the series of `list`, and then those of `other`. */
export function numberSeries(subset: LabelSubset, control: QueryControl, list: List, other: List = []): Numbering {
  const length = list.length + other.length;
  let found: Numbering = { numbers: new Int32Array(length), count: Math.min(length, 1) };
  if (length < 2) return found;
  const keysOf = (series: List): LabelColumn | undefined =>
    readColumn(series.length, (index) => {
      if (index % 256 === 0) control.check();
      return subset.keyOf((series[index] as OutputSeries).labels);
    });
  for (const name of namesKept(subset, [list, other]) ?? [undefined]) {
    if (found.count === length) break;
    control.check();
    const [own, others] = [list, other].map((each) => (name === undefined ? keysOf(each) : columnOf(each, name)));
    if (commonValue(own) !== undefined && (other.length === 0 || commonValue(others) === commonValue(own))) continue;
    if (others || (own && other.length > 0)) found = refined(found, joined(own, others, list.length, length));
    else if (own) found = refined(found, own.numbers);
  }
  return found;
}

/** The numbers of `own`, and from `first` on those of `others` in the same terms. */
function joined(own: LabelColumn | undefined, others: LabelColumn | undefined, first: number, length: number) {
  const numbers = new Int32Array(length);
  if (own) numbers.set(own.numbers);
  if (!others) return numbers;
  const { texts } = others.values;
  const translated = new Int32Array(texts.length);
  for (let index = first; index < length; index++) {
    const number = others.numbers[index - first] as number;
    if (number === 0) continue;
    // A value that only the others have gets a number that `own` cannot have.
    if (translated[number] === 0) translated[number] = own?.values.find(texts[number] as string) ?? -number;
    numbers[index] = translated[number] as number;
  }
  return numbers;
}

/** Tells apart the series that have the same number so far, but differ in `further`. */
export function refined({ numbers: before }: Numbering, further: Int32Array): Numbering {
  const numbers = new Int32Array(before.length);
  /** By hash: the first series with a pair of numbers, plus one. It is at most half full. */
  const table = new Int32Array(2 ** (33 - Math.clz32(numbers.length)));
  let count = 0;
  for (let index = 0; index < numbers.length; index++) {
    if (index > 0 && before[index] === before[index - 1] && further[index] === further[index - 1]) {
      numbers[index] = numbers[index - 1] as number;
      continue;
    }
    const slot = slotOf(table, before, further, index);
    const first = (table[slot] as number) - 1;
    numbers[index] = first < 0 ? count++ : (numbers[first] as number);
    if (first < 0) table[slot] = index + 1;
  }
  return { numbers, count };
}

/** The slot of the pair of a series, or the free one where it belongs. */
function slotOf(table: Int32Array, left: Int32Array, right: Int32Array, index: number): number {
  const a = left[index] as number;
  const b = right[index] as number;
  const mask = table.length - 1;
  for (
    let slot = Math.imul(Math.imul(a, 0x85ebca6b) + b, 0x9e3779b1) >>> Math.clz32(mask);
    ;
    slot = (slot + 1) & mask
  ) {
    const first = (table[slot] as number) - 1;
    if (first < 0 || (left[first] === a && right[first] === b)) return slot;
  }
}

/** By number, the first series that has it. */
export function firstsOf({ numbers, count }: Numbering): Int32Array {
  const firsts = new Int32Array(count);
  for (let index = 0, next = 0; next < count; index++) if (numbers[index] === next) firsts[next++] = index;
  return firsts;
}

/** By number, how many series have it. */
export function sizesOf({ numbers, count }: Numbering): Int32Array {
  const sizes = new Int32Array(count);
  for (const number of numbers) sizes[number] = (sizes[number] as number) + 1;
  return sizes;
}
