// Picks a few series of each origin, so that an import can look for them at the node before it writes. They are of the origin's newest
// samples, because those meet what senders write now. The import itself reports damage.
//
// Each *class* has examples of its own. A sender that drops most metrics still sends `up`, and the other classes are a minority in which
// only one kind of conflict shows.
import { utf8Text } from '../../base/index.ts';
import { type Labels, metricNameLabel, SampleBuffer } from '../../model/index.ts';
import { encodeLabelFields, seriesIn, unwrapSnappy, visitSamples } from '../../wire/index.ts';
import { boundText } from '../../wire/text/index.ts';
import type { BlockSeries } from '../block-index.ts';
import { BlockReading } from '../block-reading.ts';
import { Damage, inputProblem } from '../damage.ts';
import { HeadFiles } from '../head/files.ts';
import { importHead } from '../head/import-head.ts';
import { readLabels, recordType } from '../head/records.ts';
import { readRecords } from '../head/segments.ts';
import { type PlannedBlock, type PlannedHead, rangeOfBlock } from '../plan.ts';
import { RecordReader } from '../record-reader.ts';
import type { SendWrite } from '../requests.ts';
import type { ImportSource } from '../source.ts';
import { decodedLabels, hiddenIn, type ImportOrigin, type RawLabel, SeriesLabeller } from '../stored-labels.ts';
import { commonRange, hullOf, isInRanges, type SourceRange } from '../time-ranges.ts';

export type ExampleClass = 'up' | 'whole bounds' | 'without instance' | 'others';

export interface Example {
  readonly class: ExampleClass;
  /** As they would be stored. */
  readonly labels: Labels;
}

export interface ExampleSet {
  readonly origin: ImportOrigin;
  readonly examples: readonly Example[];
  /** All series `up` beside the examples, as they would be stored. */
  readonly ups: readonly Labels[];
  /** The range of all that the origin has. It may be wider than the samples. */
  range(): Promise<SourceRange>;
  /** Ascending. Of downsampled blocks, only the first and the last. */
  timesOf(example: Example): Promise<readonly number[]>;
  /** The given series that the origin has too, all as queries show them. */
  among(shown: readonly Labels[]): Promise<Labels[]>;
}

const examplesCount = 20;
/** A backfilled rule or some late samples may be all that the newest block has. */
const blocksMax = 3;
const upsMax = 100_000;
/** A day of scrapes. */
export const timesMax = 6000;

const isWholeBound = (text: string): boolean => /^-?\d+(?:\.0)?$/.test(text) || boundText(text) !== text;
const hasText = (bytes: Uint8Array, text: string): boolean => bytes.length === text.length && utf8Text(bytes) === text;

function classOf(metric: string, bound: string, hasInstance: boolean): ExampleClass {
  if (metric === 'up') return 'up';
  if (bound !== '' && isWholeBound(bound)) return 'whole bounds';
  return hasInstance ? 'others' : 'without instance';
}

const classOfLabels = (labels: Labels): ExampleClass =>
  classOf(labels.metricName, labels.get('le') || labels.get('quantile'), labels.has('instance'));

/** Decodes as little as it can, because it sees every series of a block. */
function classOfRaw(labels: readonly RawLabel[]): ExampleClass {
  let metric = '';
  let bound = '';
  let hasInstance = false;
  for (const [name, value] of labels) {
    if (name[0] === 95) metric ||= value.length === 2 && hasText(name, metricNameLabel) ? utf8Text(value) : '';
    else if (name[0] === 105) hasInstance ||= name.length === 8 && name[1] === 110 && name[7] === 101;
    else if (name.length === 2 ? hasText(name, 'le') : name[0] === 113 && hasText(name, 'quantile'))
      bound = utf8Text(value);
  }
  return classOf(metric, bound, hasInstance);
}

/** Keeps every nth item of a list whose length is not known in advance. */
class EvenPick<Item> {
  #picked: Item[] = [];
  #stride = 1;
  #offeredCount = 0;

