// Reads those lines of a scraped text at which the kernel stops: new series, unusual values, exemplars. It accepts what Prometheus
// accepts. ../text/ is more lenient, because people write the texts that it reads.
import { isUtf8 } from 'node:buffer';
import { errorText, mib, type Steps, TimbalaError } from '../../base/index.ts';
import { Labels, metricNameLabel } from '../../model/index.ts';
import { metadataTypes, type ScannedLine } from '../../wasm/index.ts';
import type { ClassicBucket } from '../metric-families.ts';
import { boundText, inQuotes, parseSeries, seriesEnd, type TextLabels, TextProblem } from '../text/index.ts';
import { nativeOfClassic } from './classic-histogram.ts';
import type { Comments } from './comments.ts';
import type { ExposedExemplar, ExposedSamples } from './samples.ts';

const lineFeed = 10;
const lineBytesMax = mib;
/** Of a classic histogram that is converted. More would not fit into a stored one. */
const histogramLinesMax = 10_000;
const boundLabels: Readonly<Record<string, string>> = { histogram: 'le', summary: 'quantile' };

/** What follows the series. */
interface Tail {
  readonly value: number;
  readonly timeMs: number | undefined;
  readonly exemplar?: ExposedExemplar;
}

/** `text` is loaded in the kernel, which has begun. Yields after each line that it has parsed. Throws TextProblem. */
export function* readTextLines(
  text: Buffer,
  isOpenMetrics: boolean,
  comments: Comments,
  samples: ExposedSamples,
): Steps<void> {
  const { kernel, terms } = samples;
  const converter = terms.convertsClassicHistograms ? new HistogramConverter(samples, comments) : undefined;
  for (const line of kernel.scan(comments.mistake?.number, converter !== undefined)) {
    const type = metadataTypes[comments.types[line.commentsCount] ?? 0] ?? '';
    try {
      if (line.end - line.start > lineBytesMax) throw new TextProblem('it is longer than 1 MiB');
      const labelsOf = (): TextLabels => readLabels(textOf(text, line.start, line.seriesEnd), isOpenMetrics, type);
      // A mistake in the series explains more than what it makes of the rest.
      const labels = kernel.isKnown ? undefined : labelsOf();
      const tail = (isOpenMetrics ? readOpenMetricsTail : readTail)(textOf(text, line.seriesEnd, line.end));
      const isConverted = converter?.take(line, type === 'histogram' ? (labels ?? labelsOf()) : [], tail);
      if (!isConverted || terms.keepsClassicHistograms)
        samples.addFloat(() => labels ?? labelsOf(), tail.value, tail.timeMs, tail.exemplar);
    } catch (error) {
      if (!(error instanceof TextProblem || error instanceof TimbalaError)) throw error;
      throw new TextProblem(`line ${lineNumberAt(text, line.start)}: ${errorText(error)}`);
    }
    yield;
  }
  if (comments.mistake) throw new TextProblem(comments.mistake.text);
  if (isOpenMetrics && !/(?:^|\n)# EOF\n?$/.test(text.toString('latin1', Math.max(0, text.length - 8))))
    throw new TextProblem('the response does not end with # EOF, as OpenMetrics must');
  converter?.flush();
}

function lineNumberAt(text: Buffer, offset: number): number {
  let number = 1;
  for (let at = 0; at < offset; at++) if (text[at] === lineFeed) number++;
  return number;
}

function textOf(bytes: Buffer, start: number, end: number): string {
  const text = bytes.toString('utf8', start, end);
  if (text.includes('\ufffd') && !isUtf8(bytes.subarray(start, end)))
    throw new TextProblem(`${inQuotes(text)} is not UTF-8`);
  return text;
}

function readLabels(series: string, isOpenMetrics: boolean, type: string): TextLabels {
  const labels = parseSeries(series, 'keep', isOpenMetrics ? 'openmetrics' : 'text');
  const bound = boundLabels[type];
  return bound === undefined
    ? labels
    : labels.map(([name, value]) => [name, name === bound ? boundText(value) : value]);
}

/** Undefined if Go would not take the text for a number. */
function floatOf(text: string): number | undefined {
  if (/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text))
    return Number.isFinite(Number(text)) ? Number(text) : undefined;
  if (/^[+-]?inf(?:inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  return /^nan$/i.test(text) ? Number.NaN : undefined;
}

function readValue(text: string): number {
  const value = floatOf(text);
  if (value !== undefined) return value;
  throw new TextProblem(
    `${inQuotes(text)} is not a number${text.endsWith('\r') ? '; lines must end with a line feed alone' : ''}`,
  );
}

const unexpected = (tail: string): TextProblem =>
  new TextProblem(`expected a value and perhaps a timestamp after the series, not ${inQuotes(tail)}`);

function readTail(tail: string): Tail {
  const [, value, time] = /^[ \t]*([^ \t]+)(?:[ \t]+(\d+))?[ \t]*$/.exec(tail) ?? [];
  if (value === undefined || Number(time) >= 2 ** 63) throw unexpected(tail);
  return { value: readValue(value), timeMs: time === undefined ? undefined : Number(time) };
}

function readOpenMetricsTail(tail: string): Tail {
  const at = tail.indexOf(' # {');
  if (at < 0) return readValueAndSeconds(tail);
  const rest = tail.slice(at + 3);
  const end = seriesEnd(rest);
  if (end < 0) throw new TextProblem('the labels of the exemplar do not end');
  const labels = parseSeries(`exemplar${rest.slice(0, end)}`, 'keep', 'openmetrics').slice(1);
  return { ...readValueAndSeconds(tail.slice(0, at)), exemplar: { labels, ...readValueAndSeconds(rest.slice(end)) } };
}

function readValueAndSeconds(tail: string): Tail {
  const [, value, time] = /^ ([^ ]+)(?: ([^ ]+))?$/.exec(tail) ?? [];
  const timeMs = time === undefined ? undefined : Math.trunc(readValue(time) * 1000);
  if (value === undefined || !Number.isFinite(timeMs ?? 0)) throw unexpected(tail);
  return { value: readValue(value), timeMs };
}

interface OpenHistogram {
  readonly key: string;
  readonly labels: TextLabels;
  readonly timeMs: number | undefined;
  readonly buckets: ClassicBucket[];
  readonly exemplars: ExposedExemplar[];
  sum: number;
  count: number | undefined;
}

/** Gathers the neighbouring lines of a classic histogram. As in Prometheus, one whose counts contradict each other is left out. */
class HistogramConverter {
  readonly #samples: ExposedSamples;
  readonly #comments: Comments;
  #open: OpenHistogram | undefined;

  constructor(samples: ExposedSamples, comments: Comments) {
    this.#samples = samples;
    this.#comments = comments;
  }

  /** True if the line is a part of a histogram. Its series is still selected afterwards. */
  take(line: ScannedLine, exposed: TextLabels, { value, timeMs, exemplar }: Tail): boolean {
    const valueOf = (wanted: string): string => exposed.find(([name]) => name === wanted)?.[1] ?? '';
    const [, metric = '', part] = /^(.+)_(bucket|sum|count)$/s.exec(valueOf(metricNameLabel)) ?? [];
    const upperBound = part === 'bucket' ? (floatOf(valueOf('le')) ?? Number.NaN) : 0;
    if (this.#comments.metadata.byName.get(metric)?.type !== 'histogram' || Number.isNaN(upperBound)) return false;
    // As in Prometheus, an empty label is gone before honor_labels could keep that of the target off.
    const labels: TextLabels = [
      [metricNameLabel, metric],
      ...exposed.filter(([name, text]) => text !== '' && name !== metricNameLabel && name !== 'le'),
    ];
    const key = Labels.of(labels).key();
    if (this.#open?.key !== key) {
      this.flush();
      this.#samples.kernel.select(line);
      this.#open = { key, labels, timeMs, buckets: [], exemplars: [], sum: 0, count: undefined };
    }
    const open = this.#open;
    if (part === 'sum' || part === 'count') open[part] = value;
    else open.buckets.push({ upperBound, cumulativeCount: value });
    if (exemplar) open.exemplars.push(exemplar);
    if (open.buckets.length + open.exemplars.length > histogramLinesMax)
      throw new TextProblem(`the histogram has more than ${histogramLinesMax} buckets and exemplars`);
    return true;
  }

  flush(): void {
    const open = this.#open;
    const histogram = open && nativeOfClassic(open, false);
    if (!histogram) return;
    this.#samples.kernel.select(open.key);
    this.#samples.addHistogram(() => open.labels, histogram, open.timeMs, open.exemplars);
  }
}
