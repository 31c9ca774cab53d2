// Reads samples in JSON. Each object with "metric" is a series, in one of these forms:
// - a line of VictoriaMetrics's export: {"metric":{"__name__":"up"},"values":[1],"timestamps":[1704067200000]}
// - a result of /api/v1/query_range: {"metric":{…},"values":[[1704067200,"1"]]}
// - a result of /api/v1/query: {"metric":{…},"value":[1704067200,"1"]}
// The objects may follow each other, or stand in an array or in the answer of a query. An object may contain years of
// samples, so only its numbers are kept.
import { SampleBuffer } from '../../model/index.ts';
import type { ValueBits } from '../../wire/index.ts';
import {
  inQuotes,
  type TextLabels,
  numberOf,
  type SampleSender,
  shortened,
  specialBits,
  TextProblem,
  type TextSource,
  TimeReader,
  type TimeReading,
} from '../../wire/text/index.ts';
import { JsonScanner, parsedJson } from './json-scanner.ts';

/** Ten years with a sample every 10 s. Each sample takes 16 bytes. */
const samplesPerObjectMax = 32 * 1024 * 1024;
/** An array of answers has its series at this depth: in the array, an answer, its data, the result. */
const depthMax = 4;

const expectedForms = 'expected a query response, or objects with "metric" and "values" or "value"';
const seriesKeys: ReadonlySet<string> = new Set(['metric', 'values', 'timestamps', 'value', 'histogram', 'histograms']);

/** Throws TextProblem. `source` is then at the line in question. */
export async function readJson(source: TextSource, samples: SampleSender, reading: TimeReading): Promise<void> {
  const json = new JsonScanner(source);
  const series = new SeriesReader(json, source, reading);

  const readValue = async (sign: string, depth: number): Promise<void> => {
    if ((sign !== '[' && sign !== '{') || depth > depthMax) {
      throw new TextProblem(`${inQuotes(sign)} begins no series; ${expectedForms}`);
    }
    const { line } = source;
    const first = await json.next();
    if (sign === '[') return await json.items(first, ']', (item) => readValue(item, depth + 1));
    const isLine = depth === 0 && source.line === line;
    const found = { series: false, results: false };
    await json.members(first, async (key, start) => {
      if (seriesKeys.has(key)) {
        found.series = true;
        json.allowsLineEnds = !isLine;
        await series.read(key, start);
      } else if ((key === 'data' || key === 'result') && !found.series) {
        found.results = true;
        await readValue(start, depth + 1);
      } else readRemark(key, await json.part(), source);
    });
    json.allowsLineEnds = true;
    if (found.series) await series.send(samples);
    else if (!found.results) throw new TextProblem(`the object has no "metric"; ${expectedForms}`);
  };

  for (let sign = await json.next(); sign !== ''; sign = await json.next()) await readValue(sign, 0);
}

/** Reads what an answer says beside its series. Throws TextProblem. */
function readRemark(key: string, json: string, source: TextSource): void {
  if (key === 'error' && json !== '""') throw new TextProblem(`the query has failed: ${shortened(json)}`);
  if (key === 'resultType' && (json === '"scalar"' || json === '"string"')) {
    throw new TextProblem(`the query result is a ${json.slice(1, -1)}, not a series`);
  }
  // VictoriaMetrics has a key of its own for this.
  if ((key === 'warnings' && json.includes('"')) || (key === 'isPartial' && json.startsWith('true'))) {
    source.note('partial answer');
  }
}

/** Collects the members of one series, which may come in any order. */
class SeriesReader {
  readonly #json: JsonScanner;
  readonly #source: TextSource;
  readonly #times: TimeReader;
  readonly #pairTimes: TimeReader;
  // Times and values are counted separately.
  readonly #samples = new SampleBuffer();
  #labels: string | undefined;
  #timesCount = 0;
  #valuesCount = 0;
  #hasSamplesKey = false;

  constructor(json: JsonScanner, source: TextSource, reading: TimeReading) {
    this.#json = json;
    this.#source = source;
    this.#times = new TimeReader(reading, 'json');
    this.#pairTimes = new TimeReader({ ...reading, timeUnit: reading.timeUnit ?? 's' }, 'json');
  }

