// The subset of labels that grouping and matching use: some names, or all except some. Most series need only the key of their subset, which
// is faster to make than the subset itself.
import { columnOf, compareUtf8, Labels, metricNameLabel } from '../../model/index.ts';
import type { OutputSeries } from './operator.ts';

/** The labels that describe a metric. Functions that remove the metric name remove all of them. */
export const metadataLabels: readonly string[] = [metricNameLabel, '__type__', '__unit__'];

/** Like `keyOf` and `of`, by the index of a series. The keys differ from those of `keyOf`. */
interface ListSubsets {
  readonly keyAt: (index: number) => string;
  readonly labelsAt: (index: number) => Labels;
}

export class LabelSubset {
  readonly #names: ReadonlySet<string>;
  readonly #isExclusion: boolean;
  /** Given if the subset is this one label. */
  readonly #onlyName: string | undefined;

  constructor(names: Iterable<string>, isExclusion: boolean) {
    this.#names = new Set(names);
    this.#isExclusion = isExclusion;
    this.#onlyName = isExclusion || this.#names.size > 1 ? undefined : [...this.#names][0];
  }

  #keeps(name: string): boolean {
    return this.#names.has(name) !== this.#isExclusion;
  }

  of(labels: Labels): Labels {
    return labels.filter((name) => this.#keeps(name));
  }

  /** Unless the subset is an exclusion, this decodes no other labels of stored series. */
  over(series: readonly OutputSeries[]): ListSubsets {
    if (this.#isExclusion) {
      const all = (index: number): Labels => (series[index] as OutputSeries).labels;
      return { keyAt: (index) => this.keyOf(all(index)), labelsAt: (index) => this.of(all(index)) };
    }
    const columns = [...this.#names].sort(compareUtf8).map((name) => ({ name, valueAt: columnOf(series, name) }));
    const keyAt = (index: number): string => {
      let key = '';
      for (const { valueAt } of columns) {
        const value = valueAt(index);
        key += columns.length === 1 ? value : `${value.length}:${value}`;
      }
      return key;
    };
    const labelsAt = (index: number): Labels => {
      const pairs: string[] = [];
      for (const { name, valueAt } of columns) {
        const value = valueAt(index);
        if (value !== '') pairs.push(name, value);
      }
      return pairs.length === 0 ? Labels.empty : new Labels(pairs);
    };
    return { keyAt, labelsAt };
  }

  /** Equal if and only if the subsets are equal. It includes lengths, which make it unambiguous. */
  keyOf(labels: Labels): string {
    if (this.#names.size === 0 && !this.#isExclusion) return '';
    // Series share their strings, so a map has hashed this one before.
    if (this.#onlyName !== undefined) return labels.get(this.#onlyName);
    const { pairs } = labels;
    let key = '';
    for (let i = 0; i < pairs.length; i += 2) {
      const name = pairs[i] as string;
      if (!this.#keeps(name)) continue;
      const value = pairs[i + 1] as string;
      key += `${name.length}:${name}${value.length}:${value}`;
    }
    return key;
  }
}
