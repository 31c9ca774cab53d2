// Reads OpenMetrics text, Prometheus's older text format, and the output of `promtool tsdb dump`: one sample per line.
// OpenMetrics has times in seconds and ends with # EOF. The others have milliseconds and no such end.
import { metricNameLabel } from '../../model/index.ts';
import { Families } from './families.ts';
import { addSample, numberOf } from './numbers.ts';
import { cutOff, inQuotes, TextProblem } from './problem.ts';
import type { ImportedSeries, SampleSender } from './sample-sender.ts';
import { type EscapeStyle, type TextLabels, parseSeries, seriesEnd } from './series-parser.ts';
import type { TextSource } from './text-source.ts';
import { TimeReader, type TimeReading } from './times.ts';

const hash = 35;
const space = 32;
const tab = 9;
const brace = 123;

export interface ExpositionReading extends TimeReading {
  /** The time of samples that have none. */
  readonly timeMs?: number | undefined;
  readonly escapes?: EscapeStyle | undefined;
  /** True if the name of the file says that it is OpenMetrics. */
  readonly isNamedOpenMetrics?: boolean;
}

/** Throws TextProblem. `source` is then at the line in question. */
export async function readOpenMetrics(
  source: TextSource,
  samples: SampleSender,
  reading: ExpositionReading,
): Promise<void> {
  const reader = new LineReader(source, samples, reading);
  for (;;) {
    const whole = source.lineAtHand();
    if (whole === undefined) {
      if (await source.more()) continue;
      return reader.end();
    }
    // Removes spaces and the \r of Windows.
    const line = whole.charCodeAt(0) > space && whole.charCodeAt(whole.length - 1) > space ? whole : whole.trim();
    if (line !== '') reader.read(line);
    if (samples.isFull) await samples.flush();
    source.line++;
  }
}

class LineReader {
  readonly #source: TextSource;
  readonly #samples: SampleSender;
  readonly #reading: ExpositionReading;
  readonly #times: TimeReader;
  readonly #families: Families;
  // The series of the previous line, which is usually also that of the next.
  #seriesText = '';
  #series: ImportedSeries | undefined;
  /** The last line that is not empty, and whether it is # EOF. */
  #lastLine = 0;
  #hasEnded = false;
  #hasOnlyTimes = true;

  constructor(source: TextSource, samples: SampleSender, reading: ExpositionReading) {
    this.#source = source;
    this.#samples = samples;
    this.#reading = reading;
    this.#times = new TimeReader(reading, 'openmetrics');
    this.#families = new Families(samples);
  }