  /** `key` is one of `seriesKeys`. `sign`: the first character of its value, which has been consumed. */
  async read(key: string, sign: string): Promise<void> {
    const json = this.#json;
    if (sign !== (key === 'metric' ? '{' : '[')) throw json.problemAt(sign, `the contents of ${key}`);
    if (key === 'metric') {
      if (this.#labels !== undefined) throw new TextProblem('the object has "metric" twice');
      this.#labels = await json.part();
      return;
    }
    this.#hasSamplesKey = true;
    if (key === 'value') return this.#addPair(await json.part());
    if (key === 'histogram') return await this.#skipHistogram();
    const first = await json.next();
    if (first === '') throw json.problemAt(first, 'a value');
    if (key === 'histograms') await json.items(first, ']', () => this.#skipHistogram());
    else if (first === ']') return;
    else if (key === 'timestamps') await json.scalars((text) => this.#addTime(this.#times, text));
    else if (first === '[') await json.items(first, ']', async () => this.#addPair(await json.part()));
    else await json.scalars((text) => this.#addValue(text));
  }

  /** Ends the series. */
  async send(samples: SampleSender): Promise<void> {
    const count = this.#valuesCount;
    if (this.#labels === undefined) throw new TextProblem(`the object has no "metric"; ${expectedForms}`);
    if (!this.#hasSamplesKey) throw new TextProblem(`the object has no samples; ${expectedForms}`);
    if (count !== this.#timesCount)
      throw new TextProblem(`there are ${count} values, but ${this.#timesCount} timestamps`);
    const series = samples.seriesOf(this.#labels, labelsOf);
    const { timestampsMs, valueHalves } = this.#samples;
    for (let i = 0; i < count; i++) {
      const high = valueHalves[2 * i + 1] as number;
      const low = valueHalves[2 * i] as number;
      samples.addBits(series, timestampsMs[i] as number, high, low);
      if (samples.isFull) await samples.flush();
    }
    this.#labels = undefined;
    this.#timesCount = this.#valuesCount = 0;
    this.#hasSamplesKey = false;
  }

  /** An answer has the bounds of the buckets, but not what else a stored histogram needs. */
  async #skipHistogram(): Promise<void> {
    await this.#json.part();
    this.#source.note('histogram');
  }

  #addPair(text: string): void {
    const middle = text.indexOf(',');
    if (!text.startsWith('[') || !text.endsWith(']') || middle < 0 || this.#timesCount !== this.#valuesCount) {
      throw new TextProblem(`${inQuotes(text)} is not a sample such as [1704067200,"1"]`);
    }
    this.#addTime(this.#pairTimes, text.slice(1, middle).trim());
    this.#addValue(text.slice(middle + 1, -1).trim());
  }

  #addTime(times: TimeReader, text: string): void {
    const at = this.#timesCount++;
    this.#reserve(at);
    this.#samples.timestampsMs[at] = times.read(unquoted(text));
  }

  #addValue(text: string): void {
    const at = this.#valuesCount++;
    this.#reserve(at);
    const word = unquoted(text);
    const value = numberOf(word);
    // VictoriaMetrics writes null for a stale marker, the only NaN that it stores.
    if (Number.isNaN(value)) this.#setBits(at, specialBits(word === 'null' ? 'stale' : word));
    else this.#samples.values[at] = value;
  }

  #setBits(at: number, { high, low }: ValueBits): void {
    this.#samples.valueHalves[2 * at] = low;
    this.#samples.valueHalves[2 * at + 1] = high;
  }

  #reserve(at: number): void {
    if (at < this.#samples.timestampsMs.length) return;
    if (at >= samplesPerObjectMax) {
      throw new TextProblem(
        `the object has more than ${samplesPerObjectMax} samples. Export with max_rows_per_line=10000`,
      );
    }
    this.#samples.count = at;
    this.#samples.reserve(1);
  }
}

/** Some programs write numbers in quotes. */
const unquoted = (text: string): string => (text.startsWith('"') && text.endsWith('"') ? text.slice(1, -1) : text);

function labelsOf(json: string): TextLabels {
  return Object.entries(parsedJson(json) as Readonly<Record<string, unknown>>).map(([name, value]) => {
    if (typeof value !== 'string') throw new TextProblem(`the label ${shortened(name)} is not text`);
    return [name, value];
  });
}
