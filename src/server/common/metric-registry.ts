// Counters, gauges and classic histograms of the node's own metrics, in the main thread. This is not a client library,
// because Timbala also needs the families as series, to store them.
import { assert } from '../../base/index.ts';

export type MetricType = 'counter' | 'gauge' | 'histogram';

/** One sample of a family. */
export interface MetricSample {
  /** `_bucket`, `_sum` or `_count` for a part of a histogram, otherwise empty. */
  readonly suffix: string;
  /** name0, value0, name1, value1, … in any order. */
  readonly labels: readonly string[];
  readonly value: number;
}

export interface MetricFamily {
  readonly name: string;
  readonly type: MetricType;
  readonly help: string;
  readonly samples: readonly MetricSample[];
}

/** A counter or a gauge. The values of its labels identify one of its series. */
export class Metric {
  readonly name: string;
  readonly type: 'counter' | 'gauge';
  readonly help: string;
  readonly #labelNames: readonly string[];
  readonly #series = new Map<string, { readonly labels: readonly string[]; value: number }>();

  constructor(name: string, type: 'counter' | 'gauge', help: string, labelNames: readonly string[]) {
    this.name = name;
    this.type = type;
    this.help = help;
    this.#labelNames = labelNames;
    if (labelNames.length === 0) this.#at([]);
  }

  #at(labelValues: readonly string[]): { value: number } {
    const key = labelValues.join('\xff');
    return this.#series.getOrInsertComputed(key, () => ({
      labels: labelPairs(this.#labelNames, labelValues),
      value: 0,
    }));
  }

  add(amount = 1, ...labelValues: readonly string[]): void {
    this.#at(labelValues).value += amount;
  }

  set(value: number, ...labelValues: readonly string[]): void {
    this.#at(labelValues).value = value;
  }

  family(): MetricFamily {
    const samples = [...this.#series.values()].map(({ labels, value }) => ({ suffix: '', labels, value }));
    return { name: this.name, type: this.type, help: this.help, samples };
  }
}

export class Histogram {
  readonly name: string;
  readonly help: string;
  readonly #upperBounds: readonly number[];
  readonly #labelNames: readonly string[];
  readonly #series = new Map<string, { readonly labels: readonly string[]; counts: number[]; sum: number }>();

  /** `upperBounds` are ascending; +Inf is added. */
  constructor(name: string, help: string, upperBounds: readonly number[], labelNames: readonly string[]) {
    this.name = name;
    this.help = help;
    this.#upperBounds = upperBounds;
    this.#labelNames = labelNames;
  }

  observe(value: number, ...labelValues: readonly string[]): void {
    const key = labelValues.join('\xff');
    let series = this.#series.get(key);
    if (!series) {
      const counts = Array.from({ length: this.#upperBounds.length + 1 }, () => 0);
      series = { labels: labelPairs(this.#labelNames, labelValues), counts, sum: 0 };
      this.#series.set(key, series);
    }
    const found = this.#upperBounds.findIndex((bound) => value <= bound);
    const bucket = found < 0 ? this.#upperBounds.length : found;
    series.counts[bucket] = (series.counts[bucket] ?? 0) + 1;
    series.sum += value;
  }

  family(): MetricFamily {
    const samples: MetricSample[] = [];
    for (const { labels, counts, sum } of this.#series.values()) {
      let cumulative = 0;
      for (const [index, count] of counts.entries()) {
        cumulative += count;
        const bound = this.#upperBounds[index];
        const le = bound === undefined ? '+Inf' : String(bound);
        samples.push({ suffix: '_bucket', labels: [...labels, 'le', le], value: cumulative });
      }
      samples.push({ suffix: '_sum', labels, value: sum }, { suffix: '_count', labels, value: cumulative });
    }
    return { name: this.name, type: 'histogram', help: this.help, samples };
  }
}

function labelPairs(names: readonly string[], values: readonly string[]): string[] {
  assert(names.length === values.length, 'a value for each label of a metric');
  return names.flatMap((name, index) => [name, values[index] ?? '']);
}

export class Registry {
  readonly #members = new Map<string, Metric | Histogram>();

  counter(name: string, help: string, labelNames: readonly string[] = []): Metric {
    return this.#add(new Metric(name, 'counter', help, labelNames));
  }

  gauge(name: string, help: string, labelNames: readonly string[] = []): Metric {
    return this.#add(new Metric(name, 'gauge', help, labelNames));
  }

  histogram(name: string, help: string, upperBounds: readonly number[], labelNames: readonly string[] = []): Histogram {
    return this.#add(new Histogram(name, help, upperBounds, labelNames));
  }

  #add<Member extends Metric | Histogram>(member: Member): Member {
    assert(!this.#members.has(member.name), `metric ${member.name} is registered once`);
    this.#members.set(member.name, member);
    return member;
  }

  families(): MetricFamily[] {
    return [...this.#members.values()].map((member) => member.family());
  }
}

/** An undefined value makes no sample. */
type Figure = readonly [value: number | undefined, ...labels: string[]];

/** For figures that are counted elsewhere. It is a counter if its name ends with _total, and otherwise a gauge. */
export const family = (name: string, help: string, figures: readonly Figure[]): MetricFamily => ({
  name,
  type: name.endsWith('_total') ? 'counter' : 'gauge',
  help,
  samples: figures.flatMap(([value, ...labels]) => (value === undefined ? [] : { suffix: '', labels, value })),
});

export const single = (name: string, help: string, value: number | undefined) => family(name, help, [[value]]);

/** The keys are the values of the label. */
export const byLabel = (label: string, values: Readonly<Record<string, number>>, ...more: string[]): Figure[] =>
  Object.entries(values).map(([key, value]) => [value, ...more, label, key]);

export type MetricRow<Subject> = readonly [
  name: string,
  help: string,
  valueOf: (subject: Subject) => number | undefined,
];

/** A family for each row, with a sample for each subject. */
export function familiesOf<Subject>(
  rows: readonly MetricRow<Subject>[],
  subjects: readonly Subject[],
  labelsOf: (subject: Subject) => string[] = () => [],
): MetricFamily[] {
  const figuresOf = ([, , valueOf]: MetricRow<Subject>) =>
    subjects.map((each): Figure => [valueOf(each), ...labelsOf(each)]);
  return rows.map((row) => family(row[0], row[1], figuresOf(row)));
}
