// Makes the samples of one scrape: those of the answer, stale markers, and `up` with its siblings. A scrape is stored whole or not at all.
import { discardUnlessPooled, errorText, hashText, mib, reportIfBug, secondMs, type Steps } from '../../base/index.ts';
import { schemaMax, schemaMin } from '../../model/index.ts';
import type { WorkPacer } from '../../targets/discovery/index.ts';
import { ScrapeKernel, scrapeKeyBytes } from '../../wasm/index.ts';
import { ExposedSamples, readComments, readProtobuf, readTextLines } from '../../wire/exposition/index.ts';
import { encodeLabelFields } from '../../wire/index.ts';
import { inQuotes } from '../../wire/text/index.ts';
import type { ScrapePorts } from '../contracts.ts';
import { protocolTypes } from '../settings/index.ts';
import { limitRemedy, type ScrapeTarget } from '../target.ts';
import { ScrapeBatch } from './batch.ts';
import { type Description, Descriptions } from './descriptions.ts';
import type { ScrapeRequest } from './request.ts';
import { NoRoom } from './room.ts';
import { entryOfExposed, entryOfReport } from './series-labels.ts';

/** Of an answer before relabeling, unless `sample_limit` is higher. */
const samplesMaxUsual = 1_000_000;
/** A kernel's memory never shrinks, so a larger one is not used again. */
const keptKernelBytesMax = 16 * mib;
export const noLayout: Uint8Array = new Uint8Array();

export interface ScrapeResult extends ReturnType<ScrapeKernel['finish']> {
  readonly batch: ScrapeBatch;
  /** Empty if the target is up. */
  readonly failure: string;
  readonly samplesCount: number;
  readonly descriptionKey: string;
}

export interface ReadingOrder {
  readonly request: ScrapeRequest;
  readonly timeMs: number;
  readonly layout: Uint8Array;
  /** Throws NoRoom if the next layout is too large. */
  admit(layoutBytes: number): void;
}

interface Figures {
  samplesCount: number;
  keptCount: number;
  newCount: number;
  bodyBytes: number;
}

export class ScrapeReader {
  readonly descriptions: Descriptions;
  readonly #module: WebAssembly.Module;
  readonly #pacer: WorkPacer;
  readonly #plainBytesMax: number;
  readonly #key = new Uint8Array(scrapeKeyBytes);
  /** A second one is needed only while a long answer pauses. */
  readonly #idle: ScrapeKernel[] = [];

  constructor(
    { kernel, random, clock }: Pick<ScrapePorts, 'kernel' | 'random' | 'clock'>,
    pacer: WorkPacer,
    bytesMax: Readonly<Record<'metadata' | 'plainBatch', number>>,
  ) {
    this.#plainBytesMax = bytesMax.plainBatch;
    this.#module = kernel;
    this.#pacer = pacer;
    this.descriptions = new Descriptions(clock, bytesMax.metadata);
    random.fill(this.#key);
  }

  #takeKernel(): ScrapeKernel {
    return this.#idle.pop() ?? new ScrapeKernel(this.#module, this.#key);
  }

  #giveKernel(kernel: ScrapeKernel): void {
    if (kernel.memoryBytes <= keptKernelBytesMax && this.#idle.length < 2) this.#idle.push(kernel);
  }

  /** Never rejects. */
  async read(order: ReadingOrder): Promise<ScrapeResult> {
    const { request } = order;
    const figures = { samplesCount: 0, keptCount: 0, newCount: 0, bodyBytes: 0 };
    try {
      return await this.#pacer.run(this.#readBody(order, await request.body(), figures), request.signal);
    } catch (error) {
      reportIfBug(error);
      return this.#failed(order, figures, error);
    }
  }

