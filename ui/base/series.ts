// Series as the API gives them, and their names as people read and query them.

export type Labels = Readonly<Record<string, string>>;

export interface HistogramValue {
  readonly count: string;
  readonly sum: string;
  /** Only those that are not empty. `rule` says which of the bounds belong to the bucket. */
  readonly buckets?: readonly (readonly [rule: number, lower: string, upper: string, count: string])[];
}

export type SampleValue = string | HistogramValue;

type At<Value> = readonly [timeS: number, value: Value];

/** Of an instant query (`value`, `histogram`), or of a range (`values`, `histograms`). */
export interface Series {
  readonly metric: Labels;
  readonly value?: At<string>;
  readonly histogram?: At<HistogramValue>;
  readonly values?: readonly At<string>[];
  readonly histograms?: readonly At<HistogramValue>[];
}

interface SeriesData {
  readonly resultType: 'vector' | 'matrix';
  readonly result: readonly Series[];
}

interface ScalarData {
  readonly resultType: 'scalar' | 'string';
  readonly result: At<string>;
}

export type QueryData = SeriesData | ScalarData;

const isSeriesData = (data: QueryData): data is SeriesData =>
  data.resultType === 'vector' || data.resultType === 'matrix';

export const nameLabel = '__name__';
/** The usage report does not count a selector that has a matcher for it. No series has the label. */
export const previewLabel = '__ignore_usage__';

/** Scalars and strings as one series without labels, so that every view has to know series only. */
export function seriesOf(data: QueryData): readonly Series[] {
  return isSeriesData(data) ? data.result : [{ metric: {}, value: data.result }];
}

export function parseValue(text: string): number {
  if (text === '+Inf' || text === '-Inf') return text === '+Inf' ? Infinity : -Infinity;
  return Number(text);
}

/** The floats and the native histograms of a series, by time. */
export function samplesIn({ value, histogram, values = [], histograms = [] }: Series): At<SampleValue>[] {
  const only = value ?? histogram;
  return only ? [only] : [...values, ...histograms].sort(([a], [b]) => a - b);
}

/** What tables sort by: of a histogram, its count. */
export const sizeOf = (value: SampleValue): number => parseValue(typeof value === 'string' ? value : value.count) || 0;

export const histogramSummary = ({ count, sum }: HistogramValue): string => `count ${count}, sum ${sum}`;

const brackets = ['(]', '[)', '()', '[]'];

export const bucketTexts = ({ buckets = [] }: HistogramValue, show = (bound: string) => bound): string[] =>
  buckets.map(
    ([rule, lower, upper, count]) =>
      `${brackets[rule]?.[0]}${show(lower)}, ${show(upper)}${brackets[rule]?.[1]}: ${count}`,
  );

export const valueText = (value: SampleValue): string =>
  typeof value === 'string' ? value : [histogramSummary(value), ...bucketTexts(value)].join(', ');

export const pairsOf = (labels: Labels): string[] => Object.entries(labels).map((pair) => pair.join('='));

/** PromQL reads these as numbers or as parts of operators. */
const reserved = /^(?:inf|nan|atan2|bool|on|ignoring|group_left|group_right)$/i;

export const isPlainName = (name: string): boolean => /^[a-zA-Z_:][\w:]*$/.test(name) && !reserved.test(name);

/** Characters that can't be seen, or turn around what stands beside them, as escapes that PromQL reads. */
export const visible = (text: string): string =>
  text.replace(/[\p{Cc}\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/gu, (character) =>
    character === '\n' ? String.raw`\n` : `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

/** What stands between the quotes of a string in PromQL. */
export const escaped = (text: string): string => visible(text.replace(/["\\]/g, String.raw`\$&`));

/** A string as PromQL reads it. */
export const quoted = (text: string): string => `"${escaped(text)}"`;

/** The name of a label as PromQL reads it. */
export const labelText = (name: string): string => (/^[a-zA-Z_]\w*$/.test(name) ? name : quoted(name));

/** Names of pods and containers, and most paths, stay whole. */
const wholeLengthMax = 80;

/** The beginning and the end of a text that is too long to show, in whole code points. Undefined for a short one. */
export function endsOf(text: string): readonly [string, string] | undefined {
  if (text.length <= wholeLengthMax) return undefined;
  return [text.slice(0, 40).replace(/\p{Cs}$/u, ''), text.slice(-20).replace(/^\p{Cs}/u, '')];
}

/** A selector of these labels: `up{job="a"}`; names that need it are quoted. */
export function selectorOf(labels: Labels): string {
  const { [nameLabel]: name, ...others } = labels;
  const isPlain = name === undefined || isPlainName(name);
  const matchers = Object.entries(others).map(([label, value]) => `${labelText(label)}=${quoted(value)}`);
  if (!isPlain) matchers.unshift(quoted(name));
  return `${isPlain ? (name ?? '') : ''}${matchers.length > 0 || name === undefined ? `{${matchers.join(', ')}}` : ''}`;
}

/** Labels that all have with the same value: to be shown once. None of a single series. */
export function commonLabels(all: readonly Labels[]): Labels {
  const [first, ...others] = all;
  if (!first || others.length === 0) return {};
  return Object.fromEntries(
    Object.entries(first).filter(([name, value]) => others.every((each) => each[name] === value)),
  );
}

export function withoutLabels(labels: Labels, removed: Labels): Labels {
  return Object.fromEntries(Object.entries(labels).filter(([name]) => !Object.hasOwn(removed, name)));
}
