// Packs series from Prometheus's files into write requests. A node ignores samples that it has already, so an import can
// be repeated, and may overlap with samples that Prometheus sends itself.
import { mib } from '../base/index.ts';
import type { SampleBuffer } from '../model/index.ts';
import { encodeHistogramMessage, WriteRequestBuilder, wrapSnappy } from '../wire/index.ts';
import type { ImportedHistogram } from './chunk-samples.ts';
import { samplesPerRequest, type SendWrite, WriteRequests } from './requests.ts';

const requestBytesMax = 4 * mib;
/** Number of histograms of one series that are added at a time. Each may take kilobytes. */
const histogramsPerSeries = 100;
const noValues = new Float64Array();

export interface Sending {
  readonly send: SendWrite;
  /** Called after each request with the number of samples of this block or WAL so far. */
  readonly onProgress?: (samplesCount: number) => void;
}

export interface SentCounts {
  readonly samplesCount: number;
  /** Those of them that the node has not stored. */
  readonly skippedCount: number;
}

type Floats = Pick<SampleBuffer, 'timestampsMs' | 'values' | 'startsMs'>;

/** Each method resolves when more can be added, and throws the errors of `send`. */
export class SeriesSender {
  readonly #builder = new WriteRequestBuilder();
  readonly #requests: WriteRequests;
  readonly #onProgress: Sending['onProgress'];
  #samplesCount = 0;

  constructor({ send, onProgress }: Sending) {
    this.#requests = new WriteRequests(send);
    this.#onProgress = onProgress;
  }

  /** Adds the floats from `first` until before `end`. */
  async addFloats(labelFields: Uint8Array, floats: Floats, first: number, end: number): Promise<void> {
    for (let from = first; from < end; from += samplesPerRequest) {
      const to = Math.min(end, from + samplesPerRequest);
      this.#builder.addSeries(labelFields, floats.timestampsMs, floats.values, from, to, [], floats.startsMs);
      if (this.#isFull) await this.#flush();
    }
  }

  async addHistograms(labelFields: Uint8Array, histograms: readonly ImportedHistogram[]): Promise<void> {
    for (let first = 0; first < histograms.length; first += histogramsPerSeries) {
      const messages = histograms
        .slice(first, first + histogramsPerSeries)
        .map(({ timeMs, histogram, startMs }) => encodeHistogramMessage(histogram, timeMs, startMs));
      this.#builder.addSeries(labelFields, noValues, noValues, 0, 0, messages);
      if (this.#isFull) await this.#flush();
    }
  }

  /** `message`: from `encodeExemplarMessage`. */
  async addExemplar(labelFields: Uint8Array, message: Uint8Array): Promise<void> {
    this.#builder.addExemplar(labelFields, message);
    if (this.#isFull) await this.#flush();
  }

  /** Sends a request that is already encoded. */
  async addRequest(request: Uint8Array): Promise<void> {
    await this.#requests.add(wrapSnappy(request));
  }

  /** Sends the rest, and waits until the node has stored everything. */
  async end(): Promise<SentCounts> {
    if (this.#builder.sizeBytes > 0) await this.#flush();
    await this.#requests.settled();
    return { samplesCount: this.#samplesCount, skippedCount: this.#requests.skippedCount };
  }

  get #isFull(): boolean {
    return this.#builder.samplesCount >= samplesPerRequest || this.#builder.sizeBytes >= requestBytesMax;
  }

  async #flush(): Promise<void> {
    this.#samplesCount += this.#builder.samplesCount;
    await this.addRequest(this.#builder.take());
    this.#onProgress?.(this.#samplesCount);
  }
}