  /** Marks all series. The layout keeps them for the next answer, unless they could keep new series out for good. */
  #failed(order: ReadingOrder, figures: Figures, error: unknown): ScrapeResult {
    const batch = new ScrapeBatch(this.#plainBytesMax);
    const kernel = this.#takeKernel();
    kernel.load(noLayout, false, () => {});
    begin(kernel, order, batch);
    addReport(kernel, order.request, 0, figures, batch);
    const result = kernel.finish(error instanceof NoRoom ? 'marked' : 'kept');
    this.#giveKernel(kernel);
    return { ...result, batch, failure: errorText(error), samplesCount: figures.samplesCount, descriptionKey: '' };
  }

  *#readBody(order: ReadingOrder, body: Buffer, figures: Figures): Steps<ScrapeResult> {
    const { request, timeMs, layout, admit } = order;
    const { target } = request;
    const { sample_limit: sampleLimit, native_histogram_bucket_limit: bucketLimit } = target.job.settings;
    figures.bodyBytes = body.length;
    const format = body.length === 0 ? 'text' : formatOf(request);
    const batch = new ScrapeBatch(this.#plainBytesMax, request.demand);
    const kernel = this.#takeKernel();
    try {
      kernel.load(linesOf(body, format), format === 'openmetrics', request.demand);
      begin(kernel, order, batch);
      const samples = samplesOf(kernel, target, timeMs);
      const description = yield* this.#addSamples(samples, body, format, target, figures);
      if (figures.keptCount - kernel.counts.repeatsCount > (sampleLimit || Infinity))
        throw new Error(
          `${figures.keptCount} samples are over the sample_limit of ${sampleLimit}; ${limitRemedy(target, 'sample_limit')}`,
        );
      if (samples.hasTooManyBuckets) {
        const key = 'native_histogram_bucket_limit';
        throw new Error(`a histogram is over the ${key} of ${bucketLimit}; ${limitRemedy(target, key)}`);
      }
      addReport(kernel, request, 1, figures, batch);
      // The next scrape holds this layout as well. A target that would fail then must fail now, or it would be up and down in turn.
      request.demand(Math.max(0, kernel.layoutBytes - layout.length));
      // The text is no longer needed, and makes room for the next layout.
      request.demand(-body.length);
      discardUnlessPooled(body);
      const result = kernel.finish('marked');
      for (const metadata of this.descriptions.toStore(description, target.tenant)) batch.add(metadata);
      admit(result.layout.length);
      return { ...result, batch, failure: '', samplesCount: figures.samplesCount, descriptionKey: description.key };
    } finally {
      this.#giveKernel(kernel);
      discardUnlessPooled(body);
    }
  }

  *#addSamples(
    samples: ExposedSamples,
    body: Buffer,
    format: Format,
    target: ScrapeTarget,
    figures: Figures,
  ): Steps<Description> {
    const { kernel } = samples;
    const { descriptions } = this;
    try {
      if (format === 'protobuf') {
        const metadata = yield* readProtobuf(body, samples);
        const key = hashText(JSON.stringify([...metadata.byName.values()]));
        return descriptions.get(key) ?? descriptions.add(key, { metadata, types: noLayout });
      }
      const commentsMax = 3 * samplesMaxUsual;
      const { commentsKey: key, commentsCount, samplesCount } = kernel.survey(commentsMax);
      checkCount(target, samplesCount);
      if (commentsCount > commentsMax) throw new Error(`the response has more than ${commentsMax} comments`);
      const isOpenMetrics = format === 'openmetrics';
      const description =
        descriptions.get(key) ?? descriptions.add(key, yield* readComments(kernel, body, isOpenMetrics, commentsCount));
      yield* readTextLines(body, isOpenMetrics, description, samples);
      return description;
    } finally {
      Object.assign(figures, kernel.counts, { newCount: samples.newCount });
      if (samples.isLastRefused) figures.samplesCount++;
    }
  }
}

function checkCount(target: ScrapeTarget, samplesCount: number): void {
  const samplesMax = Math.max(samplesMaxUsual, target.job.settings.sample_limit);
  if (samplesCount > samplesMax)
    throw new Error(
      `the response has more than ${samplesMax} samples, which needs a higher sample_limit; ${limitRemedy(target, 'sample_limit')}`,
    );
}