  read(line: string): void {
    this.#lastLine = this.#source.line;
    this.#hasEnded = line === '# EOF';
    if (line.charCodeAt(0) === hash) {
      if (!this.#hasEnded) this.#source.noteMissingLineEnd();
      return this.#families.readComment(line);
    }
    if (!this.#series || !beginsWithSeries(line, this.#seriesText)) {
      const end = seriesEnd(line);
      if (end < 0) throw new TextProblem('the labels do not end: a quote or } is missing');
      this.#seriesText = line.slice(0, end);
      this.#series = this.#samples.seriesOf(this.#seriesText, this.#labelsOf);
    }
    this.#readSample(line, this.#series);
    this.#source.noteMissingLineEnd();
  }

  readonly #labelsOf = (text: string): TextLabels =>
    this.#families.normalized(parseSeries(text, this.#reading.escapes ?? (isDumped(text) ? 'go' : undefined)));

  /** Reads what follows the series: its value, the time, and perhaps an exemplar. */
  #readSample(line: string, series: ImportedSeries): void {
    const valueStart = afterSpaces(line, this.#seriesText.length);
    const valueEnd = wordEnd(line, valueStart);
    if (valueEnd === valueStart) throw new TextProblem('the line has no value');
    if (line.charCodeAt(valueStart) === brace && line.startsWith('{count:', valueStart)) {
      return this.#source.note('histogram');
    }
    const timeStart = afterSpaces(line, valueEnd);
    const timeEnd = line.charCodeAt(timeStart) === hash ? timeStart : wordEnd(line, timeStart);
    const timeMs = this.#timeOf(line.slice(timeStart, timeEnd), timeEnd === line.length);
    const restStart = afterSpaces(line, timeEnd);
    if (restStart < line.length && line.charCodeAt(restStart) !== hash) {
      throw new TextProblem(`${inQuotes(line.slice(restStart))} follows the time; each sample needs a line of its own`);
    }
    const value = line.slice(valueStart, valueEnd);
    addSample(this.#samples, series, timeMs, value);
    if (value === 'NaN' && isDumped(this.#seriesText)) this.#source.note('dumped NaN');
    if (restStart < line.length) this.#readExemplar(line.slice(restStart + 1).trimStart(), timeMs, series);
  }

  /** `text` is empty if the sample has no time. `endsLine`: nothing follows it. */
  #timeOf(text: string, endsLine: boolean): number {
    const mayBeCut = endsLine && this.#source.lacksLineEnd;
    if (text !== '') return mayBeCut ? this.#times.readLast(text) : this.#times.read(text);
    if (mayBeCut && this.#hasOnlyTimes && this.#times.hasRead) throw cutOff('only the last sample has no time');
    // Programs end each line.
    if (mayBeCut && this.#families.hasAny) throw cutOff('the last value may lack digits');
    this.#hasOnlyTimes = false;
    if (this.#reading.timeMs !== undefined) return this.#reading.timeMs;
    throw new TextProblem(
      'the sample has no time',
      'for a page of metrics, name the time at which it was fetched: --time=now or --time=2024-01-31T13:00:00Z',
    );
  }

  /** `{trace_id="a"} 0.5 1704067200`: labels, the value and perhaps a time. Any other text is a comment. */
  #readExemplar(text: string, sampleMs: number, series: ImportedSeries): void {
    const end = text.startsWith('{') ? seriesEnd(text) : -1;
    if (end < 0 || this.#source.lacksLineEnd) return;
    const [valueText = '', timeText, more] = text.slice(end).trim().split(/\s+/, 3);
    const value = numberOf(valueText);
    if (Number.isNaN(value) || more !== undefined) return;
    try {
      const timeMs = timeText === undefined ? sampleMs : this.#times.read(timeText);
      this.#samples.addExemplar(series, timeMs, value, parseSeries(text.slice(0, end), 'keep'));
    } catch (error) {
      if (!(error instanceof TextProblem)) throw error;
    }
  }

  /** Only # EOF shows that OpenMetrics was not cut between two lines. But scripts often leave it out. */
  end(): void {
    if (this.#hasEnded || !this.#times.hasSeconds) return;
    this.#source.line = this.#lastLine;
    if (this.#reading.isNamedOpenMetrics && this.#families.hasAny) {
      throw new TextProblem(
        'the file seems to be cut off: OpenMetrics ends with # EOF. If it is complete, add this line',
      );
    }
    this.#source.note('no EOF');
  }
}

/** `promtool tsdb dump` writes the name among the labels, which the formats of Prometheus do not. */
const isDumped = (series: string): boolean =>
  series.startsWith(`{${metricNameLabel}="`) || (series.startsWith('{') && series.includes(`", ${metricNameLabel}="`));

function beginsWithSeries(line: string, series: string): boolean {
  if (line.slice(0, series.length) !== series || !isSpace(line.charCodeAt(series.length))) return false;
  // After a name alone, labels may still follow the spaces.
  return line.charCodeAt(afterSpaces(line, series.length)) !== brace || seriesEnd(line) === series.length;
}

const isSpace = (code: number): boolean => code === space || code === tab;

function afterSpaces(line: string, start: number): number {
  let at = start;
  while (isSpace(line.charCodeAt(at))) at++;
  return at;
}

function wordEnd(line: string, start: number): number {
  let at = start;
  while (at < line.length && !isSpace(line.charCodeAt(at))) at++;
  return at;
}
