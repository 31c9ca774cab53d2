// The subset of labels that grouping and matching use: some names, or all except some. Most series need only the key of their subset, which
// is faster to make than the subset itself.
import { type Labels, metricNameLabel } from '../../model/index.ts';

/** The labels that describe a metric. Functions that remove the metric name remove all of them. */
export const metadataLabels: readonly string[] = [metricNameLabel, '__type__', '__unit__'];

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