function begin(kernel: ScrapeKernel, { request, layout, timeMs }: ReadingOrder, batch: ScrapeBatch): void {
  const { job, storedLabels } = request.target;
  const { honor_timestamps: honors, track_timestamps_staleness: tracks } = job.settings;
  const ownTimes = honors ? (tracks ? 'tracked' : 'honored') : 'ignored';
  kernel.begin({
    layout,
    timeMs,
    ownTimes,
    edition: job.edition,
    commonFields: encodeLabelFields(storedLabels.entries()),
    output: batch.add,
  });
}

function samplesOf(kernel: ScrapeKernel, target: ScrapeTarget, timeMs: number): ExposedSamples {
  const { settings } = target.job;
  const finestSchema = Math.floor(-Math.log2(Math.log2(Math.max(1, settings.native_histogram_min_bucket_factor))));
  let newCount = 0;
  return new ExposedSamples(kernel, {
    ...target.histograms,
    timeMs,
    honorsTimes: settings.honor_timestamps,
    bucketsMax: settings.native_histogram_bucket_limit || Infinity,
    schemaMax: Math.max(schemaMin, Math.min(schemaMax, finestSchema)),
    entryOf(labels) {
      // Protobuf can't be counted before it is read.
      checkCount(target, ++newCount);
      return entryOfExposed(target, labels);
    },
  });
}

type Format = 'text' | 'openmetrics' | 'protobuf';

/** In OpenMetrics, only `# EOF` may lack its line feed. A sample without one is cut off, and does not count. */
function linesOf(body: Buffer, format: Format): Uint8Array {
  if (format !== 'openmetrics') return format === 'text' ? body : new Uint8Array();
  const end = body.lastIndexOf('\n') + 1;
  return body.toString('latin1', end, end + 1) === '#' ? body : body.subarray(0, end);
}

const formatsByType = new Map<string, Format>([
  ['text/plain', 'text'],
  ['application/openmetrics-text', 'openmetrics'],
  ['application/vnd.google.protobuf', 'protobuf'],
]);

function formatOf({ contentType, target }: ScrapeRequest): Format {
  const ofType = (type: string): Format | undefined =>
    /openmetrics.*version="?2\./i.test(type)
      ? undefined
      : formatsByType.get(type.replace(/;.*/s, '').trim().toLowerCase());
  const fallback = target.job.settings.fallback_scrape_protocol;
  const format = ofType(contentType) ?? (fallback && ofType(protocolTypes[fallback]));
  if (format) return format;
  const remedy = 'check metrics_path, or set fallback_scrape_protocol: PrometheusText0.0.4';
  throw new Error(
    `the response has the Content-Type ${inQuotes(contentType)}, which is not a metrics format; ${remedy}`,
  );
}

function addReport(
  kernel: ScrapeKernel,
  { target, durationMs, isTooLarge }: ScrapeRequest,
  up: 0 | 1,
  figures: Figures,
  batch: ScrapeBatch,
): void {
  const add = (name: string, value: number): void => {
    kernel.select(name);
    if (!kernel.isKnown) kernel.define(entryOfReport(name));
    kernel.addSample(value);
  };
  // Whole microseconds take less disk than all digits would.
  add('scrape_duration_seconds', Math.round(1000 * durationMs) / 1e6);
  add('scrape_samples_scraped', figures.samplesCount);
  add('scrape_samples_post_metric_relabeling', figures.keptCount);
  add('scrape_series_added', figures.newCount);
  if (target.job.settings.extra_scrape_metrics) {
    add('scrape_timeout_seconds', target.timeoutMs / secondMs);
    add('scrape_sample_limit', target.job.settings.sample_limit);
    add('scrape_body_size_bytes', isTooLarge ? -1 : figures.bodyBytes);
  }
  kernel.divert(batch.setUp, () => add('up', up));
}