  offer(make: () => Item): void {
    if (this.#offeredCount++ % this.#stride !== 0) return;
    if (this.#picked.push(make()) < 2 * examplesCount) return;
    this.#picked = this.#picked.filter((_, at) => at % 2 === 0);
    this.#stride *= 2;
  }

  get items(): Item[] {
    const { length } = this.#picked;
    return this.#picked.filter((_, at) => (at * examplesCount) % length < examplesCount);
  }
}

/** Gets the labels of each series as the source has them, and what its samples can be found by. */
type Scan<Place> = (use: (own: RawLabel[], place: Place) => void) => Promise<void>;

async function pick<Place>(origin: ImportOrigin, scans: readonly Scan<Place>[]) {
  const labeller = new SeriesLabeller(origin);
  const stored = (own: RawLabel[]): Labels => decodedLabels(labeller.storedLabels([...own]));
  const picks = new Map<ExampleClass, EvenPick<Example & { readonly place: Place }>>();
  const ups: Labels[] = [];
  const used: Scan<Place>[] = [];
  for (const scan of scans) {
    if (ups.length > 0) break;
    used.push(scan);
    await scan((own, place) => {
      const ofClass = classOfRaw(own);
      picks
        .getOrInsertComputed(ofClass, () => new EvenPick())
        .offer(() => ({ class: ofClass, labels: stored(own), place }));
      if (ofClass === 'up' && ups.length < upsMax) ups.push(stored(own));
    });
  }
  const among = async (shown: readonly Labels[]): Promise<Labels[]> => {
    const hidden = hiddenIn(origin);
    const metrics = new Set(shown.map(({ metricName }) => metricName));
    const wanted = new Map(shown.map((labels) => [labels.key(), labels]));
    const found = new Set<Labels | undefined>();
    for (const scan of used) {
      await scan((own) => {
        const metric = own.find(([name]) => hasText(name, metricNameLabel));
        if (metric && metrics.has(utf8Text(metric[1]))) found.add(wanted.get(hidden.removeFrom(stored(own)).key()));
      });
    }
    return shown.filter((labels) => found.has(labels));
  };
  const examples = picks.values().flatMap(({ items }) => items.filter(({ labels }) => labels.has(metricNameLabel)));
  return { origin, examples: examples.toArray(), ups, among };
}

/** `blocks`: of one origin, sorted by time. Throws the errors of a bucket. */
export async function blockExamples(
  source: ImportSource,
  blocks: readonly PlannedBlock[],
  asked: SourceRange,
): Promise<ExampleSet> {
  const newest = blocks.toSorted((a, b) => b.meta.maxTimeMs - a.meta.maxTimeMs).slice(0, blocksMax);
  const scanOf =
    (planned: PlannedBlock): Scan<readonly [PlannedBlock, BlockSeries]> =>
    async (use) => {
      using reading = new BlockReading(source, planned, asked);
      for (let series = await reading.next(); series; series = await reading.next())
        use(reading.labelsOf(series), [planned, series]);
    };
  const { origin } = blocks[0] as PlannedBlock;
  const picked = await pick(origin, newest.map(scanOf));
  const readTimes = async (): Promise<ReadonlyMap<Example, number[]>> => {
    const times = new Map<Example, number[]>();
    const floats = new SampleBuffer();
    for (const [planned, examples] of Map.groupBy(picked.examples, ({ place }) => place[0])) {
      using reading = new BlockReading(source, planned, asked);
      if (!(await reading.next())) continue;
      for (const example of examples.sort((a, b) => a.place[1].ref - b.place[1].ref)) {
        const [, series] = example.place;
        if (origin.isDerived) {
          const ranges = series.chunks.map(({ minTimeMs, maxTimeMs }) => ({ startMs: minTimeMs, endMs: maxTimeMs }));
          times.set(example, Object.values(commonRange(hullOf(ranges), asked)));
          continue;
        }
        const histograms = await reading.read(series, floats);
        const ofFloats = floats.timestampsMs.subarray(0, floats.count).filter((_, i) => !floats.isStale(i));
        times.set(
          example,
          [...ofFloats, ...histograms.map(({ timeMs }) => timeMs)].sort((a, b) => a - b),
        );
      }
    }
    return times;
  };
  let times: ReturnType<typeof readTimes> | undefined;
  return {
    ...picked,
    range: async () => commonRange(hullOf(blocks.map(({ meta }) => rangeOfBlock(meta))), asked),
    timesOf: async (example) => (await (times ??= readTimes())).get(example) ?? [],
  };
}

/** Reads the samples of the WAL only if their times are asked for. */
export async function headExamples(
  disk: NonNullable<ImportSource['disk']>,
  head: PlannedHead,
  asked: SourceRange,
): Promise<ExampleSet> {
  const withFiles = async (use: (files: HeadFiles) => unknown): Promise<void> => {
    const files = HeadFiles.open(disk, head.folder);
    try {
      await use(files);
    } catch (error) {
      inputProblem(error);
    } finally {
      files.close();
    }
  };
  const scan: Scan<undefined> = (use) =>
    withFiles(({ wal }) => {
      for (const { bytes } of readRecords(wal, { damage: new Damage(), types: [recordType.series] })) {
        const reader = new RecordReader(bytes);
        if (reader.u8() !== recordType.series) continue;
        while (reader.remaining > 0) {
          reader.i64();
          use(readLabels(reader), undefined);
        }
      }
    });
  const picked = await pick(head.origin, [scan]);
  const readTimes = async (): Promise<ReadonlyMap<string, number[]>> => {
    const times = new Map<string, number[]>();
    const textOf = (fields: Uint8Array): string => Buffer.from(fields).toString('latin1');
    const wanted = new Set(picked.examples.map(({ labels }) => textOf(encodeLabelFields(labels.entries()))));
    const send: SendWrite = async (body, version = 1) => {
      for (const series of seriesIn(unwrapSnappy(body, Infinity), version)) {
        const own = times.getOrInsert(series.labels.key(), []);
        visitSamples(
          series,
          version,
          (timeMs, value) => value !== 'stale' && isInRanges([asked], timeMs) && own.push(timeMs),
        );
      }
    };
    await withFiles((files) => importHead(files, head, { send }, (fields) => wanted.has(textOf(fields))));
    for (const own of times.values()) own.sort((a, b) => a - b);
    return times;
  };
  let times: ReturnType<typeof readTimes> | undefined;
  return {
    ...picked,
    range: async () => hullOf([...(await (times ??= readTimes())).values()].flatMap(rangeOfTimes)),
    timesOf: async ({ labels }) => (await (times ??= readTimes())).get(labels.key()) ?? [],
  };
}

/** Empty if there are no times. */
export const rangeOfTimes = (timesMs: readonly number[]): SourceRange[] =>
  timesMs.length === 0 ? [] : [{ startMs: timesMs[0] as number, endMs: timesMs.at(-1) as number }];

/** The examples of a text, from the requests that it has made so far. Of each class, it keeps the series with the least hashes. */
export class RequestExamples implements ExampleSet {
  readonly origin: ImportOrigin;
  readonly #byClass = new Map<ExampleClass, Map<string, Example & { timesMs: number[] }>>();
  readonly #ups = new Map<string, Labels>();
  /** The hashes of the labels that queries show. */
  readonly #hashes = new Set<number>();
  #range = hullOf([]);

  constructor(origin: ImportOrigin) {
    this.origin = origin;
  }

  /** `skipped`: classes of which no examples are needed. */
  add(message: Uint8Array, version: 1 | 2, skipped: ReadonlySet<ExampleClass>): void {
    const hidden = hiddenIn(this.origin);
    for (const series of seriesIn(message, version)) {
      const { labels } = series;
      const ofClass = classOfLabels(labels);
      if (skipped.has(ofClass)) continue;
      if (this.#hashes.size < 10 * upsMax) this.#hashes.add(hidden.removeFrom(labels).hash());
      if (ofClass === 'up' && this.#ups.size < upsMax) this.#ups.set(labels.key(), labels);
      const example = this.#exampleFor(labels, ofClass);
      if (!example) continue;
      visitSamples(series, version, (timeMs, value) => value !== 'stale' && example.timesMs.push(timeMs));
      example.timesMs.sort((a, b) => a - b);
      this.#range = hullOf([this.#range, ...rangeOfTimes(example.timesMs)]);
      example.timesMs = example.timesMs.slice(-timesMax);
    }
  }

  #exampleFor(labels: Labels, ofClass: ExampleClass): { timesMs: number[] } | undefined {
    const own = this.#byClass.getOrInsertComputed(ofClass, () => new Map());
    if (own.size === examplesCount && !own.has(labels.key())) {
      const greatest = own.values().reduce((a, b) => (a.labels.hash() > b.labels.hash() ? a : b));
      if (greatest.labels.hash() <= labels.hash()) return undefined;
      own.delete(greatest.labels.key());
    }
    return own.getOrInsert(labels.key(), { class: ofClass, labels, timesMs: [] });
  }

  get examples(): Example[] {
    return [...this.#byClass.values()].flatMap((own) => [...own.values()]);
  }

  get ups(): Labels[] {
    return [...this.#ups.values()];
  }

  async range(): Promise<SourceRange> {
    return this.#range;
  }

  async timesOf(example: Example): Promise<readonly number[]> {
    return this.#byClass.get(example.class)?.get(example.labels.key())?.timesMs ?? [];
  }

  async among(shown: readonly Labels[]): Promise<Labels[]> {
    return shown.filter((labels) => this.#hashes.has(labels.hash()));
  }
}
