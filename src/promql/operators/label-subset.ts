// The subset of labels that grouping and matching use: some names, or all except some.
import { type Labels, metricNameLabel } from '../../model/index.ts';

/** The labels that describe a metric. Functions that remove the metric name remove all of them. */
export const metadataLabels: readonly string[] = [metricNameLabel, '__type__', '__unit__'];

export class LabelSubset {
  readonly #names: ReadonlySet<string>;
  readonly #isExclusion: boolean;

  constructor(names: Iterable<string>, isExclusion: boolean) {
    this.#names = new Set(names);
    this.#isExclusion = isExclusion;
  }

  keeps(name: string): boolean {
    return this.#names.has(name) !== this.#isExclusion;
  }

  of(labels: Labels): Labels {
    return labels.filter((name) => this.keeps(name));
  }

  /** The names that it keeps, each once. Only an exclusion asks for `all` names. */
  among(all: () => readonly string[]): string[] {
    return this.#isExclusion ? [...new Set(all())].filter((name) => this.keeps(name)) : [...this.#names];
  }

  /** Equal if and only if the subsets are equal. It includes lengths, which make it unambiguous. */
  keyOf(labels: Labels): string {
    const { pairs } = labels;
    let key = '';
    for (let i = 0; i < pairs.length; i += 2) {
      const name = pairs[i] as string;
      if (!this.keeps(name)) continue;
      const value = pairs[i + 1] as string;
      key += `${name.length}:${name}${value.length}:${value}`;
    }
    return key;
  }
}
